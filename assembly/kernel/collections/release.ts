// Frees the blocks of deleted collections incrementally, in the background or when a write needs
// the memory.

import { giveBlock } from "./blocks";
import { leafFree } from "./leaf";
import { childAt, childCount, LEAF_AT } from "./nodes";
import { hasLoose, keepTree, openMark, takeLoose, takeLooseTree } from "./readers";
import { RING } from "../features";
import { blockLogLength, forgetBlock, logsBlocks, retainTree, setLogsBlocks } from "./block-log";

/** Number of blocks freed per step, which takes well under a millisecond. */
const STEP_BLOCKS: u32 = 2048;

/** Blocks waiting to be freed, linked at offset 4, with the height at offset 12. */
let waiting: u32 = 0;

export function releaseInit(): void {
  waiting = 0;
}

/** Frees a tree of a collection, as soon as no reader needs it. `mark` is that of the collection. */
export function dropTree(top: u32, height: u32, elements: u32, mark: u32): void {
  if (top == 0 || (!RING && logsBlocks && retainTree(top, height, elements, mark))) return;
  if (!RING && blockLogLength != 0) forgetBlock(top);
  if (!keepTree(top, height, elements, mark)) queueTree(top, height);
}

/** Queues the tree under `block`, which has the given height and no reader, to be freed. */
export function releaseTree(block: u32, height: u32): void {
  dropTree(block, height, 0, 0);
}

function queueTree(block: u32, height: u32): void {
  store<u32>(block, waiting, 4);
  store<u32>(block, height, 12);
  waiting = block;
}

/** Returns true if releaseSome() has work to do. */
export function hasReleasedTrees(): bool {
  return waiting != 0 || hasLoose();
}

/** Frees some of the queued blocks. Returns false if there were none. */
export function releaseSome(): bool {
  if (!hasReleasedTrees()) return false;
  openMark(0);
  const wasLogging = setLogsBlocks(false);
  let left = STEP_BLOCKS;
  for (let tree = takeLooseTree(); tree != 0; tree = takeLooseTree()) releaseTree(tree, load<u32>(tree, 12));
  for (let block = takeLoose(); block != 0; block = --left != 0 ? takeLoose() : 0) giveBlock(block);
  while (waiting != 0 && left != 0) {
    const block = waiting;
    const height = load<u32>(block, 12);
    waiting = load<u32>(block, 4);
    if (height == 0) {
      leafFree(block + LEAF_AT, block + load<u32>(block));
    } else {
      for (let index: u32 = 0; index < childCount(block); index++) releaseTree(childAt(block, index), height - 1);
    }
    giveBlock(block);
    left--;
  }
  setLogsBlocks(wasLogging);
  return true;
}
