// Caches the addresses of the full blocks of Bloom filters, because one item needs about ten blocks.
// A filter's root has a *token*, which identifies its entries. When any block may have moved or been
// freed, all tokens so far become invalid.

import { FILTER } from "../../../generated/filters";
import { blockBytes, takeFilterBlockFreed } from "../../collections/blocks";
import { FILTER_TOKEN_AT } from "../../collections/shape";
import { freePages, PAGE_BYTES, pagesLeft, takePages } from "../../memory/pages";
import { isLarge, root } from "../collection";

/** An entry starts with the u64 name of its block. */
const ENTRY_TOKEN_AT: u32 = 8;
const ENTRY_ADDRESS_AT: u32 = 12;
const CACHE_ENTRY_BYTES: u32 = 16;
const ENTRIES_PER_PAGE: u32 = PAGE_BYTES / CACHE_ENTRY_BYTES;
/** Enough for 256 MiB of filters. */
const MAX_CACHE_PAGES: u32 = 64;
/** The cache grows only while so many pages are left for writes. */
const MIN_FREE_PAGES: u32 = 128;
/** An odd number that spreads the entries of different filters. */
const TOKEN_FACTOR: u32 = 0x9e3779b1;

let entries: u32 = 0;
let pages: u32 = 0;
let lastToken: u32 = 0;
let lastInvalidToken: u32 = 0;
/** The token of the open filter, or 0 if its blocks are not cached. */
let token: u32 = 0;

export function blockCacheInit(): void {
  pages = 0;
}

/** Selects the open filter. Call it again after storing an element. */
export function openBlockCache(): void {
  if (takeFilterBlockFreed()) lastInvalidToken = lastToken;
  token = isLarge ? load<u32>(root, FILTER_TOKEN_AT) : 0;
  if (!isLarge || token > lastInvalidToken) return;
  token = lastToken == u32.MAX_VALUE ? 0 : ++lastToken;
  store<u32>(root, token, FILTER_TOKEN_AT);
}

/** Returns the address of a block's bits, or 0 if it is not cached. */
// @ts-expect-error: decorator
@inline
export function cachedBlock(name: u64): u32 {
  if (pages == 0) return 0;
  const entry = entryOf(name);
  return load<u64>(entry) == name && load<u32>(entry, ENTRY_TOKEN_AT) == token
    ? load<u32>(entry, ENTRY_ADDRESS_AT)
    : 0;
}

export function cacheBlock(name: u64, address: u32): void {
  if (token == 0) return;
  if (u64(pages * ENTRIES_PER_PAGE) * FILTER.blockBytes < blockBytes) enlargeCache();
  if (pages == 0) return;
  const entry = entryOf(name);
  store<u64>(entry, name);
  store<u32>(entry, token, ENTRY_TOKEN_AT);
  store<u32>(entry, address, ENTRY_ADDRESS_AT);
}

// @ts-expect-error: decorator
@inline
function entryOf(name: u64): u32 {
  const index = (token * TOKEN_FACTOR + u32(name >> 32)) & (pages * ENTRIES_PER_PAGE - 1);
  return entries + index * CACHE_ENTRY_BYTES;
}

function enlargeCache(): void {
  const wanted = max<u32>(pages * 2, 1);
  if (wanted > MAX_CACHE_PAGES || pagesLeft() < wanted + MIN_FREE_PAGES) return;
  const larger = takePages(wanted, 1);
  if (larger == 0) return;
  if (pages != 0) freePages(entries, pages);
  memory.fill(larger, 0, wanted * PAGE_BYTES);
  entries = larger;
  pages = wanted;
}
