/**
 * Measures how long the writes of a node's clients wait. It samples counters that exist anyway, so
 * a write costs nothing more.
 */
import type { QueueProgress } from "../../base/bottlenecks.ts";
import { LATENCY_BOUNDS_SECONDS } from "../../base/histogram.ts";
import type { RingView } from "../../cluster/report/view.ts";

/** The writes since the previous sample. */
export interface WaitSample {
  /** A lower bound of the longest wait that has ended or continues, in ms. */
  readonly longestMs: number;
  readonly hasEnded: boolean;
}

const MAX_MARKS = 64;

/** Finds the longest wait in a queue, as precisely as it is looked at. */
export class QueueWaits {
  /** The looks whose requests have not all ended, oldest first. */
  readonly #marks: { readonly begun: number; readonly at: number }[] = [];
  #ended = 0;
  #longestMs = 0;
  #hasEnded = false;

  look(now: number, { begun, ended }: QueueProgress): void {
    const marks = this.#marks;
    this.#hasEnded ||= ended !== this.#ended;
    this.#ended = ended;
    while (marks.length > 0 && marks[0]!.begun <= ended) marks.shift();
    if (begun === ended) return;
    // The last of many marks is replaced, which bounds the list while nothing ends.
    if (begun !== marks.at(-1)?.begun)
      marks[Math.min(marks.length, MAX_MARKS)] = { begun, at: now };
    this.#longestMs = Math.max(this.#longestMs, now - marks[0]!.at);
  }

  sample(): WaitSample {
    const sample = { longestMs: this.#longestMs, hasEnded: this.#hasEnded };
    this.#longestMs = 0;
    this.#hasEnded = false;
    return sample;
  }
}

/** Finds the slowest write that a ring member has coordinated, from the kernel's histograms. */
export class RingWaits {
  #cells: readonly number[] = [];
  #totals = { count: 0, seconds: 0 };

  sample(ring: Pick<RingView, "latencies">): WaitSample {
    const cells: number[] = [];
    const totals = { count: 0, seconds: 0 };
    for (const { operation, counts } of ring.latencies()) {
      if (operation !== "write") continue;
      totals.seconds += counts.sumSeconds;
      for (const [cell, count] of counts.cells.entries()) {
        cells[cell] = (cells[cell] ?? 0) + count;
        totals.count += count;
      }
    }
    const slowest = cells.findLastIndex((count, cell) => count > (this.#cells[cell] ?? 0));
    const mean = (totals.seconds - this.#totals.seconds) / (totals.count - this.#totals.count || 1);
    this.#cells = cells;
    this.#totals = totals;
    const seconds = Math.max(mean, LATENCY_BOUNDS_SECONDS[slowest - 1] ?? 0);
    return { longestMs: 1000 * seconds, hasEnded: slowest >= 0 };
  }
}
