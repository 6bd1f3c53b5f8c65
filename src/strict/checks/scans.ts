/**
 * Decides which slice of the data the members compare next, and when. Only the leader scans.
 *
 * The full scan covers every value and uses little CPU time, so it can take minutes. In that case a
 * scan of recent writes runs alongside it. The second scan skips old values and pauses less, so
 * that a difference caused by a log entry is found within a minute. While nothing is written, a
 * full scan of more than one slice is repeated only occasionally.
 */
import type { Runtime, Timer } from "../../base/runtime.ts";
import type { StrictMachine } from "../machine/machine.ts";
import { lastPositionOf, planSlice, type Slice } from "./slice.ts";

export interface ScansParts {
  readonly machine: StrictMachine;
  readonly runtime: Pick<Runtime, "after" | "monotonic">;
  /** Returns true if this member may start a comparison now. */
  mayCompare(): boolean;
  compare(slice: Slice): void;
  /** Runs a task. If the task throws, this member leaves the group. */
  guard(task: () => void): void;
}

interface Pace {
  /** The pause after a slice, as a multiple of the time that the slice took. */
  readonly restFactor: number;
}

/** The full scan uses 1.25% of a core, which stays below 2% with timers and packets included. */
const FULL: Pace = { restFactor: 80 };
const RECENT: Pace = { restFactor: 5 };
/** The shortest time between the starts of two passes of a scan, in ms. */
const PERIOD_MS = 10_000;
/** The pause after a full scan of more than one slice, unless the data changes, in ms. */
const UNCHANGED_MS = 300_000;
/** How long a write may wait until a scan starts that covers it, in ms. */
const MAX_UNCHECKED_MS = 25_000;
/** The work per slice, in bytes. Hashing this much blocks clients for about a millisecond. */
const SLICE_WORK = 1536 * 1024;
/**
 * The minimum measured slice time in ms. In some runtimes the clock does not advance within a turn.
 */
const MIN_SLICE_MS = 0.5;
/** The maximum measured slice time in ms. The process may have been paused during the slice. */
const MAX_SLICE_MS = 250;
/** How far back a new leader looks for writes that the previous leader may not have compared. */
const TAKEOVER_MS = 120_000;
/** How long a scan waits while this member may not compare, in ms. */
const WAIT_MS = 500;

interface Pass {
  readonly startedAt: number;
  readonly since: bigint;
  /** The newest stamp and StrictMachine.changes at the start. */
  readonly stamp: bigint;
  readonly changes: number;
  next: bigint;
}

export class Scans {
  readonly #parts: ScansParts;
  readonly #timers = new Map<Pace, Timer>();
  #isStopped = false;
  /** The latest completed pass. All writes made before its start have been compared. */
  #completed: Pass | undefined;
  /** The full scan pauses until this time, while StrictMachine.changes has this value. */
  #pause: { readonly until: number; readonly changes: number } | undefined;
  /** The duration of the last full scan in ms. Undefined until this leader has completed a scan. */
  fullScanMs: number | undefined;

  /** Starts scanning. */
  constructor(parts: ScansParts) {
    this.#parts = parts;
    this.#after(WAIT_MS, FULL, undefined);
    this.#after(PERIOD_MS, RECENT, undefined);
  }

  stop(): void {
    this.#isStopped = true;
    for (const timer of this.#timers.values()) timer.cancel();
  }

  #after(ms: number, pace: Pace, pass: Pass | undefined): void {
    const { runtime, guard } = this.#parts;
    const timer = runtime.after(ms, () => guard(() => this.#step(pace, pass)));
    this.#timers.set(pace, timer);
  }

  /** Compares the next slice of a pass. Starts a pass if none is running. */
  #step(pace: Pace, running: Pass | undefined): void {
    const { machine, runtime, mayCompare, compare } = this.#parts;
    const began = runtime.monotonic();
    if (!mayCompare() || (running === undefined && !this.#isDue(pace, began))) {
      this.#after(WAIT_MS, pace, running);
      return;
    }
    if (!machine.isSettled) {
      const again = () => this.#isStopped || this.#step(pace, running);
      machine.nextChance().then(() => this.#parts.guard(again));
      return;
    }
    const pass = running ?? this.#newPass(pace, began);
    const slice = planSlice(machine.store!, pass.next, pass.since, SLICE_WORK);
    compare(slice);
    const now = runtime.monotonic();
    const restMs = Math.min(Math.max(now - began, MIN_SLICE_MS), MAX_SLICE_MS) * pace.restFactor;
    if (slice.last < lastPositionOf(machine.store!)) {
      pass.next = slice.last + 1n;
      this.#after(restMs, pace, pass);
      return;
    }
    if (pass.startedAt >= (this.#completed?.startedAt ?? 0)) this.#completed = pass;
    if (pace === FULL) {
      this.fullScanMs = now - pass.startedAt;
      if (slice.first !== 0n) this.#pause = { until: now + UNCHANGED_MS, changes: pass.changes };
    }
    this.#after(Math.max(restMs, pass.startedAt + PERIOD_MS - now), pace, undefined);
  }

  #isDue(pace: Pace, now: number): boolean {
    if (pace === RECENT) return this.#hasOldWrites(now);
    return this.#pause?.changes !== this.#parts.machine.changes || now >= this.#pause.until;
  }

  /** Returns true if some writes may have waited too long for the full scan. */
  #hasOldWrites(now: number): boolean {
    if (this.#completed === undefined) return true;
    const { changes, startedAt } = this.#completed;
    return changes !== this.#parts.machine.changes && now - startedAt >= MAX_UNCHECKED_MS;
  }

  #newPass(pace: Pace, startedAt: number): Pass {
    const { changes, store } = this.#parts.machine;
    const stamp = BigInt.asUintN(64, store!.kernel.lastStampSeen());
    // A stamp consists of milliseconds followed by a 16-bit counter.
    const takeover = BigInt(Math.max(0, Math.floor(store!.now - TAKEOVER_MS))) << 16n;
    const since = pace === FULL ? 0n : (this.#completed?.stamp ?? takeover);
    return { startedAt, since, stamp, changes, next: 0n };
  }
}
