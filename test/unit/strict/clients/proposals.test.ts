/** Tests how reads get a recent time from the Raft log, and that they leave only under a lease. */
import { expect, it } from "vitest";
import { Settings } from "../../../../src/base/settings/settings.ts";
import type { SessionClient } from "../../../../src/engine/client.ts";
import { nodeRuntime } from "../../../../src/runtime/node/node-runtime.ts";
import { Proposals } from "../../../../src/strict/clients/proposals.ts";
import type { Requester } from "../../../../src/strict/machine/replies.ts";
import type { StrictMember } from "../../../../src/strict/member.ts";
import { Member, proposalOf } from "../machine-under-test.ts";

it.each([
  { checks: 1, isSent: false },
  { checks: 2, isSent: true },
])("a large value is sent whole or not at all if the lease lasts $checks checks", (lease) => {
  const table = new Member().begin();
  table.run("SETRANGE k 300000 x");
  let checks = 0;
  const proposals = new Proposals({
    machine: table.machine,
    settings: new Settings({}),
    runtime: nodeRuntime,
    member: {
      get isLinearizable() {
        return checks++ < lease.checks;
      },
      age: 0,
      catchUp: (_) => new Promise(() => {}),
    } as StrictMember,
  });
  const sent: number[] = [];
  const client = { session: {}, send: ({ length }) => void sent.push(length), awaitAnswer() {} };
  const read = { ...proposalOf("GET k"), isRead: true };
  expect(proposals.serve(client as SessionClient, read, 1)).toBe(lease.isSent);
  // The value itself is one part, because it is not copied.
  expect(sent).toEqual(lease.isSent ? [9, 300_001, 2] : []);
});

it.each([
  { isLinearizable: true, gapMs: 1, entries: 1 },
  { isLinearizable: true, gapMs: 5, entries: 2 },
  { isLinearizable: false, gapMs: 1, entries: 2 },
])(
  "two reads $gapMs ms apart need $entries proposals (lease: $isLinearizable)",
  async ({ isLinearizable, gapMs, entries }) => {
    const table = new Member().begin();
    table.run("SET k v PX 500");
    const proposed: Requester[] = [];
    let now = 0;
    const proposals = new Proposals({
      machine: table.machine,
      settings: new Settings({}),
      runtime: { ...nodeRuntime, monotonic: () => now },
      member: {
        isLinearizable,
        age: 100,
        order: (_, requester) => void proposed.push(requester),
        whenSettled: async (read) => read(),
      } as StrictMember,
    });
    const reads = [0, gapMs].map((at) => {
      now = at;
      return new Promise<Uint8Array>((answer, fail) =>
        proposals.serveOnce(proposalOf("EXISTS k"), 1, undefined, { answer, fail }),
      );
    });
    expect(proposed).toHaveLength(entries);
    table.run("DEL k");
    for (const requester of proposed) requester.answer(new Uint8Array(0), undefined);
    for (const read of reads) expect(new TextDecoder().decode(await read)).toBe(":0\r\n");
  },
);
