/**
 * A runtime whose periodic timers can be paused, because a Durable Object cannot hibernate while it
 * has a timer. One-shot timers are never paused: they stand for work in progress.
 */
import type { Runtime, Timer } from "../../../base/runtime.ts";

type Timers = Pick<Runtime, "after">;

interface Periodic {
  /** The real timers, or those of the application. */
  readonly timers: Timers;
  readonly periodMs: number;
  readonly task: () => void;
  /** The time of the next call, in ms since the epoch. */
  dueAt: number;
  timer: Timer | undefined;
}

export class PausedTimers {
  readonly runtime: Runtime;
  readonly #base: Runtime;
  readonly #all = new Set<Periodic>();
  #isPaused = false;
  #isAbandoned = false;
  #pendingTasks = 0;

  constructor(base: Runtime) {
    this.#base = base;
    const { application, endOfTurn, nextTurn } = base;
    this.runtime = {
      ...base,
      after: (delayMs, task) => this.#after(base, delayMs, task),
      endOfTurn: (task) => endOfTurn(this.#counted(task)),
      ...(nextTurn && { nextTurn: (task) => nextTurn(this.#counted(task)) }),
      every: (periodMs, task) => this.#add(base, periodMs, task),
      application: application && {
        ...application,
        after: (delayMs, task) => this.#after(application, delayMs, task),
        every: (periodMs, task) => this.#add(application, periodMs, task),
      },
    };
  }

  /** The number of one-shot tasks that have neither run nor been cancelled. */
  get pendingTasks(): number {
    return this.#pendingTasks;
  }

  /** Stops the periodic tasks for good. It cancels no timer, so another object may call it. */
  abandon(): void {
    this.#isAbandoned = true;
  }

  get isAbandoned(): boolean {
    return this.#isAbandoned;
  }

  pause(): void {
    this.#isPaused = true;
    for (const periodic of this.#all) {
      periodic.timer?.cancel();
      periodic.timer = undefined;
    }
  }

  /** Restarts the timers. A task that became due during the pause runs once, synchronously. */
  resume(): void {
    if (!this.#isPaused) return;
    this.#isPaused = false;
    const now = this.#base.now();
    for (const periodic of this.#all) {
      if (periodic.dueAt <= now) this.#run(periodic);
      else this.#schedule(periodic, Math.min(periodic.dueAt - now, periodic.periodMs));
    }
  }

  #counted(task: () => void): () => void {
    this.#pendingTasks++;
    return () => {
      this.#pendingTasks--;
      task();
    };
  }

  #after(timers: Timers, delayMs: number, task: () => void): Timer {
    let isPending = true;
    const finish = () => {
      if (isPending) this.#pendingTasks--;
      isPending = false;
    };
    this.#pendingTasks++;
    const timer = timers.after(delayMs, () => {
      finish();
      task();
    });
    return {
      cancel() {
        finish();
        timer.cancel();
      },
    };
  }

  #add(timers: Timers, periodMs: number, task: () => void): Timer {
    const dueAt = this.#base.now() + periodMs;
    const periodic: Periodic = { timers, periodMs, task, dueAt, timer: undefined };
    this.#all.add(periodic);
    if (!this.#isPaused) this.#schedule(periodic, periodMs);
    return {
      cancel: () => {
        periodic.timer?.cancel();
        this.#all.delete(periodic);
      },
    };
  }

  #schedule(periodic: Periodic, delayMs: number): void {
    periodic.timer?.cancel();
    periodic.timer = periodic.timers.after(delayMs, () => this.#run(periodic));
  }

  #run(periodic: Periodic): void {
    if (this.#isAbandoned) return;
    periodic.dueAt = this.#base.now() + periodic.periodMs;
    this.#schedule(periodic, periodic.periodMs);
    periodic.task();
  }
}
