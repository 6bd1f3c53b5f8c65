/** Tests that replicated records converge in any order of delivery. */
import { expect, it } from "vitest";
import { RecordSet } from "../../../../src/cluster/replicated-metadata/record-set.ts";

const value = (text: string) => new TextEncoder().encode(text);

function change(make: (records: RecordSet) => void): Uint8Array {
  const records = new RecordSet();
  make(records);
  return records.encode();
}

function* permutations<T>(items: readonly T[]): Generator<T[]> {
  if (items.length === 0) yield [];
  for (const [i, item] of items.entries()) {
    for (const rest of permutations(items.toSpliced(i, 1))) yield [item, ...rest];
  }
}

it("gives the same records for every order of the same changes", () => {
  const changes = [
    change((records) => records.put("flushed", 5, value("old"))),
    change((records) => records.flush(10)),
    change((records) => records.put("tied", 11, value("one"))),
    change((records) => records.put("tied", 11, value("two"))),
    change((records) => records.put("deleted", 12, value("x"))),
    change((records) => records.put("deleted", 12)),
  ];
  const outcomes = new Set<string>();
  for (const order of permutations(changes)) {
    const records = new RecordSet();
    for (const each of order) records.merge(each);
    expect(order.some((each) => records.merge(each))).toBe(false);
    expect(records.live.map(({ name }) => name)).toEqual(["tied"]);
    outcomes.add(`${records.digest} ${records.live[0]!.value}`);
  }
  expect(outcomes.size).toBe(1);
});

it("stamps a change above everything merged, even if the clock is behind", () => {
  const records = new RecordSet();
  records.merge(change((other) => other.put("lib", 5000, value("x"))));
  expect(records.nextStamp(1000)).toBe(5001);
});

it("merges nothing from a truncated message", () => {
  const records = new RecordSet();
  const whole = change((other) => {
    other.put("one", 1, value("x"));
    other.put("two", 1, value("y"));
  });
  expect(() => records.merge(whole.subarray(0, -1))).toThrow("malformed");
  expect(records.live).toEqual([]);
});
