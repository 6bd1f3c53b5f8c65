/**
 * Implements handleSignals(). On a request to stop, it runs the application's shutdown, closes the
 * instances of the process, and exits.
 */

import cluster from "node:cluster";
import { RingletError } from "../../../base/errors.ts";
import { typeName } from "../../../base/type-name.ts";
import { readNumber, readOptions } from "../../../client/call-options.ts";
import { processWide } from "../process-wide.ts";
import { performance, sleep } from "../real-time.ts";
import { StopRequest } from "../stop-request.ts";
import { frameworkServers } from "./exit-watch.ts";
import type { HandleSignalsOptions } from "./instance-api.ts";

/** The exit codes, which say what has happened to the data. */
export const EXIT_CODE = { safe: 0, notHandedOver: 1, lost: 2 } as const;

/** An instance, as the signal handler sees it. */
export interface Stoppable {
  /** The default of HandleSignalsOptions.timeoutMs. */
  readonly timeoutMs: number;
  /** See Source.holdsData. */
  readonly holdsData: boolean;
  /** Fails the readiness probe. Commands still work. */
  prepareExit(): void;
  /** Closes the instance, and resolves to an EXIT_CODE. Never rejects. */
  closeForExit(timeoutMs: number): Promise<number>;
}

/** By default, the application's shutdown gets this share of the time, up to SHUTDOWN_MS. */
const SHUTDOWN_SHARE = 0.4;
const SHUTDOWN_MS = 10_000;
const MAX_TIMER_MS = 2 ** 31 - 1;
/** The time for loggers that write asynchronously, such as PM2's, before the exit, in ms. */
const FLUSH_MS = 50;

export const signalStop = (): SignalStop => processWide("signalStop", () => new SignalStop());

class SignalStop {
  readonly #instances = new Set<Stoppable>();
  readonly #shutdowns = new Set<() => unknown>();
  #options: HandleSignalsOptions = {};

  /** Throws RingletError BAD_ARGUMENT. */
  add(instance: Stoppable, shutdown: unknown, given: HandleSignalsOptions | undefined): void {
    if (shutdown !== undefined && typeof shutdown !== "function") {
      throw new RingletError(
        "BAD_ARGUMENT",
        `the first argument of handleSignals() must be a function or undefined, not ${typeName(shutdown)}. The options are the second argument`,
      );
    }
    const readers = { timeoutMs: readDuration, shutdownTimeoutMs: readDuration };
    const options = { ...this.#options, ...readOptions(given, readers) };
    const { timeoutMs = instance.timeoutMs, shutdownTimeoutMs } = options;
    if (shutdownTimeoutMs !== undefined && shutdownTimeoutMs >= timeoutMs) {
      throw new RingletError(
        "BAD_ARGUMENT",
        `shutdownTimeoutMs leaves no time for the handover: it must be less than timeoutMs, which is ${timeoutMs} and covers both`,
      );
    }
    this.#options = options;
    if (this.#instances.size === 0) void this.#listen().then(() => this.#stop());
    this.#instances.add(instance);
    if (shutdown !== undefined) this.#shutdowns.add(shutdown as () => unknown);
  }

  #listen(): Promise<string> {
    const stop = new StopRequest([]);
    // Windows has no signals between processes, so PM2 sends a message there.
    if (process.env.pm_id !== undefined) {
      process.on("message", (message) => message === "shutdown" && stop.request(message));
    }
    const { worker } = cluster;
    worker?.once("disconnect", () => {
      // Otherwise Node.js exits now if the primary has died, as it does on Ctrl-C.
      worker.exitedAfterDisconnect = true;
      stop.request("disconnect");
    });
    process.on("exit", (code) => {
      if (code === EXIT_CODE.safe && [...this.#instances].some(({ holdsData }) => holdsData)) {
        process.exitCode = EXIT_CODE.notHandedOver;
      }
    });
    return stop.requested;
  }

  async #stop(): Promise<void> {
    const startedAt = performance.now();
    const instances = [...this.#instances];
    const {
      timeoutMs = Math.max(...instances.map((instance) => instance.timeoutMs)),
      shutdownTimeoutMs = Math.min(SHUTDOWN_MS, timeoutMs * SHUTDOWN_SHARE),
    } = this.#options;
    surviveErrors();
    for (const instance of instances) instance.prepareExit();
    const isDone = await Promise.race([
      this.#shutDown(shutdownTimeoutMs).then(() => true),
      sleep(shutdownTimeoutMs, false),
    ]);
    if (!isDone) {
      console.error(
        `Ringlet: the application's shutdown did not finish within ${Math.round(shutdownTimeoutMs)} ms (shutdownTimeoutMs). The handover begins now.`,
      );
    }
    const leftMs = Math.max(0, startedAt + timeoutMs - performance.now());
    const codes = await Promise.all(instances.map((instance) => instance.closeForExit(leftMs)));
    await sleep(FLUSH_MS);
    process.exit(Math.max(...codes));
  }

  async #shutDown(timeoutMs: number): Promise<void> {
    // A response that never ends, such as an event stream, must leave time for the shutdown.
    await frameworkServers().drain?.(timeoutMs / 2);
    await Promise.all(
      [...this.#shutdowns].map(async (shutdown) => {
        try {
          await shutdown();
        } catch (error) {
          console.error("Ringlet: the application's shutdown failed. The handover goes on.", error);
        }
      }),
    );
  }
}

/**
 * Keeps uncaught errors from ending the process during the handover. They are likely: a command of
 * an application that has not stopped rejects as soon as the instance closes its connections.
 */
function surviveErrors(): void {
  let hasReported = false;
  const report = (error: unknown) => {
    if (hasReported) return;
    hasReported = true;
    console.error(
      "Ringlet: the handover goes on after an uncaught error. Further errors are not shown.",
      error,
    );
  };
  process.on("uncaughtException", report).on("unhandledRejection", report);
}

function readDuration(given: unknown, name: string): number {
  const ms = readNumber(given, name);
  if (ms < 0) throw new RingletError("BAD_ARGUMENT", `${name} must not be negative`);
  return Math.min(ms, MAX_TIMER_MS);
}
