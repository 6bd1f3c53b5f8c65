// DUMP and MDUMP: serialize values in the RDB format. Each type uses its simplest encoding, which
// all Redis releases read. DUMP serializes a large collection in steps, as it was when the command
// started.

import { fromLatin1 } from "../base/latin1.ts";
import { FILTER } from "../base/layouts/filters.ts";
import { EXPIRY_BYTES, OMITTED } from "../commands/generic/mdump.ts";
import { StreamValue } from "../commands/stream/stream-value.ts";
import { digestNow } from "../digest/stored-digest.ts";
import type { Call } from "../store/command.ts";
import type { Database, Entry } from "../store/database.ts";
import { type Element, Elements, OpenElements } from "../store/elements.ts";
import type { EmbeddedStore } from "../store/embedded-store.ts";
import { expiryTime } from "../store/far-expiry.ts";
import { KIND } from "../store/kernel/kernel-types.ts";
import type { LongReply, LongWork, Steps } from "../store/slices/steps.ts";
import { isLongFilter } from "./bloom/dump.ts";
import { Crc64 } from "./crc64.ts";
import { LostValue } from "./frozen-elements.ts";
import { FrozenValue, fieldExpiry, typeOf } from "./frozen-value.ts";
import { moduleFormatOf, writeModuleValue } from "./module-values.ts";
import { sealPayload } from "./payload.ts";
import { RdbOutput } from "./rdb-output.ts";
import { OLDEST_VERSION, TYPE, versionOf } from "./value-types.ts";
import { writeStream } from "./write-stream.ts";

/** The maximum size of a collection that is serialized in one step. */
export const FEW_ELEMENTS = 1000;
/** MDUMP adds no more values to a reply of this size, so that other clients wait only briefly. */
export const FULL_REPLY_BYTES = 1024 * 1024;
export const FULL_REPLY_ELEMENTS = 10_000;
const SHORT_STRING_BYTES = 4000;

/** Runs DUMP. `streamType` is the encoding of streams. Redis 7.0 and later read the default. */
export function dumpValue(call: Call, streamType: number = TYPE.stream2): void {
  const { database, reply, store } = call;
  const entry = database.find(call.key(1));
  if (entry === 0) {
    reply.null();
    return;
  }
  const elements = new Elements(store, database.index, call.key(1));
  if (isLong(elements)) {
    call.goOn(new LongDump(call, streamType));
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
  return kind === FILTER.kind ? isLongFilter(elements) : size > FEW_ELEMENTS;
}

/** Returns true if a value is too large for one step of a server, which reads it in parts. */
export const needsParts = (database: Database, entry: Entry, elements: Elements): boolean =>
  isLong(elements) || database.length(entry) + database.objectBytes(entry) > FULL_REPLY_BYTES;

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
    const stream = StreamValue.at(call, index)!;
    const { size, length } = stream;
    const entries = new OpenElements(store, kind, size).read(size - length, length);
    writeStream(output.u8(streamType), streamType, stream, entries);
    return versionOf(streamType);
  }
  const elements = new Elements(store, database.index, call.key(index));
  const module = moduleFormatOf(kind);
  if (module !== undefined) {
    writeModuleValue(output.u8(TYPE.module), module, elements.read(0, elements.size));
    return OLDEST_VERSION;
  }
  const type = typeOf(database, entry, kind, {});
  output.u8(type).length(elements.size);
  writeElements(store, output, type, elements.read(0, elements.size));
  return versionOf(type);
}

/** Writes elements of the collection that is open in the kernel. */
function writeElements(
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
    output.u64(BigInt(fieldExpiry(store, name) || -1));
  }
}

class LongDump implements LongWork {
  heldBytes = 0;
  readonly #freeze: (isAtOnce: boolean) => FrozenValue | undefined;
  readonly #value: FrozenValue | undefined;

  constructor({ store, database, args }: Call, streamType: number) {
    const key = args.bytes(1);
    this.#freeze = (isAtOnce) => FrozenValue.of(store, database, key, { streamType, isAtOnce });
    this.#value = this.#freeze(false);
  }

  *steps(reply: LongReply): Steps {
    try {
      yield* this.#write(this.#value, reply);
    } catch (error) {
      if (!(error instanceof LostValue)) throw error;
      yield* this.#write(this.#freeze(true), reply);
    }
  }

  *#write(value: FrozenValue | undefined, reply: LongReply): Steps {
    if (value === undefined) return reply.null();
    const pieces: Uint8Array[] = [];
    const checksum = new Crc64();
    this.heldBytes = 0;
    try {
      for (let bytes = value.next(); bytes !== undefined; bytes = value.next()) {
        checksum.add(bytes);
        pieces.push(bytes);
        this.heldBytes += bytes.length;
        yield;
      }
    } finally {
      value.release();
    }
    const footer = new RdbOutput().u16(value.version);
    footer.u64(checksum.add(footer.done()).value);
    const length = this.heldBytes + footer.size;
    reply.expect(length);
    reply.raw(fromLatin1(`$${length}\r\n`));
    for (const piece of pieces) {
      reply.raw(piece);
      yield;
    }
    reply.raw(footer.raw(fromLatin1("\r\n")).done());
  }
}
