/** Runs fuzz targets on a number of inputs, and reports coverage and failures. */
import { FuzzBuffer } from "./fuzz-buffer.ts";
import { Random } from "./random.ts";
import { Coverage, type FuzzTarget, toHex } from "./target.ts";

/**
 * The maximum size of the codec's memory after inputs of up to 512 KiB. It holds the input and its
 * index.
 */
export const FUZZ_MEMORY_BYTES = 8 * 1024 * 1024;

/** Missing coverage is not reported for runs with fewer inputs than this. */
export const FUZZ_MIN_INPUTS = 20_000;

export interface FuzzResult {
  readonly target: FuzzTarget;
  readonly seed: number;
  readonly inputs: number;
  readonly coverage: Coverage;
  readonly seconds: number;
  /**
   * Mismatches (with the data to reproduce them), uncovered states and codes, and excess memory
   * use. Empty if the run passed.
   */
  readonly failures: readonly string[];
}

/** Runs one target. `seed` determines all inputs. */
export function runFuzz(target: FuzzTarget, inputs: number, seed: number): FuzzResult {
  const coverage = new Coverage([...target.states, ...target.codes]);
  const failures: string[] = [];
  const random = new Random(seed);
  const buffer = new FuzzBuffer();
  const started = performance.now();
  const { stackTraceLimit } = Error;
  // Most inputs are deliberately invalid, so their errors need no stack trace.
  Error.stackTraceLimit = 0;
  try {
    for (let i = 0; i < inputs && failures.length === 0; i++) {
      const variant = random.u32();
      buffer.clear();
      target.generate(random, buffer);
      try {
        target.check(buffer.view(), variant, coverage);
      } catch (error) {
        failures.push(
          [
            `${target.name}: input ${i} of seed ${seed}: ${error instanceof Error ? error.message : error}`,
            `repeat it with { target: "${target.name}", variant: ${variant}, hex: "${toHex(buffer.view().subarray(0, 4000))}" }`,
          ].join("\n"),
        );
      }
    }
  } finally {
    Error.stackTraceLimit = stackTraceLimit;
  }
  const memory = target.memoryBytes();
  if (memory > FUZZ_MEMORY_BYTES) {
    failures.push(
      `${target.name}: the codec's memory has grown to ${memory} bytes of at most ${FUZZ_MEMORY_BYTES}`,
    );
  }
  if (failures.length === 0 && inputs >= FUZZ_MIN_INPUTS) {
    const missing = coverage.missing([...target.states, ...target.codes]);
    if (missing.length > 0) failures.push(`${target.name}: never reached: ${missing.join(", ")}`);
  }
  return {
    target,
    seed,
    inputs,
    coverage,
    seconds: (performance.now() - started) / 1000,
    failures,
  };
}

/**
 * Formats the results as a table: parser, inputs, covered states, covered error codes, and inputs
 * per second.
 */
export function fuzzReport(results: readonly FuzzResult[]): string {
  const rows = [["parser", "inputs", "states", "error codes", "inputs/s"]];
  for (const { target, inputs, coverage, seconds } of results) {
    const covered = (labels: readonly string[]) =>
      `${labels.length - coverage.missing(labels).length}/${labels.length}`;
    rows.push([
      target.name,
      String(inputs),
      covered(target.states),
      covered(target.codes),
      String(Math.round(inputs / seconds)),
    ]);
  }
  const widths = rows[0]!.map((_, column) => Math.max(...rows.map((row) => row[column]!.length)));
  return rows
    .map((row) =>
      row
        .map((cell, column) => cell.padEnd(widths[column]!))
        .join("  ")
        .trimEnd(),
    )
    .join("\n");
}
