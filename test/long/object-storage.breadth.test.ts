// Full Durable Objects under workerd, and the cost of writes and wakes, which this file prints.
import { readFileSync } from "node:fs";
import { expect, it, onTestFinished, type TestContext } from "vitest";
import { type Command, countMissing, fill, SHAPES } from "../fill.ts";
import { ProbedWorker } from "./package/probed.ts";

const MIB = 1024 ** 2;

async function startedWorker(context: TestContext): Promise<ProbedWorker> {
  const worker = new ProbedWorker();
  onTestFinished(() => worker.close());
  await worker.start(context);
  return worker;
}

it.for(SHAPES)("a full object starts again, also with lower limits: %s", async (shape, context) => {
  const worker = await startedWorker(context);
  const object = worker.object("full");
  const script = ["EVAL", "return redis.call('DBSIZE')", 0];
  const library = "#!lua name=library\nredis.register_function('one', function() return 1 end)";
  expect(await object.send([script, ["FUNCTION", "LOAD", library]])).toEqual(["0", "library"]);
  const load = { shape, valueBytes: 20_000, keys: shape === "append" ? 50 : 1, pipeline: 50 };
  const proofs = await fill(object.send, load);
  expect(proofs.length * load.valueBytes).toBeGreaterThan(20 * MIB);
  const [keys] = await object.send([["DBSIZE"]]);
  await object.send([["BGREWRITEAOF"]]);

  await object.run({ crash: true });
  expect(await countMissing(object.send, proofs)).toBe(0);
  expect(await object.send([script])).toEqual([keys]);

  await worker.start(context);
  const lowered = worker.object("full", { ceilingBytes: 16 * MIB, isolateMemoryBytes: 16 * MIB });
  expect(await lowered.send([["DBSIZE"]])).toEqual([keys]);
  expect(await countMissing(lowered.send, proofs.slice(-20))).toBe(0);
  expect(await lowered.send([["FLUSHALL"]])).toEqual(["OK"]);
  const commands = [["SET", "key", "value"], ["DBSIZE"], ["FCALL", "one", 0]];
  expect((await object.run({ crash: true, commands })).replies).toEqual(["OK", "1", "1"]);
});

const VALUE = "v".repeat(100);
const times = (count: number, command: (index: number) => Command): Command[] =>
  Array.from({ length: count }, (_, index) => command(index));

/** The data of each measured object. All but the first have about 1 MiB of names and values. */
const DATA: Record<string, (index: number) => Command> = {
  "one key": () => ["SET", "key", VALUE],
  strings: (index) => ["SET", `key:${index}`, VALUE],
  "small hashes": (index) => ["HSET", `key:${index >> 2}`, index, VALUE],
  "one hash": (index) => ["HSET", "hash", index, VALUE],
  "one sorted set": (index) => ["ZADD", "zset", index, `${index}${VALUE}`],
};

it.for(Object.keys(DATA))("a wake writes no row: %s", async (name, context) => {
  const worker = await startedWorker(context);
  const object = worker.object("waking");
  const cpuMs = () =>
    Number(readFileSync(`/proc/${worker.pid}/schedstat`, "utf8").split(" ")[0]) / 1e6;
  for (let from = 0; from < 10_000; from += 500) {
    await object.send(times(500, (index) => DATA[name]!(from + index)));
  }
  // Single writes that leave the log nearly as long as it can get.
  const logBytes = async () => {
    const [info] = await object.send([["INFO", "persistence"]]);
    return Number(/aof_current_size:(\d+)/.exec(info!)![1]);
  };
  await object.send([["BGREWRITEAOF"]]);
  const snapshotBytes = await logBytes();
  const writes = Math.floor(Math.max(256 * 1024, snapshotBytes / 2) / 76);
  const { rows } = await object.run({ commands: times(writes, () => ["INCR", "count"]) });
  expect(rows).toBeLessThan(1.02 * writes);
  const wakes: number[] = [];
  for (let wake = 0; wake < 11; wake++) {
    await object.run({ crash: true });
    const before = cpuMs();
    const outcome = await object.run({ commands: [["GET", "count"]] });
    wakes.push(cpuMs() - before);
    expect(outcome).toMatchObject({ rows: 0, replies: [`${writes}`] });
  }
  const medianMs = wakes.toSorted((one, other) => one - other)[5]!.toFixed(1);
  const rowsPerWrite = (rows / writes).toFixed(3);
  console.log(name, { snapshotBytes, fileBytes: await logBytes(), rowsPerWrite, medianMs });
});
