/** Describes how far the time of the strict databases is from the clocks of the members. */
import { age } from "../../base/ages.ts";

/** An offset of at least this size is reported, and corrected with --strict-clock step. In ms. */
export const LARGE_OFFSET_MS = 10_000;

export interface TimeOffset {
  /** The time of the strict databases minus that of the clocks, in ms. */
  readonly ms: number;
  /**
   * What prevents a step to the clocks' time. With "no-majority", `ms` refers to the leader's clock.
   */
  readonly obstacle?: "no-majority" | "log-version" | undefined;
}

const FIRST_STEPS = {
  none: "check that the clock is right",
  "no-majority": "synchronize the voters' clocks, finish any upgrade",
  "log-version": "finish the upgrade of all members",
};

export const isLargeOffset = (offset: TimeOffset | undefined): offset is TimeOffset =>
  offset !== undefined && Math.abs(offset.ms) >= LARGE_OFFSET_MS;

/** Returns a clause about a large offset and its remedy. */
export function offsetClause({ ms, obstacle }: TimeOffset, of = "the strict databases"): string {
  // age() rounds down, and a step of 8 hours has shrunk a little when it is reported.
  const distance = `${age(Math.abs(ms) * 1.01)} ${ms > 0 ? "ahead of" : "behind"}`;
  const remedy = `${FIRST_STEPS[obstacle ?? "none"]}, then run CONFIG SET strict-clock step`;
  return `the time of ${of} is ${distance} the system clock, so keys expire at the wrong time (${remedy})`;
}
