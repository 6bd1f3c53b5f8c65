/** Tests that the records of function libraries converge in any order of delivery. */
import { expect, it } from "vitest";
import { LibraryRecords } from "../../../src/scripts/library-records.ts";

const code = (text: string) => new TextEncoder().encode(text);

function change(make: (records: LibraryRecords) => void): Uint8Array {
  const records = new LibraryRecords();
  make(records);
  return records.encode();
}

function* permutations<T>(items: readonly T[]): Generator<T[]> {
  if (items.length === 0) yield [];
  for (const [i, item] of items.entries()) {
    for (const rest of permutations(items.toSpliced(i, 1))) yield [item, ...rest];
  }
}

it("gives the same libraries for every order of the same changes", () => {
  const changes = [
    change((records) => records.put("flushed", 5, code("old"))),
    change((records) => records.flush(10)),
    change((records) => records.put("tied", 11, code("one"))),
    change((records) => records.put("tied", 11, code("two"))),
    change((records) => records.put("deleted", 12, code("x"))),
    change((records) => records.put("deleted", 12)),
  ];
  const outcomes = new Set<string>();
  for (const order of permutations(changes)) {
    const records = new LibraryRecords();
    for (const each of order) records.merge(each);
    expect(order.some((each) => records.merge(each))).toBe(false);
    expect(records.live.map(({ name }) => name)).toEqual(["tied"]);
    outcomes.add(`${records.digest} ${records.live[0]!.code}`);
  }
  expect(outcomes.size).toBe(1);
});

it("stamps a change above everything merged, even if the clock is behind", () => {
  const records = new LibraryRecords();
  records.merge(change((other) => other.put("lib", 5000, code("x"))));
  expect(records.nextStamp(1000)).toBe(5001);
});

it("merges nothing from a truncated message", () => {
  const records = new LibraryRecords();
  const whole = change((other) => {
    other.put("one", 1, code("x"));
    other.put("two", 1, code("y"));
  });
  expect(() => records.merge(whole.subarray(0, -1))).toThrow("malformed");
  expect(records.live).toEqual([]);
});
