/**
 * The internal command that reads the inputs of a gathered read (gathered-reads.ts), and the code
 * that loads its reply into the staging index. Clients cannot send the command.
 *
 *   ringlet-inputs max-bytes numkeys key [key ...] [field ...]
 *
 * The reply is null if the values take more than `max-bytes`. Otherwise it is one bulk string with,
 * for each key, a u8 kind (0 if the key is missing), a u32 count and that many byte strings:
 *
 *   string       the value
 *   set, list    each element
 *   sorted set   each score (8 bytes), followed by its member
 *   hash         each requested field that exists, followed by its value
 *   other types  nothing
 */

import { FieldReader, FieldWriter } from "../../../base/fields.ts";
import { counted } from "../../../base/find-keys.ts";
import { fromLatin1 } from "../../../base/latin1.ts";
import { runWords } from "../../../commands/kernel-words.ts";
import { type Call, type Command, NO_KEYS } from "../../../store/command.ts";
import { Elements } from "../../../store/elements.ts";
import type { EmbeddedStore } from "../../../store/embedded-store.ts";
import { KIND } from "../../../store/kernel/kernel-types.ts";
import type { Computation } from "../../../store/slices/computation.ts";
import { combine, type Source } from "../../../store/sources.ts";
import { typeOfKind, VALUE_TYPES } from "../../../store/types/registry.ts";

const FIRST_KEY = 3;
const STEP_ELEMENTS = 500;
const EMPTY = new Uint8Array(0);
const ALL_KINDS = VALUE_TYPES.map(({ kind }) => kind);

export const inputsCommand: Command = {
  name: "ringlet-inputs",
  arity: -4,
  flags: ["readonly"],
  keys: NO_KEYS,
  findKeys: counted(2),
  group: "generic",
  since: "7.0.0",
  complexity: "O(N) where N is the total size of the values.",
  summary: "Returns the values of keys to the member that gathers the inputs of a command.",
  run(call) {
    const { args } = call;
    const maxBytes = Number(args.text(1));
    const keys = Array.from({ length: Number(args.text(2)) }, (_, i) => FIRST_KEY + i);
    const fields = args.copy().slice(FIRST_KEY + keys.length);
    // The collections may be read in later steps, so the other values are copied now.
    const values: Uint8Array[][] = [];
    let bytes = 0;
    for (const index of keys) {
      values.push(valuesAt(call, index, fields));
      for (const { length } of values.at(-1)!) bytes += length;
      if (bytes > maxBytes) return call.reply.null();
    }
    combine<Uint8Array | undefined>(call, keys, ALL_KINDS, () => ({
      compute: (sources) => encode(sources, values, maxBytes),
      tell(encoded, reply) {
        if (encoded === undefined) reply.null();
        else reply.bulk(encoded);
        return undefined;
      },
    }));
  },
};

/** Returns the arguments of the command. */
export function inputsRequest(
  keys: readonly Uint8Array[],
  fields: readonly Uint8Array[],
  maxBytes: number,
): Uint8Array[] {
  const head = [inputsCommand.name, String(maxBytes), String(keys.length)];
  return [...head.map(fromLatin1), ...keys, ...fields];
}

/** Returns the value of a string, or the requested fields of a hash with their values. */
function valuesAt(call: Call, index: number, fields: readonly Uint8Array[]): Uint8Array[] {
  const { database, store } = call;
  const elements = new Elements(store, database.index, call.key(index));
  if (elements.kind === KIND.string)
    return [database.value(database.peek(call.key(index))).slice()];
  if (elements.kind !== KIND.hash) return [];
  return fields.flatMap((field) => {
    const found = elements.find(store.place(field));
    return found === undefined ? [] : [field, found.value];
  });
}

function* encode(
  sources: readonly Source[],
  values: readonly (readonly Uint8Array[])[],
  maxBytes: number,
): Computation<Uint8Array | undefined> {
  const writer = new FieldWriter();
  for (const [i, source] of sources.entries()) {
    const { kind, size } = source;
    writer.u8(kind);
    if (!isSentWhole(kind)) {
      writer.list(values[i]!);
      continue;
    }
    writer.u32(kind === KIND.zset ? size * 2 : size);
    for (let rank = 0; rank < size; rank += STEP_ELEMENTS) {
      for (const { name, value } of source
        .open()
        .read(rank, Math.min(STEP_ELEMENTS, size - rank))) {
        if (kind === KIND.zset) writer.bytes(value);
        if (writer.bytes(name).length > maxBytes) return undefined;
      }
      yield;
    }
  }
  return writer.length > maxBytes ? undefined : writer.done();
}

/** Returns true if all elements of a value are sent, because commands on several keys read them. */
const isSentWhole = (kind: number): boolean =>
  kind === KIND.set || kind === KIND.list || kind === KIND.zset;

/**
 * Writes the values in a reply to the staging index, under the keys `names`. A collection that is
 * not sent whole becomes a hash with an extra field, so that the key exists. Throws OutOfMemory.
 */
export function* loadInputs(
  store: EmbeddedStore,
  encoded: Uint8Array,
  names: readonly Uint8Array[],
): Computation<void> {
  const reader = new FieldReader(encoded);
  const staging = { store, database: store.staging };
  for (const name of names) {
    const kind = reader.u8();
    if (!isSentWhole(kind)) {
      const values = reader.list();
      if (kind === KIND.string) store.staging.set(store.place(name), values[0]!);
      else if (kind !== 0) runWords(staging, [fromLatin1("hset"), name, EMPTY, EMPTY, ...values]);
      yield;
      continue;
    }
    for (let left = reader.u32(); left > 0;) {
      const words: Uint8Array[] = [fromLatin1(typeOfKind(kind)!.items!.add), name];
      for (let i = 0; i < STEP_ELEMENTS && left > 0; i++, left--) {
        // runWords() takes a number as a zero byte followed by its 8 bytes.
        const isScore = kind === KIND.zset && i % 2 === 0;
        words.push(isScore ? Uint8Array.of(0, ...reader.bytes()) : reader.bytes());
      }
      runWords(staging, words);
      yield;
    }
  }
}

/** Returns the elements of the list, set or sorted set in a reply about one key. */
export function elementsIn(encoded: Uint8Array): Uint8Array[] {
  const reader = new FieldReader(encoded);
  const kind = reader.u8();
  if (!isSentWhole(kind)) return [];
  return reader.list().filter((_, i) => kind !== KIND.zset || i % 2 === 1);
}
