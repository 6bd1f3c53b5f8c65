/** What clients want done by the log, while nobody takes it. */
import { expect, it } from "vitest";
import { StrictRequests } from "../../../src/strict/requests.ts";

const LIMITS = { maxWaitingBytes: 1000 };
const unit = {
  ...({ database: 0, protocol: 2, noTouch: false, isRead: false, isTransaction: false } as const),
  bytes: new TextEncoder().encode("*1\r\n$4\r\nPING\r\n"),
} as const;

it("is given up in time though nobody has ever led", () => {
  const requests = new StrictRequests(LIMITS, () => new Uint8Array(8));
  const failed: string[] = [];
  const asker = {
    writes: true,
    answer: () => {},
    fail: ({ message }: Error) => void failed.push(message),
  };
  requests.add(unit, asker, 0, 5000);
  requests.tick(4999, () => "nobody leads");
  expect(failed).toEqual([]);
  requests.tick(5000, () => "nobody leads");
  expect(failed).toEqual([expect.stringMatching(/nobody leads.*was not run/)]);
  expect(requests.isEmpty).toBe(true);
});

it("has two batches of a crowd under way, and one of a few clients", () => {
  const requests = new StrictRequests({ maxWaitingBytes: 1e6 }, () => new Uint8Array(8));
  const asker = { writes: true, answer: () => {}, fail: () => {} };
  /** After how many of them a batch leaves within the turn. */
  const come = (clients: number) =>
    Array.from({ length: clients }, (_, at) => at + 1).filter(() => {
      requests.add(unit, asker, 0, 5000);
      return requests.becomesDue && requests.next(0) !== undefined;
    });
  expect(come(8)).toEqual([]);
  expect(requests.next(0)).toBeDefined();
  expect(come(7)).toEqual([]);
  expect(requests.next(0)).toBeUndefined();
  come(35);
  requests.giveUpAll("they go");

  expect(come(75)).toEqual([25, 50]);
  expect(requests.next(0, true)).toBeUndefined();
  requests.giveUpAll("they go");

  for (let ticks = 0; ticks < 2; ticks++) requests.tick(0, () => "");
  expect(requests.isCrowded).toBe(false);
});
