// Converts between the bits of a Bloom filter and its elements, and validates elements from outside.

import {
  FILTER,
  FILTER_HEADER_AT,
  FILTER_LAYER_AT,
  FILTER_NAME_BYTES,
  FILTER_SHARE_AT,
} from "../../base/layouts/filters.ts";
import { u32At } from "../../base/little-endian.ts";
import type { ModuleElement } from "../types/value-type.ts";
import { decodeHeader, isValidHeader } from "./header.ts";

/** Some bytes of the concatenated layers. */
export interface FilterRange {
  readonly offset: number;
  readonly bytes: Uint8Array;
}

/** The length of a block is a multiple of this. */
export const WORD_BYTES = 8;
const BLOCK_NUMBER_AT = 4;

export const isHeader = ({ name }: ModuleElement): boolean =>
  name.length === FILTER_NAME_BYTES.header;

/** Returns the ID in the value of a header. */
export const idOf = (header: Uint8Array): number => u32At(header, FILTER_HEADER_AT.id);

export function blockName(id: number, number: number): Uint8Array {
  const name = new Uint8Array(FILTER_NAME_BYTES.block);
  for (let at = 0; at < BLOCK_NUMBER_AT; at++) {
    name[at] = id >>> (8 * at);
    name[BLOCK_NUMBER_AT + at] = number >>> (8 * at);
  }
  return name;
}

/** Returns the bits of a block, or undefined for the header and for blocks with another ID. */
export function rangeOf({ name, value }: ModuleElement, id: number): FilterRange | undefined {
  if (name.length !== FILTER_NAME_BYTES.block || u32At(name, 0) !== id) return undefined;
  return { offset: u32At(name, BLOCK_NUMBER_AT) * FILTER.blockBytes, bytes: value };
}

export function isZero(bytes: Uint8Array): boolean {
  const data = new DataView(bytes.buffer, bytes.byteOffset, bytes.length);
  const { length } = bytes;
  let at = 0;
  while (at + 4 <= length && data.getInt32(at, true) === 0) at += 4;
  while (at < length && bytes[at] === 0) at++;
  return at === length;
}

/** Returns true if `bytes` has every bit that is set in `earlier`. */
export const hasAllBits = (bytes: Uint8Array, earlier: Uint8Array): boolean =>
  earlier.every((byte, at) => (byte & (bytes[at] ?? 0)) === byte);

/** Returns true for a header or a block that a table can hold. Patches are never stored. */
export function isStoredElement(element: ModuleElement): boolean {
  const { name, value } = element;
  if (isHeader(element)) return isWellFormed(value) && isValidHeader(decodeHeader(value));
  const hasWords = value.length > 0 && value.length % WORD_BYTES === 0;
  return name.length === FILTER_NAME_BYTES.block && hasWords && value.length <= FILTER.blockBytes;
}

/** Returns true if the lengths in a header add up, and its shares ascend and belong to its layers. */
function isWellFormed(header: Uint8Array): boolean {
  if (header.length < FILTER_HEADER_AT.layers) return false;
  const data = new DataView(header.buffer, header.byteOffset, header.length);
  const layers = u32At(header, FILTER_HEADER_AT.layerCount);
  let at = FILTER_HEADER_AT.layers + layers * FILTER_LAYER_AT.end;
  for (let previous = -1n; at + FILTER_SHARE_AT.end <= header.length; at += FILTER_SHARE_AT.end) {
    const owner = data.getBigUint64(at, true);
    if (owner <= previous || u32At(header, at + FILTER_SHARE_AT.layer) >= layers) return false;
    previous = owner;
  }
  return at === header.length;
}
