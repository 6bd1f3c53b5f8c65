// Decides when and how fast the blocks of collections are compacted. block-walk.ts moves them.

import { blockBytes, blockPages, fillingPages, NO_ADDRESS, vacateFrom } from "../collections/blocks";
import { readingPeriods } from "../collections/readers";
import { RING } from "../features";
import { isOverBudget, misfits, packingBytes, takenPages } from "../memory/pages";
import { answerAppended, appended, largePages, segments } from "../records/arena";
import { blockWalkInit, forgetWalked, walkBlocks, walkProfit } from "./block-walk";
import { usedBytes } from "./max-memory";
import { newestKey } from "./undo-log";
import { newestLoneKey } from "./lone-undo-log";

/** Less unused space than this is not worth a pass. */
const SLACK_BYTES: i64 = 512 * 1024;
/** The work for each page by which memory grows, so that it grows by about an eighth in a pass. */
const PAGE_WORK_BYTES: u32 = 512 * 1024;
/** The work of the longest step, and of a step in the background. */
export const MAX_STEP_BYTES: u32 = 8 << 20;
export const TICK_STEP_BYTES: u32 = 2 << 20;

let isPassing: bool = false;
/** True if the current or last pass has freed no page, for example because of readers. */
let isFutile: bool = false;
/** The values of unusedBytes() and readingPeriods when that pass began. */
let passUnusedBytes: i64 = 0;
let passPeriods: u32 = 0;
/** The number of allocated pages for which the work has been done. */
let paidPages: u32 = 0;
/** The value of `misfits` when a pass last moved too little for packing to be worth another. */
let packedMisfits: u32 = 0;
/** The value of `misfits` when the current or last pass began. */
let passMisfits: u32 = 0;

export function blockCompactionInit(): void {
  blockWalkInit();
  isPassing = false;
  isFutile = false;
  paidPages = 0;
}

/** Returns true if compactBlocks() has work to do. */
export function hasSparseBlocks(): bool {
  if (isPassing) return true;
  const unused = unusedBytes();
  // A pass visits every key, so it must also pay off in relation to the other data.
  const allowed = <i64>((isOverBudget() ? 0 : blockBytes / 8) + usedBytes() / 16) + SLACK_BYTES;
  if (unused <= allowed || unused <= allowed + (<i64>fillingPages() << 16)) return false;
  return !isFutile || passPeriods != readingPeriods || abs(unused - passUnusedBytes) > SLACK_BYTES;
}

/**
 * Does about `bytes` of work if pages are sparse. Returns true if it has freed a page. Call it only
 * where records may move.
 */
export function compactBlocks(bytes: u32): bool {
  return hasSparseBlocks() && walk(bytes);
}

/** Like compactBlocks(), but also works while blocks or large records need packing. */
export function packBlocks(bytes: u32): void {
  if (hasSparseBlocks() || (needsPacking() && blockPages + largePages != 0)) walk(bytes);
}

/** Finishes the current pass, or runs a new one, without a pause. */
export function finishPass(): void {
  do walk(MAX_STEP_BYTES);
  while (isPassing);
}

function needsPacking(): bool {
  return packingBytes != 0 && packedMisfits != misfits;
}

function beginPass(): void {
  isFutile = true;
  passUnusedBytes = unusedBytes();
  passPeriods = readingPeriods;
  passMisfits = misfits;
  // The blocks would fit below this page, together with the pages that cannot move.
  if (needsPacking()) vacateFrom((takenPages - largePages - (segments << 4)) << 16);
  forgetWalked();
}

function walk(bytes: u32): bool {
  if (!isPassing) beginPass();
  const before = blockPages;
  const unpaid = appended;
  isPassing = !walkBlocks(bytes, false);
  // The pages that the walk itself takes must not cause more work.
  answerAppended(unpaid);
  if (!isPassing) {
    vacateFrom(NO_ADDRESS);
    if (walkProfit <= 0) packedMisfits = passMisfits;
  }
  // The keys that were skipped for a script can move in the next pass.
  if (blockPages < before || (RING ? newestKey : newestLoneKey) != 0) isFutile = false;
  return blockPages < before;
}

/** Compacts in proportion to the growth of memory since the last call. */
// @ts-ignore: decorator
@inline
export function blocksMaintain(): void {
  if (takenPages != paidPages) payForGrowth();
}

function payForGrowth(): void {
  if (takenPages < paidPages || !hasSparseBlocks()) {
    paidPages = takenPages;
    return;
  }
  // The work for a large allocation is spread over the following writes.
  const owed = takenPages - paidPages;
  const pages = min((owed + 1) >> 1, MAX_STEP_BYTES / PAGE_WORK_BYTES);
  compactBlocks(pages * PAGE_WORK_BYTES);
  paidPages = takenPages - min(owed - pages, takenPages);
}

function unusedBytes(): i64 {
  return (<i64>blockPages << 16) - <i64>blockBytes;
}
