/**
 * Decides how long a script may run. The node does nothing else while WebAssembly runs, so Lua
 * reports its work at short intervals (assembly/scripts/work.ts), and the timer may then suspend or
 * abort the script.
 */
import type { IsolateLimits } from "./isolate-limits.ts";

/** Controls the scripts of a strict database in place of `busy-reply-threshold`. */
export interface LogSupervisor {
  /** The number of Lua instructions after which a script is aborted, if any. Read at its start. */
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
  /** Returns the time in ms on a monotonic clock. The clock may stand still while code runs. */
  readonly monotonic: () => number;
  /** Returns the time in ms after which other clients get BUSY errors. 0 means never. */
  readonly busyAfterMs: () => number;
  /** Receives the estimated run time while the clock stands still. */
  readonly store?: { estimatedWorkMs: number };
  readonly ofLog?: LogSupervisor | undefined;
  /**
   * Set in a ring. Other members wait while a script runs, so it is aborted rather than suspended.
   */
  readonly ofRing?:
    | {
        readonly requestTimeoutMs: () => number;
        /** Called about once per millisecond of a script, with the time that it may still run. */
        readonly keepAlive?: (leftMs: number) => void;
      }
    | undefined;
  /** Set in a Durable Object, where nobody could stop a script that has written, so it is aborted. */
  readonly ofIsolate?: IsolateLimits | undefined;
}

/**
 * Aborts a script by unwinding Lua from any point, so no script can catch it. The Lua instance is
 * unusable afterwards.
 */
export class ScriptAborted extends Error {
  /** True if the error reply should say where the script stopped. */
  readonly namesPlace: boolean;

  constructor(text: string, namesPlace = true) {
    super(text);
    this.namesPlace = namesPlace;
  }
}

const WORK_PER_MS = 1_000_000;
const WORK_PER_INSTRUCTION = 6;
/**
 * The time slice of a script that has exceeded the threshold. Clients are answered between slices.
 */
const SLICE_MS = 25;
/** How long a script may exceed the threshold at a point where it cannot be suspended. */
const GRACE_MS = 2000;
/** A script in a ring is aborted early enough for its error to reach the client. */
const SHARE_OF_TIMEOUT = 0.8;
/** The limit in an isolate if the threshold is 0. Cloudflare resets an object after 30 s. */
const MAX_ISOLATE_MS = 10_000;
/** The limits for compiling code and loading a library. They do not depend on the clock. */
const LOAD_INSTRUCTIONS = 50_000_000;
const LOAD_WORK = 1000 * WORK_PER_MS;
/** The number of consecutive equal readings after which the clock is considered to stand still. */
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
  /** The estimated time that has been added to #elapsedMs since the clock last moved. */
  #estimatedMs = 0;
  #elapsedMs = 0;
  #checkedAtMs = 0;
  /** True if a check is due at the next Lua instruction, where the script can be suspended. */
  #isCheckDue = false;
  #sliceEndsAtMs: number | undefined;
  /** The elapsed time at which the script should have been suspended but could not be. */
  #lateSinceMs: number | undefined;
  /**
   * False if the script must not be suspended, because its client needs the reply synchronously.
   */
  maySuspend = true;

  constructor(parts: ScriptTimerParts) {
    this.#parts = parts;
  }

  /** True from the start of a script to its end, also while it is suspended. */
  get isInScript(): boolean {
    return this.#state === "script";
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

  /** Starts the limits for compiling code or loading a library. */
  beginLoading(): void {
    this.#state = "loading";
    this.#instructions = 0;
    this.#loadWork = 0;
  }

  /** Stops timing. Further work belongs to no script and is not limited. */
  end(): void {
    this.#state = "idle";
  }

  /** Starts a time slice when a suspended script resumes. */
  beginSlice(): void {
    this.#advance(0);
    this.#sliceEndsAtMs = this.#elapsedMs + SLICE_MS;
  }

  get runsForMs(): number {
    const sinceReading = this.#clock === undefined ? 0 : this.#parts.monotonic() - this.#clock;
    return Math.round(this.#elapsedMs + sinceReading);
  }

  /**
   * True if the clock stands still and only counted work measures time, as in Workers and the
   * simulator. In an isolate this is assumed from the start, so that no slow command goes uncounted.
   */
  get isClockStill(): boolean {
    return this.#parts.ofIsolate !== undefined || this.#equalReadings >= STILL_READINGS;
  }

  /**
   * Adds work that was done outside the interpreter. Returns true if check() must be called at the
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

  /** Advances the elapsed time by the clock if it has moved, and by the counted work otherwise. */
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
      const { store } = this.#parts;
      if (store !== undefined) store.estimatedWorkMs += work / WORK_PER_MS;
    }
  }

  #mustSuspend(canSuspend: boolean): boolean {
    const { ofLog, ofRing, ofIsolate, busyAfterMs } = this.#parts;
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
      ofRing.keepAlive?.(limitMs - elapsedMs);
      return false;
    }
    if (ofIsolate !== undefined) {
      const limitMs = thresholdMs || MAX_ISOLATE_MS;
      if (elapsedMs >= limitMs) throw new ScriptAborted(tooLongForIsolate(limitMs));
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
  `ERR the script ran for too long and was aborted after ${limitMs} ms, because a member of a ring serves nobody else while it runs a script; what it had written stays. Split the work, raise busy-reply-threshold and request-timeout-ms, or use a strict database`;

const tooLongForIsolate = (limitMs: number): string =>
  `ERR the script ran for too long and was aborted after about ${limitMs} ms of work; what it had written stays. Split the work, or raise busy-reply-threshold (the option busyReplyMs)`;

const TOO_LONG = `ERR the script ran for too long where it cannot be suspended (in MULTI, in a single library call such as a pattern match or table.sort, or in a metamethod), and was aborted ${GRACE_MS} ms after busy-reply-threshold; what it had written stays. Split the work, or raise busy-reply-threshold`;
