/** Compares the code that computes with 32-bit words to plain implementations. */
import { expect, test } from "vitest";
import { latin1 } from "../../../src/base/latin1.ts";
import { listOf } from "../../../src/base/list-of.ts";
import { REGISTERS } from "../../../src/commands/hyperloglog/format.ts";
import { murmur64 } from "../../../src/commands/hyperloglog/murmur64.ts";
import { countOf, Sketch } from "../../../src/commands/hyperloglog/sketch.ts";
import { Union } from "../../../src/commands/hyperloglog/union.ts";
import { formatId, idOf, parseId } from "../../../src/commands/stream/ids.ts";
import { CommonSubsequence } from "../../../src/commands/string/common-subsequence.ts";
import { RandomSource } from "../store/random-source.ts";

const randomBytes = (random: RandomSource, length: number, values: number) =>
  Uint8Array.from({ length }, () => random.below(values));

function plainSubsequence(a: string, b: string): string {
  let above = listOf(b.length + 1, () => "");
  for (const character of a) {
    const row = [""];
    for (let j = 0; j < b.length; j++) {
      const longer = above[j + 1]!.length > row[j]!.length ? above[j + 1]! : row[j]!;
      row.push(character === b[j] ? above[j] + character : longer);
    }
    above = row;
  }
  return above[b.length]!;
}

test("LCS finds the same subsequence as a full table", () => {
  const random = new RandomSource(1);
  for (let length = 0; length < 120; length++) {
    const a = randomBytes(random, (length * 7) % 90, 2 + (length % 9));
    const b = randomBytes(random, length, 2 + (length % 9));
    expect(latin1(new CommonSubsequence(a, b).bytes())).toBe(
      plainSubsequence(latin1(a), latin1(b)),
    );
  }
});

function plainMurmur(bytes: Uint8Array): bigint {
  const times = (value: bigint) => BigInt.asUintN(64, value * 0xc6a4a7935bd1e995n);
  const folded = (value: bigint) => value ^ (value >> 47n);
  let hash = 0xadc83b19n ^ times(BigInt(bytes.length));
  for (let at = 0; at < bytes.length; at += 8) {
    const part = bytes.subarray(at, at + 8);
    const value = part.reduceRight((sum, byte) => (sum << 8n) | BigInt(byte), 0n);
    hash = times(hash ^ (part.length === 8 ? times(folded(times(value))) : value));
  }
  return folded(times(folded(hash)));
}

test("the hash of HyperLogLog elements equals MurmurHash64A with BigInts", () => {
  const random = new RandomSource(2);
  for (let i = 0; i < 2000; i++) {
    const bytes = randomBytes(random, i % 40, 256);
    const { high, low } = murmur64(bytes);
    expect((BigInt(high >>> 0) << 32n) | BigInt(low >>> 0)).toBe(plainMurmur(bytes));
  }
});

test.each([
  { sizes: [5, 20], values: 32 },
  { sizes: [5, 300], values: 32 },
  { sizes: [5, REGISTERS, REGISTERS], values: 64 },
])(
  "a union of sketches with $sizes registers equals raising each register",
  ({ sizes, values }) => {
    const random = new RandomSource(3);
    const empty = () => new Sketch(undefined, 3000);
    const highest = new Uint8Array(REGISTERS);
    const union = new Union();
    for (const size of sizes) {
      const sketch = empty();
      for (const [index, value] of randomBytes(random, size, values).entries()) {
        sketch.raise(index, value);
        highest[index] = Math.max(highest[index]!, value);
      }
      union.add(sketch);
    }
    const [merged, expected] = [empty(), empty()];
    union.mergeInto(merged);
    merged.outdate();
    for (const [index, value] of highest.entries()) expected.raise(index, value);
    expected.outdate();
    expect(latin1(merged.bytes)).toBe(latin1(expected.bytes));
    expect([union.count(), merged.count()]).toEqual([countOf(highest), countOf(highest)]);
  },
);

test.each(["ascending", "random"])(
  "a series of sparse edits in %s order equals single edits",
  (order) => {
    const random = new RandomSource(4);
    for (let round = 0; round < 100; round++) {
      // Few registers and values make many runs that can be joined.
      const edits = listOf(60, () => [random.below(80), 1 + random.below(3)] as const);
      const single = (bytes: Uint8Array | undefined, [index, value]: (typeof edits)[number]) => {
        const sketch = new Sketch(bytes, 3000);
        sketch.raise(index, value);
        return sketch.bytes;
      };
      const stored = edits.splice(30).reduce(single, undefined)!;
      const before = latin1(stored);
      if (order === "ascending") edits.sort(([a], [b]) => a - b);
      const sketch = new Sketch(stored, 3000);
      for (const [index, value] of edits) sketch.raise(index, value);
      expect(latin1(stored)).toBe(before);
      expect(latin1(sketch.bytes)).toBe(latin1(edits.reduce(single, stored)));
    }
  },
);

test("stream IDs are exact around the limits of words and doubles", () => {
  const numbers = [0n, 31n, 32n, 53n, 63n].flatMap((bits) =>
    [-1n, 0n, 1n].map((offset) => 2n ** bits + offset),
  );
  for (const ms of numbers) {
    for (const sequence of numbers) {
      const id = parseId(`${ms}-${sequence}`)!;
      expect([id, formatId(id)]).toEqual([idOf((ms << 64n) | sequence), `${ms}-${sequence}`]);
    }
  }
});

test("a stream ID has one or two numbers, which may be padded", () => {
  for (const text of ["7-1", "007-01", " 7- 1", `${"0".repeat(15)}7-1`, "7"]) {
    expect(formatId(parseId(text, 1n)!), text).toBe("7-1");
  }
  for (const text of ["", "-", "7-", "-1", "7--1", "7-1-1", "7-1 ", "7.1", "7-x", "7:1"]) {
    expect(parseId(text), text).toBeUndefined();
  }
});
