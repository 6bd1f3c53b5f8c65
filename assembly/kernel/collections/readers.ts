// Readers that go through a large collection in steps while others write to it: they see it as it
// was when they began. Its root has a mark then (shape.ts). Blocks that are no younger than the
// mark may be read: whoever writes copies them first (ownWay() in nodes.ts), and those that are
// given back are kept until no reader is left.

/** Most bytes that are kept, about. Beyond that, readers lose what they read, and begin anew. */
const MOST_KEPT: u64 = 64 * 1024 * 1024;
/** What an element of a collection that is removed counts as. */
const ELEMENT_BYTES: u32 = 32;

/** Counts readers; at offset 4 of a block is how many there had been when it was taken. */
export let age: u32 = 1;
/** The mark of the collection that is open, 0 where nobody reads it. */
export let mark: u32 = 0;
/** How often readers have lost what they read. */
export let losses: u32 = 0;

let readers: u32 = 0;
/** Blocks that are kept, the newest first, and the oldest one; each links the next at offset 4. */
let kept: u32 = 0;
let oldest: u32 = 0;
/** Trees that are kept, each links the next at offset 4 and has its height at 12. */
let trees: u32 = 0;
let keptBytes: u64 = 0;
/** Blocks and trees that were kept, and can be freed. */
let loose: u32 = 0;
let looseTrees: u32 = 0;

export function readersInit(): void {
  age = 1;
  mark = 0;
  losses = 0;
  readers = 0;
  kept = 0;
  trees = 0;
  keptBytes = 0;
  loose = 0;
  looseTrees = 0;
}

/** Notes the mark that the collection has which is opened. */
// @ts-ignore: decorator
@inline
export function openMark(value: u32): void {
  mark = readers != 0 ? value : 0;
}

/** Whether somebody may read a block of the open collection. */
// @ts-ignore: decorator
@inline
export function isRead(block: u32): bool {
  return mark != 0 && load<u32>(block, 4) <= mark;
}

/** One reader more: the mark for its collection. */
export function beginReading(): u32 {
  readers++;
  return age++;
}

/** One reader less, which has begun after so many losses. */
export function endReading(after: u32): void {
  if (after == losses && --readers == 0) letGo();
}

/** Keeps a block that was given back. */
export function keepBlock(block: u32): void {
  if (kept == 0) oldest = block;
  store<u32>(block, kept, 4);
  kept = block;
  keptBytes += load<u32>(block);
  if (keptBytes > MOST_KEPT) forgetReaders();
}

/**
 * Keeps a tree with so many elements, which was removed, if its collection has a mark; whether it
 * does.
 */
export function keepTree(block: u32, height: u32, elements: u32, markOf: u32): bool {
  if (readers == 0 || markOf == 0 || block == 0) return false;
  store<u32>(block, trees, 4);
  store<u32>(block, height, 12);
  trees = block;
  keptBytes += <u64>elements * ELEMENT_BYTES;
  if (keptBytes > MOST_KEPT) forgetReaders();
  return true;
}

/** Has all readers begin anew. */
export function forgetReaders(): void {
  if (readers == 0) return;
  readers = 0;
  losses++;
  letGo();
}

/** The same if something is kept for them, whose room is needed; whether there was anything. */
export function freeKept(): bool {
  if (kept == 0 && trees == 0) return false;
  forgetReaders();
  return true;
}

function letGo(): void {
  mark = 0;
  keptBytes = 0;
  if (kept != 0) {
    store<u32>(oldest, loose, 4);
    loose = kept;
    kept = 0;
  }
  while (trees != 0) {
    const tree = trees;
    trees = load<u32>(tree, 4);
    store<u32>(tree, looseTrees, 4);
    looseTrees = tree;
  }
}

export function hasLoose(): bool {
  return loose != 0 || looseTrees != 0;
}

/** A tree that can be freed, 0 for none; its height is at 12. */
export function takeLooseTree(): u32 {
  const tree = looseTrees;
  if (tree != 0) looseTrees = load<u32>(tree, 4);
  return tree;
}

/** A block that can be freed, 0 for none. */
export function takeLoose(): u32 {
  const block = loose;
  if (block != 0) loose = load<u32>(block, 4);
  return block;
}
