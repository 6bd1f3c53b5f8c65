// Tests that no command changes the frames of a collection that a snapshot is reading.
import { describe, expect, it } from "vitest";
import { fromLatin1 } from "../../../src/base/latin1.ts";
import { concat } from "../../../src/codec/concat.ts";
import { digestNow } from "../../../src/digest/stored-digest.ts";
import { applyFrame } from "../../../src/store/replication/apply.ts";
import { FrozenParts } from "../../../src/store/replication/frozen-parts.ts";
import { type Argument, Harness } from "../store/harness.ts";
import { recordsOf } from "./sent-streams.ts";

const NOW = 1_800_000_000_000;
const KEY = fromLatin1("k");
const range = (length: number) => Array.from({ length }, (_, i) => i);
/** Every tenth element is long enough to have a block of its own. */
const item = (i: number) => `${i}`.padEnd(i % 10 === 0 ? 600 : 20, "-");
const lines = (...texts: string[]): Argument[][] =>
  texts.map((text) =>
    text.split(" ").map((word) => (/^#\d+$/.test(word) ? item(+word.slice(1)) : word)),
  );

/** For each type, the command that adds element `i`, and commands that change elements in place. */
const TYPES: Record<string, [(i: number) => Argument[], Argument[][]]> = {
  hash: [
    (i) => ["hincrby", "k", item(i), 1],
    lines("hincrby k #0 1", "hincrby k #1 1", "hset k #10 2", "hpexpire k 9999 fields 2 #2 #20"),
  ],
  set: [(i) => ["sadd", "k", item(i)], lines("sadd k #0 #1", "smove k other #10")],
  "sorted set": [
    (i) => ["zincrby", "k", i, item(i)],
    lines("zincrby k 0.1 #0", "zincrby k 0.1 #1", "zadd k 10 #10", "zunionstore k 1 k"),
  ],
  list: [
    (i) => ["rpush", "k", item(i)],
    lines("lset k 0 #10", "lset k 1 #2", "sort k alpha store k"),
  ],
  stream: [
    (i) => ["xadd", "k", `${i + 1}-0`, "f", item(i)],
    lines(
      "xgroup create k g 0",
      "xreadgroup group g c streams k >",
      "xsetid k 999-0",
      "xdel k 1-0",
    ),
  ],
  suggestions: [
    (i) => ["ft.sugadd", "k", `word${i}`, 1, "payload", item(i)],
    lines("ft.sugadd k word0 1 incr", "ft.sugadd k word1 2"),
  ],
  filter: [(i) => ["bf.insert", "k", "capacity", 40_000, "items", i], lines("bf.madd k a b c")],
};

const MOVES = [
  lines("rename k other"),
  lines("renamenx k other", "rename other k"),
  lines("move k 1"),
  lines("copy k other", "rename other k"),
  lines("copy k other", "copy other k replace"),
  lines("swapdb 0 1"),
  lines("pexpire k 5000", "persist k"),
  lines("flushall"),
];

function newStore(isRing: boolean, ceilingBytes = 2 ** 30): Harness {
  const harness = new Harness({ types: !isRing, ceilingBytes });
  harness.store.useRingFormat();
  harness.store.setNow(NOW);
  return harness;
}

const bytesOf = (frozen: FrozenParts) => Buffer.from(concat([...frozen.parts()]));

/** Returns true if a frozen collection has the same frames after `write` as before. */
function keepsFrames({ store }: Harness, write: () => void): boolean {
  const frozen = FrozenParts.freeze(store, 0, KEY, store.hasRingKernel)!;
  expect(frozen.isHeld).toBe(true);
  const before = bytesOf(frozen);
  store.setNow(store.now + 1);
  write();
  const isSame = bytesOf(frozen).equals(before);
  frozen.release();
  return isSame;
}

describe.each([
  ["a standalone node", false],
  ["a ring", true],
])("in %s", (_, isRing) => {
  it.each(Object.keys(TYPES))("a held %s keeps its frames, whatever clients run", (type) => {
    const [add, changes] = TYPES[type]!;
    const source = newStore(isRing);
    const fill = () => source.chunk([["flushall"], ...range(200).map(add)]);
    for (const commands of [changes, ...MOVES]) {
      fill();
      const write = () => source.chunk([...commands, ...changes]);
      expect(keepsFrames(source, write), commands.join("; ")).toBe(true);
    }
  });
});

it.each(Object.keys(TYPES))(
  "a held %s of a ring is intact after RENAME, also at a replica",
  async (type) => {
    const [source, replica] = [newStore(true), newStore(true)];
    source.chunk(range(200).map(TYPES[type]![0]));
    const digestAt = ({ store }: Harness) => digestNow(store, 0, KEY)?.digest;
    const digest = digestAt(source);
    for (const frame of await recordsOf(source.store)) applyFrame(replica.store, frame);
    keepsFrames(source, () => source.chunk(lines("rename k other", "rename other k")));
    const frames = await recordsOf(source.store);
    const replicate = () => {
      for (const frame of frames) applyFrame(replica.store, frame);
    };
    expect(keepsFrames(replica, replicate)).toBe(true);
    expect([digestAt(source), digestAt(replica)]).toEqual([digest, digest]);
  },
);

it("RENAME succeeds without memory for a copy of the held elements, and the reader starts again", () => {
  const source = newStore(true, 32 * 1024 * 1024);
  const { store } = source;
  source.chunk(range(3000).map((i) => ["rpush", "k", item(i).padEnd(300)]));
  const frozen = FrozenParts.freeze(store, 0, KEY, true)!;
  const taken: number[] = [];
  while (taken.at(-1) !== 0) taken.push(store.kernel.takePages(1, 1));
  taken.pop();
  expect(source.run("rename", "k", "other")).toBe("OK");
  for (const page of taken) store.kernel.freePages(page, 1);
  expect([[...frozen.parts()], frozen.isLost]).toEqual([[], true]);
  expect(source.run("llen", "other")).toBe(3000);
});
