// Compaction of the blocks of collections: it frees sparse pages, and no command can notice it.
import { describe, expect, test } from "vitest";
import { fromLatin1, latin1 } from "../../../src/base/latin1.ts";
import { Elements } from "../../../src/store/elements.ts";
import { IdleWork } from "../../../src/store/idle-work.ts";
import { HeldElements, TELL, tellSome } from "../../../src/store/slices/held-elements.ts";
import { breadth } from "../../breadth.ts";
import { decodeReply } from "./decode-reply.ts";
import { compareWithModels } from "./elements-model.ts";
import { type Argument, Harness } from "./harness.ts";
import { RandomSource } from "./random-source.ts";
import { START_MS } from "./store-under-test.ts";
import { commandsOf, groupCommandsOf, KEYS } from "./typed-commands.ts";

const MIB = 2 ** 20;
const range = (length: number) => Array.from({ length }, (_, index) => index);
const text = (index: number, bytes: number) => `${index}:`.padEnd(bytes, ".");
const heldBytes = ({ store }: Harness) => store.kernel.heldBytes();

function withAllTypes(harness: Harness): Harness {
  if (harness.store.hasRingKernel) harness.store.useRingFormat();
  return harness;
}

function moveAll({ store }: Harness): void {
  while (store.types.walkBlocks(MIB, 1) === 0);
}

/** Moves blocks before every command: a few, so that writes interrupt the walk, or all of them. */
class MovingHarness extends Harness {
  readonly #random = new RandomSource(1);

  override chunk(commands: readonly (readonly Argument[])[]): string {
    this.store.types.walkBlocks(this.#random.pick([1, 3000, 30_000, MIB]), 1);
    return super.chunk(commands);
  }
}

const ADD: Record<string, (key: string, value: string) => Argument[]> = {
  hashes: (key, value) => ["hset", key, "field", value],
  sets: (key, value) => ["sadd", key, value],
  "sorted sets": (key, value) => ["zadd", key, 1, value],
  lists: (key, value) => ["rpush", key, value],
  streams: (key, value) => ["xadd", key, "*", "field", value],
  "JSON documents": (key, value) => ["json.set", key, "$", `"${value}"`],
};

/** Fills ten lists of 1 MB in turns, so that they share all pages, and deletes all but list 0. */
function leaveSparseList(harness: Harness): readonly string[] {
  const values = range(5000).map((index) => text(index, 200));
  for (let at = 0; at < values.length; at += 20) {
    harness.chunk(range(10).map((list) => ["rpush", list, ...values.slice(at, at + 20)]));
  }
  harness.run("del", ...range(10).slice(1));
  while (harness.store.free());
  return values;
}

/** Runs background work until compaction rests. */
function settle({ store }: Harness): void {
  for (let ticks = 0; store.types.hasSparseBlocks() !== 0; store.tick())
    expect(++ticks).toBeLessThan(100);
}

describe("while blocks move", () => compareWithModels([1], () => new MovingHarness()));

describe.each([
  ["a standalone node", false],
  ["a ring member", true],
])("on %s", (_, tombstones) => {
  test.each(range(breadth(1, 12)))("moving blocks changes no reply or value, seed %i", (seed) => {
    const random = new RandomSource(seed + 1);
    const sources = [commandsOf(random, seed % 2 ? 1200 : 200, true), groupCommandsOf(random)];
    const [moving, still] = [
      withAllTypes(new MovingHarness({ tombstones })),
      withAllTypes(new Harness({ tombstones })),
    ];
    const compare = (...command: Argument[]) =>
      expect(moving.raw(...command), String(command[0])).toBe(still.raw(...command));
    for (const step of range(1500)) {
      for (const { store } of [moving, still]) store.setNow(START_MS + (step >> 3));
      compare(...sources[step % 5 === 0 ? 1 : 0]!());
      if (step % 100 !== 99) continue;
      compare("hgetall", "h");
      compare("smembers", "s");
      compare("zrange", "z", 0, -1, "withscores");
      compare("lrange", "l", 0, -1);
      compare("xinfo", "stream", "x", "full", "count", 0);
    }
    for (const { store } of [moving, still]) while (store.free());
    expect(moving.store.counter("usedBytes")).toBe(still.store.counter("usedBytes"));
  });

  test.each(Object.keys(ADD))("writes alone keep the pages of growing %s dense", (type) => {
    const harness = withAllTypes(new Harness({ tombstones }));
    const limit = 10 * MIB;
    for (const bytes of [4000, 7000, 12_000]) {
      const keys: string[] = [];
      while (harness.store.counter("usedBytes") < limit) {
        keys.push(`${bytes}:${keys.length}`);
        const reply = harness.raw(...ADD[type]!(keys.at(-1)!, text(0, bytes)));
        if (reply.startsWith("-")) expect.fail(reply);
      }
      expect(heldBytes(harness)).toBeLessThan(1.5 * limit);
      harness.run("del", ...keys.filter((_, index) => index % 10 !== 0));
      while (harness.store.free());
    }
  });

  test("a collection stays in place for its reader, and is compacted afterwards", () => {
    const harness = withAllTypes(new Harness({ tombstones }));
    const values = leaveSparseList(harness);
    const before = heldBytes(harness);
    const { store } = harness;
    const { size } = new Elements(store, 0, store.place(fromLatin1("0")));
    const held = HeldElements.hold(store)!;
    settle(harness);
    expect(heldBytes(harness)).toBe(before);
    let reply = `*${size}\r\n`;
    const found = { encoded: (bytes: Uint8Array) => (reply += latin1(bytes)) };
    for (let rank = 0; rank < size; rank += tellSome(store, found, rank, size - rank, TELL.names)) {
      moveAll(harness);
      expect(held.open()).toBe(true);
    }
    expect(decodeReply(reply)).toEqual(values);
    held.release();
    settle(harness);
    expect(heldBytes(harness)).toBeLessThan(before / 3);
    expect(harness.run("lrange", 0, 0, -1)).toEqual(values);
  });
});

test("the walk pauses within a large collection", () => {
  const harness = new Harness();
  leaveSparseList(harness);
  const sizes = new Set<number>();
  while (harness.store.types.walkBlocks(50_000, 0) === 0) sizes.add(heldBytes(harness));
  expect(sizes.size).toBeGreaterThan(10);
});

test("a node stays awake until its pages are dense", () => {
  const harness = new Harness();
  const idle = new IdleWork(harness.store, () => {});
  leaveSparseList(harness);
  idle.idleMs(true);
  expect(idle.idleMs(true)).toBe(0);
  settle(harness);
  expect(idle.idleMs(true)).toBe(Number.POSITIVE_INFINITY);
});

test("a write at the memory ceiling gets the space of sparse pages", () => {
  const harness = new Harness({ ceilingBytes: 16 * MIB });
  let count = 0;
  while (harness.raw("hset", count, "field", text(count, 5000)) === ":1\r\n") count++;
  harness.run("del", ...range(count).filter((index) => index % 5 !== 0));
  expect(harness.run("hset", "new", "field", text(0, 20_000))).toBe(1);
});

test("the writes of a script are undone although blocks move during it", () => {
  const harness = withAllTypes(new MovingHarness({ tombstones: true }));
  const { store } = harness;
  const next = commandsOf(new RandomSource(7), 200, false);
  const contents = () => [
    harness.raw("sort", "s", "alpha"),
    harness.raw("zrange", "z", 0, -1, "withscores"),
    harness.raw("lrange", "l", 0, -1),
  ];
  for (let round = 0; round < breadth(20, 200); round++) {
    harness.chunk(range(20).map(next));
    const before = contents();
    store.kernel.undoBegin();
    for (const key of KEYS) {
      const { pointer, length } = store.place(fromLatin1(key));
      store.kernel.undoSaveKey(0, pointer, length);
      moveAll(harness);
    }
    for (const command of range(10).map(next)) harness.raw(...command);
    expect(store.kernel.undoEnd(1)).toBe(1);
    expect(contents()).toEqual(before);
  }
});
