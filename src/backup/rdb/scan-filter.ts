// Reads a large Bloom filter with BF.SCANDUMP, for an export without DUMPPART: from a Durable Object
// or a cluster before its format switch. The reply of DUMP could exceed their limits.

import { bytesOf, itemsOf, numberOf } from "../../native-snapshot/commands/reply-values.ts";
import { FILTER_FORMAT } from "../../rdb/bloom/format.ts";
import { FilterImage } from "../../rdb/bloom/image.ts";
import { beginModuleValue } from "../../rdb/module-values.ts";
import type { OpenPayload } from "../../rdb/payload.ts";
import { RdbOutput } from "../../rdb/rdb-output.ts";
import { OLDEST_VERSION, TYPE } from "../../rdb/value-types.ts";
import { decodeHeaderChunk, FIRST_ITERATOR } from "../../store/bloom/chunks.ts";
import { type FilterRange, hasAllBits, idOf, isZero } from "../../store/bloom/elements.ts";
import {
  encodeHeader,
  type FilterHeader,
  itemsOf as itemCountOf,
  bytesOf as sizeOf,
} from "../../store/bloom/header.ts";
import { TimeSlice } from "../time-slice.ts";
import type { NodeConnection } from "./node-connection.ts";

const ATTEMPTS = 3;
const ANY_ERROR = /^/;
const NOTHING = new Uint8Array(0);

/**
 * Resolves to a value with at least the items that the filter had at the start. Resolves to undefined
 * if BF.SCANDUMP fails or the key keeps being replaced. The caller then uses DUMP, which is atomic.
 */
export async function scanFilter(
  node: NodeConnection,
  key: Uint8Array,
): Promise<OpenPayload | undefined> {
  const scan = new FilterScan(node, key);
  for (let left = ATTEMPTS; left > 0; left--) {
    const image = await scan.read();
    if (image === undefined) continue;
    const output = new RdbOutput().u8(TYPE.module);
    const items = beginModuleValue(output, FILTER_FORMAT);
    for (const _ of image.write(items)) if (scan.slice.isOver) await scan.slice.next();
    items.end();
    return { body: output.done(), version: OLDEST_VERSION };
  }
  return undefined;
}

class FilterScan {
  readonly slice = new TimeSlice();
  readonly #node: NodeConnection;
  readonly #key: Uint8Array;

  constructor(node: NodeConnection, key: Uint8Array) {
    this.#node = node;
    this.#key = key;
  }

  /** Resolves to undefined after an error, or if the chunks belong to different filters. */
  async read(): Promise<FilterImage | undefined> {
    const header = await this.#header();
    if (header === undefined) return undefined;
    const image = new FilterImage(encodeHeader(header));
    const size = sizeOf(header);
    /** The first chunk that has any bit. */
    let sample: FilterRange | undefined;
    for (let offset = 0; offset < size;) {
      const bytes = await this.#chunk(FIRST_ITERATOR + offset);
      if (bytes.length === 0) return undefined;
      if (!isZero(bytes)) {
        image.addChunk({ offset, bytes });
        sample ??= { offset, bytes };
      }
      offset += bytes.length;
      if (this.slice.isOver) await this.slice.next();
    }
    return (await this.#hasOnlyGrown(header, sample)) ? image : undefined;
  }

  /** A filter that has replaced the first one has other parameters, fewer items or other bits. */
  async #hasOnlyGrown(first: FilterHeader, sample: FilterRange | undefined): Promise<boolean> {
    const last = await this.#header();
    if (last === undefined || idOf(encodeHeader(last)) !== idOf(encodeHeader(first))) return false;
    if (itemCountOf(last) < itemCountOf(first)) return false;
    if (sample === undefined) return true;
    const bytes = await this.#chunk(FIRST_ITERATOR + sample.offset);
    return hasAllBits(bytes, sample.bytes);
  }

  async #header(): Promise<FilterHeader | undefined> {
    return decodeHeaderChunk(await this.#chunk(0));
  }

  /** Resolves to no bytes after an error, or if the reply is for another part of the filter. */
  async #chunk(iterator: number): Promise<Uint8Array> {
    const reply = await this.#node.allowing(ANY_ERROR, "BF.SCANDUMP", this.#key, iterator);
    if (reply.type === "error") return NOTHING;
    const [next, chunk] = itemsOf(reply);
    const bytes = bytesOf(chunk!);
    const end = iterator === 0 ? FIRST_ITERATOR : iterator + bytes.length;
    return numberOf(next) === end ? bytes : NOTHING;
  }
}
