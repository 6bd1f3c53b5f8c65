// Detects the commands that change only the consumer groups or the metadata of a watched stream. As
// in Redis, they do not abort the transaction.

import { LOG_VERSION } from "../base/log-version.ts";
import { StreamValue } from "../commands/stream/stream-value.ts";
import type { Call, Command } from "../store/command.ts";
import { keyIndexes } from "../store/key-indexes.ts";

/** Runs a stream command while a client watches a stream. */
export function runOnWatchedStreams(command: Command, call: Call): void {
  const { args, database, store } = call;
  const { watchedStreams } = store;
  // Only XADD can change the entries without changing their number.
  const applies =
    command.flags.includes("write") &&
    command.name !== "xadd" &&
    store.logVersion >= LOG_VERSION.watchIgnoresGroups;
  const watched = new Map<string, StreamState>();
  for (const index of applies ? keyIndexes(command, args) : []) {
    const name = `${database.index}:${args.text(index)}`;
    const state = watchedStreams.has(name) ? stateOf(call, args.bytes(index)) : undefined;
    if (state !== undefined) watched.set(name, state);
  }
  try {
    command.run(call);
  } finally {
    // The reply may be too long on one strict member only, and all must record the same.
    for (const [name, { key, length, stamp }] of watched) {
      const after = stateOf(call, key);
      if (after?.length === length && after.stamp !== stamp) {
        watchedStreams.ignore(name, stamp, after.stamp);
      }
    }
  }
}

interface StreamState {
  readonly key: Uint8Array;
  readonly length: number;
  readonly stamp: bigint;
}

function stateOf({ database, store }: Call, key: Uint8Array): StreamState | undefined {
  const length = StreamValue.peek(store, database.index, key)?.length;
  if (length === undefined) return undefined;
  return { key, length, stamp: database.stamp(database.peek(store.place(key))) };
}
