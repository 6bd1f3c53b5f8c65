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
