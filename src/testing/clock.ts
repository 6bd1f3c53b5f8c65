/** The Runtime of a test node. It follows fake timers, whenever a test installs or removes them. */
import { randomFillSync } from "node:crypto";
import { performance } from "node:perf_hooks";
import { MessageChannel } from "node:worker_threads";
import { LONGEST_TIMER_MS } from "../base/long-timer.ts";
import type { Runtime, Timer } from "../base/runtime.ts";

export interface TestFile {
  /** The file's globals. They are read at each use, because fake timers replace them. */
  readonly globals: Pick<typeof globalThis, "Date" | "setTimeout" | "clearTimeout">;
  /** True once the runner has torn down the file's globals, which must then not be used. */
  isOver(): boolean;
}

/** The state of the node's clients, which decides whether a deadline needs a timer. */
export interface Audience {
  /** True if a client waits for the timeout of a blocking command or the end of a pause. */
  isWaiting(): boolean;
  /** True if a client may be notified when a key expires. */
  hearsExpiry(): boolean;
  /** Identifies the connection and the text of the latest request. */
  latestRequest(): string;
}

/** How often the clock looks for replaced timers while a client waits, in real ms. */
const POLL_MS = 10;
/** Shorter timers only pace the node's output, so they also fire while fake time stands still. */
const PACING_MS = 10;
/** A real timer can fire this many ms before Date.now() has reached its deadline. */
const ROUNDING_MS = 2;
/**
 * A request that has timed out this often on one connection is the polling loop of a worker. Its
 * timeout no longer keeps the process alive.
 */
const POLLING_TIMEOUTS = 3;

/** After a jump of the time, at most this many rounds of maintenance are made up for. */
const MAX_MISSED_ROUNDS = 1000;

const SETTLED = Promise.resolve();

interface Task {
  readonly run: () => void;
  readonly delayMs: number;
  readonly isPeriodic: boolean;
  /** The request that started the timer. Undefined for the node's periodic maintenance. */
  readonly request: string | undefined;
  /** The deadline, on the scale of `#elapsedMs` and on that of monotonic(). */
  dueMs: number;
  monotonicDueMs: number;
}

/** The one timer that the clock has started with the test's setTimeout(). */
interface Alarm {
  readonly dueMs: number;
  readonly startedAt: number;
  readonly setTimeout: unknown;
  readonly handle: Partial<Pick<NodeJS.Timeout, "ref" | "unref">> | undefined;
}

/**
 * Stores the node's timers in its own list, and runs the overdue ones before each request. Only
 * deadlines that a client can notice without a request get a timer of the test. Otherwise
 * jest.runAllTimers() would advance the time until every key has expired.
 */
export class TestClock implements Runtime {
  readonly #file: TestFile;
  readonly #audience: Audience;
  readonly #tasks = new Set<Task>();
  /** The number of timeouts, by request. */
  readonly #timeouts = new Map<string, number>();
  /** The time that has passed for the test. It ignores steps backwards. */
  #elapsedMs = 0;
  #lastNow = 0;
  /** How far fake timers have moved monotonic() ahead of the real time. */
  #aheadMs = 0;
  /** How late the maintenance is that the clock is catching up on. */
  #missedMs = 0;
  #alarm: Alarm | undefined;
  #isPolling = false;
  #isBusy = false;
  #isInMaintenance = false;

  constructor(file: TestFile, audience: Audience) {
    this.#file = file;
    this.#audience = audience;
    this.#lastNow = this.now();
  }

  now(): number {
    if (this.#file.isOver()) return this.#lastNow;
    // A spy on Date.now() returns undefined after jest.resetAllMocks(). The real time then applies.
    const now = Number(this.#file.globals.Date.now?.());
    return Number.isFinite(now) ? now : Math.floor(performance.timeOrigin + performance.now());
  }

  monotonic(): number {
    return performance.now() + this.#aheadMs;
  }

  randomBytes(length: number): Uint8Array {
    return randomFillSync(new Uint8Array(length));
  }

  after(delayMs: number, task: () => void): Timer {
    return this.#add(delayMs, task, false);
  }

  every(periodMs: number, task: () => void): Timer {
    return this.#add(periodMs, task, true);
  }

  endOfTurn(task: () => void): void {
    void SETTLED.then(task);
  }

  nextTurn(task: () => void): void {
    nextRealTurn(task);
  }

  /** Needs no timer, because the clock notices a jump by itself. */
  watchClock(): Timer {
    return { cancel() {} };
  }

  /** Runs the overdue timers, and then `work`. */
  catchUp(work?: () => void): void {
    this.#isBusy = true;
    try {
      this.#readTime();
      for (const task of this.#overdue()) this.#run(task);
      this.#runMissedRounds();
      work?.();
    } finally {
      this.#isBusy = false;
      this.#arm();
    }
  }

  #add(delayMs: number, run: () => void, isPeriodic: boolean): Timer {
    this.#readTime();
    const task: Task = {
      run,
      delayMs,
      isPeriodic,
      request: isPeriodic || this.#isInMaintenance ? undefined : this.#audience.latestRequest(),
      dueMs: this.#elapsedMs + delayMs,
      monotonicDueMs: this.monotonic() + delayMs,
    };
    if (delayMs !== Number.POSITIVE_INFINITY) this.#tasks.add(task);
    this.#arm();
    return {
      cancel: () => {
        if (this.#tasks.delete(task)) this.#arm();
      },
    };
  }

  #readTime(): void {
    const now = this.now();
    this.#elapsedMs += Math.max(0, now - this.#lastNow);
    this.#lastNow = now;
  }

  #overdue(): Task[] {
    const isOverdue = ({ dueMs, delayMs, monotonicDueMs, request }: Task) =>
      dueMs <= this.#elapsedMs ||
      (request !== undefined && delayMs < PACING_MS && monotonicDueMs <= this.monotonic());
    return [...this.#tasks].filter(isOverdue).sort((one, other) => one.dueMs - other.dueMs);
  }

  /** One round of maintenance does a bounded amount of work, so a jump may need several. */
  #runMissedRounds(): void {
    for (let round = 0; round < MAX_MISSED_ROUNDS; round++) {
      const task = [...this.#tasks].find(({ isPeriodic }) => isPeriodic);
      if (task === undefined || this.#missedMs < task.delayMs) break;
      this.#missedMs -= task.delayMs;
      this.#run(task);
    }
    this.#missedMs = 0;
  }

  #run(task: Task): void {
    if (!this.#tasks.has(task)) return;
    const { request, delayMs } = task;
    this.#aheadMs += Math.max(0, task.monotonicDueMs - this.monotonic());
    if (request === undefined) {
      this.#missedMs = Math.max(this.#missedMs, this.#elapsedMs - task.dueMs);
    }
    if (task.isPeriodic) {
      task.dueMs = this.#elapsedMs + delayMs;
      task.monotonicDueMs = this.monotonic() + delayMs;
    } else this.#tasks.delete(task);
    if (request !== undefined && this.#audience.isWaiting()) {
      this.#timeouts.set(request, (this.#timeouts.get(request) ?? 0) + 1);
    }
    this.#isInMaintenance = request === undefined;
    try {
      task.run();
    } finally {
      this.#isInMaintenance = false;
    }
  }

  /** Starts, moves or stops the alarm, with the setTimeout() that the test has at this moment. */
  #arm(): void {
    if (this.#isBusy || this.#file.isOver()) return;
    let dueMs = Number.POSITIVE_INFINITY;
    let isAwaited = false;
    for (const task of this.#tasks) {
      if (task.request === undefined && !this.#audience.hearsExpiry()) continue;
      dueMs = Math.min(dueMs, task.dueMs);
      isAwaited ||= this.#isAwaited(task);
    }
    const { globals } = this.#file;
    const old = this.#alarm;
    if (old?.dueMs !== dueMs || old.setTimeout !== globals.setTimeout) {
      // Another clearTimeout() does not know the handle, and might cancel one of its own timers.
      if (old?.setTimeout === globals.setTimeout) globals.clearTimeout(old.handle as never);
      else old?.handle?.unref?.();
      this.#alarm = dueMs === Number.POSITIVE_INFINITY ? undefined : this.#startAlarm(dueMs);
    }
    if (this.#alarm === undefined) return;
    // A runner with a sandbox keeps the process alive by itself, for as long as a test runs.
    if (isAwaited && globals === globalThis) this.#alarm.handle?.ref?.();
    else this.#alarm.handle?.unref?.();
    if (!this.#isPolling) TestClock.#poll(new WeakRef(this));
  }

  /** Returns true if the process must not exit before a timer, because a test may await it. */
  #isAwaited({ request, delayMs }: Task): boolean {
    if (request === undefined) return false;
    if ((this.#timeouts.get(request) ?? 0) >= POLLING_TIMEOUTS) return false;
    return delayMs < PACING_MS || this.#audience.isWaiting();
  }

  #startAlarm(dueMs: number): Alarm {
    const { globals } = this.#file;
    const { setTimeout } = globals;
    const delayMs = Math.min(Math.ceil(Math.max(0, dueMs - this.#elapsedMs)), LONGEST_TIMER_MS);
    const alarm = { dueMs, startedAt: this.#lastNow, setTimeout, handle: undefined as unknown };
    const ring = TestClock.#ringer(new WeakRef(this), alarm as Alarm, this.#elapsedMs + delayMs);
    alarm.handle = globals.setTimeout(ring, delayMs);
    return alarm as Alarm;
  }

  // Real timers refer to the clock only weakly, so that Jest can free a finished test file.

  static #ringer(weak: WeakRef<TestClock>, alarm: Alarm, ringsAtMs: number): () => void {
    return () => {
      const clock = weak.deref();
      if (clock === undefined || clock.#alarm !== alarm || clock.#file.isOver()) return;
      clock.#alarm = undefined;
      clock.#readTime();
      // A test may fake only one of Date and setTimeout(). The alarm then counts as the time.
      const earlyMs = ringsAtMs - clock.#elapsedMs;
      if (earlyMs > ROUNDING_MS || (earlyMs > 0 && clock.#lastNow === alarm.startedAt)) {
        clock.#elapsedMs = ringsAtMs;
      }
      clock.catchUp();
    };
  }

  static #poll(weak: WeakRef<TestClock>): void {
    weak.deref()!.#isPolling = true;
    void realDelay(POLL_MS).then(() => {
      const clock = weak.deref();
      if (clock === undefined || clock.#file.isOver()) return;
      clock.#isPolling = false;
      clock.catchUp();
    });
  }
}

type WaitAsync = (...args: [Int32Array, number, number, number]) => { value: Promise<unknown> };

/** Waits with the one timer that neither fake timers nor jsdom replace. It holds no process. */
function realDelay(ms: number): Promise<unknown> {
  const { waitAsync } = Atomics as unknown as { waitAsync: WaitAsync };
  return waitAsync(new Int32Array(new SharedArrayBuffer(4)), 0, 0, ms).value;
}

/** Calls `task` in a later turn of the event loop, even if setImmediate() is fake or missing. */
export function nextRealTurn(task: () => void): void {
  const { port1, port2 } = new MessageChannel();
  port1.once("message", () => {
    port1.close();
    task();
  });
  port2.postMessage(undefined);
}
