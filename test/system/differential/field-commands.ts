/** Random commands for hash field expiry. They use only times in the far future or in the past. */
import type { RandomSource } from "../../unit/store/random-source.ts";
import { anyCase, type CommandSource, fromFamily } from "./command-source.ts";

/**
 * Returns a distant time in seconds. Times must not repeat, because the clocks of the two sides
 * differ.
 */
const far = (random: RandomSource) => 100_000 + random.below(1_000_000);
/** Invalid and special time values. */
const TIMES = ["0", "-1", "x", "", "1.5", "9223372036854775807", "9223372036854776", "-0"];

const hashKey = (random: RandomSource): string =>
  random.chance(0.95) ? random.pick(["a", "b", "{h}"]) : "c";

function anyField(random: RandomSource): string {
  if (random.chance(0.8)) return random.pick(["f", "g", "h", "i", "", "1"]);
  return `${random.chance(0.1) ? "long".repeat(150) : "f:"}${random.below(600)}`;
}

/** Returns FIELDS, a count, and that many fields, each followed by `more`. */
function fields(random: RandomSource, more: () => string[] = () => []): string[] {
  const count = 1 + random.below(3);
  const words = Array.from({ length: count }, () => [anyField(random), ...more()]).flat();
  const told = random.chance(0.96) ? String(count) : random.pick(["0", "-1", "x", "7"]);
  return [anyCase(random, random.chance(0.98) ? "fields" : "field"), told, ...words];
}

const relative = (random: RandomSource, unit: number): string =>
  random.chance(0.9) ? String((far(random) * 1000) / unit) : random.pick(TIMES);
const absolute = (random: RandomSource, now: number, unit: number): string =>
  random.chance(0.9)
    ? String(Math.floor((now + far(random) * 1000) / unit))
    : random.pick(["1", ...TIMES]);

function conditions(random: RandomSource): string[] {
  if (random.chance(0.5)) return [];
  const words = random.chance(0.9) ? [random.pick(CONDITIONS)] : ["xx", random.pick(CONDITIONS)];
  return words.map((word) => anyCase(random, word));
}
const CONDITIONS = ["nx", "xx", "gt", "lt", "foo"];

/** Returns an expiry option such as EX, or one of `others`. */
function expiry(random: RandomSource, now: number, others: readonly string[]): string[] {
  switch (random.below(8)) {
    case 0:
      return ["ex", relative(random, 1000)];
    case 1:
      return [anyCase(random, "px"), relative(random, 1)];
    case 2:
      return ["exat", absolute(random, now, 1000)];
    case 3:
      return ["pxat", absolute(random, now, 1)];
    case 4:
      return [anyCase(random, random.pick(others))];
    case 5:
      return random.chance(0.2) ? ["ex", "100000", random.pick(others)] : [];
    default:
      return [];
  }
}

export const fieldCommand: CommandSource = fromFamily({
  hexpire: (random) => [
    hashKey(random),
    relative(random, 1000),
    ...conditions(random),
    ...fields(random),
  ],
  hpexpire: (random) => [
    hashKey(random),
    relative(random, 1),
    ...conditions(random),
    ...fields(random),
  ],
  hexpireat: (random, now) => [
    ...[hashKey(random), absolute(random, now, 1000)],
    ...[...conditions(random), ...fields(random)],
  ],
  hpexpireat: (random, now) => [
    ...[hashKey(random), absolute(random, now, 1)],
    ...[...conditions(random), ...fields(random)],
  ],
  httl: (random) => [hashKey(random), ...fields(random)],
  hpttl: (random) => [hashKey(random), ...fields(random)],
  hexpiretime: (random) => [hashKey(random), ...fields(random)],
  hpexpiretime: (random) => [hashKey(random), ...fields(random)],
  hpersist: (random) => [hashKey(random), ...fields(random)],
  hgetex: (random, now) => [
    hashKey(random),
    ...expiry(random, now, ["persist"]),
    ...fields(random),
  ],
  hgetdel: (random) => [hashKey(random), ...fields(random)],
  hsetex: (random, now) => [
    hashKey(random),
    ...(random.chance(0.2) ? [random.pick(["nx", "xx"])] : []),
    ...(random.chance(0.2) ? [random.pick(["fnx", "fxx", "FXX"])] : []),
    ...expiry(random, now, ["keepttl"]),
    ...fields(random, () => [String(random.below(100))]),
  ],
  // Commands that create data for the others.
  hset: (random) => [
    hashKey(random),
    anyField(random),
    String(random.below(100)),
    anyField(random),
    "v",
  ],
  hincrby: (random) => [hashKey(random), anyField(random), "1"],
  hincrbyfloat: (random) => [hashKey(random), anyField(random), "1.5"],
  hdel: (random) => [hashKey(random), anyField(random)],
  hlen: (random) => [hashKey(random)],
  hgetall: (random) => [hashKey(random)],
  copy: (random) => [hashKey(random), hashKey(random), "replace"],
  rename: (random) => [hashKey(random), hashKey(random)],
  set: (random) => ["c", String(random.below(3))],
  del: (random) => [random.chance(0.3) ? hashKey(random) : "c"],
  object: (random) => ["encoding", hashKey(random)],
  expire: (random) => [hashKey(random), "100000"],
});
