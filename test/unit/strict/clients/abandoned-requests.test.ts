/** Tests the proposals of clients that close their connections while the log is unavailable. */
import { expect, it } from "vitest";
import { fromLatin1, latin1 } from "../../../../src/base/latin1.ts";
import { StrictRequests } from "../../../../src/strict/clients/requests.ts";
import { decodeEntry, stampBatch } from "../../../../src/strict/log/entry.ts";

function waitingClients(names: readonly string[], routedBy?: number) {
  const requests = new StrictRequests({ maxWaitingBytes: 1e6 }, () => new Uint8Array(8));
  const errors: Record<string, string> = {};
  const origins = names.map((name) => {
    const origin = { isGone: false, untilChecked: (): Promise<void> | undefined => undefined };
    const flags = { database: 0, protocol: 2, noTouch: false, isRead: false } as const;
    const proposal = { ...flags, isTransaction: false, bytes: fromLatin1(name), origin, routedBy };
    const fail = ({ message }: Error) => Object.assign(errors, { [name]: message });
    requests.add(proposal, { writes: true, answer() {}, fail }, { monotonic: () => 0 }, 5000);
    return origin;
  });
  /** Returns the proposals of the next batch. */
  const send = () => {
    const bytes = requests.next(0);
    if (bytes === undefined) return undefined;
    stampBatch(bytes, 0, { index: 0, digest: 0 });
    const entry = decodeEntry(bytes);
    if (entry.kind !== "batch") throw new Error("not a batch");
    expect(entry.batch.routedBy()).toBe(routedBy);
    return entry.batch.proposals("each").map((proposal) => latin1(proposal.bytes));
  };
  return { requests, origins, errors, send };
}

it.each([undefined, 7])(
  "an unsent batch loses the proposals of gone clients (route %s)",
  (route) => {
    const { origins, errors, send } = waitingClients(["a", "bb", "ccc", "dddd"], route);
    origins[0]!.isGone = origins[2]!.isGone = true;
    expect(send()).toEqual(["bb", "dddd"]);
    const notRun = expect.stringMatching(/^CLUSTERDOWN .* was not run$/);
    expect(errors).toEqual({ a: notRun, ccc: notRun });
  },
);

it("nothing is sent if all clients are gone", () => {
  const { requests, origins, send } = waitingClients(["a"]);
  origins[0]!.isGone = true;
  expect([send(), requests.isEmpty]).toEqual([undefined, true]);
});

it("a sent batch is sent again with a read in place of the proposal of a gone client", () => {
  const { requests, origins, errors, send } = waitingClients(["a", "b"]);
  send();
  origins[0]!.isGone = true;
  requests.sendAgain();
  const unknown = expect.stringMatching(/^UNKNOWN .* is unknown$/);
  expect([send(), errors]).toEqual([[expect.stringContaining("DBSIZE"), "b"], { a: unknown }]);
  origins[1]!.isGone = true;
  requests.sendAgain();
  expect([send(), errors]).toEqual([undefined, { a: unknown, b: unknown }]);
});

it("a batch waits until its connections have been checked", async () => {
  const { requests, origins, send } = waitingClients(["a", "b"]);
  origins[1]!.untilChecked = () => Promise.resolve();
  expect(send()).toBeUndefined();
  Object.assign(origins[1]!, { isGone: true, untilChecked: () => undefined });
  await new Promise<void>((resolve) => {
    requests.onReady = resolve;
  });
  expect(send()).toEqual(["a"]);
});
