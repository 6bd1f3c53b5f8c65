// Fills servers in real memory cgroups, deletes half of their keys, and fills them again. The test
// creates its groups below its own, which needs root. Runs alone, because it writes at full speed.
import { mkdirSync, readFileSync, rmdirSync, writeFileSync } from "node:fs";
import { join } from "node:path";
import type { Redis } from "ioredis";
import { expect, it, onTestFinished, type TestContext } from "vitest";
import { testDirectory } from "../helpers/certificates.ts";
import { places, startCluster } from "../helpers/cluster-harness.ts";
import { type RunOptions, startNode } from "../helpers/harness.ts";
import { clientOf } from "../members/machine.ts";

const VALUE = "v".repeat(1000);
let groups = 0;

/** Returns the options that run a server in a new cgroup. */
function containerOf(context: TestContext, mebibytes: number): RunOptions {
  const limit = String(mebibytes * 2 ** 20);
  let group = "";
  try {
    const own = readFileSync("/proc/self/cgroup", "utf8");
    const [, v1] = /^\d+:memory:(.*)/m.exec(own) ?? [];
    const parent = v1 === undefined ? /^0::(.*)/m.exec(own)![1]! : `memory${v1}`;
    group = join("/sys/fs/cgroup", parent, `ringlet-test-${process.pid}-${groups++}`);
    mkdirSync(group);
    onTestFinished(() => expect.poll(() => rmdirSync(group)).toBeUndefined());
    writeFileSync(join(group, v1 === undefined ? "memory.max" : "memory.limit_in_bytes"), limit);
  } catch (error) {
    context.skip(`cannot create a memory cgroup: ${error}`);
  }
  const script = 'echo $$ > "$0/cgroup.procs" && exec "$@"';
  return { node: "sh", nodeFlags: ["-c", script, group, process.execPath] };
}

/** Returns the number of keys at the end of each of three fills. */
async function fillThreeTimes(client: Redis): Promise<number[]> {
  let [next, first, count] = [0, 0, 0];
  const send = async (command: () => string[]) =>
    (await client.pipeline(Array.from({ length: 200 }, command)).exec())!;
  const counts: number[] = [];
  for (let round = 0; round < 3; round++) {
    for (let refusals = 0; refusals < 2000; ) {
      for (const [error] of await send(() => ["set", `key:${next++}`, VALUE])) {
        if (error === null) count++;
        else if (error.message.startsWith("OOM")) refusals++;
        else throw error;
      }
    }
    counts.push(count);
    expect(await client.dbsize()).toBe(count);
    for (const half = count / 2; count > half; ) {
      for (const [error, deleted] of await send(() => ["del", `key:${first++}`])) {
        if (error !== null) throw error;
        count -= deleted as number;
      }
    }
  }
  return counts;
}

function expectRefilled(counts: readonly number[], leastKeys: number): void {
  expect(counts[0]).toBeGreaterThan(leastKeys);
  expect(Math.min(...counts)).toBeGreaterThan(0.75 * counts[0]!);
}

it.for([
  ["a standalone node", 256, [], 180_000],
  ["a server with two members", 400, ["--members", "2"], 180_000],
] as const)("%s survives in a full container", async ([, limit, flags, leastKeys], context) => {
  const container = containerOf(context, limit);
  const node = await startNode({ ...container, flags: ["--data", testDirectory(), ...flags] });
  expectRefilled(await fillThreeTimes(clientOf(node)), leastKeys);
});

it("three strict members survive in full containers", async (context) => {
  const containers = [0, 1, 2].map(() => containerOf(context, 256));
  const cluster = await startCluster({
    places: places(3),
    flagsOf: () => ["--strict", "all", "--data", testDirectory()],
    runOf: (index) => containers[index]!,
  });
  await cluster.ready();
  const client = clientOf({ host: "127.0.0.1", port: cluster.members[0]!.port });
  expectRefilled(await fillThreeTimes(client), 100_000);
  await cluster.ready();
});
