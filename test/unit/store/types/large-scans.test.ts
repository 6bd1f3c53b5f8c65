// A cursor is the upper 32 bits of a hash, but the leaves of a set are divided by all 64 bits. Two
// steps of a scan can therefore reach the same member. This affects about two members in a million.
import { expect, test } from "vitest";
import { Harness } from "../harness.ts";

const MEMBERS = 1_000_000;
const BATCH = 10_000;

test("SSCAN returns each member of a large, unchanged set exactly once", () => {
  const db = new Harness();
  for (let first = 0; first < MEMBERS; first += BATCH) {
    db.run("sadd", "set", ...Array.from({ length: BATCH }, (_, at) => `m${first + at}`));
  }
  const counts = new Uint8Array(MEMBERS);
  let cursor = "0";
  do {
    const [next, members] = db.run("sscan", "set", cursor, "count", 1000) as [string, string[]];
    for (const member of members) counts[Number(member.slice(1))]!++;
    cursor = next;
  } while (cursor !== "0");
  const wrong = [...counts.keys()].filter((member) => counts[member] !== 1);
  expect(wrong.map((member) => ({ member, count: counts[member] }))).toEqual([]);
});
