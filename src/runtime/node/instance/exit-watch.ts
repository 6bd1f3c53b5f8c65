/** Notices that the process exits while an instance or a bucket is open. */

import { constants } from "node:os";
import { processWide } from "../process-wide.ts";
import { performance } from "../real-time.ts";
import { SAME_REQUEST_MS } from "../stop-request.ts";

const SIGNALS = ["SIGINT", "SIGTERM"] as const;

type Signal = (typeof SIGNALS)[number];
type Finish = () => Promise<unknown>;

/** The time for open requests, in ms. It is half of the grace period of Docker and Cloud Run. */
const DRAIN_MS = 5000;

interface FrameworkServers {
  /** Finishes the requests of a framework that hides its servers. It is the first step of a stop. */
  drain?: (timeoutMs: number) => Promise<void>;
}

export const frameworkServers = (): FrameworkServers => processWide("frameworkServers", () => ({}));

/**
 * Calls `listener` synchronously when the process exits, also through a SIGINT or SIGTERM that the
 * application does not handle. Such a signal first waits for `finish`, unless it is repeated.
 * Returns a function that unsubscribes.
 */
export function watchExit(listener: () => void, finish?: Finish): () => void {
  return processWide("exitWatch", () => new ExitWatch()).add(listener, finish);
}

/**
 * The default action of a signal ends the process without an "exit" event. While a signal has no
 * handler, this class therefore handles it, and then repeats it. It steps aside for any other
 * handler, because some libraries exit only if theirs is the only one.
 */
class ExitWatch {
  readonly #listeners = new Map<() => void, Finish | undefined>();
  readonly #handlers = new Map(SIGNALS.map((signal) => [signal, () => this.#handle(signal)]));
  #finishingSince: number | undefined;

  add(listener: () => void, finish: Finish | undefined): () => void {
    if (this.#listeners.size === 0) this.#subscribe("on");
    this.#listeners.set(listener, finish);
    this.#update();
    return () => {
      if (this.#listeners.delete(listener) && this.#listeners.size === 0) this.#stop();
    };
  }

  #subscribe(method: "on" | "off"): void {
    const events: NodeJS.EventEmitter = process;
    events[method]("exit", this.#notify);
    events[method]("newListener", this.#added);
    events[method]("removeListener", this.#update);
  }

  #stop(): void {
    this.#listeners.clear();
    this.#subscribe("off");
    this.#update();
  }

  readonly #notify = (): void => {
    for (const listener of this.#listeners.keys()) listener();
  };

  /** The event precedes the addition, and Node.js stops watching a signal without handlers. */
  readonly #added = (): void => queueMicrotask(this.#update);

  readonly #update = (): void => {
    for (const [signal, handler] of this.#handlers) {
      const handlers = process.listeners(signal);
      const isNeeded = this.#listeners.size > 0 && handlers.every((one) => one === handler);
      if (isNeeded === handlers.includes(handler)) continue;
      if (isNeeded) process.on(signal, handler);
      else process.off(signal, handler);
    }
  };

  #handle(signal: Signal): void {
    if (process.listenerCount(signal) > 1) return;
    const tasks = [...this.#listeners.values()].filter((finish) => finish !== undefined);
    const since = this.#finishingSince;
    if (since !== undefined && performance.now() - since < SAME_REQUEST_MS) return;
    if (since === undefined && tasks.length > 0) void this.#finish(signal, tasks);
    else this.#die(signal);
  }

  async #finish(signal: Signal, tasks: readonly Finish[]): Promise<void> {
    this.#finishingSince = performance.now();
    // The application expects to be gone by now, and may not catch the errors of a closed node.
    const ignore = () => {};
    process.on("uncaughtException", ignore).on("unhandledRejection", ignore);
    await frameworkServers().drain?.(DRAIN_MS);
    await Promise.allSettled(tasks.map((finish) => finish()));
    this.#die(signal);
    // The first process of a container survives the signal.
    process.exit(128 + constants.signals[signal]);
  }

  #die(signal: Signal): void {
    this.#notify();
    this.#stop();
    // Deno would need the permission to run programs.
    if ("Deno" in globalThis) process.exit(128 + constants.signals[signal]);
    process.kill(process.pid, signal);
  }
}
