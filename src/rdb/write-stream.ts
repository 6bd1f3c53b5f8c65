// Writes the kernel's streams in the RDB format, which read-stream.ts describes.

import { areEqualBytes, compareBytes } from "../base/compare-bytes.ts";
import { fromLatin1 } from "../base/latin1.ts";
import { FATAL_DELIVERIES, Group, MAX_DELIVERIES, NO_CONSUMER } from "../commands/stream/groups.ts";
import { ZERO_ID } from "../commands/stream/ids.ts";
import { readItems } from "../commands/stream/items.ts";
import type { StreamValue } from "../commands/stream/stream-value.ts";
import { runNow, type Steps } from "../store/slices/steps.ts";
import type { ModuleElement } from "../store/types/value-type.ts";
import { ListpackWriter } from "./listpack-writer.ts";
import { isMisreadLength, MIN_MISREAD_BYTES } from "./packed.ts";
import type { RdbOutput } from "./rdb-output.ts";
import {
  type EntryId,
  type PendingOfConsumer,
  RELEASED_MS,
  type StreamGroup,
  type StreamRest,
} from "./read-stream.ts";
import { TYPE } from "./value-types.ts";

/**
 * The number of entries, and of bytes, at which a new listpack starts. These are Redis's defaults.
 */
const PACK_ENTRIES = 100;
const PACK_BYTES = 4096;
/** The number of pending entries in one step. */
const STEP_PENDING = 250;
const SAME_FIELDS = 2;
/** Redis's defaults for how long, and how many, IDs of an idempotent producer are stored. */
const PRODUCER_SECONDS = 100;
const PRODUCER_IDS = 100;

/** The element of an entry: its ID, and its items in the kernel's encoding. */
type Entry = ModuleElement;

/** Writes an open stream with its entries, without the type byte. `type` is TYPE.stream2 or later. */
export function writeStream(
  output: RdbOutput,
  type: number,
  stream: StreamValue,
  entries: readonly Entry[],
): void {
  const packs = [...packedEntries([entries])].flat();
  output.length(packs.length);
  for (const some of packs)
    output.length(some[0]!.name.length).raw(some[0]!.name).string(packOf(some));
  runNow(writeMetadata(output, type, stream));
}

/** Writes what follows the listpacks of a stream, which must be open in every step. */
export function* writeMetadata(output: RdbOutput, type: number, stream: StreamValue): Steps {
  const { facts, length, size } = stream;
  const groups: StreamGroup[] = [];
  for (const group of Group.all(stream)) groups.push(yield* savedGroup(group));
  yield* restSteps(output, type, {
    length,
    firstId: fromLatin1(length === 0 ? ZERO_ID : stream.idAt(size - length)),
    lastId: fromLatin1(facts.lastId),
    maxDeletedId: fromLatin1(facts.maxDeletedId),
    added: facts.added,
    groups,
  });
}

/** Writes the metadata and groups that follow the listpacks. `type` is TYPE.stream2 or later. */
export const writeRest = (output: RdbOutput, type: number, rest: StreamRest): void =>
  runNow(restSteps(output, type, rest));

function* restSteps(output: RdbOutput, type: number, rest: StreamRest): Steps {
  output.length(rest.length);
  for (const id of [rest.lastId, rest.firstId, rest.maxDeletedId]) writeId(output, id);
  output.length(rest.added ?? rest.length);
  output.length(rest.groups.length);
  for (const group of rest.groups) {
    yield* writeGroup(output, type, type >= TYPE.stream5 ? group : withoutReleased(group));
  }
  if (type < TYPE.stream4) return;
  // No producers, and no IDs that were added or found to be duplicates.
  output.length(PRODUCER_SECONDS).length(PRODUCER_IDS).length(0).length(0).length(0);
}

/** Divides entries among listpacks. Yields the listpacks that each batch completes, and the last. */
export function* packedEntries(batches: Iterable<readonly Entry[]>): Generator<Entry[][]> {
  let entries: Entry[] = [];
  let bytes = 0;
  for (const batch of batches) {
    const complete: Entry[][] = [];
    for (const entry of batch) {
      entries.push(entry);
      bytes += entry.value.length;
      if (entries.length < PACK_ENTRIES && bytes < PACK_BYTES) continue;
      complete.push(entries);
      entries = [];
      bytes = 0;
    }
    yield complete;
  }
  if (entries.length > 0) yield [entries];
}

/** Returns true if some servers misread the listpack of these entries. */
export const hasMisreadItem = (entries: readonly Entry[]): boolean =>
  entries.some(
    ({ value }) =>
      value.length > MIN_MISREAD_BYTES &&
      readItems(value).some(({ length }) => isMisreadLength(length)),
  );

/** Returns the listpack of some entries, whose IDs are relative to the first. */
export function packOf(stored: readonly Entry[]): Uint8Array {
  const entries = stored.map(({ name, value }) => ({ id: name, items: readItems(value) }));
  const { id, items } = entries[0]!;
  const fields = items.filter((_, at) => at % 2 === 0);
  const writer = new ListpackWriter().number(entries.length).number(0).number(fields.length);
  for (const field of fields) writer.string(field);
  writer.number(0);
  const [ms, sequence] = numbersOf(id);
  for (const entry of entries) {
    const [entryMs, entrySequence] = numbersOf(entry.id);
    const isSame =
      entry.items.length === items.length &&
      fields.every((field, at) => areEqualBytes(field, entry.items[at * 2]!));
    writer
      .number(isSame ? SAME_FIELDS : 0)
      .number(entryMs - ms)
      .number(entrySequence - sequence);
    if (!isSame) writer.number(entry.items.length / 2);
    for (const [at, item] of entry.items.entries())
      if (!isSame || at % 2 === 1) writer.string(item);
    // The number of listpack elements in this entry, for reading backwards.
    writer.number(isSame ? fields.length + 3 : entry.items.length + 4);
  }
  return writer.done();
}

function* savedGroup(group: Group): Generator<undefined, StreamGroup, void> {
  const { consumers } = group;
  const owned = new Map(consumers.map(({ name }) => [name, [] as PendingOfConsumer[]]));
  const released: (PendingOfConsumer & { release: number })[] = [];
  const ownerless: PendingOfConsumer[] = [];
  let count = 0;
  for (const { id, deliveredMs, deliveries, consumer, release } of group.pendingFrom(ZERO_ID)) {
    if (++count % STEP_PENDING === 0) yield;
    const entry = { id: fromLatin1(id), deliveredMs, deliveries };
    if (release === undefined) (owned.get(consumer) ?? ownerless).push(entry);
    else released.push({ ...entry, release });
  }
  // The format cannot say that an entry below the last ID is undelivered, except like this.
  for (const id of group.lateIds(Number.POSITIVE_INFINITY)) {
    if (!group.findPending(id))
      ownerless.push({ id: fromLatin1(id), deliveredMs: 0, deliveries: 0 });
  }
  const saved = {
    name: fromLatin1(group.name),
    lastId: fromLatin1(group.lastId),
    entriesRead: group.entriesRead,
    consumers: consumers.map(({ name, seenMs, activeMs }) => ({
      name: fromLatin1(name),
      seenMs,
      activeMs,
      pending: owned.get(name)!,
    })),
    released: released.sort((one, other) => one.release - other.release),
  };
  return withUnnamedOwner(saved, ownerless);
}

/** Before Redis 8.8, every pending entry needs an owner. */
function withoutReleased(group: StreamGroup): StreamGroup {
  const marked = group.released.map((entry) => ({ ...entry, deliveredMs: RELEASED_MS }));
  return withUnnamedOwner({ ...group, released: [] }, marked);
}

/** Assigns entries to a consumer with an empty name. */
function withUnnamedOwner(group: StreamGroup, entries: readonly PendingOfConsumer[]): StreamGroup {
  const { consumers } = group;
  if (entries.length === 0) return group;
  const name = fromLatin1(NO_CONSUMER);
  const existing = consumers.find((consumer) => areEqualBytes(consumer.name, name));
  const pending = [...(existing?.pending ?? []), ...entries];
  const owner = { name, seenMs: 0, activeMs: -1, ...existing, pending };
  const others = consumers.filter((consumer) => consumer !== existing);
  return { ...group, consumers: [owner, ...others] };
}

function* writeGroup(output: RdbOutput, type: number, group: StreamGroup): Steps {
  const { consumers, released } = group;
  output.string(group.name);
  writeId(output, group.lastId);
  output.integer(BigInt.asUintN(64, BigInt(group.entriesRead)));
  const pending = consumers.flatMap((consumer) => consumer.pending).concat(released);
  pending.sort((one, other) => compareBytes(one.id, other.id));
  output.length(pending.length);
  for (const [at, entry] of pending.entries()) {
    if ((at + 1) % STEP_PENDING === 0) yield;
    output.raw(entry.id).u64(BigInt(entry.deliveredMs));
    // Older servers would overflow the count of XNACK FATAL with the next delivery.
    if (type >= TYPE.stream5 && entry.deliveries >= MAX_DELIVERIES)
      output.integer(FATAL_DELIVERIES);
    else output.length(Math.min(entry.deliveries, MAX_DELIVERIES));
  }
  output.length(consumers.length);
  for (const consumer of consumers) {
    output.string(consumer.name).u64(BigInt(consumer.seenMs));
    if (type >= TYPE.stream3) output.u64(BigInt(consumer.activeMs));
    yield* writeIds(output, consumer.pending);
  }
  if (type >= TYPE.stream5) yield* writeIds(output, released);
}

function* writeIds(output: RdbOutput, entries: readonly PendingOfConsumer[]): Steps {
  output.length(entries.length);
  for (const [at, { id }] of entries.entries()) {
    if ((at + 1) % STEP_PENDING === 0) yield;
    output.raw(id);
  }
}

function writeId(output: RdbOutput, id: EntryId): void {
  const [ms, sequence] = numbersOf(id);
  output.integer(ms).integer(sequence);
}

function numbersOf(id: EntryId): readonly [ms: bigint, sequence: bigint] {
  const view = new DataView(id.buffer, id.byteOffset);
  return [view.getBigUint64(0), view.getBigUint64(8)];
}
