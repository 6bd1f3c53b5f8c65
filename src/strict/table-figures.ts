/** What strict databases add to the figures of a node, in INFO and the metrics. */
import { Counter } from "../doors/resp/statistics.ts";
import type { EmbeddedStore } from "../store/embedded-store.ts";
import type { FIGURE } from "../store/kernel/kernel.ts";

type Name = keyof typeof FIGURE;

/** A table that was copied from another member begins to count at zero, and these go on. */
const COUNTS: readonly Name[] = [
  ...(["hits", "misses", "expired", "expiredFields", "evicted", "moved"] as const),
  ...(["plainErrors", "wrongTypeErrors", "outOfMemoryErrors"] as const),
];
const SIZES: readonly Name[] = ["usedBytes", "indexBytes", "segments", "tablePages"];

export class TableFigures {
  /** See AddedFigures. */
  readonly calls = new Map<string, Counter>();
  #onError: (line: Uint8Array) => void = () => {};
  #store: EmbeddedStore | undefined;
  readonly #before = new Map<Name, number>();

  /** What counts the calls of a command from now on. */
  counterFor(command: string): Counter {
    const counter = new Counter();
    this.calls.set(command, counter);
    return counter;
  }

  /** See AddedFigures. */
  onError(listener: (line: Uint8Array) => void): void {
    this.#onError = listener;
  }

  /** A client of this member gets an error that the kernel has not made. */
  readonly countError = (line: Uint8Array): void => this.#onError(line);

  /** A table takes the place of the one before. */
  moveTo(store: EmbeddedStore): void {
    for (const name of COUNTS) this.#before.set(name, this.of(name));
    this.#store = store;
  }

  /** 0 for what strict databases add nothing to. */
  of(name: Name): number {
    if (!COUNTS.includes(name) && !SIZES.includes(name)) return 0;
    return (this.#before.get(name) ?? 0) + (this.#store?.figure(name) ?? 0);
  }
}
