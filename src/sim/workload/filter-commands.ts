/**
 * Generates commands on Bloom filters. Every write can create its filter, always with the same
 * parameters. A key receives only a few commands, so filters are also created during partitions.
 */
import type { Random } from "../random.ts";

/** The reply of TYPE for a filter. */
export const FILTER_TYPE = "MBbloom--";

const COMMANDS_PER_KEY = 12;
const MAX_BATCH = 40;
/** A filter cannot list its items, so the workload takes them from this list. */
export const FILTER_ITEMS: readonly string[] = Array.from(
  { length: COMMANDS_PER_KEY * MAX_BATCH },
  (_, index) => String(index),
);

interface Variant {
  readonly capacity: number;
  /** Undefined for the filter that BF.ADD creates. */
  readonly errorRate?: string;
  /** The number of items in a command that adds several. */
  readonly batch: number;
}

export const FILTER_VARIANTS: Readonly<Record<string, Variant>> = {
  default: { capacity: 100, batch: MAX_BATCH },
  /** An item takes 24 bytes, so the layers soon cross the boundaries of blocks. */
  growing: { capacity: 8, errorRate: "1e-40", batch: 12 },
  /** The filter has 39 blocks, and each replica stores other ones first. */
  sparse: { capacity: 20_000, errorRate: "0.001", batch: 2 },
  deleted: { capacity: 2000, errorRate: "0.001", batch: 2 },
};

/** Returns the command with the number `count` for the keys that start with `base`. */
export function filterCommand(
  base: string,
  variant: string,
  count: number,
  random: Random,
): string[] {
  const { capacity, errorRate, batch } = FILTER_VARIANTS[variant]!;
  const key = `${base}#${Math.floor(count / COMMANDS_PER_KEY)}`;
  const turn = count % COMMANDS_PER_KEY;
  if (variant === "deleted" && random.chance(0.15)) return ["DEL", key];
  if (random.chance(0.15)) return ["BF.MEXISTS", key, ...FILTER_ITEMS.slice(0, (turn + 1) * batch)];
  // A repeated item is acknowledged without a write if the replica already has it.
  const first = batch * (random.chance(0.2) ? random.below(turn + 1) : turn);
  const items = FILTER_ITEMS.slice(first, first + (random.chance(0.25) ? 1 : batch));
  if (errorRate === undefined) return [items.length === 1 ? "BF.ADD" : "BF.MADD", key, ...items];
  return ["BF.INSERT", key, "CAPACITY", String(capacity), "ERROR", errorRate, "ITEMS", ...items];
}
