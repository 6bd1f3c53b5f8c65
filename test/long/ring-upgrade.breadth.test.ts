/** Upgrades a ring of the release 1eb10f76 one member at a time, and tests the format switch. */
import { readdirSync, readFileSync, writeFileSync } from "node:fs";
import { dirname, join } from "node:path";
import { expect, it } from "vitest";
import { LATEST_RING_FORMAT } from "../../src/base/ring-format.ts";
import { breadth } from "../breadth.ts";
import {
  ClusterMember,
  freePorts,
  places,
  startCluster,
} from "../system/helpers/cluster-harness.ts";
import { runRinglet, startNode } from "../system/helpers/harness.ts";
import { newDirectory } from "../system/helpers/killed-under-load.ts";
import { until } from "../system/helpers/until.ts";
import { releasedMain } from "./package/released.ts";
import { ask, askLocally, expectSeed, FAR, Load, seed } from "./package/upgrade-load.ts";
import { CURRENT, startUpgradedRing } from "./package/upgraded-ring.ts";

const QUORUM = ["--read-consistency", "dc_quorum", "--write-consistency", "dc_quorum"];
const FLAGS = [...QUORUM, "--counters", "count:*"];
const SWITCHED = `has switched to ring format ${LATEST_RING_FORMAT}`;
const REFUSED = new RegExp(
  `permanently switched to ring format ${LATEST_RING_FORMAT}, .* only format 1; upgrade that node`,
);

async function statusOf(member: ClusterMember): Promise<string> {
  const { stdout } = await runRinglet(["status", "--stats", new URL(member.statsUrl).host]);
  return stdout.replace(/\s+/g, " ");
}

/** Returns the sum of the samples whose lines match `name`. Throws if there are none. */
async function metricAt(member: ClusterMember, name: RegExp): Promise<number> {
  const lines = (await member.page("/metrics")).split("\n").filter((line) => name.test(line));
  return lines.map((line) => Number(line.split(" ").at(-1))).reduce((sum, value) => sum + value);
}

it("a rolling upgrade loses nothing under load, then switches formats and refuses the old release", async (context) => {
  const released = releasedMain(context, "1eb10f76");
  const ring = await startUpgradedRing(released, FLAGS);
  const { members, cluster } = ring;
  const [first, second, last] = members;
  await seed(members);
  const load = new Load(members);
  context.onTestFinished(() => load.stop());
  await load.continues();

  // The release stores hints for the second member, and this build delivers them.
  await second.kill();
  await first.send(["HSET", "hinted", "a", "1", "b", "2"], ["HDEL", "hinted", "b"]);
  await load.continues([0, 2]);
  await first.stop();
  ring.install(first, CURRENT);
  await first.start();
  await ring.restart(second, released);
  await load.continues();
  for (const member of members) await expectSeed(member);

  await ring.restart(second, CURRENT);
  await load.continues();
  for (const member of members) await expectSeed(member);
  const older = `run an older release: 127.0.0.1:${last.peerPort}`;
  expect((await first.send(["ZADD", "board", "1", "a"]))[0]).toMatch(
    new RegExp(`^-ERR .*${older}`),
  );
  expect(await statusOf(first)).toMatch(
    new RegExp(`${older}.*Repair with 127.0.0.1:${last.peerPort} is paused`),
  );
  expect(first.log + second.log).not.toContain(SWITCHED);

  await ring.restart(last, CURRENT);
  for (const member of members) await member.logs(SWITCHED);
  await load.continues();
  await load.stop();
  await cluster.equal();
  for (const [index, member] of members.entries()) {
    await expectSeed(member);
    expect(await load.lossesAt(member)).toEqual([]);
    expect(await askLocally(member, "HGETALL", "hinted")).toEqual(["a", "1"]);
    expect(await ask(member, "ZADD", "board", "1", `m${index}`)).toBe(1);
  }
  // The checker's negative control.
  await first.send(["DEL", "load"]);
  expect(await load.lossesAt(first)).not.toEqual([]);

  // The release refuses the directory, and leaves the data files as they are.
  await last.stop();
  const filesOf = (folder: string) =>
    readdirSync(folder)
      .filter((name) => /^(table|changes|manifest)/.test(name))
      .map((name) => [name, readFileSync(join(folder, name), "latin1")]);
  const before = filesOf(ring.folders[2]!);
  ring.install(last, released);
  await expect(last.start()).rejects.toThrow(/written by a later release.*nothing was changed/);
  expect(filesOf(ring.folders[2]!)).toEqual(before);
  await ring.restart(last, CURRENT);
  expect(await askLocally(last, "ZCARD", "board")).toBe(3);
});

// The index of the older member decides which release executes commands and starts repairs.
const MIXED = [
  ["1eb10f76", 0],
  ["1eb10f76", 1],
  ["4dfb69c", 0],
  ["4dfb69c", 1],
] as const;

it.for(MIXED.slice(0, breadth(2, 4)))(
  "a ring shares a large hash and WATCH with %s as member %i, and does not compare ranges",
  async ([release, oldIndex], context) => {
    const released = releasedMain(context, release);
    const cluster = await startCluster({
      places: places(2),
      flags: [...QUORUM, "--repair-interval-ms", "100"],
      runOf: (index) => (index === oldIndex ? { main: released } : {}),
    });
    await cluster.ready();
    const { members } = cluster;
    const current = members[1 - oldIndex]!;
    const fields = Array.from({ length: 5000 }, (_, i) => [`field ${i}`, "v".repeat(100)]).flat();
    await current.send(
      ["HSET", "hash", ...fields],
      ["HDEL", "hash", "field 1"],
      ["PEXPIREAT", "hash", `${FAR}`],
    );

    const before = await metricAt(current, /^ringlet_link_bytes/);
    for (const [index, member] of members.entries()) {
      const watched = [["WATCH", "hash"], ["MULTI"], ["HINCRBY", "hash", "n", "1"], ["EXEC"]];
      const replies = await member.send(["HGET", "hash", "field 1"], ...watched, ["HLEN", "hash"]);
      const wanted = ["$-1\r\n", `*1\r\n:${index + 1}\r\n`, ":5000\r\n"];
      expect([replies[0], ...replies.slice(-2)]).toEqual(wanted);
      // A write after WATCH is still noticed.
      const changed = [watched[0]!, ["HSET", "hash", "field 0", "new"], ...watched.slice(1)];
      expect((await member.send(...changed)).at(-1)).toBe("*-1\r\n");
    }
    const bytes = (await metricAt(current, /^ringlet_link_bytes/)) - before;
    // The hash has more than 500 kB. 4dfb69c cannot exchange parts of it.
    if (release === "1eb10f76") expect(bytes).toBeLessThan(100_000);
    expect(await ask(current, "RENAME", "hash", "renamed")).toBe("OK");
    for (const member of members) expect(await ask(member, "HLEN", "renamed")).toBe(5000);

    // Tombstones are purged only after a comparison.
    const { stdout, stderr } = await runRinglet(["repair", "--node", `127.0.0.1:${current.port}`]);
    expect(stdout + stderr).toMatch(/different\s+release/);
    for (const member of members) expect(await metricAt(member, /^ringlet_repair_rounds/)).toBe(0);
    expect(await metricAt(current, /^ringlet_repair_paused_replicas/)).toBe(1);
  },
);

it("an upgrade can be rolled back while the format switch is postponed", async (context) => {
  const released = releasedMain(context, "1eb10f76");
  const ring = await startUpgradedRing(CURRENT, [...FLAGS, "--strict", "1"], () => ({
    RINGLET_FORMAT_UPGRADE: "postpone",
  }));
  const { members, cluster } = ring;
  await seed(members);
  const strictly = async (member: ClusterMember, ...command: string[]) =>
    (await member.send(["SELECT", "1"], command))[1];
  expect(await strictly(members[0], "RPUSH", "jobs", "a", "b")).toBe(":2\r\n");
  // One directory has a table file, and the others only have changes.
  expect(await ask(members[0], "SAVE")).toBe("OK");
  const load = new Load(members);
  context.onTestFinished(() => load.stop());
  await load.continues();
  await load.stop();
  await cluster.equal();

  // All members stop, so that the release can get the data only from the directories.
  for (const member of members) await member.stop();
  for (const member of members) ring.install(member, released);
  await Promise.all(members.map((member) => member.start()));
  await cluster.ready();
  for (const member of members) {
    expect(member.log).not.toMatch(/damaged/);
    expect(await strictly(member, "LLEN", "jobs")).toBe(":2\r\n");
    expect(await load.lossesAt(member)).toEqual([]);
    await expectSeed(member);
  }
});

it("a ring refuses a member and a joining node of the old release after the format switch", async (context) => {
  const released = releasedMain(context, "1eb10f76");
  const run = { main: CURRENT };
  const cluster = await startCluster({ places: places(3), runOf: () => run });
  await cluster.ready();
  const [first, , last] = cluster.members as [ClusterMember, ClusterMember, ClusterMember];
  await first.logs(`uses ring format ${LATEST_RING_FORMAT}`);
  await last.kill();

  const seeds = cluster.members.map(({ peerPort }, i) => `127.0.0.1:${peerPort}:r${i + 1}:dc1:0`);
  const flagsAt = (port: number) => [
    "--cluster-name",
    "tested",
    "--dyn-listen",
    `127.0.0.1:${port}`,
  ];
  const place = ["--datacenter", "dc1", "--rack", "r3", "--tokens", "0"];
  const old = new ClusterMember(0, last.peerPort, {
    main: released,
    flags: [...flagsAt(last.peerPort), ...place, "--dyn-seeds", seeds.join()],
  });
  await old.start();
  await old.logs(REFUSED);
  await first.logs(REFUSED);
  await until(async () => REFUSED.test(await statusOf(first)));

  const [port] = await freePorts(1);
  const joined = await runRinglet(
    [
      "serve",
      "--listen",
      "127.0.0.1:0",
      ...flagsAt(port!),
      "--join",
      `127.0.0.1:${first.peerPort}`,
    ],
    { main: released },
  );
  expect([joined.code, joined.stderr]).toEqual([2, expect.stringMatching(REFUSED)]);
});

it("a founder without a data directory admits the older members that had joined it", async (context) => {
  const released = releasedMain(context, "1eb10f76");
  const [founderPort, joinerPort] = (await freePorts(2)) as [number, number];
  const flags = ["--tokens", "0", "--dyn-listen", `127.0.0.1:${founderPort}`];
  const before = await startNode({ main: released, flags });
  await startNode({
    main: released,
    flags: ["--dyn-listen", `127.0.0.1:${joinerPort}`, "--join", `127.0.0.1:${founderPort}`],
  });
  await before.stop();
  const founder = await startNode({ flags });
  await until(() => founder.stderr.includes(`run an older release: 127.0.0.1:${joinerPort}`));
  expect(founder.stderr).not.toContain(SWITCHED);
});

it("the old release refuses a snapshot from after the format switch, and imports an earlier one", async (context) => {
  const released = releasedMain(context, "1eb10f76");
  const folder = dirname(await newDirectory());
  for (const name of ["key", "iv"]) writeFileSync(join(folder, name), "sixteen letters.");
  const key = ["--recon-key-file", join(folder, "key"), "--recon-iv-file", join(folder, "iv")];
  const [ours, theirs] = (await freePorts(2)) as [number, number];
  const startOne = async (main: string, port: number, ...flags: string[]) => {
    const cluster = await startCluster({
      places: places(1),
      flags: ["--entropy-listen", `127.0.0.1:${port}`, ...key, ...flags],
      runOf: () => ({ main }),
    });
    await cluster.ready();
    return cluster.members[0]!;
  };
  const source = await startOne(CURRENT, ours, "--format-upgrade", "postpone");
  const target = await startOne(released, theirs);
  const transfer = async (name: string) => {
    const file = ["--file", join(folder, name), ...key];
    const made = await runRinglet([
      "snapshot",
      "export",
      "--node",
      `127.0.0.1:${source.port}`,
      ...file,
    ]);
    expect([made.code, made.stderr]).toEqual([0, expect.any(String)]);
    return runRinglet(["snapshot", "import", "--to", `127.0.0.1:${theirs}`, ...file], {
      main: released,
    });
  };

  await source.send(["HSET", "hash", "a", "1", "b", "2"], ["HDEL", "hash", "b"]);
  expect((await transfer("before")).code).toBe(0);
  await source.send(
    ["CONFIG", "SET", "format-upgrade", "auto"],
    ["SET", "new", "1"],
    ["SADD", "set", "a"],
  );
  expect((await transfer("after")).code).not.toBe(0);
  expect([await ask(target, "KEYS", "*"), await ask(target, "HGETALL", "hash")]).toEqual([
    ["hash"],
    ["a", "1"],
  ]);
});
