/**
 * Defines the consistency levels and the number of replicas that each requires. This is the only
 * definition in the host. The kernel, the tests' reference model and the simulator's checkers have
 * independent definitions, so that each can detect mistakes in the others.
 */

import { CONSISTENCY_LEVELS } from "../../base/settings/ring-settings.ts";

export type ConsistencyLevel = Uppercase<(typeof CONSISTENCY_LEVELS)[number]>;

/** All levels, indexed by level number. The kernel uses the same numbers. */
export const LEVELS: readonly ConsistencyLevel[] = CONSISTENCY_LEVELS.map(
  (name) => name.toUpperCase() as ConsistencyLevel,
);

interface LevelRule {
  /** How many of a datacenter's configured replicas must respond, regardless of how many are up. */
  readonly needs: "one" | "majority";
  /**
   * The datacenters that must meet `needs`: the coordinator's own, or every datacenter with a
   * replica.
   */
  readonly counts: "own" | "every";
  /**
   * True if a read returns only a value that a quorum stores, so that no later read returns an
   * older value.
   */
  readonly isSafe: boolean;
}

const RULES: Readonly<Record<ConsistencyLevel, LevelRule>> = {
  DC_ONE: { needs: "one", counts: "own", isSafe: false },
  DC_QUORUM: { needs: "majority", counts: "own", isSafe: false },
  DC_SAFE_QUORUM: { needs: "majority", counts: "own", isSafe: true },
  DC_EACH_SAFE_QUORUM: { needs: "majority", counts: "every", isSafe: true },
};

/** Parses a level name, ignoring case. Returns undefined for an unknown name. */
export function parseLevel(text: string): ConsistencyLevel | undefined {
  const upper = text.toUpperCase();
  return LEVELS.find((level) => level === upper);
}

/** Returns how many of a datacenter's `n` configured replicas must respond. */
export function neededReplicas(level: ConsistencyLevel, n: number): number {
  return RULES[level].needs === "one" ? 1 : majority(n);
}

/**
 * Returns the number of acknowledgements that a write needs from a datacenter's `n` replicas and
 * the `beside` additional members that receive writes while a range moves. Any group of this size
 * contains a quorum of the current replicas and a quorum of the new replicas.
 */
export function neededToWrite(level: ConsistencyLevel, n: number, beside: number): number {
  if (RULES[level].needs === "one") return 1;
  // A joining datacenter has no replicas yet.
  return (n === 0 ? 0 : majority(n)) + beside;
}

/** Returns true if the level requires responses from every datacenter, not only the local one. */
export function countsEveryDatacenter(level: ConsistencyLevel): boolean {
  return RULES[level].counts === "every";
}

/** Returns true if a quorum must store a value before a read returns it. */
export function isSafe(level: ConsistencyLevel): boolean {
  return RULES[level].isSafe;
}

/**
 * Returns the level at which a write reads the values that it depends on. This is the write's own
 * level, except that the read needs no write-back in the local datacenter.
 */
export function readLevelOfWrite(level: ConsistencyLevel): ConsistencyLevel {
  return level === "DC_SAFE_QUORUM" ? "DC_QUORUM" : level;
}

/**
 * Returns the smallest number greater than half of `n`. Any two groups of this size share a
 * replica.
 */
export function majority(n: number): number {
  return Math.floor(n / 2) + 1;
}

export function isMajority(count: number, n: number): boolean {
  return count >= majority(n);
}
