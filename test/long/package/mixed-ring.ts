/** Runs rings whose members are partly an earlier release, and upgrades one under load. */

import { expect, it } from "vitest";
import { LATEST_RING_FORMAT, RING_FORMAT } from "../../../src/base/ring-format.ts";
import { breadth } from "../../breadth.ts";
import { startInProcess } from "../../system/cluster/in-process.ts";
import { type ClusterMember, places } from "../../system/helpers/cluster-harness.ts";
import { runInProcess } from "../../system/helpers/run-in-process.ts";
import { until } from "../../system/helpers/until.ts";
import { decodeReply } from "../../unit/store/decode-reply.ts";
import {
  FORMATS,
  hasDigests,
  hasFilters,
  REFUSES_DIRECTORY,
  type Release,
  releasedMain,
} from "./released.ts";
import { ask, askLocally, expectSeed, Load, seed } from "./upgrade-load.ts";
import { CURRENT, startUpgradedRing } from "./upgraded-ring.ts";

const QUORUM = ["--read-consistency", "dc_quorum", "--write-consistency", "dc_quorum"];

const formatAt = async (member: ClusterMember) =>
  Number(/^ringlet_ring_format (\d+)$/m.exec(await member.page("/metrics"))![1]);

async function switchedTo(format: number, members: readonly ClusterMember[]): Promise<void> {
  for (const member of members) {
    await until(
      async () => (await formatAt(member)) === format,
      () => `a member did not switch to ring format ${format}; its log:\n${member.log}`,
    );
  }
}

const CHINESE = Buffer.from("我喜欢北京").toString("latin1");
const CITY = Buffer.from("北京").toString("latin1");

/** Writes the data types that seed() omits, a search index and a user. */
async function seedTypes(member: ClusterMember): Promise<void> {
  const replies = await member.send(
    ["RPUSH", "list", "a", "b"],
    ["SADD", "set", "a"],
    ["ZADD", "zset", "1.5", "a"],
    ["XADD", "stream", "1-1", "field", "value"],
    ["JSON.SET", "json", "$", '{"a":1}'],
    ["FT.CREATE", "index", "PREFIX", "1", "doc:", "SCHEMA", "title", "TEXT"],
    ["HSET", "doc:1", "title", "hello"],
    ["HSET", "doc:2", "title", CHINESE],
    ["ACL", "SETUSER", "app", "on", ">password", "~*", "+@read"],
  );
  expect(replies.filter((reply) => reply.startsWith("-"))).toEqual([]);
}

async function expectData(member: ClusterMember): Promise<void> {
  await expectSeed(member);
  const replies = await member.send(
    ["AUTH", "app", "password"],
    ["LRANGE", "list", "0", "-1"],
    ["SMEMBERS", "set"],
    ["ZSCORE", "zset", "a"],
    ["XLEN", "stream"],
  );
  expect(replies.map((reply) => decodeReply(reply))).toEqual(["OK", ["a", "b"], ["a"], "1.5", 1]);
  expect(await ask(member, "JSON.GET", "json")).toBe('{"a":1}');
  // A member rebuilds its indexes after a restart.
  await expect
    .poll(() => ask(member, "FT.SEARCH", "index", "hello", "NOCONTENT"))
    .toEqual([1, "doc:1"]);
}

/** Declares the tests for one release. */
export function testMixedRing(release: Release): void {
  const { ringFormat } = FORMATS[release];
  const hasLanguages = ringFormat >= RING_FORMAT.orderedWrites;

  it("a rolling upgrade loses nothing, can be rolled back, and switches after the last member", async (context) => {
    const released = releasedMain(context, release);
    const ring = await startUpgradedRing(released, [...QUORUM, "--counters", "count:*"]);
    const { members, cluster } = ring;
    const [first, second, last] = members;
    await switchedTo(ringFormat, members);
    await seed(members);
    await seedTypes(first);
    const load = new Load(members);
    context.onTestFinished(() => load.stop());
    await load.continues();

    // The second member is rolled back once, so the release opens a directory of this build. Without
    // a newer format, the end of this test does that too.
    const rollsBack = breadth(LATEST_RING_FORMAT > ringFormat, true);
    const rollback = [
      [second, released],
      [second, CURRENT],
    ] as const;
    const steps = [[first, CURRENT], [second, CURRENT], ...(rollsBack ? rollback : [])] as const;
    for (const [restarted, main] of steps) {
      await ring.restart(restarted, main);
      await load.continues();
      for (const member of members) {
        await expectData(member);
        expect(await formatAt(member)).toBe(ringFormat);
        expect(await ask(member, "FT.SEARCH", "index", CITY, "NOCONTENT")).toEqual(
          hasLanguages ? [1, "doc:2"] : [0],
        );
      }
    }
    for (const member of members) {
      const [digests, scripted] = await member.send(
        ["MDIGEST", "missing"],
        ["EVAL", "return redis.call('MDIGEST', KEYS[1])", "1", "missing"],
      );
      if (hasDigests(release)) {
        expect([digests, scripted]).toEqual(["*1\r\n$-1\r\n", "*1\r\n$-1\r\n"]);
        continue;
      }
      expect(digests).toContain(member === last ? "unknown command" : "no MDIGEST command until");
      expect(scripted![0]).toBe("-");
    }
    for (const member of hasFilters(release) ? [] : members) {
      const [added, scripted, exists] = await member.send(
        ["BF.ADD", "filter", "a"],
        ["EVAL", "return redis.call('BF.ADD', KEYS[1], 'a')", "1", "filter"],
        ["EXISTS", "filter"],
      );
      expect(added).toContain(member === last ? "unknown command" : "no Bloom filters until");
      expect([scripted![0], exists]).toEqual(["-", ":0\r\n"]);
    }
    const [german] = await first.send(["FT.SEARCH", "index", "haus", "LANGUAGE", "german"]);
    expect(german).toContain(
      hasLanguages ? "*1\r\n:0\r\n" : "no LANGUAGE option until it has switched",
    );

    await ring.restart(last, CURRENT);
    await switchedTo(LATEST_RING_FORMAT, members);
    expect(await ask(first, "MDIGEST", "missing")).toEqual([null]);
    expect(await ask(first, "BF.ADD", "filter", "a")).toBe(1);
    expect(await ask(last, "BF.EXISTS", "filter", "a")).toBe(1);
    await load.continues();
    await load.stop();
    await cluster.equal();
    for (const member of members) {
      await expectData(member);
      expect(await load.lossesAt(member)).toEqual([]);
      expect(await ask(member, "FT.SEARCH", "index", CITY, "NOCONTENT")).toEqual([1, "doc:2"]);
    }

    if (LATEST_RING_FORMAT > ringFormat) {
      await expect(ring.restart(last, released)).rejects.toThrow(REFUSES_DIRECTORY);
      await ring.restart(last, CURRENT);
    } else {
      // Without a newer format, even a finished upgrade can be rolled back.
      await ring.restart(last, released);
      await expectData(last);
    }
    expect(await load.lossesAt(last)).toEqual([]);
  });

  // The index of the older member decides which release executes commands and starts repairs.
  it.for([0, 1])(
    "conditional writes, transactions, scripts and repair work with the earlier release as member %i",
    async (oldIndex, context) => {
      const released = releasedMain(context, release);
      const cluster = await startInProcess({
        places: places(2),
        processes: [oldIndex],
        flags: QUORUM,
        runOf: () => ({ main: released }),
      });
      await cluster.ready();
      const { members } = cluster;
      await switchedTo(ringFormat, members);

      for (const [index, member] of members.entries()) {
        const other = members[1 - index]!;
        const key = `key ${index}`;
        expect(await ask(member, "SET", key, "1", "NX")).toBe("OK");
        expect(await ask(other, "SET", key, "2", "NX")).toBeNull();
        expect(await ask(other, "EVAL", "return redis.call('INCR', KEYS[1])", "1", key)).toBe(2);
        const transaction = [["MULTI"], ["INCR", key], ["EXEC"]];
        expect((await member.send(["WATCH", key], ...transaction)).at(-1)).toBe("*1\r\n:3\r\n");
        const changed = [["WATCH", key], ["SET", key, "7"], ...transaction];
        expect((await member.send(...changed)).at(-1)).toBe("*-1\r\n");
        expect(await askLocally(other, "GET", key)).toBe("7");
        expect([await ask(member, "DEL", key), await ask(other, "EXPIRE", key, "9")]).toEqual([
          1, 0,
        ]);

        const popped = ask(member, "BLPOP", "jobs", "30");
        await ask(other, "RPUSH", "jobs", key);
        expect(await popped).toEqual(["jobs", key]);

        const repair = await runInProcess(["repair", "--node", `127.0.0.1:${member.port}`]);
        expect(repair.code, repair.stdout + repair.stderr).toBe(0);
      }
      await cluster.equal();
      for (const member of members) expect(await formatAt(member)).toBe(ringFormat);
    },
  );
}
