// Compacts the arena. Moves the live records of the emptiest segment (the victim) to the head, and
// updates the references to their addresses.

import {
  answerAppended,
  appended,
  beginVictim,
  closeVictim,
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
import { blocksMaintain, compactBlocks, MAX_STEP_BYTES } from "./block-compaction";
import { recordMoved } from "./detached";
import { settlePlaces } from "../records/places";
import { recordIsDead, recordSize } from "../records/record";

/**
 * Compaction begins when the segments exceed the live bytes by a quarter and by this many bytes.
 */
const SLACK_BYTES: u64 = 4 << 20;
/** Bytes of the victim that compaction processes for each byte that writes append. */
const COMPACT_RATIO: u32 = 3;

/** The next record of the victim to process. */
let victimNext: u32 = 0;

/** Returns true if the segments hold enough dead data for compaction to pay off. */
// @ts-ignore: decorator
@inline
function compactionIsDue(): bool {
  const small = liveBytes - largeBytes;
  return (<u64>segments << 20) > small + (small >> 2) + SLACK_BYTES;
}

/** Compacts in proportion to the writes since the last call. Called between commands. */
// @ts-ignore: decorator
@inline
export function arenaMaintain(): void {
  if (!RING) settlePlaces();
  if (appended == 0) return;
  const budget = appended * COMPACT_RATIO;
  answerAppended();
  if (victim != 0 || compactionIsDue()) compact(budget);
  blocksMaintain();
}

/** Processes up to `budget` bytes of dead or live records. Returns true if work remains. */
export function compact(budget: u32): bool {
  let passed: u32 = 0;
  while (passed < budget) {
    if (victim == 0 && (!compactionIsDue() || !chooseVictim())) return false;
    const end = victim + load<u32>(segmentUsed + (victim >> 20 << 2));
    while (victimNext < end && passed < budget) {
      const record = victimNext;
      const size = recordSize(record);
      passed += size;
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

/** Compacts whole segments until one is free. Returns true if a segment was freed. */
function freeSegment(): bool {
  const before = segments;
  if (victim == 0 && !chooseVictim()) return false;
  for (let round: u32 = 0; round < 8; round++) {
    if (!compact(2 * SEGMENT_BYTES) && victim != 0) return segments < before;
    if (segments < before) return true;
    if (victim == 0 && !chooseVictim()) return false;
  }
  return false;
}

/**
 * Picks the sealed segment with the fewest live bytes. Returns false if none would free an eighth
 * of a segment.
 */
function chooseVictim(): bool {
  let best: u32 = 0;
  let bestLive: u32 = SEGMENT_BYTES - (SEGMENT_BYTES >> 3);
  for (let index: u32 = 0; index < 4096; index++) {
    if (load<u32>(segmentUsed + (index << 2)) == 0) continue;
    const live = load<u32>(segmentLive + (index << 2));
    if (live >= bestLive) continue;
    const segment = index << 20;
    if (segment == head) continue;
    best = segment;
    bestLive = live;
  }
  if (best == 0) return false;
  beginVictim(best);
  victimNext = best;
  return true;
}
