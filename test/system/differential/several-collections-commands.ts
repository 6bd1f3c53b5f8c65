/** Random commands that read several collections, scan one, or pick random elements. */
import type { RandomSource } from "../../unit/store/random-source.ts";
import {
  anyElement,
  anyScore,
  keyOf,
  OTHERS,
  several,
  withScores,
  zrangeOptions,
} from "./collection-commands.ts";
import { anyCase, anyInteger, type CommandSource, fromFamily } from "./command-source.ts";
import { anyCursor, scanOptions } from "./generic-commands.ts";

const someKeys = (random: RandomSource): string[] =>
  Array.from({ length: 1 + random.below(4) }, () => keyOf(random));

/** Returns a key count, which is occasionally wrong, followed by the keys. */
function numberedKeys(random: RandomSource): string[] {
  const keys = someKeys(random);
  return [random.chance(0.97) ? String(keys.length) : anyInteger(random), ...keys];
}

const mostly = (random: RandomSource, word: string): string[] =>
  random.chance(0.3) ? [anyCase(random, word), anyInteger(random)] : [];

/** Members that several keys are likely to share. */
const shared = (random: RandomSource): string =>
  random.chance(0.7) ? String(random.below(12)) : anyElement(random);

/** Limits the count of random members, so that Redis does not take hours. */
const withinReason =
  (source: CommandSource): CommandSource =>
  (random, now) => {
    const command = source(random, now);
    if (/^.randmember$/i.test(String(command[0])) && command.length > 2) {
      const count = String(command[2]);
      const isTaken = /^-[1-9][0-9]{3,18}$/.test(count) && BigInt(count) > -(2n ** 63n);
      if (isTaken) command[2] = "-3";
    }
    return command;
  };

const setCommands = fromFamily({
  sadd: (random) => [keyOf(random), ...several(random, shared)],
  srem: (random) => [keyOf(random), ...several(random, shared)],
  zadd: (random) => [keyOf(random), String(random.below(4)), shared(random)],
  smembers: (random) => [keyOf(random)],
  sinter: someKeys,
  sunion: someKeys,
  sdiff: someKeys,
  sinterstore: (random) => [keyOf(random), ...someKeys(random)],
  sunionstore: (random) => [keyOf(random), ...someKeys(random)],
  sdiffstore: (random) => [keyOf(random), ...someKeys(random)],
  sintercard: (random) => [...numberedKeys(random), ...mostly(random, "limit")],
  smove: (random) => [keyOf(random), keyOf(random), shared(random)],
  srandmember: (random) => [keyOf(random), ...(random.chance(0.7) ? [anyInteger(random)] : [])],
  sscan: (random) => [keyOf(random), anyCursor(random), ...scanOptions(random, SCAN_OPTIONS)],
  ...OTHERS,
});

const SCAN_OPTIONS = ["match", "count"];

export const severalSetsCommand = withinReason(setCommands);

function combinationOptions(random: RandomSource, keys: readonly string[]): string[] {
  const options: string[] = [];
  if (random.chance(0.4)) {
    const count = random.chance(0.95) ? keys.length - 1 : random.below(4);
    options.push(
      anyCase(random, "weights"),
      ...Array.from({ length: count }, () => anyScore(random)),
    );
  }
  if (random.chance(0.4)) {
    options.push(
      anyCase(random, "aggregate"),
      anyCase(random, random.pick(["sum", "min", "max", "min", "max", "mean"])),
    );
  }
  return options;
}

function combined(random: RandomSource, options = combinationOptions): string[] {
  const keys = numberedKeys(random);
  return [...keys, ...options(random, keys)];
}

const without = () => [];

const sortedSetCommands = fromFamily({
  zadd: (random) => [
    keyOf(random),
    ...several(random, shared).flatMap((member) => [anyScore(random), member]),
  ],
  zrem: (random) => [keyOf(random), ...several(random, shared)],
  sadd: (random) => ["e", shared(random)],
  zrange: (random) => [keyOf(random), "0", "-1", ...withScores(random)],
  zunion: (random) => [...combined(random), ...withScores(random)],
  zinter: (random) => [...combined(random), ...withScores(random)],
  zdiff: (random) => [...combined(random, without), ...withScores(random)],
  zunionstore: (random) => [keyOf(random), ...combined(random)],
  zinterstore: (random) => [keyOf(random), ...combined(random)],
  zdiffstore: (random) => [keyOf(random), ...combined(random, without)],
  zintercard: (random) => [...numberedKeys(random), ...mostly(random, "limit")],
  zrangestore: (random) => [keyOf(random), keyOf(random), ...zrangeOptions(random)],
  zmpop: (random) => [
    ...numberedKeys(random),
    anyCase(random, random.pick(["min", "max", "min", "max", "left"])),
    ...mostly(random, "count"),
  ],
  lmpop: (random) => [
    ...numberedKeys(random),
    anyCase(random, random.pick(["left", "right", "left", "right", "max"])),
    ...mostly(random, "count"),
  ],
  rpush: (random) => ["d", ...several(random)],
  zrandmember: (random) => [
    keyOf(random),
    ...(random.chance(0.7) ? [anyInteger(random), ...withScores(random)] : []),
  ],
  zscan: (random) => [keyOf(random), anyCursor(random), ...scanOptions(random, SCAN_OPTIONS)],
  ...OTHERS,
});

export const severalSortedSetsCommand = withinReason(sortedSetCommands);
