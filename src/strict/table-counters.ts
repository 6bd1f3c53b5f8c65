/** What strict databases add to the figures of a node, in INFO and the metrics. */
import { KERNEL_COMMANDS } from "../base/generated/commands.ts";
import type { AddedCounters } from "../engine/counters.ts";
import { Counter } from "../engine/counters.ts";
import type { EmbeddedStore } from "../store/embedded-store.ts";
import type { COUNTER } from "../store/kernel/kernel.ts";

type Name = keyof typeof COUNTER;

/** A table that was copied from another member begins to count at zero, and these go on. */
const COUNTS: readonly Name[] = [
  ...(["hits", "misses", "expired", "expiredFields", "evicted", "moved", "changes"] as const),
  ...(["plainErrors", "wrongTypeErrors", "outOfMemoryErrors"] as const),
];
const SIZES: readonly Name[] = ["usedBytes", "indexBytes", "segments", "tablePages"];

/** Hears of an error reply from its "-" on, and of the command that has failed, where one has run. */
export type HearError = (line: Uint8Array, command?: string) => void;

export class TableCounters implements AddedCounters {
  readonly calls = new Map<string, Counter>();
  readonly awaited: AddedCounters["awaited"];
  #onError: (line: Uint8Array) => void = () => {};
  #store: EmbeddedStore | undefined;
  readonly #before = new Map<Name, number>();
  /** Failures since the last reset, less those that the kernel of the table has counted ever. */
  readonly #failed = new Map<string, number>();

  constructor(awaited: AddedCounters["awaited"]) {
    this.awaited = awaited;
  }

  /** What counts the calls of a command from now on. */
  counterFor(command: string): Counter {
    const counter = new Counter();
    this.calls.set(command, counter);
    return counter;
  }

  onError(listener: (line: Uint8Array) => void): void {
    this.#onError = listener;
  }

  /** A client of this member gets an error that the kernel has not made. */
  readonly countError: HearError = (line, command) => {
    if (command !== undefined) this.#failed.set(command, (this.#failed.get(command) ?? 0) + 1);
    this.#onError(line);
  };

  failedOf(command: string): number {
    return (this.#failed.get(command) ?? 0) + this.#failedInKernel(command);
  }

  #failedInKernel(command: string): number {
    const number = (KERNEL_COMMANDS as readonly string[]).indexOf(command);
    return number > 0 ? (this.#store?.kernel.failedOf(number) ?? 0) : 0;
  }

  reset(): void {
    for (const counter of this.calls.values()) counter.reset();
    this.#failed.clear();
    for (const command of KERNEL_COMMANDS)
      this.#failed.set(command, -this.#failedInKernel(command));
  }

  /** A table takes the place of the one before. */
  moveTo(store: EmbeddedStore): void {
    for (const name of COUNTS) this.#before.set(name, this.of(name));
    for (const command of KERNEL_COMMANDS) this.#failed.set(command, this.failedOf(command));
    this.#store = store;
  }

  /** 0 for what strict databases add nothing to. */
  of(name: Name): number {
    if (!COUNTS.includes(name) && !SIZES.includes(name)) return 0;
    return (this.#before.get(name) ?? 0) + (this.#store?.counter(name) ?? 0);
  }
}
