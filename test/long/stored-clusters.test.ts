// The directories of three members that an earlier release has left, opened together by this build.
import { join } from "node:path";
import { expect, it, onTestFinished, type TestContext } from "vitest";
import { LATEST_LOG_VERSION } from "../../src/base/log-version.ts";
import { breadth } from "../breadth.ts";
import { startInProcess } from "../system/cluster/in-process.ts";
import { testDirectory } from "../system/helpers/certificates.ts";
import { type ClusterMember, places, startCluster } from "../system/helpers/cluster-harness.ts";
import { until } from "../system/helpers/until.ts";
import { FORMATS, PREVIOUS, RELEASES, type Release, releasedMain } from "./package/released.ts";
import { RECORDED_AT, recordingFlag, storeAs } from "./package/stored-fixtures.ts";
import {
  ask,
  askLocally,
  expectSeed,
  expectTypes,
  seed,
  seedTypes,
} from "./package/upgrade-load.ts";

type Three = readonly [ClusterMember, ClusterMember, ClusterMember];

/** Release 0.1.0 stores neither hints nor strict databases. */
const ALL = RELEASES.slice(1);
const SAMPLE: readonly Release[] = ["1eb10f76", "23ea5052", PREVIOUS.release];

const layoutOf = (folder: string, flags: readonly string[]) => ({
  places: places(3),
  flags: [...flags, "--fsync", "always"],
  flagsOf: (index: number) => ["--data", join(folder, `member-${index}`)],
});

async function startReleased(
  context: TestContext,
  release: Release,
  layout: ReturnType<typeof layoutOf>,
) {
  const run = { main: releasedMain(context, release), nodeFlags: [recordingFlag()] };
  const cluster = await startCluster({ ...layout, runOf: () => run });
  await cluster.ready();
  return cluster;
}

/** Returns the sum of a metric's samples. */
async function metricAt(member: ClusterMember, name: string): Promise<number> {
  const lines = (await member.page("/metrics")).split("\n").filter((line) => line.startsWith(name));
  return lines.reduce((sum, line) => sum + Number(line.split(" ").at(-1)), 0);
}

const RING = [
  ...["--read-consistency", "dc_quorum", "--write-consistency", "dc_quorum"],
  ...["--counters", "count:*"],
];

it.for(breadth(SAMPLE, ALL))(
  "a ring of %s opens with all its data, and delivers its stored hints",
  async (release, context) => {
    const folder = testDirectory();
    const layout = layoutOf(folder, RING);
    const hasTypes = FORMATS[release].ringFormat > 1;
    await storeAs(release, "ring-of-three", folder, async () => {
      const cluster = await startReleased(context, release, layout);
      const [first, second, absent] = cluster.members as Three;
      await seed(cluster.members);
      if (hasTypes) await seedTypes(first);
      await first.send(["SET", "deleted", "value"]);
      await cluster.equal();
      await absent.stop();
      await first.send(["HSET", "hinted", "a", "1", "b", "2"], ["HDEL", "hinted", "b"]);
      await second.send(["DEL", "deleted"]);
      await until(async () => (await metricAt(first, "ringlet_ring_hints_waiting")) > 0);
      for (const member of [first, second]) await member.stop();
    });

    // Hints expire, so the members restart ten minutes after the recording.
    const { now } = Date;
    const behindMs = now() - RECORDED_AT - 600_000;
    Date.now = () => now() - behindMs;
    onTestFinished(() => void (Date.now = now));
    const cluster = await startInProcess(layout);
    await cluster.ready();
    const [first, , absent] = cluster.members as Three;
    await expect.poll(() => metricAt(first, "ringlet_ring_hints_delivered")).toBeGreaterThan(0);
    await cluster.equal();
    expect(await askLocally(absent, "HGETALL", "hinted")).toEqual(["a", "1"]);
    expect(await askLocally(absent, "EXISTS", "deleted")).toBe(0);
    for (const member of cluster.members) {
      expect(await metricAt(member, "ringlet_ring_hints_dropped")).toBe(0);
      await expectSeed(member);
      if (hasTypes) await expectTypes(member);
    }
    expect(await ask(absent, "INCR", "count:seed")).toBe(31);
  },
);

const COUNT =
  "local n = redis.call('INCR', 'count') redis.call('HSET', 'notes', ARGV[1], n) return n";
const LIBRARY =
  "#!lua name=library\nredis.register_function('add', function() return redis.call('INCR', 'count') end)";
/** Stores results that differ between log versions, so a replay by other rules changes the list. */
const OBSERVE = `
  local function note(value) redis.call('RPUSH', 'observed', tostring(value)) end
  redis.call('SADD', 'numbers', 30, 10, 20)
  note(table.concat(redis.call('SMEMBERS', 'numbers'), ' '))
  note(redis.pcall('HGET', 'count', 'field').err)
  note(redis.pcall('JSON.SET', 'json', '$', '1').err == nil)
  note(redis.pcall('BF.EXISTS', 'filter', 'a') == 0)
  note(cjson.encode({ 1.5, 'text' }))`;
const STATE = [
  ["GET", "count"],
  ["HMGET", "notes", "0", "1", "2"],
  ["LRANGE", "observed", "0", "-1"],
];

/** A log stays in version 1 while the switch is postponed. Release 1eb10f76 has no other version. */
const LOGS = [
  ...breadth(SAMPLE, ALL).map((release) => ({ release, name: "strict-of-three", flags: [] })),
  { release: PREVIOUS.release, name: "log-version-1", flags: ["--format-upgrade", "postpone"] },
];

it.for(LOGS)(
  "a strict cluster of $release replays its scripts with the original results: $name",
  async ({ release, name, flags }, context) => {
    const folder = testDirectory();
    const strict = ["--strict", "all"];
    const { digest, state } = await storeAs(release, name, folder, async () => {
      const cluster = await startReleased(
        context,
        release,
        layoutOf(folder, [...strict, ...flags]),
      );
      const [first, second, third] = cluster.members as Three;
      const digest = (await ask(first, "SCRIPT", "LOAD", COUNT)) as string;
      expect(await ask(first, "FUNCTION", "LOAD", LIBRARY)).toBe("library");
      expect(await ask(first, "EVAL", COUNT, "0", "0")).toBe(1);
      expect(await ask(second, "EVALSHA", digest, "0", "1")).toBe(2);
      expect(await ask(third, "FCALL", "add", "0")).toBe(3);
      expect(await ask(third, "EVAL", OBSERVE, "0")).toBeNull();
      expect(await ask(third, "EVALSHA", digest, "0", "2")).toBe(4);
      const state = await first.send(...STATE);
      await cluster.equal();
      // A crash leaves the scripts in the log, whereas a clean stop may write a snapshot.
      await cluster.stop();
      return { digest, state };
    });

    const cluster = await startInProcess(layoutOf(folder, strict));
    await cluster.ready();
    const [first, second] = cluster.members as Three;
    for (const member of cluster.members) expect(await member.send(...STATE)).toEqual(state);
    await expect.poll(() => metricAt(first, "ringlet_strict_log_version")).toBe(LATEST_LOG_VERSION);
    expect(await ask(first, "EVALSHA", digest, "0", "3")).toBe(5);
    expect(await ask(second, "FCALL", "add", "0")).toBe(6);
    await cluster.equal();
  },
);
