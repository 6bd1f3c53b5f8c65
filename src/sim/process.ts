/**
 * A simulated process, which serves as the Runtime of one node or client. While a process is
 * paused, time continues and its events wait. When a process is killed, its pending events are
 * discarded.
 */
import { BufferPool } from "../base/buffer-pool.ts";
import { type Invariant, invariantThat } from "../base/invariant.ts";
import type { Runtime, Timer } from "../base/runtime.ts";
import { SimClock } from "./clock.ts";
import { mix, type Random } from "./random.ts";

/** The parts of World that a process uses. */
export interface ProcessWorld {
  /** Simulated time since the start, in fractional ms. */
  readonly nowMs: number;
  schedule(delayMs: number, what: string, task: () => void, owner?: SimProcess): Timer;
  /** Requeues the events that were held while a process was paused. */
  release(held: readonly HeldEvent[]): void;
  /** Receives the violated invariants. */
  readonly failures?: { readonly process: string; readonly error: unknown }[];
}

/** An event that is waiting for its paused process. */
export interface HeldEvent {
  readonly what: string;
}

/** The correct wall clock time at the start of a simulation, in ms since the epoch. */
export const START_MS = 1_800_000_000_000;
/** Maximum extra delay of a timer, in ms. */
const MAX_TIMER_LATENESS_MS = 1;
/** The limit for the unused buffers in the pool of a process. */
const MAX_FREE_BYTES = 4 * 1024 * 1024;

export class SimProcess implements Runtime {
  readonly name: string;
  readonly clock = new SimClock(START_MS);
  /**
   * Overwrites returned buffers, so that the checkers see wrong data if one is still in use. It sets
   * no timer, which would change the order of events in saved plans.
   */
  readonly buffers = new BufferPool({
    maxFreeBytes: MAX_FREE_BYTES,
    afterIdle: () => {},
    overwrites: true,
  });
  /**
   * A random key that determines how this process's events are ordered among simultaneous events of
   * other processes.
   */
  readonly #key: number;
  readonly #world: ProcessWorld;
  readonly #random: Random;
  readonly #turns: Random;
  readonly #timers: Random;
  readonly #startedMs: number;
  readonly #onKill: (() => void)[] = [];
  #turn: (() => void)[] = [];
  #wasLoadLight = false;
  #alive = true;
  #paused = false;
  #held: HeldEvent[] = [];
  /** Maximum length of an event loop turn, during which the process collects input, in ms. */
  turnMs = 0.2;
  readonly #violated = new Set<string>();

  /**
   * Fails the run at the first violation of each rule. It does not throw, so no caller can hide the
   * violation, and the checkers still see its consequences.
   */
  readonly invariant: Invariant = invariantThat((error, rule) => {
    if (!this.#violated.has(rule)) this.#world.failures?.push({ process: this.name, error });
    this.#violated.add(rule);
  });

  constructor(world: ProcessWorld, name: string, random: Random) {
    this.#world = world;
    this.name = name;
    this.#key = random.fork("ties").u32();
    this.#random = random.fork("bytes");
    this.#turns = random.fork("turns");
    this.#timers = random.fork("timers");
    this.#startedMs = world.nowMs;
  }

  get isAlive(): boolean {
    return this.#alive;
  }

  get isPaused(): boolean {
    return this.#paused;
  }

  now(): number {
    return this.clock.wall(this.#world.nowMs);
  }

  monotonic(): number {
    return this.#world.nowMs - this.#startedMs;
  }

  randomBytes(length: number): Uint8Array {
    return this.#random.bytes(length);
  }

  after(delayMs: number, task: () => void): Timer {
    return this.#world.schedule(this.#late(delayMs), "timer", task, this);
  }

  every(periodMs: number, task: () => void): Timer {
    let timer: Timer;
    const again = () => {
      timer = this.#world.schedule(this.#late(periodMs), "interval", run, this);
    };
    const run = () => {
      again();
      task();
    };
    again();
    return { cancel: () => timer.cancel() };
  }

  endOfTurn(task: () => void): void {
    this.#turn.push(task);
    if (this.#turn.length > 1) return;
    this.#world.schedule(this.#turns.between(0, this.turnMs), "end of turn", this.#endTurn, this);
  }

  /** Alternates, so that simulations cover both ways to store changes. */
  readonly isLoadLight = (): boolean => {
    this.#wasLoadLight = !this.#wasLoadLight;
    return this.#wasLoadLight;
  };

  /** Holds all events of this process until resume(), like SIGSTOP. */
  pause(): void {
    this.#paused = true;
  }

  resume(): void {
    if (!this.#paused) return;
    this.#paused = false;
    const held = this.#held;
    this.#held = [];
    if (this.#alive) this.#world.release(held);
  }

  /**
   * Lets the process run for only `share` of each period, as a processor quota does. Returns a
   * function that lifts the limit.
   */
  throttle(share: number, periodMs = 100): () => void {
    let timer: Timer;
    const stop = () => {
      if (!this.#alive) return;
      this.pause();
      timer = this.#world.schedule(periodMs * (1 - share), "quota renewed", run);
    };
    const run = () => {
      this.resume();
      timer = this.#world.schedule(periodMs * share, "quota used", stop);
    };
    run();
    return () => {
      timer.cancel();
      this.resume();
    };
  }

  /** Stores an event that became due while the process was paused. */
  hold(event: HeldEvent): void {
    this.#held.push(event);
  }

  /** Kills the process immediately. None of its pending tasks will run. */
  kill(): void {
    if (!this.#alive) return;
    this.#alive = false;
    this.#held = [];
    this.#turn = [];
    for (const listener of this.#onKill) listener();
  }

  /** Calls `listener` when the process is killed. */
  onKill(listener: () => void): void {
    this.#onKill.push(listener);
  }

  /**
   * Returns the tie-breaker for this process's events at a given microsecond. Events of the same
   * process keep their order.
   */
  tieAt(time: number): number {
    return mix(this.#key, time >>> 0) >>> 0;
  }

  #late(delayMs: number): number {
    return Math.max(0, delayMs) + this.#timers.between(0, MAX_TIMER_LATENESS_MS);
  }

  readonly #endTurn = (): void => {
    const tasks = this.#turn;
    this.#turn = [];
    for (const task of tasks) task();
  };
}
