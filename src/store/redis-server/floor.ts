// The floor of a server behind a member of a ring: the stamp at and below which everything is gone
// (FLUSHALL), and how it comes to be so.

import type { RespValue } from "../../codec/resp-value.ts";
import { OLDEST, type Stamp } from "../replication/stamp.ts";
import { SIDE_DATABASE } from "./scripts.ts";
import { textOf } from "./server-scripts.ts";

/** Runs a script without keys. */
export type RunScript = (
  name: "floor" | "sweep",
  args: readonly (string | number)[],
) => Promise<readonly RespValue[]>;

export interface HeldFloor {
  /** OLDEST: there was no FLUSHALL. */
  readonly floor: Stamp;
  /** Whether nothing below it is left. */
  readonly isReached: boolean;
}

/** Keys that one step looks at, about: some ms of the server's time. */
const STEP_KEYS = 500;

export async function readFloor(run: RunScript): Promise<HeldFloor> {
  const [ms, tail, state] = await run("floor", []);
  const floor = { ms: Number(textOf(ms!)), tail: Number(textOf(tail!)) };
  return { floor: floor.ms === 0 ? OLDEST : floor, isReached: textOf(state!) !== "rising" };
}

/**
 * Removes all keys and side records at or below a stamp. What is written meanwhile is newer, and
 * stays.
 */
export async function raiseFloor(run: RunScript, { ms, tail }: Stamp): Promise<void> {
  await run("floor", [ms, tail, "rising"]);
  // Tombstones are in the side database alone, and values that were written past the ring have no
  // side record.
  for (const database of [SIDE_DATABASE, 0]) {
    let cursor = "0";
    do {
      const [next] = await run("sweep", [database, cursor, STEP_KEYS, ms, tail]);
      cursor = textOf(next!);
    } while (cursor !== "0");
  }
  await run("floor", [ms, tail, "reached"]);
}
