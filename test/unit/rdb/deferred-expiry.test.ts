// Tests that a migration gives every expiry time back after it has deferred it.
import { expect, it } from "vitest";
import { latin1 } from "../../../src/base/latin1.ts";
import { DeferredExpiry } from "../../../src/migration/replication/deferred-expiry.ts";
import { unshifted } from "../../../src/migration/replication/expiry-shift.ts";
import { words } from "../../../src/native-snapshot/commands/command-words.ts";
import { expiryTime, storedExpiry } from "../../../src/store/far-expiry.ts";

const inYear = (year: number) => Date.UTC(year, 5, 1) + 7;
const TIMES = [1, ...[2030, 2300, 2900, 3084].map(inYear), 2 ** 45 - 1];
const FAR_TIMES = [2 ** 45, ...[3085, 6300, 9999, 40_000].map(inYear)];

const stored = (time: number) => Number(expiryTime(storedExpiry(BigInt(time))));

function deferred(name: string, time: number): number {
  const command = new DeferredExpiry().defer(name, words([name, "key", String(time)]));
  return Number(latin1(command[2]!));
}

it("a key gets the expiry that an import would store", () => {
  const times = [...TIMES, ...FAR_TIMES];
  const shifted = times.map((time) => stored(deferred("pexpireat", time)));
  expect(shifted.map((time) => unshifted(time))).toEqual(times.map(stored));
  expect(shifted).toEqual(shifted.toSorted((one, other) => one - other));
  expect(shifted[0]).toBeGreaterThan(inYear(2240));
});

it("a hash field gets its exact expiry", () => {
  const times = [...TIMES, ...FAR_TIMES.slice(0, -1)];
  expect(times.map((time) => unshifted(deferred("hpexpireat", time), true))).toEqual(times);
});
