/** Random commands on geo indexes and HyperLogLogs. */
import type { RandomSource } from "../../unit/store/random-source.ts";
import { anyCase, anyInteger, type CommandSource, fromFamily } from "./command-source.ts";

const keyOf = (random: RandomSource): string => random.pick(["a", "a", "a", "b", "b", "c", "{h}"]);

// ---- Geo positions ----

const anyMember = (random: RandomSource): string => `m:${random.below(60)}`;

/**
 * Returns a position and a member. No two members are equally far from any point, because their
 * order would be unspecified. Mirrored edge positions therefore share a name.
 */
function anyPlacedMember(random: RandomSource): string[] {
  const place = anyPlace(random);
  const edge = EDGES.indexOf(place);
  return [...place, edge < 0 ? `m:${random.below(57)}` : `m:${57 + (edge >> 1)}`];
}

/** Returns a position, usually near one point so that searches find results. */
function anyPlace(random: RandomSource): readonly string[] {
  if (random.chance(0.06)) return random.pick(EDGES);
  const far = random.chance(0.3);
  const part = () => random.below(1_000_000) / 1_000_000;
  const longitude = far ? part() * 360 - 180 : 13.36 + part();
  const latitude = far ? part() * 170 - 85 : 38.11 + part();
  return [longitude.toFixed(6), latitude.toFixed(6)];
}

/** Edge positions in mirrored pairs. Those after the fifth are invalid. */
const EDGES: readonly (readonly string[])[] = [
  ["180", "85.05112878"],
  ["-180", "-85.05112878"],
  ["180", "0"],
  ["-180", "0"],
  ["0", "0"],
  ["181", "0"],
  ["0", "86"],
  ["x", "0"],
  ["0", ""],
  ["1e300", "0"],
  ["inf", "1"],
  ["nan", "0"],
];

const anyUnit = (random: RandomSource): string =>
  anyCase(random, random.chance(0.97) ? random.pick(["m", "km", "ft", "mi"]) : "yd");

const anyLength = (random: RandomSource): string =>
  random.chance(0.95)
    ? String(
        random.pick([0, 1, 5, 50, 300, 2000, 20_000, 100_000, 5_000_000]) + random.below(9) / 8,
      )
    : random.pick(["-1", "x", "", "1e400"]);

function options(random: RandomSource, words: readonly string[]): string[] {
  const chosen = words.filter(() => random.chance(0.25)).map((word) => anyCase(random, word));
  // Always sort, because unsorted results have no defined order and COUNT would pick arbitrary
  // ones.
  chosen.push(anyCase(random, random.pick(["asc", "desc"])));
  if (random.chance(0.2)) chosen.push(anyCase(random, "count"), anyInteger(random));
  if (random.chance(0.03)) chosen.push(random.pick(["any", "nearest", "count"]));
  return chosen;
}

const WITH = ["withdist", "withhash", "withcoord"];

function shape(random: RandomSource): string[] {
  const from = random.chance(0.5)
    ? [anyCase(random, "frommember"), anyMember(random)]
    : [anyCase(random, "fromlonlat"), ...anyPlace(random)];
  const by = random.chance(0.5)
    ? [anyCase(random, "byradius"), anyLength(random), anyUnit(random)]
    : [anyCase(random, "bybox"), anyLength(random), anyLength(random), anyUnit(random)];
  const both = random.chance(0.5) ? [...from, ...by] : [...by, ...from];
  return random.chance(0.03) ? both.slice(2) : both;
}

const stored = (random: RandomSource): string[] =>
  random.chance(0.3) ? [anyCase(random, random.pick(["store", "storedist"])), "c"] : [];

export const placeCommand: CommandSource = fromFamily({
  geoadd: (random) => [
    keyOf(random),
    ...["nx", "xx", "ch"].filter(() => random.chance(0.1)).map((word) => anyCase(random, word)),
    ...Array.from({ length: 1 + random.below(9) }, () => anyPlacedMember(random)).flat(),
  ],
  zadd: (random) => [
    "b",
    random.pick(["1", "2.5", "-1", "4503599627370495", "1e17"]),
    anyMember(random),
  ],
  set: () => ["d", "x"],
  geopos: (random) => [keyOf(random), anyMember(random), anyMember(random)],
  geohash: (random) => [keyOf(random), anyMember(random), anyMember(random)],
  geodist: (random) => [
    random.pick(["a", "a", "b", "d"]),
    anyMember(random),
    anyMember(random),
    ...(random.chance(0.5) ? [anyUnit(random)] : []),
  ],
  geosearch: (random) => ["a", ...shape(random), ...options(random, WITH)],
  geosearchstore: (random) => [
    "c",
    random.pick(["a", "a", "missing", "d"]),
    ...shape(random),
    ...options(random, ["storedist"]),
  ],
  georadius: (random) => [
    "a",
    ...anyPlace(random),
    anyLength(random),
    anyUnit(random),
    ...options(random, random.chance(0.5) ? WITH : []),
    ...stored(random),
  ],
  georadiusbymember: (random) => [
    random.pick(["a", "a", "a", "missing"]),
    anyMember(random),
    anyLength(random),
    anyUnit(random),
    ...options(random, random.chance(0.5) ? WITH : []),
    ...stored(random),
  ],
  georadius_ro: (random) => ["a", ...anyPlace(random), anyLength(random), anyUnit(random)],
  zrange: (random) => [random.pick(["b", "c"]), "0", "-1", "withscores"],
});

// ---- HyperLogLogs ----

/** Returns a few elements, or enough to make the encoding dense. */
function elements(random: RandomSource): string[] {
  const count = random.chance(0.1) ? 400 : random.below(5);
  return Array.from({ length: count }, () =>
    random.chance(0.5)
      ? `e:${random.below(1_000_000)}`
      : random.pick(["", "a", "bc", "x".repeat(30)]),
  );
}

const anySketch = (random: RandomSource) => (random.chance(0.1) ? "d" : keyOf(random));

export const hyperLogLogCommand: CommandSource = fromFamily({
  pfadd: (random) => [keyOf(random), ...elements(random)],
  pfcount: (random) => Array.from({ length: 1 + random.below(3) }, () => anySketch(random)),
  pfmerge: (random) => [
    keyOf(random),
    ...Array.from({ length: random.below(3) }, () => anySketch(random)),
  ],
  get: (random) => [keyOf(random)],
  strlen: (random) => [keyOf(random)],
  expire: (random) => [keyOf(random), "10000"],
  // Corrupt only the header, because corrupt registers can make redis-server read forever.
  setrange: (random) => [
    "d",
    String(random.below(8)),
    random.pick(["\0", "HYLL", "\x80", "\x7f\xff"]),
  ],
  copy: (random) => ["d", keyOf(random), "replace"],
  del: (random) => [random.chance(0.3) ? keyOf(random) : "d"],
});
