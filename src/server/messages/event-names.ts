/**
 * Maps commands to their keyspace notification events. Each event is written as its class letter
 * followed by its Redis name, so "gdel" is the event "del" of class "g".
 */

/**
 * Returns a command's events for the key at `position` among its keys. `words` holds the command
 * with its options in lower case. `now` is in ms since the epoch. `hadExpiry` is set only for
 * INCREX, if its key had an expiry before the command.
 */
export type EventsOf = (
  words: readonly string[],
  position: number,
  now: number,
  hadExpiry?: boolean,
) => readonly string[];

/**
 * Commands that send only "del", and not their usual event, if the key no longer exists afterwards.
 */
export const ONLY_GONE: ReadonlySet<string> = new Set([
  "bitop",
  "expire",
  "expireat",
  "geosearchstore",
  "georadius",
  "georadiusbymember",
  "getex",
  "increx",
  "pexpire",
  "pexpireat",
  "restore",
  "sdiffstore",
  "sinterstore",
  "sort",
  "sunionstore",
  "zdiffstore",
  "zinterstore",
  "zrangestore",
  "zunionstore",
]);
/** Events that already imply that the key is gone, so that no "del" follows. */
export const SAYS_GONE: ReadonlySet<string> = new Set([
  "gdel",
  "grename_from",
  "gmove_from",
  "djson.del",
]);

const EXPIRES = ["ex", "px", "exat", "pxat"];
const hasExpiry = (words: readonly string[]): boolean =>
  words.slice(2).some((word) => EXPIRES.includes(word));

/** Returns the end of a list or sorted set that a command's options select. */
const side = (words: readonly string[], names: readonly string[]): string =>
  words.find((word, at) => at > 1 && names.includes(word)) ?? names[0]!;
const listSide = (word: string | undefined): string => (word === "right" ? "r" : "l");

/**
 * Events by command name. Commas separate the events of one key, and spaces separate keys. The last
 * entry applies to all remaining keys, and "-" means no event.
 */
const FIXED: Readonly<Record<string, string>> = {
  append: "$append",
  "bf.add": "dbf.add",
  "bf.insert": "dbf.insert",
  "bf.loadchunk": "dbf.loadchunk",
  "bf.madd": "dbf.madd",
  "bf.reserve": "dbf.reserve",
  bitfield: "$setbit",
  bitop: "$set",
  copy: "- gcopy_to",
  decr: "$incrby",
  decrby: "$incrby",
  del: "gdel",
  delex: "gdel",
  delifeq: "gdel",
  expire: "gexpire",
  expireat: "gexpire",
  geoadd: "zzadd",
  georadius: "- zgeoradiusstore",
  georadiusbymember: "- zgeoradiusstore",
  geosearchstore: "zgeosearchstore",
  getdel: "gdel",
  getset: "$set",
  hdel: "hhdel",
  hgetdel: "hhdel",
  hincrby: "hhincrby",
  hincrbyfloat: "hhincrbyfloat",
  hmset: "hhset",
  hpersist: "hhpersist",
  hset: "hhset",
  hsetnx: "hhset",
  incr: "$incrby",
  incrby: "$incrby",
  incrbyfloat: "$incrbyfloat",
  "json.arrappend": "djson.arrappend",
  "json.arrinsert": "djson.arrinsert",
  "json.arrpop": "djson.arrpop",
  "json.arrtrim": "djson.arrtrim",
  "json.clear": "djson.clear",
  "json.del": "djson.del",
  "json.forget": "djson.del",
  "json.merge": "djson.merge",
  "json.mset": "djson.mset",
  "json.numincrby": "djson.numincrby",
  "json.nummultby": "djson.nummultby",
  "json.set": "djson.set",
  "json.strappend": "djson.strappend",
  "json.toggle": "djson.toggle",
  linsert: "llinsert",
  lpop: "llpop",
  blpop: "llpop",
  lpush: "llpush",
  lpushx: "llpush",
  lrem: "llrem",
  lset: "llset",
  ltrim: "lltrim",
  move: "gmove_from gmove_to",
  mset: "$set",
  msetnx: "$set",
  persist: "gpersist",
  pexpire: "gexpire",
  pexpireat: "gexpire",
  pfadd: "$pfadd",
  pfmerge: "$pfadd",
  psetex: "$set,gexpire",
  rename: "grename_from grename_to",
  renamenx: "grename_from grename_to",
  restore: "grestore",
  rpop: "lrpop",
  brpop: "lrpop",
  rpoplpush: "lrpop llpush",
  brpoplpush: "lrpop llpush",
  rpush: "lrpush",
  rpushx: "lrpush",
  sadd: "ssadd",
  sdiffstore: "ssdiffstore",
  setbit: "$setbit",
  setex: "$set,gexpire",
  setnx: "$set",
  setrange: "$setrange",
  sinterstore: "ssinterstore",
  smove: "ssrem ssadd",
  sort: "- lsortstore",
  spop: "sspop",
  srem: "ssrem",
  sunionstore: "ssunionstore",
  unlink: "gdel",
  xackdel: "txdel",
  xadd: "txadd",
  xdel: "txdel",
  xdelex: "txdel",
  xsetid: "txsetid",
  xtrim: "txtrim",
  "xgroup|create": "txgroup-create",
  "xgroup|createconsumer": "txgroup-createconsumer",
  "xgroup|delconsumer": "txgroup-delconsumer",
  "xgroup|destroy": "txgroup-destroy",
  "xgroup|setid": "txgroup-setid",
  zdiffstore: "zzdiffstore",
  zincrby: "zzincr",
  zinterstore: "zzinterstore",
  zpopmax: "zzpopmax",
  bzpopmax: "zzpopmax",
  zpopmin: "zzpopmin",
  bzpopmin: "zzpopmin",
  zrangestore: "zzrangestore",
  zrem: "zzrem",
  zremrangebylex: "zzremrangebylex",
  zremrangebyrank: "zzremrangebyrank",
  zremrangebyscore: "zzremrangebyscore",
  zunionstore: "zzunionstore",
};

const lmove: EventsOf = (words, position) =>
  position === 0 ? [`l${listSide(words[3])}pop`] : [`l${listSide(words[4])}push`];
const lmpop: EventsOf = (words) => [`l${listSide(side(words, ["left", "right"]))}pop`];
const zmpop: EventsOf = (words) => [`zzpop${side(words, ["min", "max"])}`];

/** Returns true if an expiry is not in the future. `unit` is one of EXPIRES. */
function isOver(unit: string, time: string | undefined, now: number): boolean {
  // A word that is too long for an option is empty here, and stands for a time far in the future.
  const ms = (time ? Number(time) : Number.POSITIVE_INFINITY) * (unit.startsWith("e") ? 1000 : 1);
  return ms <= (unit.endsWith("at") ? now : 0);
}

const hexpire =
  (unit: string): EventsOf =>
  (words, _, now) => [isOver(unit, words[2], now) ? "hhexpired" : "hhexpire"];

/** Returns what the options of HGETEX or HSETEX do to the expiry of fields. */
function fieldExpiry(words: readonly string[], now: number): "none" | "set" | "over" {
  const at = words
    .slice(0, words.indexOf("fields", 2))
    .findLastIndex((word) => EXPIRES.includes(word));
  if (at < 2) return "none";
  return isOver(words[at]!, words[at + 1], now) ? "over" : "set";
}

const HGETEX = { none: ["hhpersist"], set: ["hhexpire"], over: ["hhexpired"] };
const HSETEX = {
  none: ["hhset"],
  set: ["hhset", "hhexpire"],
  over: ["hhset", "hhexpire", "hhexpired"],
};

const COMPARISONS = ["ifeq", "ifne", "ifdeq", "ifdne"];

/** Returns the events of SET or MSETEX, whose options start at index `from`. */
function setEvents(words: readonly string[], from: number): string[] {
  for (let at = from; at < words.length; at++) {
    if (EXPIRES.includes(words[at]!)) return ["$set", "gexpire"];
    // The value of a comparison may look like an option.
    if (COMPARISONS.includes(words[at]!)) at++;
  }
  return ["$set"];
}

const increx: EventsOf = (words, _position, _now, hadExpiry) => {
  const has = (option: string) => words.includes(option, 2);
  const events = [has("byfloat") ? "$incrbyfloat" : "$incrby"];
  if (hadExpiry && has("persist")) events.push("gpersist");
  if (hasExpiry(words) && !(hadExpiry && has("enx"))) events.push("gexpire");
  return events;
};

/** Commands whose events depend on their options. */
const BY_OPTIONS: Readonly<Record<string, EventsOf>> = {
  set: (words) => setEvents(words, 3),
  msetex: (words) => setEvents(words, 2 + 2 * Number(words[1])),
  getex: (words) => [hasExpiry(words) ? "gexpire" : "gpersist"],
  increx,
  zadd: (words) => [words.slice(2).includes("incr") ? "zzincr" : "zzadd"],
  hexpire: hexpire("ex"),
  hexpireat: hexpire("exat"),
  hpexpire: hexpire("px"),
  hpexpireat: hexpire("pxat"),
  hgetex: (words, _, now) => HGETEX[fieldExpiry(words, now)],
  hsetex: (words, _, now) => HSETEX[fieldExpiry(words, now)],
  lmove,
  blmove: lmove,
  lmpop,
  blmpop: lmpop,
  zmpop,
  bzmpop: zmpop,
};

/** Returns true if the events of a command, or the databases of its keys, depend on its words. */
export const needsWords = (name: string): boolean =>
  name in BY_OPTIONS || name === "copy" || name === "move";

/**
 * Returns the events of a write command, or undefined if it has none. `name` is in lower case, and
 * is "parent|subcommand" for a subcommand.
 */
export function eventsOf(name: string): EventsOf | undefined {
  const fixed = FIXED[name];
  if (fixed === undefined) return BY_OPTIONS[name];
  const rows = fixed.split(" ").map((row) => (row === "-" ? [] : row.split(",")));
  return (_, position) => rows[Math.min(position, rows.length - 1)]!;
}

/** Commands that send an event for each time that they name a key. */
export const PER_ARGUMENT: ReadonlySet<string> = new Set(["mset", "msetex", "msetnx", "json.mset"]);
/** Commands that send "new" even if they replace an existing key. */
export const RECREATING: ReadonlySet<string> = new Set(["copy", "rename", "restore"]);
/** Commands that send "new" for the destination before any event for the source. */
export const NEW_FIRST: ReadonlySet<string> = new Set(["move", "rename", "renamenx"]);
/** Commands that send the event for their second key before that for the first key. */
export const LAST_FIRST: ReadonlySet<string> = new Set([
  "lmove",
  "blmove",
  "rpoplpush",
  "brpoplpush",
]);
