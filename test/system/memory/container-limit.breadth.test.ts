// Fills servers in real memory cgroups, reads their keys beside `ringlet status`, deletes half of the keys,
// and fills them again. The test creates its groups below its own, which needs root. Runs alone, because it
// writes at full speed.
import { randomBytes } from "node:crypto";
import { existsSync, mkdirSync, readFileSync, rmdirSync, writeFileSync } from "node:fs";
import { join } from "node:path";
import { pathToFileURL } from "node:url";
import { expect, it, onTestFinished, type TestContext } from "vitest";
import { testDirectory } from "../helpers/certificates.ts";
import { places, startCluster } from "../helpers/cluster-harness.ts";
import { type RunOptions, runRinglet, startNode } from "../helpers/harness.ts";
import { clientOf } from "../members/machine.ts";

/** The values of one pipeline. They are random, because a bucket compresses its objects. */
const VALUES = Array.from({ length: 100 }, () => randomBytes(3000).toString("base64"));
const VALUE_BYTES = 4000;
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
    const file = join(group, v1 === undefined ? "memory.max" : "memory.limit_in_bytes");
    // The file exists only if the group has the memory controller.
    writeFileSync(file, limit, { flag: "r+" });
  } catch (error) {
    context.skip(`cannot create a memory cgroup: ${error}`);
  }
  onTestFinished(() => {
    const name = existsSync(join(group, "memory.events")) ? "memory.events" : "memory.oom_control";
    expect(readFileSync(join(group, name), "utf8")).toMatch(/^oom_kill 0$/m);
  });
  const script = 'echo $$ > "$0/cgroup.procs" && exec "$@"';
  return { node: "sh", nodeFlags: ["-c", script, group, process.execPath] };
}

/** Returns the size of the values at the end of each of two fills, in MiB. */
async function fillTwice(port: number, container: RunOptions, mebibytes: number) {
  const client = clientOf({ host: "127.0.0.1", port });
  const send = async (command: string, first: number) => {
    const commands = VALUES.map((value, at) => {
      return [command, `${first + at}`, ...(command === "set" ? [value] : [])];
    });
    const replies = (await client.pipeline(commands).exec())!;
    const errors = replies.flatMap(([error]) => error ?? []);
    for (const { message } of errors) expect(message).toMatch(/^OOM .* limit of the container/);
    return errors.length;
  };
  const sizes: number[] = [];
  for (let round = 0, next = 0; round < 2; round++) {
    const first = next;
    // A cache refuses nothing.
    const last = first + (mebibytes * 2 ** 20) / VALUE_BYTES;
    for (let refusals = 0; refusals < 1000 && next < last; next += 100) {
      refusals += await send("set", next);
    }
    sizes.push(((await client.dbsize()) * VALUE_BYTES) / 2 ** 20);
    const status = runRinglet(["status", "--node", `127.0.0.1:${port}`], container);
    for (let key = first; key < next; key += 100) expect(await send("get", key)).toBe(0);
    // A backup is catching up until its first snapshot is complete.
    expect((await status).stdout).toMatch(/Healthy|Degraded|At risk|is starting its backup/);
    for (let key = first; key < next; key += 200) expect(await send("del", key)).toBe(0);
  }
  return sizes;
}

const CACHE = ["--maxmemory", "200mb", "--maxmemory-policy", "allkeys-lru"];

it.for([
  ["a standalone node", 256, [], 110],
  ["a cache that was sized for Redis", 256, CACHE, 110],
  ["a server with two members", 256, ["--members", "2"], 12],
  ["a server with two shards", 400, ["--members", "2", "--strict", "all"], 60],
] as const)(
  "%s survives in a full container",
  async ([, limit, flags, leastMebibytes], context) => {
    const container = containerOf(context, limit);
    const node = await startNode({ ...container, flags: ["--data", testDirectory(), ...flags] });
    expect(Math.min(...(await fillTwice(node.port, container, limit)))).toBeGreaterThan(
      leastMebibytes,
    );
  },
);

it.for(["home", "backup"])(
  "a cache with a %s survives in a full container",
  async (role, context) => {
    const container = containerOf(context, 256);
    const bucket = pathToFileURL(join(testDirectory(), "bucket")).href;
    const storage = role === "home" ? [] : ["--data", testDirectory()];
    const node = await startNode({
      ...container,
      flags: ["--bucket", bucket, ...storage, ...CACHE],
    });
    expect(Math.min(...(await fillTwice(node.port, container, 256)))).toBeGreaterThan(55);
  },
);

it.for([
  ["strict members", ["--strict", "all"], 40],
  ["members of a ring", ["--strict", "no"], 80],
] as const)("three %s survive in full containers", async ([, flags, leastMebibytes], context) => {
  const containers = [0, 1, 2].map(() => containerOf(context, 256));
  const cluster = await startCluster({
    places: places(3),
    flagsOf: () => [...flags, "--data", testDirectory()],
    runOf: (index) => containers[index]!,
  });
  await cluster.ready();
  const sizes = await fillTwice(cluster.members[0]!.port, containers[0]!, 256);
  expect(Math.min(...sizes)).toBeGreaterThan(leastMebibytes);
  await cluster.ready();
});

it("a full cache survives stalled subscribers, and many clients with large values", async (context) => {
  const container = containerOf(context, 256);
  const { port } = await startNode({ ...container, flags: ["--data", testDirectory(), ...CACHE] });
  const clients = Array.from({ length: 40 }, () => clientOf({ host: "127.0.0.1", port }));
  const value = Buffer.alloc(2_500_000, "v");
  const writeValues = clients.map(async (client, at) => {
    for (let key = 0; key < 8; key++) expect(await client.set(`${at}:${key}`, value)).toBe("OK");
  });
  await Promise.all(writeValues);
  const subscribers = clients.splice(1, 8);
  for (const [at, subscriber] of subscribers.entries()) {
    await subscriber.subscribe(`${at}`);
    subscriber.stream.pause();
  }
  for (let count = 0; count < 3000; count++) {
    await clients[0]!.publish(`${count % subscribers.length}`, value.subarray(0, 100_000));
  }
  expect(await clients[0]!.dbsize()).toBeGreaterThan(40);
});

it("a full strict cache survives many clients with large values", async (context) => {
  const flags = ["--data", testDirectory(), "--strict", "all", ...CACHE];
  const { port } = await startNode({ ...containerOf(context, 256), flags });
  const clients = Array.from({ length: 20 }, () => clientOf({ host: "127.0.0.1", port }));
  const value = Buffer.alloc(2_500_000, "v");
  const writeValues = clients.map(async (client, at) => {
    for (let key = 0; key < 20; key++) {
      const reply = await client.set(`${at}:${key}`, value).catch((error) => error.message);
      expect(reply).toMatch(/^OK$|^OOM .* limit of the container/);
    }
  });
  await Promise.all(writeValues);
  expect(await clients[0]!.dbsize()).toBeGreaterThan(30);
});
