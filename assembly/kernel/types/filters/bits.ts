// Reads and sets the bits of the open Bloom filter. A block is stored when it gets its first bit, and
// missing bytes count as zeros.

import { FILTER, FILTER_NAME_BYTES } from "../../../generated/filters";
import {
  elementNode,
  elementStamp,
  openAt,
  setElementStamp,
  valueAt,
  valueLength,
} from "../../collections/element";
import { elementWord } from "../../collections/removed";
import { addToSum } from "../../disk/tracking";
import { RING } from "../../features";
import { isNewer } from "../../ring/links/frames";
import { ELEMENT_CHANGED, logElement, undoOn } from "../../table/undo-log";
import { mayOverwrite, record } from "../collection";
import { find } from "../named";
import { cacheBlock, cachedBlock, openBlockCache } from "./block-cache";
import {
  beginDraft,
  PATCH_POSITIONS_AT,
  PATCH_TOTAL_AT,
  setWord,
  storeElement,
  storeUnrecorded,
} from "./elements";

const BLOCK_BITS: u64 = FILTER.blockBytes * 8;
/** In a larger filter, the last block has the full size too, so that its address can be cached. */
const MAX_TRIMMED_BYTES: u32 = 8 * FILTER.blockBytes;
const NO_BLOCK: u32 = u32.MAX_VALUE;

const blockName: u32 = <u32>memory.data(FILTER_NAME_BYTES.block, 8);

let openId: u32 = 0;
/** The block that findBlock() has looked for: its number, its bits, and their length or 0. */
let foundNumber: u32 = NO_BLOCK;
let foundAt: u32 = 0;
let foundBytes: u32 = 0;

/** Selects the blocks with a filter's ID. Call it again after storing an element. */
export function openBits(id: u32): void {
  openId = id;
  foundNumber = NO_BLOCK;
  openBlockCache();
}

// @ts-expect-error: decorator
@inline
export function hasBit(position: u64): bool {
  const number = u32(position / BLOCK_BITS);
  const offset = u32(position % BLOCK_BITS) >> 3;
  let block = cachedBlock(nameOf(number));
  if (block == 0) block = blockWith(number, offset);
  return block != 0 && bool((u32(load<u8>(block + offset)) >> (u32(position) & 7)) & 1);
}

/** Returns the address of a block's bits, or 0 if it has no byte at the offset. */
function blockWith(number: u32, offset: u32): u32 {
  findBlock(number);
  return offset < foundBytes ? foundAt : 0;
}

/** Returns true if all bits of a patch are set. */
export function hasPatch(id: u32, patch: u32, length: u32): bool {
  openBits(id);
  for (let at = patch + PATCH_POSITIONS_AT; at < patch + length; at += 8) {
    if (!hasBit(load<u64>(at))) return false;
  }
  return true;
}

/**
 * Sets the bits of a valid patch, and in a ring raises the stamps of their blocks. Returns false if
 * there is no memory for a block. The caller records the patch for replicas and the disk.
 */
export function applyPatch(id: u32, patch: u32, length: u32, stamp: u64, node: u32): bool {
  openBits(id);
  const totalBytes = load<u32>(patch, PATCH_TOTAL_AT);
  for (let at = patch + PATCH_POSITIONS_AT; at < patch + length; at += 8) {
    const position = load<u64>(at);
    const offset = (u32(position % BLOCK_BITS) >> 6) << 3;
    findBlock(u32(position / BLOCK_BITS));
    // An incremental reader must keep seeing the old block.
    if (
      (offset >= foundBytes || !mayOverwrite(foundAt, foundBytes)) &&
      !replaceBlock(totalBytes, stamp, node)
    )
      return false;
    const word = load<u64>(foundAt + offset) | (u64(1) << (position & 63));
    if (RING) setStampedWord(foundAt + offset, word, stamp, node);
    else setWord(foundAt + offset, word);
  }
  return true;
}

/** Copies `length` bytes of the bits from an offset on. */
export function readBits(offset: u32, length: u32, to: u32): void {
  memory.fill(to, 0, length);
  for (let done: u32 = 0; done < length;) {
    const within = (offset + done) % FILTER.blockBytes;
    findBlock((offset + done) / FILTER.blockBytes);
    if (within < foundBytes)
      memory.copy(to + done, foundAt + within, min(foundBytes - within, length - done));
    done += FILTER.blockBytes - within;
  }
}

/**
 * Writes `length` bytes of the bits from an offset on. A ring keeps the bits that are set, because a
 * merge would restore them. Returns false if there is no memory for a block.
 */
export function writeBits(offset: u32, length: u32, from: u32, totalBytes: u32): bool {
  for (let done: u32 = 0; done < length;) {
    const within = (offset + done) % FILTER.blockBytes;
    const count = min<u32>(FILTER.blockBytes - within, length - done);
    findBlock((offset + done) / FILTER.blockBytes);
    if (foundBytes != 0 || !isZero(from + done, count)) {
      const bytes = wantedBytes(totalBytes);
      const block = draftOfFound(bytes);
      if (block == 0) return false;
      memory.copy(block + within, from + done, count);
      if (RING) uniteBits(block, foundAt, foundBytes);
      if (!storeElement(blockName, FILTER_NAME_BYTES.block, block, bytes)) return false;
      openBits(openId);
    }
    done += count;
  }
  return true;
}

/** Sets the bits of `from` in `to`. The length is a multiple of 8 bytes. */
export function uniteBits(to: u32, from: u32, bytes: u32): void {
  for (let at: u32 = 0; at < bytes; at += 8)
    store<u64>(to + at, load<u64>(to + at) | load<u64>(from + at));
}

// @ts-expect-error: decorator
@inline
function findBlock(number: u32): void {
  if (number == foundNumber) return;
  foundNumber = number;
  foundAt = cachedBlock(nameOf(foundNumber));
  foundBytes = FILTER.blockBytes;
  if (foundAt == 0) searchBlock();
}

// @ts-expect-error: decorator
@inline
function nameOf(number: u32): u64 {
  return (u64(number) << 32) | openId;
}

function searchBlock(): void {
  store<u64>(blockName, nameOf(foundNumber));
  foundBytes = find(blockName, FILTER_NAME_BYTES.block) == 0 ? 0 : valueLength;
  foundAt = valueAt;
  if (foundBytes == FILTER.blockBytes) cacheBlock(nameOf(foundNumber), foundAt);
}

/** Returns the length that the found block should have in a filter of a size. */
function wantedBytes(totalBytes: u32): u32 {
  if (totalBytes > MAX_TRIMMED_BYTES) return FILTER.blockBytes;
  const rest = (totalBytes - foundNumber * FILTER.blockBytes + 7) & ~7;
  return max(foundBytes, min<u32>(rest, FILTER.blockBytes));
}

/** Returns a copy of the found block with a length, or 0. Sets `blockName`. */
function draftOfFound(bytes: u32): u32 {
  store<u64>(blockName, nameOf(foundNumber));
  const block = beginDraft(bytes);
  if (block != 0) memory.copy(block, foundAt, foundBytes);
  return block;
}

/** Stores a new copy of the found block, which may be missing or too short, and finds it again. */
function replaceBlock(totalBytes: u32, stamp: u64, node: u32): bool {
  const number = foundNumber;
  const bytes = wantedBytes(totalBytes);
  if (RING && foundBytes != 0) {
    openFound();
    stamp = elementStamp();
    node = elementNode();
  }
  const block = draftOfFound(bytes);
  if (block == 0 || !storeUnrecorded(blockName, FILTER_NAME_BYTES.block, block, bytes, stamp, node))
    return false;
  openBits(openId);
  findBlock(number);
  return true;
}

function openFound(): void {
  openAt(foundAt - FILTER_NAME_BYTES.block, FILTER_NAME_BYTES.block, foundBytes);
}

function setStampedWord(at: u32, word: u64, stamp: u64, node: u32): void {
  openFound();
  if (undoOn) logElement(record, ELEMENT_CHANGED, 0);
  const before = elementWord();
  setWord(at, word);
  if (isNewer(stamp, node, elementStamp(), elementNode())) setElementStamp(stamp, node);
  addToSum(record, elementWord() - before);
}

function isZero(from: u32, bytes: u32): bool {
  let at: u32 = 0;
  while (at + 8 <= bytes && load<u64>(from + at) == 0) at += 8;
  while (at < bytes && load<u8>(from + at) == 0) at++;
  return at == bytes;
}
