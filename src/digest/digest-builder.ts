// Computes the logical digest of a value from its elements. This file is the definition of what a
// digest covers. The kernel and rdb.wasm compute the same for the common types.

import { DIGEST_STRING, DIGEST_TAG } from "../base/layouts/digests.ts";
import { FILTER } from "../base/layouts/filters.ts";
import { u32At } from "../base/little-endian.ts";
import { Sketch } from "../commands/hyperloglog/sketch.ts";
import { MAX_EXPIRY_MS } from "../commands/parse.ts";
import { MAX_DELIVERIES } from "../commands/stream/groups.ts";
import { idOf, isHeader, rangeOf } from "../store/bloom/elements.ts";
import { bytesOf, decodeHeader } from "../store/bloom/header.ts";
import { CommandError } from "../store/command.ts";
import { decodeSuggestion } from "../store/suggestions/suggestion.ts";
import { SUGGESTIONS_TYPE } from "../store/suggestions/type.ts";
import type { ModuleElement } from "../store/types/value-type.ts";
import { ElementHash } from "./element-hash.ts";
import type { ContentDigest } from "./key-digest.ts";

export const STRING_BLOCK_BYTES: number = DIGEST_STRING.blockBytes;

/** Takes the elements of one value. Only those of a list must be added in their order. */
export class DigestBuilder {
  readonly #hash = new ElementHash();
  #rank = 0;
  #fieldExpiry = 0;
  #filter: { readonly id: number; readonly bytes: number } | undefined;

  get result(): ContentDigest {
    return { digest: this.#hash.sum, fieldExpiry: this.#fieldExpiry };
  }

  /** Adds the digest of some elements of the same value. */
  add({ digest, fieldExpiry }: ContentDigest): void {
    this.#hash.addSum(digest);
    this.#noteExpiry(fieldExpiry);
  }

  /** Adds a string, or its part from `offset` on, which is a multiple of STRING_BLOCK_BYTES. */
  string(bytes: Uint8Array, offset = 0): void {
    if (offset === 0 && this.#sketch(bytes)) return;
    if (offset > 0 && bytes.length === 0) return;
    let at = 0;
    do {
      const end = Math.min(at + STRING_BLOCK_BYTES, bytes.length);
      this.#begin(DIGEST_TAG.stringBlock, offset + at)
        .bytes(bytes, at, end)
        .end();
      at = end;
    } while (at < bytes.length);
  }

  /** Adds the registers of a HyperLogLog. Returns false for any other string. */
  #sketch(bytes: Uint8Array): boolean {
    const fits = bytes.length >= 4 && bytes.length < STRING_BLOCK_BYTES;
    if (!fits || u32At(bytes, 0) !== DIGEST_STRING.sketchMagic) return false;
    const hash = this.#begin(DIGEST_TAG.registers);
    const add = (value: number, index: number, length = 1) => {
      for (let at = index; value !== 0 && at < index + length; at++) hash.words(at, value);
    };
    try {
      const sketch = new Sketch(bytes, 0);
      if (sketch.isDense) sketch.registers().forEach((value, index) => void add(value, index));
      else sketch.forEachRun(add);
    } catch (error) {
      if (error instanceof CommandError) return false;
      throw error;
    }
    hash.end();
    return true;
  }

  listElement(element: Uint8Array): void {
    this.#begin(DIGEST_TAG.listElement, this.#rank++)
      .bytes(element)
      .end();
  }

  setMember(member: Uint8Array): void {
    this.#begin(DIGEST_TAG.setMember).bytes(member).end();
  }

  scoredMember(member: Uint8Array, score: number): void {
    this.#hash.begin(DIGEST_TAG.scoredMember).double(score).bytes(member).end();
  }

  /** `expiryMs` is in ms since the epoch, or 0 for no expiry. */
  field(name: Uint8Array, value: Uint8Array, expiryMs = 0): void {
    const expiry = Math.min(expiryMs, MAX_EXPIRY_MS);
    this.#noteExpiry(expiry);
    this.#begin(DIGEST_TAG.field, expiry).bytes(name).bytes(value).end();
  }

  /** An ID has 16 bytes, big-endian. `items` are the fields and values in turn. */
  streamEntry(id: Uint8Array, items: readonly Uint8Array[]): void {
    const hash = this.#begin(DIGEST_TAG.streamEntry, items.length).bytes(id);
    for (const item of items) hash.bytes(item);
    hash.end();
  }

  /** Must be called once for every stream. */
  streamLastId(id: Uint8Array): void {
    this.#begin(DIGEST_TAG.streamLastId).bytes(id).end();
  }

  group(name: Uint8Array, lastId: Uint8Array): void {
    this.#begin(DIGEST_TAG.group).bytes(name).bytes(lastId).end();
  }

  /** Ignores the empty name, which some formats use for pending entries without an owner. */
  consumer(group: Uint8Array, name: Uint8Array): void {
    if (name.length > 0) this.#begin(DIGEST_TAG.consumer).bytes(group).bytes(name).end();
  }

  /** Ignores an entry that was never delivered to anyone: RDB files store late entries that way. */
  pending(group: Uint8Array, id: Uint8Array, consumer: Uint8Array, deliveries: number): void {
    if (consumer.length === 0 && deliveries === 0) return;
    const hash = this.#begin(DIGEST_TAG.pending, Math.min(deliveries, MAX_DELIVERIES));
    hash.bytes(group).bytes(id).bytes(consumer).end();
  }

  /** Adds a stored element of a module type. The header of a Bloom filter must be first. */
  moduleElement(kind: number, element: ModuleElement): void {
    if (kind === FILTER.kind) {
      if (isHeader(element)) this.#filterHeader(element.value);
      else this.#filterBlock(element);
    } else if (kind === SUGGESTIONS_TYPE.kind) {
      const { score, payload } = decodeSuggestion(element.value);
      const hash = this.#hash.begin(DIGEST_TAG.suggestion).double(Math.fround(score));
      hash.bytes(element.name).bytes(payload).end();
    } else this.#begin(DIGEST_TAG.document).bytes(element.value).end();
  }

  #filterHeader(value: Uint8Array): void {
    if (this.#filter !== undefined) return;
    const header = decodeHeader(value);
    this.#filter = { id: idOf(value), bytes: bytesOf(header) };
    for (const [index, layer] of header.layers.entries()) {
      this.#begin(DIGEST_TAG.filterLayer, index)
        .words(header.flags, header.expansion)
        .bigInteger(layer.capacity)
        .double(layer.errorRate)
        .words(layer.hashes, layer.exponent)
        .integer(layer.bytes)
        .bigInteger(layer.items)
        .end();
    }
  }

  /** Ignores trailing zeros, and the blocks that a merge has left of another filter. */
  #filterBlock(element: ModuleElement): void {
    const filter = this.#filter;
    const range = filter && rangeOf(element, filter.id);
    if (filter === undefined || range === undefined) return;
    const { bytes, offset } = range;
    let end = Math.min(bytes.length, filter.bytes - offset);
    while (end > 0 && bytes[end - 1] === 0) end--;
    if (end > 0) this.#begin(DIGEST_TAG.filterBlock, offset).bytes(bytes, 0, end).end();
  }

  #begin(tag: number, detail = 0): ElementHash {
    return this.#hash.begin(tag).integer(detail);
  }

  #noteExpiry(expiry: number): void {
    if (expiry !== 0) this.#fieldExpiry = Math.min(this.#fieldExpiry || expiry, expiry);
  }
}
