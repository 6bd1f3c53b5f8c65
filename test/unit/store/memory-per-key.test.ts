/**
 * Checks the memory use of short strings and small collections on a standalone node, as the kernel
 * counts it.
 */
import { expect, test } from "vitest";
import { breadth } from "../../breadth.ts";
import { Harness } from "./harness.ts";

/** Keys of one chunk. */
const TOGETHER = 1000;
const MOST_KEYS = breadth(250_000, 1_000_000);
const MOST_BYTES = 47;
const PAGE_BYTES = 65_536;

test("a 16-byte key with a 3-byte value uses at most 47 bytes as the table grows", () => {
  const harness = new Harness({ types: true });
  const { store } = harness;
  for (let keys = 0; keys < MOST_KEYS;) {
    const sets = Array.from({ length: TOGETHER }, () => ["SET", keyOf(keys++), "xxx"]);
    harness.chunk(sets);
    if (keys % 250_000 !== 0) continue;
    const bytes = store.counter("liveBytes") + store.counter("tablePages") * PAGE_BYTES;
    expect(bytes / keys, `${keys} keys`).toBeLessThanOrEqual(MOST_BYTES);
  }
  expect(harness.database.size).toBe(MOST_KEYS);
  expect(harness.run("GET", keyOf(123_456))).toBe("xxx");
});

/** Elements of a small collection, and of all of a kind. */
const SMALL = 10;
const ELEMENTS = 200_000;
const SEGMENT_BYTES = 1_048_576;

test.each([
  ["hash", 37.9, (key: string, n: string) => ["HSET", key, `field:${n}`, "xxx"]],
  ["set", 28.2, (key: string, n: string) => ["SADD", key, `member:${n}`]],
  ["sorted set", 37.9, (key: string, n: string) => ["ZADD", key, n, `member:${n}`]],
  ["list", 32, (key: string, n: string) => ["RPUSH", key, `element:${n}`]],
])(
  "a %s grown to 10 elements one by one uses no more memory than in valkey-server 9.1",
  (_, theirs, add) => {
    const harness = new Harness({ types: true });
    for (let from = 0; from < ELEMENTS; from += TOGETHER) {
      const added = Array.from({ length: TOGETHER }, (_, i) => from + i);
      harness.chunk(added.map((n) => add(keyOf(Math.floor(n / SMALL)), digits(n))));
    }
    expect(harness.database.size).toBe(ELEMENTS / SMALL);
    // The last segment of the arena is not full.
    const bytes = harness.store.kernel.heldBytes() - SEGMENT_BYTES;
    expect(bytes / ELEMENTS).toBeLessThanOrEqual(theirs);
  },
);

const digits = (number: number) => String(number).padStart(12, "0");
const keyOf = (number: number) => `key:${digits(number)}`;
