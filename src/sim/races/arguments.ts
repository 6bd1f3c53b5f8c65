/**
 * The initial contents of the keys in a race, and argument values that fit them. The values come from
 * small pools, so that two commands often use the same field, member or element.
 */
import type { Argument } from "../../commands/syntax.ts";
import { START_MS } from "../process.ts";
import type { Random } from "../random.ts";
import { type CommandForm, isKey } from "./command-forms.ts";
import type { Words } from "./connection.ts";

/** What one of the two clients of a race knows when it chooses its arguments. */
export interface Side {
  readonly index: 0 | 1;
  /** Two keys of one replica set, in the order in which this client names them. */
  readonly keys: readonly [string, string];
  readonly random: Random;
  /** Values that a node has returned, such as digests and dumps, by the name of their argument. */
  readonly known: Readonly<Record<string, string>>;
}

/** Expiry times are multiples of this, so that they can be compared despite clock skew. In ms. */
export const EXPIRY_STEP_MS = 100_000_000;
/** The time to live of initial keys. Each client sets a shorter or a longer one. */
const INITIAL_TTL_MS = String(5 * EXPIRY_STEP_MS);

export const SCRIPT = `local old = redis.call('GET', KEYS[1])
redis.call('SET', KEYS[#KEYS], (old or '') .. '7') return old`;
export const LIBRARY = `#!lua name=races\nredis.register_function('extend', function(KEYS) ${SCRIPT} end)`;

const string = (key: string): Words[] => [["SET", key, "1"]];

/** The commands that create a key for each group of commands. */
const CONTENTS: Readonly<Record<string, (key: string, random: Random) => Words[]>> = {
  string,
  bitmap: string,
  scripting: string,
  hash: (key, random) => [
    ["HSET", key, "1", "1", ...random.pick([[], ["2", "2"]])],
    ...(random.chance(0.3) ? [["HPEXPIRE", key, INITIAL_TTL_MS, "FIELDS", "1", "1"]] : []),
  ],
  list: (key, random) => [["RPUSH", key, ...random.pick([["1"], ["2", "1", "3"]])]],
  set: (key, random) => [["SADD", key, ...random.pick([["1"], ["1", "2"]])]],
  "sorted-set": (key, random) => [["ZADD", key, "1", "1", ...random.pick([[], ["1", "2"]])]],
  geo: (key) => [["GEOADD", key, "1", "1", "1", "2", "2", "2"]],
  hyperloglog: (key, random) => [["PFADD", key, random.pick(["1", "4"])]],
  json: (key) => [["JSON.SET", key, "$", '{"list":[1,2,3],"number":3,"text":"a","flag":true}']],
  search: (key) => [["FT.SUGADD", key, "s1", "1"]],
  stream: (key) => [
    ["XADD", key, "1-1", "1", "1"],
    ["XADD", key, "2-1", "2", "2"],
    ["XGROUP", "CREATE", key, "g1", "0"],
    ["XREADGROUP", "GROUP", "g1", "1", "COUNT", "1", "STREAMS", key, ">"],
  ],
  // With a capacity of 1, the next item makes the filter grow.
  bf: (key, random) => [["BF.INSERT", key, "CAPACITY", random.pick(["1", "100"]), "ITEMS", "1"]],
};

/** The groups of commands that work on one type. The other commands work on any type. */
export const TYPED_GROUPS: readonly string[] = Object.keys(CONTENTS);

/** Returns the commands that create a key for a group. Some keys expire, and some stay missing. */
export function initialContents(group: string, key: string, random: Random): Words[] {
  if (random.chance(0.25)) return [];
  const expiry = random.chance(0.4) ? [["PEXPIRE", key, INITIAL_TTL_MS]] : [];
  return [...CONTENTS[group]!(key, random), ...expiry];
}

/** Values by argument name. A command or a group before the name restricts an entry. */
const VALUES: Readonly<Record<string, Words>> = {
  script: [SCRIPT],
  function: ["extend"],
  timeout: ["0.02"],
  "XREADGROUP milliseconds": ["20"],
  ttl: ["0"],
  db: ["1"],
  "destination-db": ["1"],
  numfields: ["1"],
  numids: ["1"],
  encoding: ["u8"],
  "SETBIT value": ["0", "1"],
  "PFDEBUG subcommand": ["TODENSE"],
  pattern: ["#"],
  index: ["0", "-1"],
  start: ["0", "1"],
  stop: ["0", "1"],
  min: ["0", "1"],
  "ZREMRANGEBYLEX min": ["-"],
  "ZREMRANGEBYLEX max": ["[1", "+"],
  radius: ["500000"],
  width: ["500000"],
  height: ["500000"],
  "num-vertices": ["3"],
  path: ["$", "$.*", "$.*"],
  "JSON.STRAPPEND value": ['"b"', '"c"'],
  "search string": ["s1", "s2"],
  "bf error": ["0.001"],
  "bf error_rate": ["0.01", "0.001"],
  "bf iterator": ["1"],
  group: ["g1"],
  groupname: ["g1", "g1", "g2"],
  id: ["1-1", "2-1"],
  "XADD id": ["3-1", "4-1"],
  "XREADGROUP id": [">"],
  "last-id": ["3-1", "4-1"],
  "min-idle-time": ["0"],
};
/** The values of all other arguments, such as the items of Bloom filters. */
export const ITEMS: Words = ["1", "2", "3"];
const OTHER_VALUES = ["1", ...ITEMS];

/** Chooses the values of a form, and returns the complete command. */
export function wordsOf(form: CommandForm, side: Side): Words {
  let keys = 0;
  const words = form.slots.map((slot, at) => {
    if (typeof slot === "string") return slot;
    if (isKey(slot)) return side.keys[Math.min(keys++, 1)]!;
    if (slot.name === "numkeys") return String(form.slots.slice(at).filter(isKey).length);
    return chooseValue(form, slot, side);
  });
  return [...form.name.split(" "), ...words];
}

/** Returns a time to live in ms that differs from the initial one and from the other client's. */
export function ttlMs({ index, random }: Side): number {
  return (random.pick([2, 7]) + index) * EXPIRY_STEP_MS;
}

function chooseValue(form: CommandForm, { name, type }: Argument, side: Side): string {
  const { random, known } = side;
  const pool = VALUES[`${form.name} ${name}`] ?? VALUES[`${form.group} ${name}`] ?? VALUES[name];
  if (pool !== undefined) return random.pick(pool);
  if (!name.endsWith("seconds")) return known[name] ?? random.pick(OTHER_VALUES);
  // An expiry time in the past deletes the key.
  if (type === "unix-time" && random.chance(0.2)) return "1";
  const ms = ttlMs(side) + (type === "unix-time" ? START_MS : 0);
  return String(name.endsWith("milliseconds") ? ms : ms / 1000);
}
