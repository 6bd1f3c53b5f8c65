/** Tests commands that write whole values in a ring, at the memory limit and across a restart. */
import { join } from "node:path";
import { expect, it, onTestFinished } from "vitest";
import { places } from "../helpers/cluster-harness.ts";
import { temporaryFolder } from "../helpers/restartable-server.ts";
import { until } from "../helpers/until.ts";
import { contentsOf } from "../migration/contents.ts";
import { connect } from "../migration/servers.ts";
import { InProcessRing, type Words } from "./in-process-ring.ts";

const members = Array.from({ length: 3000 }, (_, i) => `member:${i}`);
const SOURCES: Words[] = [
  ["SADD", "{k}set", ...members],
  ["RPUSH", "{k}list", ...members],
  ["HSET", "{k}hash", ...members.flatMap((member) => [member, "v"])],
  ...members.slice(0, 1500).map((member, i) => ["XADD", "{k}stream", `${i + 1}-1`, member, i]),
  ["XGROUP", "CREATE", "{k}stream", "g", 0],
  ["XREADGROUP", "GROUP", "g", "c", "COUNT", 2, "STREAMS", "{k}stream", ">"],
];

async function startRing(...args: Parameters<typeof InProcessRing.start>) {
  const ring = await InProcessRing.start(...args);
  onTestFinished(() => ring.close());
  await ring.send(0, ...SOURCES);
  await ring.converged();
  return ring;
}

/** Returns commands that each write a large value to a key of their own, and those keys. */
async function largeWrites(ring: InProcessRing) {
  const lines = [
    "SUNIONSTORE @ {k}set",
    "ZUNIONSTORE @ 1 {k}set",
    "SORT {k}list ALPHA STORE @",
    "COPY {k}hash @ REPLACE",
  ];
  const writes: Words[] = lines.map((line) => line.split(" "));
  for (const key of ["{k}set", "{k}list", "{k}hash", "{k}stream"]) {
    const [dump] = await ring.send(0, ["DUMP", key]);
    writes.push(["RESTORE", "@", 0, dump!.slice(dump!.indexOf("\n") + 1, -2), "REPLACE"]);
  }
  const targets = writes.map((_, i) => `{k}to${i}`);
  const commands = writes.map((words, i) =>
    words.map((word) => (word === "@" ? targets[i]! : word)),
  );
  await ring.send(0, ...targets.map((target) => ["SADD", target, "old"]));
  await ring.converged();
  return commands;
}

const contentsAt = (ring: InProcessRing, index: number) =>
  contentsOf(connect(ring.node(index).address.port));

async function usedMemory(ring: InProcessRing, index: number): Promise<number> {
  const [info] = await ring.send(index, ["INFO", "memory"]);
  return Number(/used_memory:(\d+)/.exec(info!)![1]);
}

it("a write that runs out of memory changes nothing", async () => {
  const ring = await startRing(places(3));
  const commands = await largeWrites(ring);
  const before = await contentsAt(ring, 0);
  for (const index of ring.indexes) {
    await ring.send(index, [
      "CONFIG",
      "SET",
      "maxmemory",
      (await usedMemory(ring, index)) + 50_000,
    ]);
  }
  for (const command of commands) {
    expect((await ring.send(1, command))[0], String(command[0])).toMatch(/^-OOM /);
  }
  for (const index of ring.indexes) expect(await contentsAt(ring, index)).toEqual(before);
});

it("a gathered read works at the memory limit, and frees its copies", async () => {
  const ring = await startRing(places(1, 2));
  const keys = Array.from({ length: 8 }, (_, i) => `set${i}`);
  await ring.send(0, ...keys.map((key) => ["SADD", key, ...members]));
  const limit = (await usedMemory(ring, 0)) + 20_000;
  await ring.send(0, ["CONFIG", "SET", "maxmemory", limit]);
  expect(await ring.send(0, ["SINTERCARD", 8, ...keys])).toEqual([":3000\r\n"]);
  await until(async () => (await usedMemory(ring, 0)) <= limit);
});

it("a gathered read with more than 64 MiB of inputs is refused", async () => {
  const ring = await startRing(places(1, 2));
  const keys = Array.from({ length: 8 }, (_, i) => `long${i}`);
  await ring.send(0, ...keys.map((key) => ["SETRANGE", key, 9_000_000, "x"]));
  const [reply] = await ring.send(0, ["PFCOUNT", ...keys]);
  expect(reply).toMatch(/^-ERR 'pfcount' would gather more than 67108864 bytes.*hash tag/);
});

it("every replica has the stored results after a restart", async () => {
  const folder = temporaryFolder();
  const ring = await startRing(places(2), (i) => ({ data: join(folder, String(i)) }));
  const replies = await ring.send(1, ...(await largeWrites(ring)), [
    "RENAME",
    "{k}list",
    "{k}moved",
  ]);
  expect(replies.filter((reply) => reply.startsWith("-"))).toEqual([]);
  await ring.converged();
  const before = await contentsAt(ring, 0);
  await ring.close();
  await Promise.all(ring.indexes.map((index) => ring.startMember(index)));
  await ring.ready();
  for (const index of ring.indexes) expect(await contentsAt(ring, index)).toEqual(before);
});
