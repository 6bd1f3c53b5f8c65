// Creates a stream from its RDB encoding. Its entries, metadata and groups become elements
// (assembly/kernel/types/stream-elements.ts, src/commands/stream/group-elements.ts).

import { latin1 } from "../base/latin1.ts";
import { LOG_VERSION } from "../base/log-version.ts";
import { hasVersion8 } from "../commands/since-version-8.ts";
import { entriesUpTo, extentOf, Group, NO_CONSUMER } from "../commands/stream/groups.ts";
import { ZERO_ID } from "../commands/stream/ids.ts";
import { writeItems } from "../commands/stream/items.ts";
import { StreamValue } from "../commands/stream/stream-value.ts";
import type { Call } from "../store/command.ts";
import { KIND } from "../store/kernel/kernel-types.ts";
import { NewCollection } from "./new-collection.ts";
import { RdbInput } from "./rdb-input.ts";
import { type PendingOfConsumer, RELEASED_MS, readStream, type StreamRest } from "./read-stream.ts";
import { restoreStaged, type Target } from "./staged-restore.ts";

export interface RestoredStream {
  readonly key: Uint8Array;
  readonly expiry: number;
  readonly bytes: Uint8Array;
  readonly type: number;
}

/** Validates the encoding, and returns a function that writes the stream. Throws RdbError. */
export function restoreStream(call: Call, value: RestoredStream): () => void {
  const { bytes, type } = value;
  let rest: StreamRest | undefined;
  for (const parts = readStream(RdbInput.of(bytes), type); rest === undefined;) {
    call.store.kernel.progress.report();
    const next = parts.next();
    if (next.done === true) rest = next.value;
  }
  const mayRelease = hasVersion8(call.store);
  if (!call.store.hasRingKernel)
    return () => writeRest(writeEntries(call, value), rest, mayRelease);
  return () =>
    restoreStaged(call, value.expiry, (staged) =>
      writeRest(stageEntries(staged, value), rest, mayRelease),
    );
}

/** An entry with the ID 0-0 would replace the stream's metadata. */
const hasId = ({ id }: { readonly id: Uint8Array }): boolean => latin1(id) !== ZERO_ID;

/** Creates a stream with the entries at an empty staging key. */
function stageEntries(staged: Target, { bytes, type }: RestoredStream): StreamValue {
  const { store } = staged;
  const stream = StreamValue.make(staged, 1);
  for (const entries of readStream(RdbInput.of(bytes), type)) {
    for (const { id, items } of entries.filter(hasId)) stream.put(latin1(id), writeItems(items));
    stream.changed();
    if (!store.makeRoom(0) || !stream.open()) throw store.outOfMemory();
  }
  return stream;
}

/** Replaces the key with a stream that has the entries. */
function writeEntries(call: Call, { key, expiry, bytes, type }: RestoredStream): StreamValue {
  const { database, store } = call;
  const place = { database: database.index, key, kind: KIND.stream, expiry };
  const collection = new NewCollection(store, place, bytes.length);
  try {
    for (const entries of readStream(RdbInput.of(bytes), type)) {
      for (const { id, items } of entries.filter(hasId)) collection.add(id, writeItems(items));
    }
    // The kernel rejects an empty collection. In log version 1, that makes the command fail.
    if (collection.size > 0 || store.logVersion < LOG_VERSION.deterministicScripts) {
      collection.finish(0);
    } else {
      database.remove(call.key(1));
      StreamValue.make(call, 1).changed();
      if (expiry !== 0) database.setExpiry(call.key(1), expiry);
    }
  } finally {
    collection.release();
  }
  return StreamValue.at(call, 1)!;
}

/** Without `mayRelease`, released entries are stored as in releases that lack XNACK. */
function writeRest(stream: StreamValue, rest: StreamRest, mayRelease: boolean): void {
  const { lastId, maxDeletedId, added, groups } = rest;
  stream.setFacts({
    lastId: latin1(lastId),
    maxDeletedId: latin1(maxDeletedId),
    added: added ?? stream.length,
    nextGroup: groups.length + 1,
  });
  const extent = extentOf(stream);
  for (const [number, saved] of groups.entries()) {
    const { name, lastId: read, entriesRead, consumers, released } = saved;
    // The oldest encoding has no counters.
    const known = added === undefined ? entriesUpTo(extent, latin1(read)) : entriesRead;
    const group = new Group(stream, latin1(name), number, latin1(read), known);
    group.save();
    // DUMP writes a ring's late entries as pending entries of a consumer with an empty name, with a
    // delivery count of 0.
    const late: string[] = [];
    const savePending = (consumer: string, entries: readonly PendingOfConsumer[]) => {
      const mayBeLate = consumer === NO_CONSUMER && stream.isReplicated;
      const before = late.length;
      for (const { id: bytes, deliveredMs, deliveries } of entries) {
        const id = latin1(bytes);
        const isUndelivered = mayBeLate && deliveredMs === 0 && deliveries === 0;
        if (isUndelivered && id <= group.lastId && stream.has(id)) late.push(id);
        else group.savePending({ id, deliveredMs, deliveries, consumer });
      }
      return entries.length - (late.length - before);
    };
    const release = (entries: readonly PendingOfConsumer[]) =>
      group.release(entries.map(({ id, deliveries }) => ({ id: latin1(id), deliveries })));
    for (const { name: consumer, seenMs, activeMs, pending: entries } of consumers) {
      const text = latin1(consumer);
      const isReleased = ({ deliveredMs }: PendingOfConsumer) =>
        mayRelease && text === NO_CONSUMER && deliveredMs === RELEASED_MS;
      release(entries.filter(isReleased));
      const pending = savePending(
        text,
        entries.filter((entry) => !isReleased(entry)),
      );
      const isPlaceholder = pending === 0 && entries.length > 0 && seenMs === 0;
      if (!isPlaceholder) group.saveConsumer({ name: text, seenMs, activeMs, pending });
    }
    if (mayRelease) release(released);
    else savePending(NO_CONSUMER, released);
    group.restoreLate(late.sort());
  }
  stream.changed();
}
