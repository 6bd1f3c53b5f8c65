// DUMP and MDUMP: serialize values in the RDB format. Each type uses its simplest encoding, which
// all Redis releases read. DUMP serializes a large collection in steps, as it was when the command
// started.

import { FILTER } from "../base/layouts/filters.ts";
import { EXPIRY_BYTES, OMITTED } from "../commands/generic/mdump.ts";
import { StreamValue } from "../commands/stream/stream-value.ts";
import { digestNow } from "../digest/stored-digest.ts";
import { FilterReader } from "../store/bloom/filter-reader.ts";
import type { Call } from "../store/command.ts";
import type { Database, Entry } from "../store/database.ts";
import { type Element, Elements, OpenElements } from "../store/elements.ts";
import type { EmbeddedStore } from "../store/embedded-store.ts";
import { expiryTime } from "../store/far-expiry.ts";
import { KIND } from "../store/kernel/kernel-types.ts";
import { HeldElements } from "../store/slices/held-elements.ts";
import type { LongReply, LongWork, Steps } from "../store/slices/steps.ts";
import { dumpFilter, isLongFilter } from "./bloom/dump.ts";
import { moduleFormatOf, writeModuleValue } from "./module-values.ts";
import { sealPayload } from "./payload.ts";
import { RdbOutput } from "./rdb-output.ts";
import { OLDEST_VERSION, TYPE, versionOf } from "./value-types.ts";
import { writeStream } from "./write-stream.ts";

/**
 * The maximum size of a collection that is serialized in one step, and (next constant) the number
 * of elements per step for larger ones.
 */
export const FEW_ELEMENTS = 1000;
export const STEP_ELEMENTS = 250;
/** MDUMP adds no more values to a reply of this size, so that other clients wait only briefly. */
export const FULL_REPLY_BYTES = 1024 * 1024;
export const FULL_REPLY_ELEMENTS = 10_000;
const SHORT_STRING_BYTES = 4000;

export const TYPES: Readonly<Record<number, number>> = {
  [KIND.hash]: TYPE.hash,
  [KIND.set]: TYPE.set,
  [KIND.zset]: TYPE.zset,
  [KIND.list]: TYPE.list,
};

/** Runs DUMP. `streamType` is the encoding of streams. Redis 7.0 and later read the default. */
export function dumpValue(call: Call, streamType: number = TYPE.stream2): void {
  const { database, reply, store } = call;
  const entry = database.find(call.key(1));
  if (entry === 0) {
    reply.null();
    return;
  }
  const elements = new Elements(store, database.index, call.key(1));
  if (elements.kind === FILTER.kind && isLong(elements)) {
    const key = call.args.bytes(1);
    const filter = new FilterReader(database, key);
    call.goOn({ steps: (long) => dumpFilter(database, key, filter, long) });
    return;
  }
  const held = isLong(elements) ? HeldElements.hold(store) : undefined;
  if (held !== undefined) {
    const type = typeOf(database, entry, elements.kind);
    call.goOn(new LongDump(store, held, type, elements.kind, call.args.bytes(1), database.index));
    return;
  }
  const isShort = elements.kind === KIND.string && database.length(entry) <= SHORT_STRING_BYTES;
  const output = isShort ? reusedOutput(store) : new RdbOutput();
  reply.bulk(sealPayload(output, writeValue(call, 1, entry, output, streamType)));
}

/** Allocating the buffers of an output takes longer than serializing a short string. */
function reusedOutput(store: EmbeddedStore): RdbOutput {
  store.dumpOutput ??= new RdbOutput();
  return (store.dumpOutput as RdbOutput).clear();
}

/** Runs MDUMP or MEXPORT, whose replies commands/generic/ describes. See also dump-batches.ts. */
export function dumpValues(
  call: Call,
  hasDigests = false,
  streamType: number = TYPE.stream2,
): void {
  const { args, database, reply, store } = call;
  const output = new RdbOutput();
  let [bytes, elementCount] = [0, 0];
  reply.array(args.length - 1);
  for (let index = 1; index < args.length; index++) {
    if (bytes >= FULL_REPLY_BYTES || elementCount >= FULL_REPLY_ELEMENTS) {
      reply.integer(OMITTED.replyIsFull);
      continue;
    }
    const entry = database.find(call.key(index));
    if (entry === 0) {
      reply.null();
      continue;
    }
    const elements = new Elements(store, database.index, call.key(index));
    if (isLong(elements)) {
      reply.integer(OMITTED.needsDump);
      continue;
    }
    reply.bulk(itemOf(call, index, entry, output, hasDigests, streamType));
    bytes += output.size;
    elementCount += elements.size + 1;
  }
}

/** Returns the item of MDUMP or MEXPORT for the key in argument `index`. Overwrites `output`. */
export function itemOf(
  call: Call,
  index: number,
  entry: Entry,
  output: RdbOutput,
  hasDigests: boolean,
  streamType: number = TYPE.stream2,
): Uint8Array {
  const { args, database, store } = call;
  output.clear().u64(expiryTime(database.expiry(entry)));
  sealPayload(output, writeValue(call, index, entry, output, streamType), EXPIRY_BYTES);
  if (hasDigests) output.u64(digestNow(store, database.index, args.bytes(index))!.digest);
  return output.done();
}

/** Returns true if DUMP serializes a value in steps. */
export function isLong(elements: Elements): boolean {
  const { kind, size } = elements;
  return kind === FILTER.kind ? isLongFilter(elements) : size > FEW_ELEMENTS && kind in TYPES;
}

/** Writes the value at the key in argument `index`, and returns the RDB version that it needs. */
export function writeValue(
  call: Pick<Call, "store" | "database" | "key">,
  index: number,
  entry: Entry,
  output: RdbOutput,
  streamType: number,
): number {
  const { database, store } = call;
  const { kind } = database.valueType(entry);
  if (kind === KIND.string) {
    output.u8(TYPE.string).string(database.value(entry));
    return OLDEST_VERSION;
  }
  if (kind === KIND.stream) {
    writeStream(output.u8(streamType), streamType, StreamValue.at(call, index)!);
    return versionOf(streamType);
  }
  const elements = new Elements(store, database.index, call.key(index));
  const module = moduleFormatOf(kind);
  if (module !== undefined) {
    writeModuleValue(output.u8(TYPE.module), module, elements.read(0, elements.size));
    return OLDEST_VERSION;
  }
  const type = typeOf(database, entry, elements.kind);
  output.u8(type).length(elements.size);
  writeElements(store, output, type, elements.read(0, elements.size));
  return versionOf(type);
}

/** Returns the RDB type of a hash, set, sorted set or list. */
export const typeOf = (database: Database, entry: Entry, kind: number): number =>
  database.hasExpiringFields(entry) ? TYPE.hashExpiring : TYPES[kind]!;

/** Writes elements of the collection that is open in the kernel. */
export function writeElements(
  store: EmbeddedStore,
  output: RdbOutput,
  type: number,
  elements: readonly Element[],
): void {
  for (const { name, value } of elements) {
    output.string(name);
    if (type === TYPE.zset) output.raw(value);
    if (type !== TYPE.hash && type !== TYPE.hashExpiring) continue;
    output.string(value);
    if (type === TYPE.hash) continue;
    const { pointer, length } = store.place(name);
    output.u64(BigInt(store.types.fieldExpiry(pointer, length) || -1));
  }
}

class LongDump implements LongWork {
  readonly #store: EmbeddedStore;
  readonly #held: HeldElements;
  readonly #type: number;
  readonly #kind: number;
  readonly #key: Uint8Array;
  readonly #database: number;
  #output = new RdbOutput();

  constructor(
    store: EmbeddedStore,
    held: HeldElements,
    type: number,
    kind: number,
    key: Uint8Array,
    database: number,
  ) {
    this.#store = store;
    this.#held = held;
    this.#type = type;
    this.#kind = kind;
    this.#key = key;
    this.#database = database;
  }

  get heldBytes(): number {
    return this.#output.size;
  }

  *steps(reply: LongReply): Steps {
    const { size } = this.#held;
    try {
      this.#output.u8(this.#type).length(size);
      for (let done = 0; done < size; done += STEP_ELEMENTS) {
        if (!this.#held.open()) {
          this.#dumpAnew(reply);
          return;
        }
        const elements = new OpenElements(this.#store, this.#kind, size);
        writeElements(
          this.#store,
          this.#output,
          this.#type,
          elements.read(done, Math.min(STEP_ELEMENTS, size - done)),
        );
        yield;
      }
    } finally {
      this.#held.release();
    }
    reply.bulk(sealPayload(this.#output, versionOf(this.#type)));
  }

  /** Serializes the current value in one step. Used if the kernel had to free the held elements. */
  #dumpAnew(reply: LongReply): void {
    this.#output = new RdbOutput();
    const database = this.#store.databases[this.#database]!;
    const entry = database.peek(this.#store.place(this.#key));
    const elements = new Elements(this.#store, this.#database, this.#store.place(this.#key));
    if (TYPES[elements.kind] === undefined) {
      reply.null();
      return;
    }
    const type = typeOf(database, entry, elements.kind);
    this.#output.u8(type).length(elements.size);
    writeElements(this.#store, this.#output, type, elements.read(0, elements.size));
    reply.bulk(sealPayload(this.#output, versionOf(type)));
  }
}
