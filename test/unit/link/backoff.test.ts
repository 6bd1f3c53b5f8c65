// The delays between attempts to reconnect.
import { expect, it } from "vitest";
import { Backoff } from "../../../src/link/backoff.ts";

/** Makes the jitter choose the longest delay. */
const LONGEST = { randomBytes: (length: number) => new Uint8Array(length).fill(0xff) };

it("returns to the shortest delay only after a connection was online for more than 5 s", () => {
  const backoff = new Backoff({ reconnectMinMs: 100, reconnectMaxMs: 1000 });
  expect([backoff.next(LONGEST), backoff.next(LONGEST)]).toEqual([100, 200]);
  expect([backoff.resetIfStable(5000), backoff.next(LONGEST)]).toEqual([false, 400]);
  expect([backoff.resetIfStable(5001), backoff.next(LONGEST)]).toEqual([true, 100]);
});
