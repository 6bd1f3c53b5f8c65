/**
 * Decides how long a script may run. The node does nothing else while WebAssembly runs, so Lua
 * reports its work at short intervals (assembly/scripts/work.ts), and the timer may then suspend or
 * abort the script.
 */

/** Controls the scripts of a strict database in place of `busy-reply-threshold`. */
export interface LogSupervisor {
  /** Read when a script begins: the Lua instructions after which it is aborted, if there is a limit. */
  readonly instructions: number | undefined;
  /**
   * Called about once per millisecond of a script, but not while a library loads. May return
   * "suspend" only if `canSuspend` is true. `end` aborts the script with that error.
   */
  check?(canSuspend: boolean): "goOn" | "suspend" | { readonly end: string };
  /** Receives whole write commands in RESP, in order. The bytes are valid only during the call. */
  wrote?(commands: Uint8Array): void;
  /** Called when a script is suspended or exits, if another run of it might have another result. */
  unrepeatable?(): void;
}

export interface ScriptTimerParts {
  /** Milliseconds on a clock that never goes back. It may stand still while code runs. */
  readonly monotonic: () => number;
  /** After so many ms other clients are answered BUSY; 0: never. */
  readonly busyAfterMs: () => number;
  readonly ofLog?: LogSupervisor | undefined;
  /** In a ring, other members wait while a script runs. So it is aborted, and never suspended. */
  readonly ofRing?: { readonly requestTimeoutMs: () => number } | undefined;
}

/**
 * Unwinds Lua from wherever it is, so no script can catch it. The instance of Lua is unusable
 * afterwards.
 */
export class ScriptAborted extends Error {
  /** Whether the error reply should say where the script was. */
  readonly namesPlace: boolean;

  constructor(text: string, namesPlace = true) {
    super(text);
    this.namesPlace = namesPlace;
  }
}

const WORK_PER_MS = 1_000_000;
const WORK_PER_INSTRUCTION = 6;
/** How long a script that is late runs before clients are answered again. */
const SLICE_MS = 25;
/** How long a script that is late may continue where it cannot be suspended. */
const GRACE_MS = 2000;
/** A script in a ring is aborted early enough for its error to reach the client. */
const SHARE_OF_TIMEOUT = 0.8;
/** The limits for compiling code and loading a library. They do not depend on the clock. */
const LOAD_INSTRUCTIONS = 50_000_000;
const LOAD_WORK = 1000 * WORK_PER_MS;
/** Equal readings in a row after which the clock is considered to stand still. */
const STILL_READINGS = 4;

export class ScriptTimer {
  readonly #parts: ScriptTimerParts;
  #state: "idle" | "script" | "loading" = "idle";
  #instructions = 0;
  #maxInstructions: number | undefined;
  #loadWork = 0;
  /** The last reading of the clock. Most scripts exit before the first one. */
  #clock: number | undefined;
  #equalReadings = 0;
  /** The time that work has added to #elapsedMs since the clock last moved. */
  #estimatedMs = 0;
  #elapsedMs = 0;
  #checkedAtMs = 0;
  /** A check waits for the next Lua instruction, where the script can be suspended. */
  #isCheckDue = false;
  #sliceEndsAtMs: number | undefined;
  /** Since when the script is late and could not be suspended. */
  #lateSinceMs: number | undefined;
  /** Whether it may be suspended: not where its client needs the answer at once. */
  maySuspend = true;

  constructor(parts: ScriptTimerParts) {
    this.#parts = parts;
  }

  beginScript(): void {
    this.#state = "script";
    this.#instructions = 0;
    this.#maxInstructions = this.#parts.ofLog?.instructions;
    this.#clock = undefined;
    this.#equalReadings = 0;
    this.#estimatedMs = 0;
    this.#elapsedMs = 0;
    this.#checkedAtMs = 0;
    this.#isCheckDue = false;
    this.#sliceEndsAtMs = undefined;
    this.#lateSinceMs = undefined;
    this.maySuspend = true;
  }

  /** Code is about to be compiled, or a library to be loaded. */
  beginLoading(): void {
    this.#state = "loading";
    this.#instructions = 0;
    this.#loadWork = 0;
  }

  /** Work from now on belongs to no script, and is not limited. */
  end(): void {
    this.#state = "idle";
  }

  /** The script resumes after it was suspended. */
  beginSlice(): void {
    this.#advance(0);
    this.#sliceEndsAtMs = this.#elapsedMs + SLICE_MS;
  }

  get runsForMs(): number {
    const sinceReading = this.#clock === undefined ? 0 : this.#parts.monotonic() - this.#clock;
    return Math.round(this.#elapsedMs + sinceReading);
  }

  /** Whether only counted work tells how long the script runs, as in Workers and the simulator. */
  get isClockStill(): boolean {
    return this.#equalReadings >= STILL_READINGS;
  }

  /**
   * Takes work that was done outside the interpreter. Returns true if check() must be called at the
   * next instruction. Throws ScriptAborted.
   */
  addWork(work: number): boolean {
    if (this.#state === "loading") this.#addLoadWork(0, work);
    if (this.#state !== "script" || !this.#isTimeToCheck(work)) return false;
    // No instruction has run since the last request, so one C function is taking long.
    if (this.#isCheckDue) this.#mustSuspend(false);
    this.#isCheckDue = true;
    return true;
  }

  /** Called between two instructions. Returns true to suspend the script. Throws ScriptAborted. */
  check(instructions: number, work: number, canSuspend: boolean): boolean {
    if (this.#state === "loading") this.#addLoadWork(instructions, work);
    if (this.#state !== "script") return false;
    this.#instructions += instructions;
    const most = this.#maxInstructions;
    if (most !== undefined && this.#instructions >= most) {
      throw new ScriptAborted(tooManyInstructions(most));
    }
    const isDue =
      this.#isTimeToCheck(work + instructions * WORK_PER_INSTRUCTION) || this.#isCheckDue;
    this.#isCheckDue = false;
    return isDue && this.#mustSuspend(canSuspend && this.maySuspend);
  }

  #addLoadWork(instructions: number, work: number): void {
    this.#instructions += instructions;
    this.#loadWork += work;
    if (this.#instructions >= LOAD_INSTRUCTIONS || this.#loadWork >= LOAD_WORK) {
      throw new ScriptAborted("loading took too long");
    }
  }

  #isTimeToCheck(work: number): boolean {
    this.#advance(work);
    if (this.#elapsedMs < this.#checkedAtMs + 1) return false;
    this.#checkedAtMs = this.#elapsedMs;
    return true;
  }

  /** Time passes by the clock if that moves, and by the counted work otherwise. */
  #advance(work: number): void {
    const now = this.#parts.monotonic();
    const passedMs = now - (this.#clock ?? now);
    this.#clock = now;
    if (passedMs > 0) {
      this.#elapsedMs += Math.max(passedMs - this.#estimatedMs, 0);
      this.#estimatedMs = 0;
      this.#equalReadings = 0;
    } else {
      this.#elapsedMs += work / WORK_PER_MS;
      this.#estimatedMs += work / WORK_PER_MS;
      this.#equalReadings++;
    }
  }

  #mustSuspend(canSuspend: boolean): boolean {
    const { ofLog, ofRing, busyAfterMs } = this.#parts;
    if (ofLog !== undefined) {
      const verdict = ofLog.check?.(canSuspend) ?? "goOn";
      if (typeof verdict !== "string") throw new ScriptAborted(verdict.end, false);
      return verdict === "suspend";
    }
    const elapsedMs = this.#elapsedMs;
    const thresholdMs = busyAfterMs();
    if (ofRing !== undefined) {
      const inTimeMs = Math.round(ofRing.requestTimeoutMs() * SHARE_OF_TIMEOUT);
      const limitMs = Math.max(Math.min(thresholdMs || inTimeMs, inTimeMs), GRACE_MS);
      if (elapsedMs >= limitMs) throw new ScriptAborted(tooLongForRing(limitMs));
      return false;
    }
    if (thresholdMs === 0 || elapsedMs < (this.#sliceEndsAtMs ?? thresholdMs)) return false;
    this.#lateSinceMs = canSuspend ? undefined : (this.#lateSinceMs ?? elapsedMs);
    if (elapsedMs - (this.#lateSinceMs ?? elapsedMs) >= GRACE_MS) throw new ScriptAborted(TOO_LONG);
    return canSuspend;
  }
}

const tooManyInstructions = (most: number): string =>
  `ERR the script was ended after ${most} instructions, the most that a strict database allows; what it had written stays`;

const tooLongForRing = (limitMs: number): string =>
  `ERR the script ran for too long and was aborted after ${limitMs} ms, because a member of a ring serves nobody else while it runs a script; what it had written stays. Split the work, raise busy-reply-threshold and request-timeout-ms, or use strict databases (--strict)`;

const TOO_LONG = `ERR the script ran for too long where it cannot be suspended (in MULTI, in a single library call such as a pattern match or table.sort, or in a metamethod), and was aborted ${GRACE_MS} ms after busy-reply-threshold; what it had written stays. Split the work, or raise busy-reply-threshold`;
