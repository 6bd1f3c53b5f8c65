// Tests that a snapshot has a state that each key really had, while the key changes between all steps.
import { describe, expect, it, onTestFinished, vi } from "vitest";
import { fromLatin1 } from "../../../src/base/latin1.ts";
import { digestNow } from "../../../src/digest/stored-digest.ts";
import { Verification } from "../../../src/digest/verification.ts";
import { checkDigests } from "../../../src/native-snapshot/check/check-digests.ts";
import { readCommands } from "../../../src/native-snapshot/commands/read-commands.ts";
import { TableCommands } from "../../../src/native-snapshot/commands/table-commands.ts";
import { applyRecord } from "../../../src/native-snapshot/merge-states.ts";
import { type StreamBytes, streamOf } from "../../../src/native-snapshot/snapshot.ts";
import { readFrames } from "../../../src/native-snapshot/snapshot-body.ts";
import { TableSource } from "../../../src/native-snapshot/table-source.ts";
import { loadCodec } from "../../../src/runtime/node/codec.ts";
import { HeldElements } from "../../../src/store/slices/held-elements.ts";
import { type Argument, Harness } from "../store/harness.ts";
import { sentBytes, sourceParts } from "./sent-streams.ts";

const codec = loadCodec();
const NOW = 1_800_000_000_000;
const SIZE = 1500;
const item = (i: number) => `${i}`.padEnd(400, "-");
const range = (length: number) => Array.from({ length }, (_, i) => i);

function newStore(isRing: boolean): Harness {
  const harness = new Harness({ types: !isRing });
  harness.store.useRingFormat();
  harness.store.setNow(NOW);
  return harness;
}

const digestOf = ({ store }: Harness) => digestNow(store, 0, fromLatin1("k"))?.digest;

/** For each type, the command that adds element `i`, and commands that change the value at turn `i`. */
const TYPES: Record<string, [(i: number) => Argument[], (i: number) => Argument[][]]> = {
  set: [
    (i) => ["sadd", "k", item(i)],
    (i) => [
      ["srem", "k", ...range(9).map((j) => item(9 * i + j))],
      ["sadd", "k", item(-i), item(9 * i - 9)],
    ],
  ],
  list: [(i) => ["rpush", "k", item(i)], () => [["rpoplpush", "k", "k"]]],
  "sorted set": [
    (i) => ["zadd", "k", i, item(i)],
    (i) => [
      ["zincrby", "k", 2 * SIZE, item(i)],
      ["zadd", "k", -i, item(SIZE - i)],
    ],
  ],
  hash: [
    (i) => ["hset", "k", item(i), 0],
    (i) => range(9).map((j) => ["hincrby", "k", item((i * 97 + j * 151) % SIZE), 1]),
  ],
  "hash with expiring fields": [
    (i) => ["hsetex", "k", "pxat", NOW + 1e6 + i, "fields", 1, item(i), 0],
    (i) => range(9).map((j) => ["hpexpire", "k", 1e7 + i, "fields", 1, item(j * 151)]),
  ],
  stream: [
    (i) => ["xadd", "k", `${i + 1}-0`, "f", item(i)],
    (i) => [
      ["xgroup", "create", "k", "g", 0],
      ["xreadgroup", "group", "g", "c", "count", 3, "streams", "k", ">"],
      ["xadd", "k", "maxlen", SIZE - 1, `${SIZE + i + 1}-0`, "f", "v"],
      ["xdel", "k", `${3 * i + 2}-0`],
    ],
  ],
  suggestions: [
    (i) => ["ft.sugadd", "k", `word${i}`, 1, "payload", item(i)],
    (i) => range(9).map((j) => ["ft.sugadd", "k", `word${j * 151}`, i + 2]),
  ],
  filter: [
    (i) => ["bf.insert", "k", "capacity", 400_000, "items", i],
    (i) => [["bf.madd", "k", ...range(9).map((j) => `${i} ${j}`)]],
  ],
};

async function applyRecords(stream: StreamBytes, isRing: boolean): Promise<Harness> {
  const target = newStore(isRing);
  for await (const frames of readFrames(stream))
    for (const frame of frames) applyRecord(target.store, frame);
  return target;
}

async function runCommands(stream: StreamBytes): Promise<Harness> {
  const target = newStore(false);
  for await (const commands of readCommands(codec, stream))
    for (const command of commands) expect(target.raw(...command)).not.toMatch(/^-/);
  return target;
}

async function noteOf(stream: StreamBytes): Promise<string> {
  const verification = new Verification();
  await checkDigests(codec, stream, verification);
  return verification.hasFailed ? verification.differences : verification.note;
}

describe.each([
  ["a standalone node", false],
  ["a ring", true],
])("the snapshot of %s", (_, isRing) => {
  it.each(Object.keys(TYPES))("has one state of a large %s that keeps changing", async (type) => {
    const [add, change] = TYPES[type]!;
    const source = newStore(isRing);
    source.chunk(range(SIZE).map(add));
    const states = new Set([digestOf(source)]);
    let turns = 0;
    const write = () => {
      source.chunk(change(turns++));
      states.add(digestOf(source));
    };
    range(3).forEach(write);
    const send = async (Source: typeof TableSource | typeof TableCommands) => {
      // The later turns pass the empty databases.
      const end = turns + 4;
      const parts = sourceParts(source.store, () => turns < end && write());
      return streamOf([await sentBytes(new Source(parts), { withMarks: true })]);
    };
    const marked = await send(TableSource);
    const commands = await send(TableCommands);
    expect(states.size).toBeGreaterThan(10);
    for (const intoRing of isRing ? [true] : [true, false])
      expect(states).toContain(digestOf(await applyRecords(marked, intoRing)));
    expect(states).toContain(digestOf(await runCommands(commands)));
    for (const stream of [marked, commands]) expect(await noteOf(stream)).toBe("; verified 1 key");
  });

  it("finishes if the kernel drops the frozen state in every turn", async () => {
    const source = newStore(isRing);
    source.chunk(range(SIZE).map(TYPES.list![0]));
    const { hold } = HeldElements;
    const { open } = HeldElements.prototype;
    let isDropped = false;
    onTestFinished(() => void vi.restoreAllMocks());
    const holds = vi.spyOn(HeldElements, "hold").mockImplementation((...args) => {
      isDropped = false;
      return hold(...args);
    });
    vi.spyOn(HeldElements.prototype, "open").mockImplementation(function (this: HeldElements) {
      return !isDropped && open.call(this);
    });
    const parts = sourceParts(source.store, () => {
      isDropped = true;
      source.run("rpoplpush", "k", "k");
    });
    const stream = streamOf([await sentBytes(new TableSource(parts), { withMarks: true })]);
    expect(holds.mock.calls.length).toBeGreaterThan(3);
    expect((await applyRecords(stream, isRing)).run("llen", "k")).toBe(SIZE);
    expect(await noteOf(stream)).toBe("; verified 1 key");
  });

  it("reads a few long elements in one step", async () => {
    const source = newStore(isRing);
    source.chunk(range(5).map((i) => ["rpush", "k", `${i}`.repeat(300_000)]));
    const parts = sourceParts(source.store, () => source.run("rpoplpush", "k", "k"));
    const stream = streamOf([await sentBytes(new TableSource(parts), { withMarks: true })]);
    const copy = (await applyRecords(stream, isRing)).run("lrange", "k", 0, -1) as string[];
    expect(
      copy
        .map(([first]) => first)
        .sort()
        .join(""),
    ).toBe("01234");
  });

  it("leaves expired keys and fields out of the digests", async () => {
    const source = newStore(isRing);
    source.chunk([
      ["set", "gone", "v", "px", 5],
      ["incr", "counter"],
      ["hset", "small", "a", 1, "b", 2],
      ...range(SIZE).map(TYPES.hash![0]),
      ["hpexpire", "small", 5, "fields", 1, "a"],
      ["hpexpire", "k", 5, "fields", 1, item(7)],
    ]);
    source.store.setNow(NOW + 10);
    for (const Source of [TableSource, TableCommands]) {
      const bytes = await sentBytes(new Source(sourceParts(source.store)), { withMarks: true });
      expect(await noteOf(streamOf([bytes]))).toBe("; verified 3 keys");
    }
  });
});

it("a ring's snapshot has the tombstones of a large set", async () => {
  const source = newStore(true);
  source.chunk(range(SIZE).map(TYPES.set![0]));
  const before = streamOf([await sentBytes(new TableSource(sourceParts(source.store)))]);
  source.run("srem", "k", ...range(800).map(item));
  const replica = await applyRecords(before, true);
  const after = await sentBytes(new TableSource(sourceParts(source.store)), { withMarks: true });
  for await (const frames of readFrames(streamOf([after])))
    for (const frame of frames) applyRecord(replica.store, frame);
  expect(replica.run("scard", "k")).toBe(SIZE - 800);
});

it("waits while a ring applies a change to a key in slices", async () => {
  const source = newStore(true);
  source.run("sadd", "k", "a", "b", "c");
  source.run("srem", "k", "a");
  let change: Promise<void> | undefined = new Promise((resolve) => setTimeout(resolve, 20)).then(
    () => {
      source.run("srem", "k", "b");
      change = undefined;
    },
  );
  const bytes = await sentBytes(
    new TableSource({ ...sourceParts(source.store), merging: () => change }),
  );
  expect((await applyRecords(streamOf([bytes]), true)).run("smembers", "k")).toEqual(["c"]);
});

it("always sends records with marks, also before the format switch", async () => {
  const [ring, strict] = [new Harness({ types: false }), newStore(false)];
  const versions = () =>
    Promise.all(
      [ring, strict].map(async ({ store }) =>
        (await sentBytes(new TableSource(sourceParts(store)))).at(7),
      ),
    );
  strict.store.logVersion = 1;
  expect(await versions()).toEqual([4, 4]);
  ring.store.useRingFormat();
  expect(await versions()).toEqual([5, 4]);
});

it("a stream of records stays within its size, including the digests", async () => {
  const source = newStore(false);
  source.chunk(range(300).map((i) => ["set", `string:${i}`, i]));
  source.chunk(range(300).map((i) => ["hset", `hash:${i}`, "field", i]));
  const verification = new Verification();
  for await (const stream of new TableSource(sourceParts(source.store)).streams(4096, {
    withMarks: true,
  })) {
    expect(stream.size).toBeLessThanOrEqual(4096);
    await checkDigests(codec, stream, verification);
  }
  expect(verification.note).toBe("; verified 600 keys");
});
