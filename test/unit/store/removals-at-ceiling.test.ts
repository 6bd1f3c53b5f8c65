// A full replica applies removals even if tombstones have taken the last memory below its ceiling.
import { expect, it } from "vitest";
import { applyRemovals } from "../../../src/store/replication/removals.ts";
import { Harness } from "./harness.ts";
import { Replica } from "./replica.ts";

const longKey = (name: string) => name.padEnd(50_000, "x");
const KEY = longKey("key");

const run = (replica: Replica, line: string) => replica.run(line.replace("$", KEY).split(" "));

/** Both replicas get the first command. The full one then runs `own`, and misses `missed`. */
function prepare(first: string, missed: string[], own: string[] = []) {
  const writer = new Replica(0);
  const full = new Replica(1, new Harness({ runBy: "host", tombstones: true, ceilingBytes: 16e6 }));
  const advance = () => {
    for (const { store } of [writer, full]) store.setNow(store.now + 100);
  };
  for (const frame of run(writer, first)) full.apply(frame);
  for (const line of own) run(full, line);
  advance();
  for (let i = 0; ; i++) {
    const [deletion] = writer.run(["SET", longKey(`${i}`), 1], ["DEL", longKey(`${i}`)]);
    if (full.apply(deletion!) === "noMemory") break;
  }
  writer.store.kernel.setSeparateExpiry(1);
  const frames = missed.map((line) => run(writer, line)).at(-1)!;
  advance();
  expect(frames.map((frame) => full.apply(frame))).toEqual(["noMemory"]);
  return { writer, full, frames };
}

it.each([
  ["has expired", ["PEXPIRE $ 50"]],
  ["a counter has replaced", ["DEL $", "INCR $"]],
  ["a set has replaced", ["DEL $", "SADD $ a"]],
])("removes a string that %s", (_, missed) => {
  const { writer, full, frames } = prepare("SET $ old", missed);
  expect(applyRemovals(full.store, frames)).toBe(true);
  expect(full.content(KEY)).toBe("missing");

  full.store.kernel.setCeiling(64e6, 0);
  for (const frame of frames) full.apply(frame);
  expect(full.content(KEY)).toBe(writer.content(KEY));
});

it.each([
  ["HSET $ a 1 b 1", "HPEXPIRE $ 50 FIELDS 1 a"],
  ["XADD $ 1 a b", "XDEL $ 1"],
])("applies a removal that enlarges the record of a collection: %s, %s", (first, missed) => {
  const { writer, full, frames } = prepare(first, [missed]);
  expect(applyRemovals(full.store, frames)).toBe(true);
  // The reply needs a buffer.
  full.store.kernel.setCeiling(64e6, 0);
  expect(full.content(KEY)).toBe(writer.content(KEY));
});

it("keeps the increments of a counter from which a frame removes nothing", () => {
  const { full, frames } = prepare("DEL $", ["INCR $"], ["INCRBY $ 5"]);
  expect(applyRemovals(full.store, frames)).toBe(true);
  expect(full.content(KEY)).toBe('"5"');
});
