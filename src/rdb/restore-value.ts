// RESTORE key ttl serialized-value [REPLACE] [ABSTTL] [IDLETIME seconds] [FREQ frequency]

import { latin1 } from "../base/latin1.ts";
import { LOG_VERSION } from "../base/log-version.ts";
import { requireSpace } from "../commands/bloom/stored-filter.ts";
import { MAX_EXPIRY_MS, parseInteger, readInteger } from "../commands/parse.ts";
import { requireRingFormat } from "../commands/ring-formats.ts";
import type { Arguments } from "../store/arguments.ts";
import { type Call, CommandError, syntaxError } from "../store/command.ts";
import type { EmbeddedStore } from "../store/embedded-store.ts";
import { storedExpiry } from "../store/far-expiry.ts";
import { COLLECTION, KIND } from "../store/kernel/kernel-types.ts";
import { ModuleValue } from "../store/types/module-value.ts";
import { typeNamed } from "../store/types/registry.ts";
import { filterBytesOf, readModuleValue } from "./module-values.ts";
import { NewCollection } from "./new-collection.ts";
import { type OpenPayload, openPayload } from "./payload.ts";
import { RdbError } from "./rdb-error.ts";
import { RdbInput } from "./rdb-input.ts";
import { readElements, type SomeElements } from "./read-value.ts";
import { restoreStream } from "./restore-stream.ts";
import { addElements, restoreStaged } from "./staged-restore.ts";
import { kindOf, newerType, TYPE, unknownModule, type ValueKind } from "./value-types.ts";

/**
 * Values up to this size are decoded once and held in memory. A larger value is decoded twice:
 * first to validate it, and then to write it.
 */
const SHORT_BYTES = 1024 * 1024;
const MAX_FREQUENCY = 255n;
const NOTHING = new Uint8Array(0);

/** The key, expiry and serialized value of a RESTORE. */
interface Restored {
  readonly key: Uint8Array;
  /** In ms since the epoch, or 0 for no expiry. */
  readonly expiry: number;
  /** The value, without its type byte. */
  readonly bytes: Uint8Array;
  readonly type: number;
}

export function restoreValue(call: Call): void {
  const { args, database, reply, store } = call;
  const { replaces, isAbsolute, idleSeconds, frequency } = readOptions(args);
  if (!replaces && database.peek(call.key(1)) !== 0) {
    throw new CommandError("BUSYKEY Target key name already exists.");
  }
  const ttl = readInteger(args, 2);
  if (ttl < 0n) throw new CommandError("ERR Invalid TTL value, must be >= 0");
  const payload = openPayload(args.view(3), store.kernel.progress);
  if (payload === undefined) {
    throw new CommandError("ERR DUMP payload version or checksum are wrong");
  }
  const time = ttl === 0n || isAbsolute ? ttl : ttl + BigInt(store.now);
  const expiry = storedExpiry(time);
  const write = prepare(call, payload, expiry);
  if (ttl !== 0n && expiry <= store.expiredUpTo) database.remove(call.key(1));
  else {
    write();
    if (idleSeconds >= 0n) database.setIdle(call.key(1), Number(idleSeconds));
    if (frequency >= 0n) database.setFrequency(call.key(1), Number(frequency));
  }
  reply.ok();
}

function readOptions(args: Arguments) {
  let replaces = false;
  let isAbsolute = false;
  let idleSeconds = -1n;
  let frequency = -1n;
  for (let at = 4; at < args.length; at++) {
    const word = args.word(at);
    const hasMore = at + 1 < args.length;
    if (word === "replace") replaces = true;
    else if (word === "absttl") isAbsolute = true;
    else if (word === "idletime" && hasMore && frequency === -1n) {
      idleSeconds = readInteger(args, ++at);
      if (idleSeconds < 0n) throw new CommandError("ERR Invalid IDLETIME value, must be >= 0");
    } else if (word === "freq" && hasMore && idleSeconds === -1n) {
      frequency = readInteger(args, ++at);
      if (frequency < 0n || frequency > MAX_FREQUENCY) {
        throw new CommandError("ERR Invalid FREQ value, must be >= 0 and <= 255");
      }
    } else throw syntaxError();
  }
  return { replaces, isAbsolute, idleSeconds, frequency };
}

/**
 * Validates the whole value, and returns a function that writes it. Throws CommandError. `body` is
 * a view of linear memory, and must be copied before the next call into the kernel.
 */
function prepare(call: Call, { version, body }: OpenPayload, expiry: number): () => void {
  try {
    const type = body[0] ?? Number.NaN;
    if (type === TYPE.module && call.store.logVersion >= LOG_VERSION.jsonAndSearch) {
      return prepareModule(call, RdbInput.of(body.slice(1)), expiry);
    }
    const kind = kindOf(type, version);
    if (type === TYPE.stream5 && call.store.logVersion < LOG_VERSION.deterministicScripts) {
      throw newerType(type);
    }
    if (kind === "string") return prepareString(call, body.subarray(1), expiry);
    const value = { key: call.args.bytes(1), expiry, bytes: body.slice(1), type };
    const { ringFormat, plural } = typeNamed(kind)!;
    requireRingFormat(call.store, ringFormat, plural);
    if (kind === "stream") return restoreStream(call, value);
    return (call.store.hasRingKernel ? prepareStaged : prepareCollection)(call, value, kind);
  } catch (error) {
    if (!(error instanceof RdbError)) throw error;
    const reason = error.code === "RDB_BROKEN" ? "" : `: ${error.message}; nothing was changed`;
    throw new CommandError(`ERR Bad data format${reason}`);
  }
}

function prepareModule(call: Call, input: RdbInput, expiry: number): () => void {
  const { store } = call;
  const contents = readModuleValue(input, input.integer(), store.logVersion, store.kernel.progress);
  if (contents === undefined) throw unknownModule();
  const { type, elements } = contents;
  requireSpace(call, filterBytesOf(contents));
  // The iteration validates the elements, before any memory is taken for them.
  let count = 0;
  for (const _ of elements) count++;
  if (count === 0) throw emptyValue();
  requireRingFormat(store, type.ringFormat, type.plural);
  return () =>
    restoreStaged(call, expiry, (staged) => {
      const restored = new ModuleValue(staged.database, staged.key(1), type);
      for (const { name, value } of elements) {
        if (value.length === 0) continue;
        if (!store.makeRoom(name.length + value.length)) throw store.outOfMemory();
        restored.set(name, value);
      }
    });
}

function prepareString(call: Call, bytes: Uint8Array, expiry: number): () => void {
  const { database, store } = call;
  const key = call.key(1);
  const value = RdbInput.of(bytes).string();
  const { byteOffset, length } = value;
  return () => {
    if (!store.makeRoom(key.length + length)) throw store.outOfMemory();
    // A string that needed no decoding is a view of the argument, which may be invalid by now.
    if (byteOffset === 0) database.set(key, value, expiry);
    else database.writeFrom(key, byteOffset, length, expiry);
  };
}

function partsOf(
  { store }: Pick<Call, "store">,
  { bytes, type }: Restored,
): () => Iterable<SomeElements> {
  const read = () => readElements(RdbInput.of(bytes), type);
  if (bytes.length <= SHORT_BYTES) {
    const parts = [...read()];
    if (parts.every(({ items }) => items.length === 0)) throw emptyValue();
    return () => parts;
  }
  let size = 0;
  for (const { items } of read()) {
    size += items.length;
    store.kernel.progress.report();
  }
  if (size === 0) throw emptyValue();
  return read;
}

const emptyValue = () => new RdbError("RDB_BROKEN", "a collection has no elements");

function prepareStaged(
  call: Call,
  value: Restored,
  kind: Exclude<ValueKind, "string" | "stream">,
): () => void {
  const parts = partsOf(call, value);
  return () =>
    restoreStaged(call, value.expiry, (staged, name) => {
      for (const part of parts()) {
        if (part.expiries?.some(Boolean))
          requireRingFormat(call.store, "allTypes", "hash fields that expire");
        addElements(staged, name, kind, part);
      }
    });
}

function prepareCollection(
  { database, store }: Call,
  value: Restored,
  kind: Exclude<ValueKind, "string" | "stream">,
): () => void {
  const parts = partsOf({ store }, value);
  const { key, expiry, bytes } = value;
  return () => {
    const place = { database: database.index, key, kind: KIND[kind], expiry };
    const collection = new NewCollection(store, place, bytes.length);
    const score = new Uint8Array(8);
    const view = new DataView(score.buffer);
    let longest = 0;
    let hasOnlyNumbers = kind === "set";
    try {
      for (const { items, scores, expiries } of parts()) {
        const step = kind === "hash" ? 2 : 1;
        for (let at = 0; at < items.length; at += step) {
          const name = items[at]!;
          let second = NOTHING as Uint8Array;
          if (kind === "hash") second = items[at + 1]!;
          if (scores !== undefined) {
            view.setFloat64(0, scores[at]!, true);
            second = score;
          }
          longest = Math.max(longest, name.length, kind === "hash" ? second.length : 0);
          hasOnlyNumbers &&= name.length <= 20 && parseInteger(latin1(name)) !== undefined;
          collection.add(name, second, Math.min(expiries?.[at / 2] ?? 0, MAX_EXPIRY_MS));
        }
      }
      collection.finish(
        encodingOf(store, kind, { size: collection.size, longest, hasOnlyNumbers }),
      );
    } finally {
      collection.release();
    }
  };
}

/** Returns the flags that OBJECT ENCODING is derived from. */
function encodingOf(
  store: EmbeddedStore,
  kind: keyof typeof KIND,
  { size, longest, hasOnlyNumbers }: { size: number; longest: number; hasOnlyNumbers: boolean },
): number {
  if (kind === "list") return 0;
  if (hasOnlyNumbers && size <= store.packedLimits(0).entries) return COLLECTION.numbers;
  const { entries, valueBytes } = store.packedLimits(KIND[kind]);
  return size <= entries && longest <= valueBytes ? 0 : COLLECTION.spread;
}
