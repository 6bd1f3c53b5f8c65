// Implements CLIENT PAUSE, which delays all commands, or only writes, until a deadline.

import { afterTimeout, followFakeTime } from "../base/application-time.ts";
import { pauseRemedy, untilText, type WriteBlockers } from "../base/bottlenecks.ts";
import type { Logger } from "../base/logger.ts";
import type { Runtime, Timer } from "../base/runtime.ts";
import type { CommandRow } from "../engine/command-table.ts";
import type { Arguments } from "../store/arguments.ts";
import type { ClientState } from "./client-state.ts";
import type { ClientHandle, ClientRegistry } from "./clients.ts";
import { type PausedNode, waitsInWritePause } from "./paused-writes.ts";

export type PauseMode = "all" | "write";

/** A real timer can fire less than this many ms before the clock has reached its deadline. */
const EARLY_MS = 3;
/** A pause that has lasted this long is logged, and changes the verdict of status. In ms. */
const LONG_PAUSE_MS = 10_000;
/** The latest time that a Date can hold, in ms since the Unix epoch. */
const MAX_DATE_MS = 8.64e15;

export class Pause {
  readonly #runtime: Runtime;
  /** Returns the monotonic time, which is fake in a test with fake timers. */
  readonly #now: () => number;
  readonly #clients: ClientRegistry;
  readonly #holdExpiry: (held: boolean) => void;
  #mode: PauseMode | undefined;
  #until = 0;
  #timer: Timer | undefined;
  /** The end of the pause, in ms since the Unix epoch. */
  #endsAt = 0;
  #longTimer: Timer | undefined;
  #isLong = false;
  #log: Logger | undefined;
  #over: Promise<void> = Promise.resolve();
  #release: () => void = () => {};
  readonly #waiting = new Set<() => void>();

  /** `holdExpiry` suspends key expiration, so that the data does not change during a pause. */
  constructor(runtime: Runtime, clients: ClientRegistry, holdExpiry: (held: boolean) => void) {
    this.#runtime = runtime;
    const follow = followFakeTime(runtime);
    this.#now = () => follow(runtime.monotonic());
    this.#clients = clients;
    this.#holdExpiry = holdExpiry;
    clients.onAdd((handle) => {
      if (this.#mode !== undefined) holdBack(handle, true);
    });
  }

  /** The current mode. Undefined if clients are not paused. */
  get mode(): PauseMode | undefined {
    return this.#mode;
  }

  /** The time until the pause ends, in whole ms. 0 if clients are not paused. */
  get remainingMs(): number {
    if (this.#mode === undefined) return 0;
    return Math.max(0, Math.floor(this.#until - this.#now()));
  }

  /** Describes the pause for status. Undefined if clients are not paused. */
  get description(): WriteBlockers["pause"] {
    return this.#mode && { mode: this.#mode, endsAt: this.#endsAt, isLong: this.#isLong };
  }

  /** Returns true if the command must wait for the pause to end. */
  holds(session: ClientState, row: CommandRow, args: Arguments, node: PausedNode): boolean {
    if (this.#mode === undefined || this.#clients.get(session.id)?.role === "internal")
      return false;
    return this.#mode === "all" || waitsInWritePause(node, session, row, args);
  }

  /** Resolves when the current pause ends. */
  get over(): Promise<void> {
    return this.#over;
  }

  /** Calls `resume` when the current pause ends. Returns a function that cancels this. */
  whenOver(resume: () => void): () => void {
    this.#waiting.add(resume);
    return () => void this.#waiting.delete(resume);
  }

  /**
   * Starts a pause. An active pause can become longer or stricter, but never shorter or weaker.
   * Only a pause with a `log` is reported when it lasts long.
   */
  begin(durationMs: number, mode: PauseMode, log?: Logger): void {
    const until = this.#now() + durationMs;
    if (this.#mode === undefined) {
      this.#mode = mode;
      this.#until = until;
      this.#over = new Promise((resolve) => {
        this.#release = resolve;
      });
      for (const handle of this.#clients) holdBack(handle, true);
      this.#holdExpiry(true);
    } else {
      if (mode === "all") this.#mode = mode;
      this.#until = Math.max(this.#until, until);
    }
    this.#endsAt = Math.min(this.#runtime.now() + this.remainingMs, MAX_DATE_MS);
    if (log !== undefined && this.#log === undefined) this.#reportIfLong(log);
    this.#timer?.cancel();
    this.#wait();
  }

  end(): void {
    if (this.#mode === undefined) return;
    this.#mode = undefined;
    this.#timer?.cancel();
    this.#timer = undefined;
    this.#longTimer?.cancel();
    if (this.#isLong) this.#log!.info("CLIENT PAUSE has ended.");
    this.#isLong = false;
    this.#log = undefined;
    for (const handle of this.#clients) holdBack(handle, false);
    this.#holdExpiry(false);
    this.#release();
    const waiting = [...this.#waiting];
    this.#waiting.clear();
    for (const resume of waiting) resume();
  }

  /** Cancels the timers, which would keep the process alive. The waiting commands never run. */
  close(): void {
    this.#timer?.cancel();
    this.#longTimer?.cancel();
  }

  #reportIfLong(log: Logger): void {
    this.#log = log;
    this.#longTimer = afterTimeout(this.#runtime, LONG_PAUSE_MS, () => {
      // The timer that ends the pause may be due too.
      if (this.remainingMs < EARLY_MS) return;
      this.#isLong = true;
      const blocked = this.#mode === "write" ? "writes" : "commands";
      log.warn(
        `CLIENT PAUSE has blocked all ${blocked} for ${LONG_PAUSE_MS / 1000} s, and lasts ${untilText(this.#endsAt)}. ${pauseRemedy(this.#mode!)}`,
      );
    });
  }

  #wait(): void {
    const left = this.#until - this.#now();
    if (left <= 0) {
      this.end();
      return;
    }
    this.#timer = afterTimeout(this.#runtime, left, () => {
      // A test can freeze the clock while timers run, so wait only for a clock that has kept up.
      if (this.#until - this.#now() < Math.min(left, EARLY_MS)) this.#wait();
      else this.end();
    });
  }
}

function holdBack({ session, role }: ClientHandle, held: boolean): void {
  if (role !== "internal") session.setHostOnly("paused", held);
}
