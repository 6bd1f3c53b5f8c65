/** A rolling upgrade of strict databases from the previous release, while clients run scripts. */
import { rmSync, symlinkSync } from "node:fs";
import { dirname, join } from "node:path";
import { expect, it } from "vitest";
import { LATEST_LOG_VERSION } from "../../../src/base/log-version.ts";
import { LATEST_RING_FORMAT } from "../../../src/base/ring-format.ts";
import { breadth } from "../../breadth.ts";
import { type ClusterMember, places, startCluster } from "../../system/helpers/cluster-harness.ts";
import { newDirectory } from "../../system/helpers/killed-under-load.ts";
import { runInProcess } from "../../system/helpers/run-in-process.ts";
import { until } from "../../system/helpers/until.ts";
import { leads } from "../../system/strict/leads.ts";
import { PREVIOUS, REFUSES_DIRECTORY, releasedMain } from "./released.ts";
import { CURRENT } from "./upgraded-ring.ts";

const NOTE =
  "local n = redis.call('INCR', 'count') redis.call('HSET', 'notes', ARGV[1], n) return n";
const versionAt = async (member: ClusterMember) =>
  Number(/^ringlet_strict_log_version\S* (\d+)$/m.exec(await member.page("/metrics"))?.[1]);
/** The reply of MDIGEST for a missing key. */
const NO_DIGEST = "*1\r\n$-1\r\n";

/** Runs scripts at the members that are up, and remembers what was acknowledged. */
class Load {
  readonly acknowledged = new Map<string, string>();
  #isStopped = false;
  readonly #clients: Promise<void>[];

  constructor(members: readonly ClusterMember[], digest: string) {
    this.#clients = members.map(async (member, at) => {
      for (let number = 0; !this.#isStopped; number++) {
        const id = `${at}-${number}`;
        const script = number % 2 === 0 ? ["EVAL", NOTE] : ["EVALSHA", digest];
        const [reply] = await member.send([...script, "0", id]).catch(() => []);
        if (reply?.startsWith(":") === true) this.acknowledged.set(id, reply.slice(1, -2));
        await new Promise((resolve) => setTimeout(resolve, breadth(80, 10)));
      }
    });
  }

  /** Waits until every member has acknowledged more scripts. */
  async goesOn(): Promise<void> {
    const before = this.acknowledged.size;
    const members = () => [...this.acknowledged.keys()].slice(before).map((id) => id[0]);
    await until(() => members().length >= breadth(12, 30) && new Set(members()).size === 3);
  }

  async stop(): Promise<void> {
    this.#isStopped = true;
    await Promise.all(this.#clients);
  }
}

/**
 * Declares the test. A cluster of the release that `postpones` runs log version 1, and switches as
 * soon as an upgraded member leads it. The release can still join it afterwards.
 */
export function testStrictUpgrade({ postpones = false } = {}): void {
  const { release, ringFormat, logVersion } = PREVIOUS;
  it(`an upgrade from ${release}${postpones ? " with a postponed switch" : ""} keeps every acknowledged script with either release as leader`, {
    timeout: 600_000,
  }, async (context) => {
    const released = releasedMain(context, release);
    const folders = await Promise.all([1, 2, 3].map(newDirectory));
    const programs = dirname(await newDirectory());
    /** Points a member's program at a release, and returns its path. */
    const install = (index: number, main: string): string => {
      const link = join(programs, `member-${index}.js`);
      rmSync(link, { force: true });
      symlinkSync(main, link);
      return link;
    };
    const cluster = await startCluster({
      places: places(3),
      flags: ["--strict", "all", ...(postpones ? ["--format-upgrade", "postpone"] : [])],
      flagsOf: (index) => ["--data", folders[index]!],
      runOf: (index) => ({ main: install(index, released) }),
    });
    await cluster.ready();
    const { members } = cluster;
    const [first, second, last] = members as [ClusterMember, ClusterMember, ClusterMember];
    const restart = async (member: ClusterMember, main = CURRENT) => {
      await member.stop();
      install(members.indexOf(member), main);
      await member.start();
    };
    const lead = (member: ClusterMember) =>
      until(async () => {
        const name = `dc1/r${members.indexOf(member) + 1}/0`;
        await member.send(["RINGLET", "GROUP", "LEAD", name, "strict"]);
        return leads(member);
      });

    const [loaded] = await first.send(["SCRIPT", "LOAD", NOTE]);
    const load = new Load(members, loaded!.split("\r\n")[1]!);
    context.onTestFinished(() => load.stop());
    await load.goesOn();
    const status = async () =>
      (await runInProcess(["status", "--node", `127.0.0.1:${first.port}`])).stdout.replace(
        /\s+/g,
        " ",
      );
    if (postpones) {
      await lead(last);
      expect(await status()).toMatch(/waits for \S+ \(this\): postponed, \S+: postponed/);
    }
    for (const member of [first, second]) {
      await restart(member);
      await member.ready();
      await load.goesOn();
      for (const leader of [member, last]) {
        await lead(leader);
        for (const one of members) await until(async () => (await versionAt(one)) === logVersion);
        const command = ["MDIGEST", "filter"];
        const script = ["EVAL", "return redis.call(unpack(ARGV))", "0", ...command];
        expect(await member.send(command, script)).toEqual([NO_DIGEST, NO_DIGEST]);
        await load.goesOn();
      }
    }
    await restart(last);
    expect(await first.send(["MDIGEST", "filter"])).toEqual([NO_DIGEST]);
    expect(await first.send(["BF.ADD", "filter", "a"])).toEqual([":1\r\n"]);
    await load.goesOn();
    await load.stop();
    expect(await status()).toContain(`Log version ${LATEST_LOG_VERSION}.`);
    expect(await first.page("/metrics")).toContain(
      `ringlet_strict_log_version{group="0"} ${LATEST_LOG_VERSION}`,
    );

    if (logVersion === LATEST_LOG_VERSION && ringFormat === LATEST_RING_FORMAT) {
      // Without a newer format, even a finished upgrade can be rolled back.
      await restart(last, released);
      await last.ready();
      await lead(last);
    }

    const ids = [...load.acknowledged.keys()];
    const expected = [...load.acknowledged.values()].map((n) => `$${n.length}\r\n${n}\r\n`);
    for (const member of members) {
      const [count, size, notes] = await member.send(
        ["GET", "count"],
        ["HLEN", "notes"],
        ["HMGET", "notes", ...ids],
      );
      expect(`:${count!.split("\r\n")[1]}\r\n`).toBe(size);
      expect(notes).toBe(`*${ids.length}\r\n${expected.join("")}`);
      expect(member.log).not.toContain("differ from");
    }
    await cluster.equal();

    if (ringFormat === LATEST_RING_FORMAT) return;
    // The ring format switches too, so the release is refused before it reads the log.
    const ringSwitched = `switched to ring format ${LATEST_RING_FORMAT}`;
    for (const member of members) await member.logs(ringSwitched);
    await expect(restart(last, released)).rejects.toThrow(REFUSES_DIRECTORY);
    rmSync(folders[2]!, { recursive: true });
    await last.start();
    for (const member of [first, last])
      await member.logs(new RegExp(`${ringSwitched}.*upgrade that node`));
  });
}
