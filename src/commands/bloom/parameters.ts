// Parses the parameters of a new Bloom filter, with the ranges and the error replies of Redis 8.

import { FILTER_DEFAULT } from "../../base/layouts/filters.ts";
import type { Arguments } from "../../store/arguments.ts";
import { CommandError } from "../../store/command.ts";
import { readInteger } from "../parse.ts";
import { readDouble } from "../strtod.ts";

export interface FilterParameters {
  readonly errorRate: number;
  readonly capacity: number;
  /** The factor by which each layer is larger than the last. With 0, the filter does not scale. */
  readonly expansion: number;
  readonly isScaling: boolean;
}

export const DEFAULTS: FilterParameters = {
  errorRate: 1 / FILTER_DEFAULT.itemsPerError,
  capacity: FILTER_DEFAULT.capacity,
  expansion: FILTER_DEFAULT.expansion,
  isScaling: true,
};

/** A higher error rate is accepted, and replaced with this one. */
const MAX_ERROR_RATE = 0.25;
const MAX_RATE_CHARACTERS = 1024;

/** In these functions, `error` replaces the error replies of BF.RESERVE. */
export function readErrorRate(args: Arguments, index: number, error?: string): number {
  const isShort = args.size(index) <= MAX_RATE_CHARACTERS;
  const rate = isShort ? readDouble(args.text(index), false) : Number.NaN;
  if (Number.isNaN(rate)) throw new CommandError(error ?? "ERR bad error rate");
  if (rate > 0 && rate < 1) return Math.min(rate, MAX_ERROR_RATE);
  throw new CommandError(error ?? "ERR error rate must be in the range (0.000000, 1.000000)");
}

export const readCapacity = /* @__PURE__ */ integerReader("capacity", 1, 2 ** 30);
export const readExpansion = /* @__PURE__ */ integerReader("expansion", 0, 2 ** 15);

function integerReader(name: string, min: number, max: number) {
  return (args: Arguments, index: number, error?: string): number => {
    const value = readInteger(args, index, () => new CommandError(error ?? `ERR bad ${name}`));
    if (value >= min && value <= max) return Number(value);
    throw new CommandError(error ?? `ERR ${name} must be in the range [${min}, ${max}]`);
  };
}
