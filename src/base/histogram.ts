/**
 * Latency histograms with exponential buckets. All histograms use the same bounds, so they can be
 * summed.
 */

/**
 * The upper bounds of the buckets, in seconds. They double from 64 µs to 8.4 s. One extra bucket
 * holds longer durations.
 */
export const LATENCY_BOUNDS_SECONDS: readonly number[] = Array.from(
  { length: 18 },
  (_, i) => (64 * 2 ** i) / 1e6,
);

/** The current contents of a histogram. */
export interface HistogramCounts {
  /** The count of each bucket, not cumulative. There is one more bucket than there are bounds. */
  readonly cells: readonly number[];
  /** The sum of all values, in seconds. */
  readonly sumSeconds: number;
}
