// The interface between runtime-neutral code and the platform.

import type { Advice } from "./advice.ts";
import type { BufferPool } from "./buffer-pool.ts";
import type { Crc32 } from "./crc32.ts";
import type { Invariant } from "./invariant.ts";

/**
 * Provides time, randomness and timers. Runtime-neutral code must get them only through this
 * interface, so that the simulator can replace them.
 */
export interface Runtime {
  /** Returns the time in ms since the Unix epoch. */
  now(): number;
  /** Returns a monotonic time in fractional ms, from an arbitrary origin. */
  monotonic(): number;
  /** Returns cryptographically secure random bytes. */
  randomBytes(length: number): Uint8Array;
  /**
   * Calls `task` once after at least `delayMs`, which may be arbitrarily long. A delay of Infinity
   * never fires.
   */
  after(delayMs: number, task: () => void): Timer;
  /** Calls `task` repeatedly, at intervals of at least `periodMs`. */
  every(periodMs: number, task: () => void): Timer;
  /**
   * Calls `task` asynchronously, after all input of this event loop turn has been handled. Under
   * light load, `task` may run as soon as the current callback returns.
   */
  endOfTurn(task: () => void): void;
  /**
   * Returns true if so little input arrives that waiting for the end of the turn would combine no
   * work. Call it once for a chunk of input, in place of endOfTurn(), because the calls measure the load.
   */
  readonly isLoadLight?: (() => boolean) | undefined;
  /**
   * Calls `task` after all input received so far has been handled. If omitted, after(0) is used.
   */
  nextTurn?(task: () => void): void;
  /**
   * Calls `task` about once a second of real time, even while a test has replaced the timers. A
   * sleeping node uses it to notice a jump of the clock. If omitted, every() is used once a minute.
   */
  watchClock?(task: () => void): Timer;
  /**
   * Keeps the process alive until the result is cancelled. Only a runtime whose timers let the
   * process exit has it. Take a hold for everything that the application waits for.
   */
  readonly holdProcess?: (() => Timer) | undefined;
  /**
   * The time as the application sees it, which its tests may fake. If this is set, monotonic() and
   * the timers above are always real. See application-time.ts.
   */
  readonly application?: ApplicationTime | undefined;
  /** Returns the state of the JavaScript heap, if it is known. `usedBytes` includes garbage. */
  heap?(): { usedBytes: number; limitBytes: number } | undefined;
  /** Computes the CRC-32 of long input faster than JavaScript can. Use it through crc32With(). */
  readonly crc32?: Crc32 | undefined;
  /** Lends buffers for long values. Without it, they are allocated and garbage collected. */
  readonly buffers?: BufferPool | undefined;
  /** The wording of messages, if it differs from that of a server. */
  readonly advice?: Advice | undefined;
  /** Checks internal rules. Only tests and simulations set it. */
  readonly invariant?: Invariant | undefined;
}

/** The application's timers and clocks. */
export interface ApplicationTime extends Pick<Runtime, "after" | "every"> {
  /** Returns the real time in ms since the Unix epoch, whereas Runtime.now() may be fake. */
  readonly realNow: () => number;
  /** Returns the fake time in ms since the Unix epoch, or undefined while the time is real. */
  readonly fakeNow: () => number | undefined;
  /** Like fakeNow(), from the origin of Runtime.monotonic(). */
  readonly fakeMonotonic: () => number | undefined;
  /** Omitted by a runtime that cannot run cluster members. */
  readonly members?: MemberTime;
}

/** Converts the reading of a real clock to the time that the application expects. */
export type Follower = (realMs: number) => number;

/**
 * The wall clock of all cluster members in a process. It keeps its lead after fake timers are
 * removed, also for a member that did not read it before, so members accept each other's stamps.
 */
export interface MemberTime {
  /** The members that have started and not closed. */
  readonly running: Set<object>;
  /** Returns the follower of the fake wall clock for a new member. */
  join(): Follower;
}

/** A handle for a scheduled task. */
export interface Timer {
  /** Prevents any further calls of the task. */
  cancel(): void;
}
