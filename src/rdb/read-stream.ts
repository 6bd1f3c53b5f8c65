// Reads streams in the RDB format. The entries are in listpacks, each preceded by the ID that its
// entries' IDs are relative to. The stream's metadata and its consumer groups follow.

import { latin1 } from "../base/latin1.ts";
import { bytesOf, listpackItems, type PackedItem } from "./packed.ts";
import { broken } from "./rdb-error.ts";
import type { RdbInput } from "./rdb-input.ts";
import { TYPE } from "./value-types.ts";

/** A stream ID as two big-endian 64-bit integers. */
export type EntryId = Uint8Array;

export interface StreamEntry {
  readonly id: EntryId;
  /** Alternating fields and values. */
  readonly items: readonly Uint8Array[];
}

export interface StreamGroup {
  readonly name: Uint8Array;
  readonly lastId: EntryId;
  /** The number of entries that the group has read, or -1 if it is unknown. */
  readonly entriesRead: number;
  readonly consumers: readonly StreamConsumer[];
  /** Pending entries that a consumer has given back with XNACK, and that have no owner. */
  readonly released: readonly PendingOfConsumer[];
}

export interface StreamConsumer {
  readonly name: Uint8Array;
  readonly seenMs: number;
  /** The time of the last successful read or claim, or -1 if there was none. */
  readonly activeMs: number;
  readonly pending: readonly PendingOfConsumer[];
}

export interface PendingOfConsumer {
  readonly id: EntryId;
  readonly deliveredMs: number;
  readonly deliveries: number;
}

/** The metadata and consumer groups of a stream. */
export interface StreamRest {
  readonly length: number;
  readonly firstId: EntryId;
  readonly lastId: EntryId;
  readonly maxDeletedId: EntryId;
  /** The number of entries ever added. Undefined if the encoding does not record it. */
  readonly added: number | undefined;
  readonly groups: readonly StreamGroup[];
}

/**
 * Encodings before TYPE.stream5 have no released entries. They are written for a consumer with an empty
 * name and with this delivery time, which distinguishes them from a ring's late entries with time 0.
 */
export const RELEASED_MS = 1;

const ID_BYTES = 16;
const FLAG = { deleted: 1, sameFields: 2 } as const;
const UNKNOWN = 2n ** 64n - 1n;

/**
 * Yields the entries in order, one listpack at a time, and returns the metadata and groups. Throws
 * RdbError RDB_BROKEN.
 */
export function* readStream(
  input: RdbInput,
  type: number,
): Generator<readonly StreamEntry[], StreamRest, void> {
  for (let left = input.count(); left > 0; left--) {
    const first = input.string();
    if (first.length !== ID_BYTES) throw broken("the ID of a stream's entries is invalid");
    yield entriesOf(first, listpackItems(input.string()));
  }
  return readRest(input, type);
}

/** Reads what follows the listpacks of a stream. Throws RdbError RDB_BROKEN. */
export function readRest(input: RdbInput, type: number): StreamRest {
  const length = input.length();
  const lastId = readId(input);
  let firstId: EntryId = new Uint8Array(ID_BYTES);
  let maxDeletedId = firstId;
  let added: number | undefined;
  if (type !== TYPE.stream1) {
    firstId = readId(input);
    maxDeletedId = readId(input);
    added = input.length();
  }
  const groups = Array.from({ length: input.count() }, () => readGroup(input, type));
  if (type >= TYPE.stream4) passProducers(input);
  return { length, firstId, lastId, maxDeletedId, added, groups };
}

function entriesOf(first: EntryId, items: readonly PackedItem[]): StreamEntry[] {
  const view = new DataView(first.buffer, first.byteOffset, ID_BYTES);
  const [ms, sequence] = [view.getBigUint64(0), view.getBigUint64(8)];
  let at = 0;
  const next = (): PackedItem => {
    const item = items[at++];
    if (item === undefined) throw broken("the entries of a stream are cut off");
    return item;
  };
  const number = (): number => {
    const item = next();
    if (typeof item === "object") throw broken("a stream has a string in place of a number");
    return Number(item);
  };
  const difference = (): bigint => {
    const item = next();
    if (typeof item === "object") throw broken("the ID of a stream's entry is invalid");
    return BigInt(item);
  };
  const several = (count: number): Uint8Array[] => {
    if (!(count >= 0 && count <= items.length - at))
      throw broken("the entries of a stream are cut off");
    at += count;
    return items.slice(at - count, at).map(bytesOf);
  };
  let left = number() + number();
  const fields = several(number());
  next();
  const entries: StreamEntry[] = [];
  for (; left > 0; left--) {
    const flags = number();
    const id = idOf(ms + difference(), sequence + difference());
    const isSame = (flags & FLAG.sameFields) !== 0;
    const told = isSame
      ? several(fields.length).flatMap((value, field) => [fields[field]!, value])
      : several(number() * 2);
    next();
    if ((flags & FLAG.deleted) === 0) entries.push({ id, items: told });
  }
  return entries;
}

/** Uses no DataView, which would make V8 allocate a separate buffer for each ID. */
function idOf(ms: bigint, sequence: bigint): EntryId {
  const id = new Uint8Array(ID_BYTES);
  const parts = [ms >> 32n, ms, sequence >> 32n, sequence];
  for (let at = 0; at < ID_BYTES; at += 4) {
    const part = Number(BigInt.asUintN(32, parts[at / 4]!));
    for (let byte = 0; byte < 4; byte++) id[at + byte] = part >>> (24 - 8 * byte);
  }
  return id;
}

const readId = (input: RdbInput): EntryId => {
  const ms = input.integer();
  return idOf(ms, input.integer());
};

const readTime = (input: RdbInput): number => Number(input.view(8).getBigInt64(0, true));

function readGroup(input: RdbInput, type: number): StreamGroup {
  const name = input.string();
  const lastId = readId(input);
  const read = type === TYPE.stream1 ? UNKNOWN : input.integer();
  const pending = new Map<string, PendingOfConsumer>();
  for (let left = input.count(); left > 0; left--) {
    const id = input.take(ID_BYTES);
    const deliveredMs = readTime(input);
    pending.set(latin1(id), { id, deliveredMs, deliveries: input.length() });
  }
  const readOwned = () =>
    Array.from({ length: input.count() }, () => {
      const entry = pending.get(latin1(input.take(ID_BYTES)));
      if (entry === undefined) throw broken("a stream refers to an entry that is not pending");
      return entry;
    });
  const consumers = Array.from({ length: input.count() }, () => {
    const consumer = input.string();
    const seenMs = readTime(input);
    const activeMs = type >= TYPE.stream3 ? readTime(input) : seenMs;
    return { name: consumer, seenMs, activeMs, pending: readOwned() };
  });
  const released = type >= TYPE.stream5 ? readOwned() : [];
  return { name, lastId, entriesRead: read === UNKNOWN ? -1 : Number(read), consumers, released };
}

/** Skips the IDs that Redis 8.6 stores for idempotent producers, which Ringlet does not support. */
function passProducers(input: RdbInput): void {
  input.length();
  input.length();
  for (let left = input.count(); left > 0; left--) {
    input.string();
    for (let ids = input.count(); ids > 0; ids--) {
      input.string();
      readId(input);
    }
  }
  input.length();
  input.length();
}
