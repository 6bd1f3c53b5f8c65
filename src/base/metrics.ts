// The registry of a node's metric families. Metrics are read on demand and never pushed. Each
// component keeps its own counters, and a family only describes how to read them.

import { RingletError } from "./errors.ts";
import type { HistogramCounts } from "./histogram.ts";

/** One value of a family, identified by its labels. */
export interface Sample {
  readonly labels?: Readonly<Record<string, string>>;
  readonly value: number;
}

/** One histogram of a family, identified by its labels. */
export interface HistogramSample {
  readonly labels?: Readonly<Record<string, string>>;
  readonly counts: HistogramCounts;
}

interface FamilyMetadata {
  /**
   * The name in snake case. It starts with `ringlet_` and ends with the unit, without a `_total` or
   * `_info` suffix.
   */
  readonly name: string;
  /** A one-sentence description for operators. */
  readonly help: string;
}

interface ValueFamily extends FamilyMetadata {
  /** Returns the current value, or one sample per label set. */
  readonly read: () => number | readonly Sample[];
}

/** A value that only increases while the node runs. */
export interface CounterFamily extends ValueFamily {
  readonly type: "counter";
  readonly unit?: MetricUnit;
}

/** A value that can increase and decrease. */
export interface GaugeFamily extends ValueFamily {
  readonly type: "gauge";
  readonly unit?: MetricUnit;
}

/** Textual information, carried in the labels. The value is always 1. */
export interface InfoFamily extends ValueFamily {
  readonly type: "info";
}

/** A distribution of durations. See base/histogram.ts. */
export interface HistogramFamily extends FamilyMetadata {
  readonly type: "histogram";
  readonly unit: "seconds";
  readonly read: () => readonly HistogramSample[];
}

export type MetricFamily = CounterFamily | GaugeFamily | InfoFamily | HistogramFamily;

export type MetricUnit = "seconds" | "bytes";

const FAMILY_NAME = /^ringlet(_[a-z0-9]+)+$/;

/** The metric families of one node, in registration order. */
export class MetricRegistry {
  readonly #families = new Map<string, MetricFamily>();

  /** Registers a family. Throws RingletError BAD_METRIC if its name is taken or invalid. */
  add(family: MetricFamily): void {
    const { name } = family;
    const unit = family.type === "info" ? undefined : family.unit;
    if (!FAMILY_NAME.test(name))
      throw badMetric(name, "must be snake case with the prefix ringlet_");
    if (/_(total|info|created|bucket|count|sum)$/.test(name))
      throw badMetric(name, "ends with a suffix that is reserved for samples");
    if (unit !== undefined && !name.endsWith(`_${unit}`))
      throw badMetric(name, `must end with _${unit}`);
    if (this.#families.has(name)) throw badMetric(name, "is already registered");
    this.#families.set(name, family);
  }

  [Symbol.iterator](): Iterator<MetricFamily> {
    return this.#families.values();
  }
}

function badMetric(name: string, reason: string): RingletError {
  return new RingletError("BAD_METRIC", `metric family ${name} ${reason}`);
}
