/**
 * Decides which slice of the data the members compare next, and when. Only the leader scans.
 *
 * The full scan covers every value and uses little processor time, so it can take minutes. In that
 * case a scan of recent writes runs beside it. That scan leaves out old values and rests less, so
 * that a difference which a log entry has caused is found within a minute.
 */
import type { Runtime, Timer } from "../../base/runtime.ts";
import type { StrictMachine } from "../machine.ts";
import { LAST_POSITION, planSlice, type Slice } from "./slice.ts";

export interface ScansParts {
  readonly machine: StrictMachine;
  readonly runtime: Pick<Runtime, "after" | "monotonic">;
  /** Whether this member may start a comparison now. */
  mayCompare(): boolean;
  compare(slice: Slice): void;
  /** Runs a task whose errors end the membership. */
  guard(task: () => void): void;
}

interface Pace {
  /** The rest after a slice, as a multiple of the time that the slice took. */
  readonly restFactor: number;
}

/** Rests keep a slice at 1.25% of a core, which leaves room below 2% for timers and packets. */
const FULL: Pace = { restFactor: 80 };
const RECENT: Pace = { restFactor: 5 };
/** The shortest time between the starts of two passes of a scan, in ms. */
const PERIOD_MS = 10_000;
/** How long a write may wait until a scan starts that covers it, in ms. */
const MAX_UNCHECKED_MS = 25_000;
/** The work of one slice, in bytes. Clients wait while it is hashed, for about a millisecond. */
const SLICE_WORK = 1536 * 1024;
/** A slice counts as at least this many ms: in some runtimes the clock stands still within a turn. */
const MIN_SLICE_MS = 0.5;
/** A slice counts as at most this many ms: the process may have been paused in the middle of it. */
const MAX_SLICE_MS = 250;
/** How far back a new leader looks for writes that the previous leader may not have compared. */
const TAKEOVER_MS = 120_000;
/** How long a scan waits while this member may not compare, in ms. */
const WAIT_MS = 500;

interface Pass {
  readonly startedAt: number;
  readonly since: bigint;
  /** The newest stamp and the last applied entry at the start. */
  readonly stamp: bigint;
  readonly index: number;
  next: bigint;
}

export class Scans {
  readonly #parts: ScansParts;
  readonly #timers = new Map<Pace, Timer>();
  #isStopped = false;
  /** The newest pass that was completed. All writes before its start are compared. */
  #completed: Pass | undefined;
  /** How long the last full scan took, in ms. Undefined: this leader has not completed one. */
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
    if (!mayCompare() || (pace === RECENT && running === undefined && !this.#hasOldWrites(began))) {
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
    if (slice.last !== LAST_POSITION) {
      pass.next = slice.last + 1n;
      this.#after(restMs, pace, pass);
      return;
    }
    if (pass.startedAt >= (this.#completed?.startedAt ?? 0)) this.#completed = pass;
    if (pace === FULL) this.fullScanMs = now - pass.startedAt;
    this.#after(Math.max(restMs, pass.startedAt + PERIOD_MS - now), pace, undefined);
  }

  /** Whether there may be writes that have waited too long for the full scan. */
  #hasOldWrites(now: number): boolean {
    if (this.#completed === undefined) return true;
    const { index, startedAt } = this.#completed;
    return index !== this.#parts.machine.index && now - startedAt >= MAX_UNCHECKED_MS;
  }

  #newPass(pace: Pace, startedAt: number): Pass {
    const { index, store } = this.#parts.machine;
    const stamp = BigInt.asUintN(64, store!.kernel.lastStampSeen());
    // A stamp has 16 bits of a counter after its milliseconds.
    const takeover = BigInt(Math.max(0, Math.floor(store!.now - TAKEOVER_MS))) << 16n;
    const since = pace === FULL ? 0n : (this.#completed?.stamp ?? takeover);
    return { startedAt, since, stamp, index, next: 0n };
  }
}
