/**
 * Stops a node when its kernel traps. A trap interrupts a command at an arbitrary instruction, so
 * the table may be corrupt afterwards.
 *
 * The guard sits between the host and the kernel, so no `catch` can hide a trap from it. After the
 * first trap, every call into the kernel throws: nothing can be read from the table, for a client
 * or for a disk. The guard also wraps the callbacks through which the event loop enters the node,
 * so that the exception does not end the process.
 */
import { messageOf, RingletError } from "../../base/errors.ts";
import type { Logger } from "../../base/logger.ts";
import type { Progress } from "../../base/progress.ts";
import type { Runtime } from "../../base/runtime.ts";
import type { KernelExports } from "./kernel.ts";

/** Typed as Error, because applications may compile without the types of WebAssembly. */
const RuntimeError: new (message: string) => Error = WebAssembly.RuntimeError;

/** The error that every call into a kernel throws after a trap. */
export class KernelTrap extends RuntimeError {
  readonly code = "KERNEL_TRAP";
}

/** The error reply to a command that was running when the kernel trapped. */
export const TRAP_REPLY =
  "KERNEL_TRAP the node stops because its kernel trapped; the command may or may not have been stored";

/** Exports that scripts.wasm imports. They stay unwrapped for speed; see `assertIntact`. */
const DIRECT: ReadonlySet<string> = new Set(["nestedPut", "nestedGet", "nestedRun", "ranLength"]);
/**
 * Exports that only release something. They do nothing after a trap, so that the node can close.
 */
const RELEASING: ReadonlySet<string> = new Set([
  "connectionClose",
  "contextClose",
  "freePages",
  "linkDown",
  "dnodeClose",
]);

/** This many calls into the kernels count as one report of progress. */
const PROGRESS_CALLS = 128;

export class TrapGuard {
  /** Receives the reports of progress of all guarded kernels. It must not call a kernel. */
  onProgress: Progress["report"] = () => {};
  #callsLeft = PROGRESS_CALLS;
  readonly #log: Logger;
  readonly #listeners: ((failure: RingletError) => void)[] = [];
  #isArmed = false;
  #trap: KernelTrap | undefined;
  #detail = "";
  #otherFailure: RingletError | undefined;

  constructor(log: Logger) {
    this.#log = log;
  }

  /**
   * The reason why the node has stopped: RingletError KERNEL_TRAP, or the error passed to stop().
   * Undefined if the node has not stopped.
   */
  get failure(): RingletError | undefined {
    if (this.#trap === undefined) return undefined;
    if (this.#otherFailure !== undefined) return this.#otherFailure;
    return new RingletError(
      "KERNEL_TRAP",
      `the node has stopped because its WebAssembly kernel trapped (${this.#trap.message}), and its data in memory may be corrupt. Nothing was written to the disk after the trap; commands without a reply may or may not have been stored. ${this.#detail || "Start the node again, and report this as a bug."}`,
      { cause: this.#trap.cause },
    );
  }

  /** Calls `listener` once after a trap, when the code that was running has returned. */
  onTrap(listener: (failure: RingletError) => void): void {
    this.#listeners.push(listener);
  }

  /** Adds to the error what was running when the kernel trapped, and how to recover. */
  readonly explain = (detail: string): void => {
    this.#detail ||= detail;
  };

  /** Stops the node as a trap does, for another reason that makes its table unusable. */
  readonly stop = (failure: RingletError): void => {
    if (this.#trap !== undefined) return;
    this.#otherFailure = failure;
    this.#fail(failure);
  };

  /**
   * Makes traps fatal. Before this call, the code that loads the table may reset the kernel and
   * retry.
   */
  arm(): void {
    this.#isArmed = true;
  }

  /** Returns the exports of `kernel`, guarded. */
  watch(kernel: KernelExports): KernelExports {
    kernel.progress.report = (copyBytes) => this.onProgress(copyBytes);
    // Properties that are defined, unlike assigned ones, keep a large object fast in V8.
    const guarded = {};
    for (const [name, member] of Object.entries(kernel)) {
      const isWrapped = typeof member === "function" && !DIRECT.has(name);
      const value = isWrapped ? this.#guarded(member, RELEASING.has(name)) : member;
      Object.defineProperty(guarded, name, { value, enumerable: true });
    }
    return guarded as KernelExports;
  }

  #guarded(call: (...args: unknown[]) => unknown, isReleasing: boolean) {
    return (...args: unknown[]): unknown => {
      if (this.#trap !== undefined) {
        if (isReleasing) return undefined;
        throw this.#trap;
      }
      if (--this.#callsLeft === 0) {
        this.#callsLeft = PROGRESS_CALLS;
        this.onProgress();
      }
      try {
        return call(...args);
      } catch (error) {
        // A TypeError is about the arguments, so the kernel has not run. A stack overflow counts.
        throw error instanceof TypeError || !this.#isArmed ? error : this.#fail(error);
      }
    };
  }

  /**
   * Handles an exception at the edge of the node: a trap stops the node, anything else is rethrown.
   */
  readonly absorb = (error: unknown): void => {
    if (!(error instanceof WebAssembly.RuntimeError)) throw error;
    this.#fail(error);
  };

  /**
   * Runs all shutdown steps in order, so that no failure leaves a port or a file open. Then rejects
   * with the first error that is not a trap.
   */
  async despiteTraps(steps: readonly (() => unknown)[]): Promise<void> {
    const errors: unknown[] = [];
    for (const step of steps) {
      try {
        const pending = step();
        if (pending !== undefined) await pending;
      } catch (error) {
        if (error instanceof WebAssembly.RuntimeError) this.#fail(error);
        else errors.push(error);
      }
    }
    if (errors.length !== 0) throw errors[0];
  }

  /** Returns `runtime` with timers whose tasks cannot throw a trap. */
  contain(runtime: Runtime): Runtime {
    const contained = (task: () => void) => () => {
      try {
        task();
      } catch (error) {
        this.absorb(error);
      }
    };
    const { application } = runtime;
    return {
      now: () => runtime.now(),
      monotonic: () => runtime.monotonic(),
      randomBytes: (length) => runtime.randomBytes(length),
      after: (delayMs, task) => runtime.after(delayMs, contained(task)),
      every: (periodMs, task) => runtime.every(periodMs, contained(task)),
      endOfTurn: (task) => runtime.endOfTurn(contained(task)),
      application: application && {
        ...application,
        after: (delayMs, task) => application.after(delayMs, contained(task)),
        every: (periodMs, task) => application.every(periodMs, contained(task)),
      },
      isLoadLight: runtime.isLoadLight,
      holdProcess: runtime.holdProcess,
      heap: () => runtime.heap?.(),
      crc32: runtime.crc32,
      buffers: runtime.buffers,
      advice: runtime.advice,
      invariant: runtime.invariant,
      ...(runtime.nextTurn && { nextTurn: (task) => runtime.nextTurn!(contained(task)) }),
      ...(runtime.watchClock && { watchClock: (task) => runtime.watchClock!(contained(task)) }),
    };
  }

  #fail(cause: unknown): KernelTrap {
    if (this.#trap !== undefined) return this.#trap;
    this.#trap = new KernelTrap(messageOf(cause));
    this.#trap.cause = cause;
    Promise.resolve().then(() => {
      const failure = this.failure!;
      const stack = (cause instanceof Error && cause.stack) || "";
      this.#log.error(`${failure.code}: ${failure.message}`, { code: failure.code, stack });
      for (const listener of this.#listeners) listener(failure);
    });
    return this.#trap;
  }
}
