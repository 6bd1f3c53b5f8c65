/** Random commands on streams and their groups. */
import type { RandomSource } from "../../unit/store/random-source.ts";
import { anyElement, keyOf, OTHERS, several } from "./collection-commands.ts";
import { anyCase, anyInteger, type CommandSource, fromFamily } from "./command-source.ts";

/**
 * Returns a stream ID. IDs are small, so that many already exist, and never come from the clock.
 * Redis parses IDs as C strings, which end at a NUL and may have a sign, so such IDs are not
 * tested.
 */
function streamId(random: RandomSource): string {
  if (random.chance(0.04)) {
    return random.pick([
      "0-0",
      "0",
      "x",
      "",
      "1-x",
      "1-2-3",
      "18446744073709551615",
      "18446744073709551616",
      "-1",
    ]);
  }
  const ms = String(random.below(40));
  return random.chance(0.3) ? ms : `${ms}-${random.below(12)}`;
}

/** The state of a run: the time of the newest IDs, and commands that must come next. */
interface Run {
  ms: number;
  readonly next: string[][];
}
const runs = new WeakMap<RandomSource, Run>();
function runOf(random: RandomSource): Run {
  const run = runs.get(random) ?? { ms: 40, next: [] };
  runs.set(random, run);
  return run;
}

function newId(random: RandomSource): string {
  if (random.chance(0.2)) return streamId(random);
  const run = runOf(random);
  if (random.chance(0.5)) run.ms += random.below(2);
  return `${run.ms}-${random.chance(0.7) ? "*" : random.below(40)}`;
}

function knownId(random: RandomSource): string {
  if (random.chance(0.3)) return streamId(random);
  const ms = Math.max(0, runOf(random).ms - random.below(60));
  return random.chance(0.3) ? String(ms) : `${ms}-${random.below(12)}`;
}

function trimmed(random: RandomSource): string[] {
  const by = random.chance(0.5);
  return [
    anyCase(random, by ? "maxlen" : "minid"),
    ...(random.chance(0.2) ? ["="] : []),
    by ? (random.chance(0.1) ? anyInteger(random) : String(random.below(300))) : knownId(random),
    ...(random.chance(0.05) ? ["limit", anyInteger(random)] : []),
  ];
}

const bound = (random: RandomSource, all: string) =>
  random.chance(0.3) ? all : `${random.chance(0.2) ? "(" : ""}${knownId(random)}`;
const counted = (random: RandomSource) =>
  random.chance(0.3) ? [anyCase(random, "count"), anyInteger(random)] : [];

const xadd = (random: RandomSource) => [
  keyOf(random),
  ...(random.chance(0.1) ? [anyCase(random, "nomkstream")] : []),
  ...(random.chance(0.1) ? trimmed(random) : []),
  newId(random),
  ...several(random).flatMap((value) => [anyElement(random), value]),
  ...(random.chance(0.03) ? ["odd"] : []),
];

export const streamCommand: CommandSource = fromFamily(
  {
    xadd,
    Xadd: xadd,
    XADD: xadd,
    xAdd: xadd,
    xlen: (random) => [keyOf(random)],
    xdel: (random) => [keyOf(random), ...several(random, knownId)],
    xtrim: (random) => [keyOf(random), ...trimmed(random)],
    xrange: (random) => [keyOf(random), bound(random, "-"), bound(random, "+"), ...counted(random)],
    xrevrange: (random) => [
      keyOf(random),
      bound(random, "+"),
      bound(random, "-"),
      ...counted(random),
    ],
    ...OTHERS,
  },
  streamId,
);

const anyGroup = (random: RandomSource) => random.pick(["g", "g", "h", "h", "none"]);
const CONSUMERS = ["one", "two", "three", ""];
const anyConsumer = (random: RandomSource) => random.pick(CONSUMERS);
const anyOption = (random: RandomSource, option: string, ...values: string[]) =>
  random.chance(0.25) ? [anyCase(random, option), ...values] : [];
const someIds = (random: RandomSource) =>
  Array.from({ length: 1 + random.below(6) }, () => knownId(random));

const xreadgroup = (random: RandomSource) => {
  const keys = random.chance(0.8) ? [keyOf(random)] : [keyOf(random), keyOf(random)];
  return [
    ...["group", anyGroup(random), anyConsumer(random)],
    ...anyOption(random, "count", String(random.below(5))),
    ...anyOption(random, "noack"),
    "streams",
    ...keys,
    ...keys.map(() => (random.chance(0.7) ? ">" : random.chance(0.7) ? "0" : knownId(random))),
  ];
};

/**
 * Redis 7.0 creates a consumer only when it receives an entry, and later releases on every request.
 * All consumers are therefore created up front.
 */
export const streamGroupCommand: CommandSource = (random, now) => {
  const { next } = runOf(random);
  const command = next.shift() ?? anyGroupCommand(random, now);
  const [name, what, key, group, consumer] = command.map(String);
  const names = what === "create" ? CONSUMERS : what === "delconsumer" ? [consumer!] : [];
  if (/^xgroup$/i.test(name!)) {
    next.push(...names.map((each) => ["xgroup", "createconsumer", key!, group!, each]));
  }
  return command;
};

const anyGroupCommand: CommandSource = fromFamily(
  {
    xadd,
    Xadd: xadd,
    XADD: xadd,
    xdel: (random) => [keyOf(random), ...several(random, knownId)],
    xtrim: (random) => [keyOf(random), ...trimmed(random)],
    xread: (random) => [
      ...anyOption(random, "count", anyInteger(random)),
      "streams",
      keyOf(random),
      random.chance(0.2) ? "$" : knownId(random),
    ],
    // Stay above the deleted IDs, because only later releases refuse a lower ID.
    xsetid: (random) => [
      keyOf(random),
      random.chance(0.9) ? `${runOf(random).ms}-60` : "x",
      ...anyOption(random, "entriesadded", String(random.below(2000))),
      ...anyOption(random, "maxdeletedid", knownId(random)),
    ],
    xgroup: (random) => {
      const [key, group] = [keyOf(random), anyGroup(random)];
      const read = () => anyOption(random, "entriesread", String(random.below(30) - 2));
      const id = () => random.pick(["$", "0", "0", knownId(random)]);
      switch (random.below(12)) {
        case 0:
          return ["destroy", key, group];
        case 1:
          return ["createconsumer", key, group, anyConsumer(random)];
        case 2:
          return ["delconsumer", key, group, anyConsumer(random)];
        case 3:
          return ["setid", key, group, id(), ...read()];
        default:
          return ["create", key, group, id(), ...anyOption(random, "mkstream"), ...read()];
      }
    },
    xreadgroup,
    Xreadgroup: xreadgroup,
    XREADGROUP: xreadgroup,
    xack: (random) => [keyOf(random), anyGroup(random), ...someIds(random)],
    xpending: (random) => [
      keyOf(random),
      anyGroup(random),
      ...(random.chance(0.5)
        ? []
        : [
            ...anyOption(random, "idle", "0"),
            ...[bound(random, "-"), bound(random, "+"), String(random.below(9) - 1)],
            ...(random.chance(0.3) ? [anyConsumer(random)] : []),
          ]),
    ],
    xclaim: (random) => [
      ...[
        keyOf(random),
        anyGroup(random),
        anyConsumer(random),
        random.pick(["0", "0", "-1", "999999999"]),
      ],
      ...someIds(random),
      ...anyOption(random, "force"),
      ...anyOption(random, "justid"),
      ...anyOption(random, "retrycount", String(random.below(9))),
      ...anyOption(random, "lastid", knownId(random)),
      ...anyOption(random, "idle", "5"),
    ],
    xautoclaim: (random) => [
      ...[
        keyOf(random),
        anyGroup(random),
        anyConsumer(random),
        random.pick(["0", "0", "999999999"]),
      ],
      random.pick(["0", "-", knownId(random)]),
      ...anyOption(random, "count", String(random.below(6))),
      ...anyOption(random, "justid"),
    ],
    xinfo: (random) => {
      const key = keyOf(random);
      const count = anyOption(random, "count", String(random.below(5)));
      return random.pick([
        ["groups", key],
        ["consumers", key, anyGroup(random)],
        ["stream", key],
        ["stream", key, "full", ...count],
      ]);
    },
    ...OTHERS,
  },
  streamId,
);
