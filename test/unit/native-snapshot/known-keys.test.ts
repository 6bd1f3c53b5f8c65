// Tests the set of known keys that the entropy channel keeps for each database.

import { expect, it } from "vitest";
import { KnownKeys } from "../../../src/native-snapshot/commands/known-keys.ts";

it("KnownKeys.add() returns true only the first time for each database and key", () => {
  const bytes = (text: string) => new TextEncoder().encode(text);
  const known = new KnownKeys(4711);
  const keys = Array.from({ length: 100_000 }, (_, i) => bytes(`key:${i}`));
  expect(keys.filter((key) => known.add(0, key)).length).toBe(keys.length);
  expect(keys.filter((key) => known.add(0, key)).length).toBe(0);
  expect(keys.filter((key) => known.add(1, key)).length).toBe(keys.length);
  expect([known.add(0, bytes("")), known.add(0, bytes("")), known.add(0, bytes("\0"))]).toEqual([
    ...[true, false, true],
  ]);
});
