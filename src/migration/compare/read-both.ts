// Reads keys on both sides of a comparison. Servers delete expired hash fields at different times, and
// a paused server deletes none, so both reads leave out the fields that expire up to a common horizon.

import { type Clocks, horizonOf } from "../../digest/difference-rules.ts";
import { itemsOf, numberOf } from "../../native-snapshot/commands/reply-values.ts";
import { exists, type KeyState, type Reading } from "./key-state.ts";
import type { Side } from "./side.ts";
import type { ReadOptions } from "./state-reader.ts";

export type Sides = readonly [original: Side, copy: Side];

/** The horizon of repeated reads advances in such steps, so that two of them cover the same fields. */
const HORIZON_STEP_MS = 3000;

export const clocksOf = ([original, copy]: Sides): Clocks => ({
  original: original.now,
  copy: copy.now,
});

/** Returns the uncertainty of clocksOf(), in ms. */
export const clockErrorOf = (sides: Sides): number =>
  Math.max(...sides.flatMap(({ servers }) => servers.map(({ clockErrorMs }) => clockErrorMs)));

/** Rejects with CompareError. */
export async function readBoth(
  sides: Sides,
  keys: readonly Uint8Array[],
  options: ReadOptions & { readonly isRepeated?: boolean },
): Promise<Reading[]> {
  const step = options.isRepeated ? HORIZON_STEP_MS : 1;
  const horizon = Math.ceil(horizonOf(clocksOf(sides)) / step) * step;
  const [[a, b], [flagsA, flagsB] = []] = await Promise.all([
    Promise.all(sides.map((side) => side.read(keys, { ...options, horizon }))),
    readFlags(sides, keys),
  ]);
  const clocks = clocksOf(sides);
  return keys.map((key, at) => ({
    key,
    a: withFlags(a![at]!, flagsA?.[at]),
    b: withFlags(b![at]!, flagsB?.[at]),
    clocks,
  }));
}

/** Resolves to the memcached flags on each side, or to undefined unless both sides store flags. */
export async function readFlags(sides: Sides, keys: readonly Uint8Array[]) {
  if (keys.length === 0 || !sides.every((side) => side.storesFlags && side.hasDatabase))
    return undefined;
  const read = async ({ servers: [server] }: Side) =>
    itemsOf(await server!.ask("RINGLET", "GET-FLAGS", ...keys)).map(numberOf);
  const flags = await Promise.all(sides.map(read));
  // A user who may not read one of the keys gets no flags, and that key is not verified.
  return flags.every(({ length }) => length > 0) ? flags : undefined;
}

const withFlags = (state: KeyState, flags: number | undefined): KeyState =>
  flags && exists(state) ? { ...state, flags } : state;
