// Tests that a command gets no new timeout when a membership change splits it.

import { expect, it, vi } from "vitest";
import type { EntrySender, RoutedEntry } from "../../../../src/ring/commands/batches/entries.ts";
import { EntryQueue } from "../../../../src/ring/commands/batches/entry-queue.ts";

const DEADLINE = 1234;
const REPLY = Uint8Array.of(1);
const partOf = () =>
  ({ set: {}, level: "DC_QUORUM", writes: true, bytes: 1, keys: [] }) as unknown as RoutedEntry;

it.each([
  ["refused", () => Promise.reject(new Error("the keys have different owners now"))],
  ["returned", async () => ({ replies: [], isNextAlone: true, keptDeadline: DEADLINE })],
])("sends the parts of a %s command with its deadline", async (_, firstAttempt) => {
  const addEntries = vi
    .fn<EntrySender["addEntries"]>(async () => ({ replies: [REPLY], isNextAlone: false }))
    .mockImplementationOnce(firstAttempt);
  const queue = new EntryQueue({ groupOf: ({ set }) => set, addEntries });
  const reply = queue.add({
    ...partOf(),
    splittable: {
      deadline: DEADLINE,
      pauseAfter: () => Promise.resolve(),
      split(add) {
        if (addEntries.mock.calls.length === 0) return undefined;
        return Promise.all([add(partOf()), add(partOf())]).then(() => REPLY);
      },
    },
  });
  await queue.sendAll();
  expect(await reply).toBe(REPLY);
  expect(addEntries.mock.calls.map(([, , isAlone, deadline]) => [isAlone, deadline])).toEqual([
    [false, undefined],
    [true, DEADLINE],
    [true, DEADLINE],
  ]);
});
