// Compacts the arena. Moves the live records of the emptiest segment (the victim) to the head, and
// updates the references to their addresses.

import {
  answerAppended,
  appended,
  beginVictim,
  closeVictim,
  deadBytes,
  head,
  largeBytes,
  liveBytes,
  moveFromVictim,
  SEGMENT_BYTES,
  segmentLive,
  segments,
  segmentUsed,
  victim,
} from "../records/arena";
import { RING } from "../features";
import { countPacked, hasPagesBelow, isOverBudget, packingBytes } from "../memory/pages";
import { countStep } from "../progress";
import { blocksMaintain, compactBlocks, MAX_STEP_BYTES, packBlocks } from "./block-compaction";
import { recordMoved } from "./detached";
import { settlePlaces } from "../records/places";
import { recordIsDead, recordSize } from "../records/record";

/**
 * Compaction begins when the segments exceed the live bytes by a quarter and by this many bytes.
 */
const SLACK_BYTES: u64 = 4 << 20;
/** Bytes of the victim that compaction processes for each byte that writes append. */
const COMPACT_RATIO: u32 = 3;
/** Over the memory budget, compaction goes on until only this fraction of the records is dead. */
const DENSE_DIVISOR: u32 = 20;
/** Replaces COMPACT_RATIO then, so that even victims with so few dead records offset the writes. */
const DENSE_RATIO: u32 = DENSE_DIVISOR + 4;
/** The most appended bytes of one command that cause work, which bounds the pause. */
const MAX_PAID_BYTES: u32 = 256 << 20;
const MAX_DENSE_PAID_BYTES: u32 = 8 << 20;

/** The next record of the victim to process. */
let victimNext: u32 = 0;

/** Returns true if the segments hold enough dead data for compaction to pay off. */
// @ts-ignore: decorator
@inline
function compactionIsDue(): bool {
  const small = liveBytes - largeBytes;
  return (<u64>segments << 20) > small + (small >> 2) + SLACK_BYTES;
}

/** Returns true if the pages exceed the memory budget, and dead records are a cause. */
function mustBeDense(): bool {
  return isOverBudget() && deadBytes() > <u32>(liveBytes - largeBytes) / DENSE_DIVISOR + 2 * SEGMENT_BYTES;
}

/** Compacts in proportion to the writes since the last call. Called between commands. */
// @ts-ignore: decorator
@inline
export function arenaMaintain(): void {
  if (!RING) settlePlaces();
  if (appended == 0) return;
  if (victim != 0 || isOverBudget() || compactionIsDue()) compactAfterWrites();
  answerAppended(0);
  blocksMaintain();
}

function compactAfterWrites(): void {
  const usual = min(appended, MAX_PAID_BYTES) * COMPACT_RATIO;
  if (!isOverBudget()) {
    compact(usual);
    return;
  }
  const dense = min(appended, MAX_DENSE_PAID_BYTES) * DENSE_RATIO;
  countPacked(appended);
  compact(max(usual, dense));
  packBlocks(dense);
}

/** Processes up to `budget` bytes of dead or live records. Returns true if work remains. */
export function compact(budget: u32): bool {
  let passed: u32 = 0;
  while (passed < budget) {
    if (victim == 0 && !chooseDueVictim()) return false;
    const end = victim + load<u32>(segmentUsed + (victim >> 20 << 2));
    while (victimNext < end && passed < budget) {
      const record = victimNext;
      const size = recordSize(record);
      passed += size;
      countStep();
      if (!recordIsDead(record)) {
        const moved = moveFromVictim(record, size);
        if (moved == 0) return false;
        recordMoved(record, moved);
      }
      victimNext = record + size;
    }
    if (victimNext >= end) closeVictim();
  }
  return true;
}

/** Compacts records or blocks at the memory ceiling. Returns true if that has freed pages. */
export function compactNow(): bool {
  return freeSegment() || compactBlocks(MAX_STEP_BYTES);
}

/** Moves the highest segment down, which joins free pages. Returns false if no segment was freed. */
export function packSegment(): bool {
  if (victim == 0 && !chooseHighest()) return false;
  const moving = victim;
  compact(SEGMENT_BYTES);
  return victim != moving;
}

/** Compacts whole segments until one is free. Returns true if a segment was freed. */
function freeSegment(): bool {
  const before = segments;
  if (victim == 0 && !chooseVictim(false)) return false;
  for (let round: u32 = 0; round < 8; round++) {
    if (!compact(2 * SEGMENT_BYTES) && victim != 0) return segments < before;
    if (segments < before) return true;
    if (victim == 0 && !chooseVictim(false)) return false;
  }
  return false;
}

/** Picks a victim if there is a reason to compact. */
function chooseDueVictim(): bool {
  return (mustBeDense() ? chooseVictim(true) : compactionIsDue() && chooseVictim(false)) || (packingBytes != 0 && chooseHighest());
}

/** Picks the highest sealed segment if there are free pages for a segment below it. */
function chooseHighest(): bool {
  let index = <u32>memory.size() >> 4;
  while (index != 0 && load<u32>(segmentUsed + (index << 2)) == 0) index--;
  return index != 0 && hasPagesBelow(index << 20, SEGMENT_BYTES >> 16, SEGMENT_BYTES >> 16) && begin(index << 20);
}

/**
 * Picks the sealed segment with the fewest live bytes. Returns false if none would free an eighth
 * of a segment, or with `isDense` if none has enough dead records.
 */
function chooseVictim(isDense: bool): bool {
  let best: u32 = 0;
  let bestLive: u32 = isDense ? SEGMENT_BYTES : SEGMENT_BYTES - (SEGMENT_BYTES >> 3);
  for (let index: u32 = 0; index < 4096; index++) {
    const used = load<u32>(segmentUsed + (index << 2));
    if (used == 0) continue;
    const live = load<u32>(segmentLive + (index << 2));
    if (live >= bestLive || (isDense && used - live < live / DENSE_DIVISOR)) continue;
    const segment = index << 20;
    if (segment == head) continue;
    best = segment;
    bestLive = live;
  }
  return best != 0 && begin(best);
}

function begin(segment: u32): bool {
  beginVictim(segment);
  victimNext = segment;
  return true;
}
