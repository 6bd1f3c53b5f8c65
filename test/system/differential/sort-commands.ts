/** Random SORT commands, and the data that they sort. */
import type { RandomSource } from "../../unit/store/random-source.ts";
import { anyCase, anyInteger, anyKey, type CommandSource, fromFamily } from "./command-source.ts";

const keyOf = (random: RandomSource): string => random.pick(["a", "a", "b", "b", "c", "d"]);

/** Avoids texts that contain a NUL, for which Redis has no defined order. */
const anyNumber = (random: RandomSource) => anyInteger(random).replace("\0", "0");
/** Some elements are numbers, and some keys end with these elements. */
const ELEMENTS = ["1", "2", "3", "10", "-4", "2.5", "1e2", "", "x", "y", "zz", "7"];
const anyElement = (random: RandomSource): string =>
  random.chance(0.9) ? random.pick(ELEMENTS.slice(0, 7)) : random.pick(ELEMENTS);

const several = (random: RandomSource): string[] =>
  Array.from({ length: 1 + random.below(5) }, () => anyElement(random));

const BY = ["w:*", "h:*->f", "h:*->", "nosort", "*", "a*", "h:*->missing", "w:*", "h:*->f"];
const GETS = [...BY, "#", "#"];

/** A set has no defined order, so it must always be sorted. */
function sorted(random: RandomSource): string[] {
  const key = keyOf(random);
  return [key, ...options(random, key === "d" ? BY.filter((by) => by.includes("*")) : BY)];
}

function options(random: RandomSource, patterns: readonly string[]): string[] {
  const words: string[] = [];
  if (random.chance(0.4)) words.push(anyCase(random, "by"), random.pick(patterns));
  if (random.chance(0.4)) {
    const isPlain = random.chance(0.8);
    const any = () => (isPlain ? String(random.below(8) - 1) : anyInteger(random));
    words.push(anyCase(random, "limit"), any(), any());
  }
  for (let left = random.below(3); left > 0; left--) {
    words.push(anyCase(random, "get"), random.pick(GETS));
  }
  if (random.chance(0.4)) words.push(anyCase(random, random.pick(["asc", "desc"])));
  // Equal values from other keys have no defined order.
  if (random.chance(0.6) && !words.some((word) => word.includes("*"))) {
    words.push(anyCase(random, "alpha"));
  }
  if (random.chance(0.02)) words.push("descending");
  return words;
}

export const sortCommand: CommandSource = fromFamily(
  {
    rpush: (random) => [keyOf(random), ...several(random)],
    sadd: (random) => ["d", ...several(random)],
    zadd: (random) => [keyOf(random), String(random.below(5)), anyElement(random)],
    del: (random) => [anyKey(random)],
    set: (random) => [`w:${anyElement(random)}`, anyElement(random)],
    hset: (random) => [`h:${anyElement(random)}`, "f", anyElement(random)],
    sort: (random) => [
      ...sorted(random),
      ...(random.chance(0.4) ? [anyCase(random, "store"), keyOf(random)] : []),
    ],
    sort_ro: (random) => [
      ...sorted(random),
      ...(random.chance(0.1) ? ["store", keyOf(random)] : []),
    ],
    lrange: (random) => [keyOf(random), "0", "-1"],
  },
  anyNumber,
);
