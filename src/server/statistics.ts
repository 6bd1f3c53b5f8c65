// Command statistics: calls, time, errors and rates. CONFIG RESETSTAT resets the values in INFO,
// but not the totals in the metrics.

import { KERNEL_COMMANDS } from "../base/generated/commands.ts";
import { latin1 } from "../base/latin1.ts";
import type { COUNTER } from "../base/layouts/table.ts";
import type { CommandRow } from "../engine/command-table.ts";
import type { AddedCounters, CommandCounters } from "../engine/counters.ts";
import { Counter } from "../engine/counters.ts";
import type { EmbeddedStore } from "../store/embedded-store.ts";
import type { ClientRegistry } from "./clients.ts";
import { type ActivitySources, NodeActivity } from "./node-activity.ts";
import { Rate } from "./rate.ts";

/**
 * The kernel's counters for one command. `calls` includes failed calls. `rejected` counts calls
 * that were refused for lack of memory.
 */
export interface KernelCounts {
  readonly calls: number;
  readonly failed: number;
  readonly rejected: number;
}

const NO_CALLS: KernelCounts = { calls: 0, failed: 0, rejected: 0 };

/** The error codes that the kernel produces, each with the name of its counter. */
const KERNEL_ERRORS = [
  ["ERR", "plainErrors"],
  ["WRONGTYPE", "wrongTypeErrors"],
  ["OOM", "outOfMemoryErrors"],
] as const;

/** The kernel counters that CONFIG RESETSTAT resets. */
const GROWING_COUNTERS: readonly (keyof typeof COUNTER)[] = [
  "expired",
  "expiredFields",
  "evicted",
  "hits",
  "misses",
  "moved",
  "plainErrors",
  "wrongTypeErrors",
  "outOfMemoryErrors",
];

const MINUS = 45;
/**
 * The maximum number of distinct error codes, so that clients cannot grow the map without bound.
 */
const MAX_ERROR_KINDS = 128;
/** The maximum length of an error code. */
const MAX_ERROR_CODE = 32;

const numbersByName = (names: readonly string[]): ReadonlyMap<string, number> =>
  new Map(names.map((name, number) => [name, number]));

export class Statistics {
  readonly #store: EmbeddedStore;
  #added: AddedCounters | undefined;
  readonly #clients: ClientRegistry;
  /** The statistics that are not about commands. */
  readonly activity: NodeActivity;
  #kernelNames: readonly string[] = KERNEL_COMMANDS;
  #kernelNumbers = numbersByName(KERNEL_COMMANDS);
  /** Returns the number of writes of memcached clients, which are not commands. */
  memcachedWrites = (): number => 0;
  /** Commands that the host ran. */
  readonly hostCommands = new Counter();
  /** The host's error replies, by error code. */
  readonly #hostErrors = new Map<string, Counter>();
  /** The kernel's per-command counters at the last reset. */
  #kernelAtReset: readonly KernelCounts[] = [];
  /** The kernel's calls that only repeated a blocked command, by command number. */
  readonly #repeatedCalls = new Map<number, number>();
  readonly #countersAtReset = new Map<string, number>();
  readonly #opsPerSecond = new Rate();
  readonly #inputPerSecond = new Rate();
  readonly #outputPerSecond = new Rate();
  #inputAtReset = 0;
  #outputAtReset = 0;
  #acceptedAtReset = 0;
  #rejectedAtReset = 0;
  #peakBytes = 0;

  constructor(node: ActivitySources) {
    this.#store = node.store;
    this.#clients = node.clients;
    this.activity = new NodeActivity(node);
  }

  /** The commands that the kernel counts, by number. A ring adds those that its kernel forwards. */
  get kernelNames(): readonly string[] {
    return this.#kernelNames;
  }

  set kernelNames(names: readonly string[]) {
    this.#kernelNames = names;
    this.#kernelNumbers = numbersByName(names);
  }

  /** Includes the counters of the strict databases from now on. */
  add(added: AddedCounters): void {
    this.#added = added;
    added.measureWith(this.activity.sweeps);
    added.onError((line) => this.countError(line));
  }

  /**
   * Samples the rates and the peak memory. Call this every 100 ms, and at the end of a pause.
   * `now` is a monotonic time in ms.
   */
  sample(now: number): void {
    this.#opsPerSecond.sample(this.commands("total"), now);
    this.#inputPerSecond.sample(this.#clients.inputBytes, now);
    this.#outputPerSecond.sample(this.#clients.outputBytes, now);
    this.notePeak();
    this.activity.sample(now);
  }

  /** The total number of commands that the kernel ran. */
  get kernelCommands(): number {
    let calls = this.#store.kernel.callsBelow(this.kernelNames.length);
    for (const repeated of this.#repeatedCalls.values()) calls -= repeated;
    return calls;
  }

  /** Returns the total calls of a command that the kernel ran, by its number. */
  kernelCallsOf(number: number): number {
    return this.#store.kernel.callsOf(number) - (this.#repeatedCalls.get(number) ?? 0);
  }

  get kernelCommandsSinceReset(): number {
    return this.kernelCommands - this.#kernelAtReset.reduce((sum, { calls }) => sum + calls, 0);
  }

  /** Returns the number of commands on strict databases that neither kernel nor host counted. */
  strictCommands(since: "total" | "sinceReset"): number {
    let calls = 0;
    for (const counter of this.#added?.calls.values() ?? []) calls += counter[since];
    return calls;
  }

  /** Returns the number of commands run by the kernel, the host and strict databases together. */
  commands(since: "total" | "sinceReset"): number {
    const ofKernel = since === "total" ? this.kernelCommands : this.kernelCommandsSinceReset;
    return ofKernel + this.hostCommands[since] + this.strictCommands(since);
  }

  /** Returns the number of calls of a command since the last reset, wherever they ran. */
  callsOf(row: { fullName: string; counters: CommandCounters }): number {
    const ofStrict = this.#added?.calls.get(row.fullName)?.sinceReset ?? 0;
    return row.counters.calls.sinceReset + this.kernelCounts(row.fullName).calls + ofStrict;
  }

  /** Returns the kernel's counters for a command since the last reset. */
  kernelCounts(name: string): KernelCounts {
    const number = this.#kernelNumbers.get(name);
    if (number === undefined) return NO_CALLS;
    const now = this.#kernelCountsEver(number);
    const before = this.#kernelAtReset[number] ?? NO_CALLS;
    return {
      calls: now.calls - before.calls,
      failed: now.failed - before.failed,
      rejected: now.rejected - before.rejected,
    };
  }

  #kernelCountsEver(number: number): KernelCounts {
    const { kernel } = this.#store;
    return {
      calls: this.kernelCallsOf(number),
      failed: kernel.failedOf(number),
      rejected: kernel.rejectedOf(number),
    };
  }

  /** Subtracts a call in which the kernel has served a blocked client with `reply`. */
  uncountKernelCall(name: string, reply: Uint8Array): void {
    // The kernel counts an OOM error as a rejection, and not as a call.
    if (reply[0] === MINUS && latin1(reply, 1, 3) === "OOM") return;
    const number = this.#kernelNumbers.get(name);
    if (number === undefined) return;
    this.#repeatedCalls.set(number, (this.#repeatedCalls.get(number) ?? 0) + 1);
  }

  /** Returns a kernel counter, summed over all databases. */
  counter(name: keyof typeof COUNTER): number {
    return this.#store.counter(name) + (this.#added?.of(name) ?? 0);
  }

  /** Returns the increase of a cumulative kernel counter since the last reset. */
  counterSinceReset(name: keyof typeof COUNTER): number {
    return this.counter(name) - (this.#countersAtReset.get(name) ?? 0);
  }

  get inputBytes(): number {
    return this.#clients.inputBytes - this.#inputAtReset;
  }
  get outputBytes(): number {
    return this.#clients.outputBytes - this.#outputAtReset;
  }
  get acceptedClients(): number {
    return this.#clients.accepted - this.#acceptedAtReset;
  }
  get rejectedClients(): number {
    return this.#clients.rejected - this.#rejectedAtReset;
  }
  get opsPerSecond(): number {
    return this.#opsPerSecond.mean;
  }
  get inputBytesPerSecond(): number {
    return this.#inputPerSecond.mean;
  }
  get outputBytesPerSecond(): number {
    return this.#outputPerSecond.mean;
  }

  /** Returns the number of error replies per error code. Codes with a count of 0 are omitted. */
  errors(since: "ever" | "reset"): Map<string, number> {
    const counts = new Map<string, number>();
    for (const [code, counter] of this.#hostErrors) {
      counts.set(code, since === "ever" ? counter.total : counter.sinceReset);
    }
    for (const [code, counter] of KERNEL_ERRORS) {
      const count = since === "ever" ? this.counter(counter) : this.counterSinceReset(counter);
      counts.set(code, (counts.get(code) ?? 0) + count);
    }
    for (const [code, count] of counts) if (count === 0) counts.delete(code);
    return counts;
  }

  /** Error replies since the last reset. */
  get errorReplies(): number {
    return [...this.errors("reset").values()].reduce((sum, count) => sum + count, 0);
  }

  /** The highest sampled memory usage of the data, in bytes. */
  get peakBytes(): number {
    this.notePeak();
    return this.#peakBytes;
  }

  notePeak(): void {
    const used = this.counter("usedBytes");
    if (used > this.#peakBytes) this.#peakBytes = used;
  }

  /** Counts a failed call if the reply that starts at `start` is an error. */
  countFailure(row: CommandRow, replies: Uint8Array, start = 0): void {
    if (replies[start] !== MINUS) return;
    row.counters.failed.total++;
    this.countError(replies.subarray(start));
  }

  /** Counts an error reply. `line` starts at the "-". */
  countError(line: Uint8Array): void {
    let end = 1;
    while (end < line.length && end <= MAX_ERROR_CODE && line[end]! > 32) end++;
    const code = latin1(line, 1, end - 1);
    let counter = this.#hostErrors.get(code);
    if (counter === undefined) {
      if (this.#hostErrors.size === MAX_ERROR_KINDS) return;
      counter = new Counter();
      this.#hostErrors.set(code, counter);
    }
    counter.total++;
  }

  /** Implements CONFIG RESETSTAT, except for the counters in the command table. */
  reset(): void {
    this.hostCommands.reset();
    this.#added?.reset();
    for (const counter of this.#hostErrors.values()) counter.reset();
    this.#kernelAtReset = this.kernelNames.map((_, number) => this.#kernelCountsEver(number));
    for (const name of GROWING_COUNTERS) this.#countersAtReset.set(name, this.counter(name));
    this.#inputAtReset = this.#clients.inputBytes;
    this.#outputAtReset = this.#clients.outputBytes;
    this.#acceptedAtReset = this.#clients.accepted;
    this.#rejectedAtReset = this.#clients.rejected;
    this.#peakBytes = 0;
    this.activity.reset();
  }
}
