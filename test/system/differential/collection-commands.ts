/** Random commands on lists, sets and sorted sets, for nodes that have them. */
import type { RandomSource } from "../../unit/store/random-source.ts";
import {
  anyCase,
  anyInteger,
  anyKey,
  anyValue,
  type CommandSource,
  fromFamily,
  letters,
} from "./command-source.ts";

/** Usually returns a key that only ever holds this type. */
export function keyOf(random: RandomSource): string {
  return random.chance(0.85) ? random.pick(["a", "b"]) : anyKey(random);
}

export function anyElement(random: RandomSource): string {
  if (random.chance(0.6)) return random.pick(["one", "two", "three", "", "1", "-7", "\0\xff"]);
  if (random.chance(0.9)) return `e:${random.below(600)}`;
  return letters(random, random.pick([63, 64, 65, 300, 600, 3000]), 256);
}

export function several(random: RandomSource, one = anyElement): string[] {
  const count = random.chance(0.03) ? random.pick([50, 127, 128, 129, 520]) : 1 + random.below(4);
  return Array.from({ length: count }, () => one(random));
}

const anyEnd = (random: RandomSource) =>
  anyCase(random, random.pick(["left", "right", "left", "right", "middle"]));

export const OTHERS = {
  set: (random: RandomSource) => [random.pick(["c", "d"]), anyValue(random)],
  del: (random: RandomSource) => [anyKey(random)],
  copy: (random: RandomSource) => [keyOf(random), keyOf(random), "replace"],
  rename: (random: RandomSource) => [keyOf(random), keyOf(random)],
  type: (random: RandomSource) => [keyOf(random)],
  expire: (random: RandomSource) => [keyOf(random), "100000"],
};

export const listCommand: CommandSource = fromFamily({
  lpush: (random) => [keyOf(random), ...several(random)],
  rpush: (random) => [keyOf(random), ...several(random)],
  lpushx: (random) => [keyOf(random), ...several(random)],
  rpushx: (random) => [keyOf(random), ...several(random)],
  lpop: (random) => [keyOf(random), ...(random.chance(0.4) ? [anyInteger(random)] : [])],
  rpop: (random) => [keyOf(random), ...(random.chance(0.4) ? [anyInteger(random)] : [])],
  llen: (random) => [keyOf(random)],
  lindex: (random) => [keyOf(random), anyInteger(random)],
  lset: (random) => [keyOf(random), anyInteger(random), anyElement(random)],
  lrange: (random) => [keyOf(random), anyInteger(random), anyInteger(random)],
  ltrim: (random) =>
    random.chance(0.5)
      ? [keyOf(random), "0", "-2"]
      : [keyOf(random), anyInteger(random), anyInteger(random)],
  lrem: (random) => [keyOf(random), anyInteger(random), anyElement(random)],
  linsert: (random) => [
    keyOf(random),
    anyCase(random, random.pick(["before", "after", "before", "after", "at"])),
    anyElement(random),
    anyElement(random),
  ],
  lpos: (random) => [
    keyOf(random),
    anyElement(random),
    ...["rank", "count", "maxlen"]
      .filter(() => random.chance(0.3))
      .flatMap((option) => [anyCase(random, option), String(random.below(12) - 4)]),
  ],
  lmove: (random) => [keyOf(random), keyOf(random), anyEnd(random), anyEnd(random)],
  rpoplpush: (random) => [keyOf(random), keyOf(random)],
  ...OTHERS,
});

export const setCommand: CommandSource = fromFamily({
  sadd: (random) => [keyOf(random), ...several(random)],
  srem: (random) => [keyOf(random), ...several(random)],
  sismember: (random) => [keyOf(random), anyElement(random)],
  smismember: (random) => [keyOf(random), ...several(random)],
  scard: (random) => [keyOf(random)],
  smembers: (random) => [keyOf(random)],
  ...OTHERS,
});

/** Scores that all Redis releases format the same way. */
const SCORES = [
  ...["0", "-0", "1", "2", "3", "-1", "0.5", "-2.25", "1e3", "3e10", "inf", "-inf", "+inf"],
  ...["9007199254740993", "123456789012", "-5e-1", "0x10", ".5", "5.", "1e20"],
  ...["", "nan", "x", " 1", "1 ", "1e400", "infinity", "--1"],
];
export const anyScore = (random: RandomSource): string =>
  random.chance(0.6) ? String(random.below(20) / 4) : random.pick(SCORES);
const anyBound = (random: RandomSource): string =>
  (random.chance(0.3) ? "(" : "") + anyScore(random);
const anyName = (random: RandomSource): string =>
  random.chance(0.2)
    ? random.pick(["-", "+", "", "x", "(", "["])
    : random.pick(["[", "("]) + anyElement(random);

const limit = (random: RandomSource): string[] =>
  random.chance(0.3) ? [anyCase(random, "limit"), anyInteger(random), anyInteger(random)] : [];
export const withScores = (random: RandomSource): string[] =>
  random.chance(0.4) ? [anyCase(random, "withscores")] : [];

export function zrangeOptions(random: RandomSource): string[] {
  const isByScore = random.chance(0.4);
  const bound = isByScore ? anyBound : anyInteger;
  return [
    bound(random),
    bound(random),
    ...(isByScore ? [anyCase(random, "byscore")] : []),
    ...(random.chance(0.4) ? [anyCase(random, "rev")] : []),
    ...(isByScore || random.chance(0.1) ? limit(random) : []),
    ...withScores(random),
  ];
}

const ZADD_OPTIONS = ["nx", "xx", "gt", "lt", "ch", "incr"];

export const sortedSetCommand: CommandSource = fromFamily({
  zadd: (random) => [
    keyOf(random),
    ...ZADD_OPTIONS.filter(() => random.chance(0.1)).map((option) => anyCase(random, option)),
    ...several(random, (one) => anyElement(one)).flatMap((member) => [anyScore(random), member]),
  ],
  zincrby: (random) => [keyOf(random), anyScore(random), anyElement(random)],
  zrem: (random) => [keyOf(random), ...several(random)],
  zcard: (random) => [keyOf(random)],
  zscore: (random) => [keyOf(random), anyElement(random)],
  zmscore: (random) => [keyOf(random), ...several(random)],
  zrank: (random) => [keyOf(random), anyElement(random)],
  zrevrank: (random) => [keyOf(random), anyElement(random)],
  zrange: (random) => [keyOf(random), ...zrangeOptions(random)],
  zrevrange: (random) => [
    keyOf(random),
    anyInteger(random),
    anyInteger(random),
    ...withScores(random),
  ],
  zrangebyscore: (random) => [
    keyOf(random),
    anyBound(random),
    anyBound(random),
    ...withScores(random),
    ...limit(random),
  ],
  zrevrangebyscore: (random) => [
    keyOf(random),
    anyBound(random),
    anyBound(random),
    ...withScores(random),
    ...limit(random),
  ],
  zcount: (random) => [keyOf(random), anyBound(random), anyBound(random)],
  zremrangebyrank: (random) => [keyOf(random), anyInteger(random), anyInteger(random)],
  zremrangebyscore: (random) => [keyOf(random), anyBound(random), anyBound(random)],
  zpopmin: (random) => [keyOf(random), ...(random.chance(0.4) ? [anyInteger(random)] : [])],
  zpopmax: (random) => [keyOf(random), ...(random.chance(0.4) ? [anyInteger(random)] : [])],
  ...OTHERS,
});

/** Gives all members the same score, so that they are in lexicographic order. */
export const sortedNamesCommand: CommandSource = fromFamily({
  zadd: (random) => [keyOf(random), ...several(random).flatMap((member) => ["0", member])],
  zrem: (random) => [keyOf(random), ...several(random)],
  zrangebylex: (random) => [keyOf(random), anyName(random), anyName(random), ...limit(random)],
  zrevrangebylex: (random) => [keyOf(random), anyName(random), anyName(random), ...limit(random)],
  zlexcount: (random) => [keyOf(random), anyName(random), anyName(random)],
  zrangestore: (random) => [
    keyOf(random),
    keyOf(random),
    anyName(random),
    anyName(random),
    anyCase(random, "bylex"),
    ...limit(random),
  ],
  zremrangebylex: (random) => [keyOf(random), anyName(random), anyName(random)],
  zrange: (random) => [
    keyOf(random),
    anyName(random),
    anyName(random),
    anyCase(random, "bylex"),
    ...(random.chance(0.4) ? [anyCase(random, "rev")] : []),
    ...limit(random),
    ...(random.chance(0.1) ? withScores(random) : []),
  ],
  zrank: (random) => [keyOf(random), anyElement(random)],
});
