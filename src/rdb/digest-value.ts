// Computes the logical digest of a value from its RDB encoding, without storing it.

import { DigestBuilder, STRING_BLOCK_BYTES } from "../digest/digest-builder.ts";
import type { ContentDigest } from "../digest/key-digest.ts";
import { type ModuleContents, readModuleValue } from "./module-values.ts";
import { RdbInput } from "./rdb-input.ts";
import { readStream, type StreamRest } from "./read-stream.ts";
import { readElements, type SomeElements } from "./read-value.ts";
import { FIRST_OF_VALKEY, kindOf, TYPE, type ValueKind } from "./value-types.ts";

/** A value whose encoding follows in an input, or a module's value that has been read. */
export type EncodedValue =
  | { readonly kind: ValueKind; readonly type: number }
  | { readonly kind: "module"; readonly contents: ModuleContents };

const NO_CONSUMER = new Uint8Array(0);
/** The number of a module's elements in one step. */
const STEP_ELEMENTS = 256;

/**
 * Returns the digest of the body of a DUMP payload, or undefined for a type that Ringlet does not
 * have. Hash fields that have expired at `nowMs` are left out. Throws RdbError.
 */
export function digestOfBody(
  body: Uint8Array,
  version: number,
  nowMs = 0,
): ContentDigest | undefined {
  const input = RdbInput.of(body);
  const value = openValue(input, input.u8(), version);
  if (value === undefined) return undefined;
  for (const steps = digestOfEncoded(input, value, nowMs); ;) {
    const step = steps.next();
    if (step.done) return step.value;
  }
}

/** Reads a value up to its elements. Returns undefined for a type that Ringlet does not have. */
export function openValue(
  input: RdbInput,
  type: number,
  version: number,
): EncodedValue | undefined {
  if (type === TYPE.moduleBefore || (type === TYPE.array && version < FIRST_OF_VALKEY))
    return undefined;
  if (type !== TYPE.module) return { kind: kindOf(type, version), type };
  const contents = readModuleValue(input, input.integer());
  return contents && { kind: "module", contents };
}

/** Like digestOfBody(), in steps, for a value in a file. Leaves the input after the value. */
export function* digestOfEncoded(
  input: RdbInput,
  value: EncodedValue,
  nowMs = 0,
): Generator<undefined, ContentDigest, void> {
  const builder = new DigestBuilder();
  if (value.kind === "module") {
    const { type, elements } = value.contents;
    let count = 0;
    for (const element of elements) {
      builder.moduleElement(type.kind, element);
      if (++count % STEP_ELEMENTS === 0) yield;
    }
  } else if (value.kind === "string") {
    const bytes = input.string();
    builder.string(bytes.subarray(0, STRING_BLOCK_BYTES));
    for (let at = STRING_BLOCK_BYTES; at < bytes.length; at += STRING_BLOCK_BYTES) {
      builder.string(bytes.subarray(at, at + STRING_BLOCK_BYTES), at);
      yield;
    }
  } else if (value.kind === "stream") {
    const parts = readStream(input, value.type);
    let part = parts.next();
    for (; part.done !== true; part = parts.next()) {
      for (const { id, items } of part.value) builder.streamEntry(id, items);
      yield;
    }
    addStreamRest(builder, part.value);
  } else {
    for (const some of readElements(input, value.type)) {
      addElements(builder, value.kind, some, nowMs);
      yield;
    }
  }
  return builder.result;
}

function addElements(builder: DigestBuilder, kind: ValueKind, some: SomeElements, nowMs: number) {
  const { items, scores, expiries } = some;
  if (kind === "list") for (const item of items) builder.listElement(item);
  else if (kind === "set") for (const item of items) builder.setMember(item);
  else if (kind === "zset") {
    for (let at = 0; at < items.length; at++) builder.scoredMember(items[at]!, scores![at]!);
  } else {
    for (let at = 0; at < items.length; at += 2) {
      const expiry = expiries?.[at / 2] ?? 0;
      if (expiry === 0 || expiry > nowMs) builder.field(items[at]!, items[at + 1]!, expiry);
    }
  }
}

function addStreamRest(builder: DigestBuilder, { lastId, groups }: StreamRest): void {
  builder.streamLastId(lastId);
  for (const { name: group, lastId: delivered, consumers, released } of groups) {
    builder.group(group, delivered);
    for (const { name, pending } of [...consumers, { name: NO_CONSUMER, pending: released }]) {
      builder.consumer(group, name);
      for (const { id, deliveries } of pending) builder.pending(group, id, name, deliveries);
    }
  }
}
