/**
 * Generates commands on all types. The commands are chosen so that the final contents of a key
 * reveal which writes survived: values and scores are unique, and each increment of a counter is a
 * different power of two. A command that removes unnamed elements, such as LTRIM, runs in a
 * transaction after a read that shows them.
 */
import type { Reply } from "../client/replies.ts";
import type { Operation } from "../history.ts";
import type { Random } from "../random.ts";
import { filterCommand } from "./filter-commands.ts";
import { type IndirectShares, indirectly } from "./indirect-commands.ts";
import { GROUP, LONGEST_TTL_MS, parseKey, type Role } from "./typed-keys.ts";

export interface TypedWorkload {
  /** The keys, named as typed-keys.ts describes. */
  readonly keys: readonly string[];
  /** The number of elements that an occasional large write adds, or 0 for no such writes. */
  readonly bulk: number;
  /** If omitted, no command is sent through a script or as a blocking command. */
  readonly indirect?: IndirectShares;
}

type Command = readonly (string | number)[];
type Commands = readonly Command[];
/** Alternatives with their relative frequencies. */
type Choices = readonly (readonly [weight: number, make: () => Commands])[];

/** Increments per counter. A sum of more powers of two would not be printed exactly as a float. */
const MOST_INCREMENTS = 40;
/** Elements per HyperLogLog. Up to this number, PFCOUNT is exact for the names used here. */
const MOST_SKETCHED = 40;
/** The number of commands that race for each missing key or element. */
const RACERS = 3;
/** An expiry time that no run reaches, in ms since the epoch. */
const FAR_FUTURE_MS = 2_000_000_000_000;

const READS: Readonly<Record<string, Command>> = {
  hash: ["HGETALL"],
  set: ["SMEMBERS"],
  zset: ["ZRANGE", 0, -1, "WITHSCORES"],
  list: ["LRANGE", 0, -1],
  stream: ["XRANGE", "-", "+"],
  string: ["GET"],
  "ReJSON-RL": ["JSON.GET"],
  trietype0: ["FT.SUGGET", "s", "WITHSCORES", "WITHPAYLOADS"],
};

/** Returns the command that reads the whole value of a key of the given type. */
export function readAll(type: string, key: string): string[] {
  const [name, ...args] = READS[type]!;
  return [name!, key, ...args].map(String);
}

/** Generates the commands of all clients of a run. */
export class TypedCommands {
  readonly #workload: TypedWorkload;
  readonly #history: readonly Operation[];
  readonly #counts = new Map<string, number>();
  /** The values most recently added to each key. */
  readonly #recent = new Map<string, string[]>();
  readonly #random: Random;
  readonly #indirectRandom: Random;

  /** `history` is the growing list of operations, from which stream IDs are taken. */
  constructor(workload: TypedWorkload, history: readonly Operation[], random: Random) {
    this.#workload = workload;
    this.#history = history;
    this.#random = random;
    this.#indirectRandom = random.fork("indirect");
  }

  /** Returns one or more commands that a client must send in one pipeline. */
  next(client: string): readonly (readonly string[])[] {
    const key = this.#random.pick(this.#workload.keys);
    const { role, variant } = parseKey(key);
    const commands = this.#roles[role](key, variant, client).map((command) => command.map(String));
    const { indirect } = this.#workload;
    return indirect === undefined ? commands : indirectly(commands, indirect, this.#indirectRandom);
  }

  readonly #roles: Record<Role, (key: string, variant: string, client: string) => Commands> = {
    elements: (key, type) =>
      this.#choose([
        [5, () => [this.#add(type, key)]],
        [3, () => [this.#remove(type, key)]],
        [1, () => [readAll(type, key)]],
        [
          1,
          () => transaction(this.#random.shuffled([this.#add(type, key), this.#remove(type, key)])),
        ],
      ]),
    fields: (key) => {
      const field = ["FIELDS", 1, this.#name()];
      return this.#choose([
        [5, () => [["HSET", key, this.#name(), this.#value()]]],
        [1, () => [["HDEL", key, this.#name()]]],
        [2, () => [["HPEXPIRE", key, this.#ttl(), ...field]]],
        [2, () => [["HPEXPIREAT", key, this.#farFuture(), ...field]]],
        [0.5, () => [["HPERSIST", key, ...field]]],
      ]);
    },
    floors: (key, type) =>
      this.#choose([
        [10, () => [this.#add(type, key)]],
        [1, () => [readAll(type, key)]],
        [1.5, () => [["DEL", key]]],
        [
          0.5,
          () => [
            ["SET", key, this.#value()],
            ["DEL", key],
          ],
        ],
        [0.5, () => transaction([["DEL", key], this.#add(type, key)])],
      ]),
    types: (base) => {
      const key = `${base}#${this.#generation(base, 4)}`;
      return this.#choose([
        [8, () => [this.#add(this.#random.pick(["hash", "set", "zset", "list", "stream"]), key)]],
        [1, () => [["SET", key, this.#value()]]],
        [1, () => [["DEL", key]]],
      ]);
    },
    expiry: (base, type) => {
      const key = `${base}#${this.#generation(base, 12)}`;
      return this.#choose([
        [10, () => [this.#add(type, key)]],
        [1.5, () => [["PEXPIRE", key, this.#ttl()]]],
        [2, () => [["PEXPIREAT", key, this.#farFuture()]]],
        [1, () => [["PERSIST", key]]],
        [0.3, () => [["DEL", key]]],
      ]);
    },
    counters: (base, variant) => {
      const { key, increment } = this.#counter(base, variant);
      return this.#choose([
        [10, () => [increment]],
        [1, () => [increment, ["PEXPIREAT", key, this.#farFuture()]]],
        [1, () => transaction([increment])],
      ]);
    },
    resets: (base, variant) => {
      const { key, increment, set, remove } = this.#counter(base, variant);
      return this.#choose([
        [12, () => [increment]],
        [1, () => [set]],
        [0.5, () => [remove]],
        [0.5, () => [["DEL", key]]],
        [0.3, () => [["PEXPIRE", key, this.#ttl()]]],
      ]);
    },
    hyperloglogs: (base, variant) => {
      const count = this.#count(base);
      const key = `${base}#${Math.floor(count / MOST_SKETCHED)}`;
      return this.#choose([
        [10, () => [["PFADD", key, `e${count % MOST_SKETCHED}`]]],
        [1, () => [["PFCOUNT", key]]],
        [variant === "deleted" ? 1 : 0, () => [["DEL", key]]],
      ]);
    },
    filters: (base, variant) => [filterCommand(base, variant, this.#count(base), this.#random)],
    strings: (key) =>
      this.#choose([
        [6, () => [["APPEND", key, `,${this.#value()}`]]],
        [1, () => [["SET", key, this.#value()]]],
        [2, () => [["SET", key, this.#value(), "NX"]]],
        [2, () => [["GET", key]]],
        [1, () => [["DEL", key]]],
      ]),
    documents: (base) => {
      const key = `${base}#${this.#generation(base, 20)}`;
      return this.#choose([
        [4, () => [["JSON.SET", key, "$", `["${this.#value()}"]`]]],
        [6, () => [["JSON.ARRAPPEND", key, ".", `"${this.#value()}"`]]],
        [2, () => [["JSON.GET", key]]],
        [1, () => [["DEL", key]]],
        [0.5, () => [this.#add("hash", key)]],
      ]);
    },
    lists: (key, variant) => {
      const random = this.#random;
      const side = () => random.pick(["LEFT", "RIGHT"]);
      const index = random.pick([0, 1, -1]);
      const edits = variant === "edited" ? 1 : 0;
      const where = random.pick(["BEFORE", "AFTER"]);
      return this.#choose([
        [10, () => [this.#add("list", key)]],
        [4, () => [this.#remove("list", key)]],
        [1, () => [readAll("list", key)]],
        [variant === "moved" ? 4 : 0, () => [["LMOVE", key, `${key}#done`, side(), side()]]],
        [3 * edits, () => [["LINSERT", key, where, this.#known(key), this.#valueAt(key)]]],
        [edits, () => [["LREM", key, 0, this.#known(key)]]],
        [
          2 * edits,
          () =>
            transaction([
              ["LINDEX", key, index],
              ["LSET", key, index, this.#value()],
            ]),
        ],
        [edits, () => transaction([readAll("list", key), ["LTRIM", key, random.below(2), 3]])],
      ]);
    },
    streams: (key) =>
      this.#choose([
        [10, () => [this.#add("stream", key)]],
        [2, () => [["XDEL", key, this.#entryId(key, "XADD")]]],
        [1, () => [readAll("stream", key)]],
        [0.7, () => transaction([readAll("stream", key), ["XTRIM", key, "MAXLEN", 4]])],
      ]),
    groups: (key, _, client) => {
      const read = ["XREADGROUP", "GROUP", GROUP, client, "COUNT", 2, "STREAMS", key, ">"];
      return this.#choose([
        [this.#count(key) < 3 ? 100 : 0.5, () => [["XGROUP", "CREATE", key, GROUP, 0, "MKSTREAM"]]],
        [6, () => [this.#add("stream", key)]],
        [4, () => [read]],
        [2, () => [["XACK", key, GROUP, this.#entryId(key, "XREADGROUP")]]],
        [0.5, () => [["XAUTOCLAIM", key, GROUP, client, 0, 0, "COUNT", 1]]],
      ]);
    },
    winners: (key, variant) => {
      if (variant === "sequence") return [["INCR", key]];
      if (variant === "watched")
        return [["WATCH", key], ["GET", key], ...transaction([["SET", key, this.#value()]])];
      const prize = this.#generation(key, RACERS);
      if (variant === "string") return [["SET", `${key}#${prize}`, this.#value(), "NX"]];
      return [variant === "set" ? ["SADD", key, prize] : ["HSETNX", key, prize, this.#value()]];
    },
    order: (base) => {
      const isWriter = this.#count(base) % 3 === 0;
      const token = isWriter ? this.#valueAt(base) : this.#known(base);
      const [data, signal] = orderedPair(base, token);
      return isWriter ? [data.write, signal.write] : [signal.read, data.read];
    },
    transactions: (key) => {
      const value = this.#value();
      return transaction([
        ["HSET", `${key}#first`, value, value],
        ["RPUSH", `${key}#second`, value],
      ]);
    },
    others: (base) => this.#other(base),
  };

  /** Returns a command that adds an element. */
  #add(type: string, key: string): Command {
    const random = this.#random;
    const isBulk = this.#workload.bulk > 0 && type !== "stream" && random.chance(0.05);
    const count = isBulk ? this.#workload.bulk : 1;
    const many = (make: () => Command) => Array.from({ length: count }, make).flat();
    // A few names are written again and again. The others are written once.
    const name = () => (!isBulk && random.chance(0.5) ? this.#name() : this.#valueAt(key));
    switch (type) {
      case "hash":
        return ["HSET", key, ...many(() => [name(), this.#value()])];
      case "set":
        return ["SADD", key, ...many(() => [name()])];
      case "zset":
        return ["ZADD", key, ...many(() => [this.#count("score"), name()])];
      case "list":
        return [random.pick(["LPUSH", "RPUSH"]), key, ...many(() => [this.#valueAt(key)])];
      default:
        return ["XADD", key, "*", "value", this.#value()];
    }
  }

  /** Returns a command that removes at most one element. */
  #remove(type: string, key: string): Command {
    const random = this.#random;
    const name = random.chance(0.6) ? this.#name() : this.#known(key);
    switch (type) {
      case "hash":
        return ["HDEL", key, name];
      case "set":
        return random.chance(0.3) ? ["SPOP", key] : ["SREM", key, name];
      case "zset":
        return random.chance(0.3) ? ["ZPOPMIN", key] : ["ZREM", key, name];
      default:
        return [random.pick(["LPOP", "RPOP"]), key];
    }
  }

  /** Returns the commands that increment, set and remove a counter, with an unused amount. */
  #counter(base: string, variant: string) {
    const count = this.#count(base);
    const key = `${base}#${Math.floor(count / MOST_INCREMENTS)}`;
    const amount = 2 ** (count % MOST_INCREMENTS);
    const commands = (increment: Command, set: Command, remove: Command) => {
      return { key, increment, set, remove };
    };
    if (variant === "integer")
      return commands(["INCRBY", key, amount], ["SET", key, amount], ["DEL", key]);
    if (variant === "float")
      return commands(["INCRBYFLOAT", key, amount / 2], ["SET", key, amount / 2], ["DEL", key]);
    const name = this.#random.pick(["a", "b"]);
    if (variant === "zset") {
      const scored = [key, amount / 2, name];
      return commands(["ZINCRBY", ...scored], ["ZADD", ...scored], ["ZREM", key, name]);
    }
    const [increment, by] = variant === "hash" ? ["HINCRBY", amount] : ["HINCRBYFLOAT", amount / 2];
    return commands([increment, key, name, by], ["HSET", key, name, by], ["HDEL", key, name]);
  }

  #other(base: string): Commands {
    const random = this.#random;
    const [set, otherSet] = random.shuffled([`${base}#s1`, `${base}#s2`]) as [string, string];
    const [zset, list, stream, text, copy] = ["z", "l", "x", "t", "c"].map(
      (suffix) => `${base}#${suffix}`,
    ) as [string, string, string, string, string];
    const any = random.pick([set, zset, list, stream, text]);
    const name = this.#name();
    const small = random.below(10);
    return [
      random.pick<Command>([
        this.#add("set", set),
        this.#add("zset", zset),
        this.#add("list", list),
        ["SMOVE", set, otherSet, name],
        ["SUNIONSTORE", set, set, otherSet],
        ["ZUNIONSTORE", copy, 2, zset, set],
        ["SORT", list, "ALPHA", "STORE", copy],
        ["GEOADD", zset, small, small, name],
        ["ZINCRBY", zset, 0.1, name],
        ["ZREMRANGEBYRANK", zset, 0, 1],
        ["LMOVE", list, list, "LEFT", "RIGHT"],
        ["XADD", stream, "MAXLEN", 3, "*", "value", small],
        ["XGROUP", "CREATE", stream, name, "$", "MKSTREAM"],
        ["XGROUP", "DESTROY", stream, name],
        ["XGROUP", "SETID", stream, name, 0],
        ["XGROUP", "DELCONSUMER", stream, name, "reader"],
        ["XREADGROUP", "GROUP", name, "reader", "STREAMS", stream, ">"],
        ["SETBIT", text, small, 1],
        ["INCRBYFLOAT", text, 0.1],
        ["DECR", text],
        ["GETDEL", text],
        ["COPY", any, copy, "REPLACE"],
        ["RENAME", any, copy],
        ["PEXPIRE", any, this.#ttl()],
      ]),
    ];
  }

  /** Returns the ID of an entry from one of the latest replies to a command. */
  #entryId(key: string, name: string): string {
    const replies = this.#history
      .filter(({ command, outcome }) => outcome === "ok" && command[0] === name)
      .filter(({ command }) => command.includes(key))
      .map(({ reply }) => reply);
    const ids = (replies as readonly unknown[]).flat(4) as Reply[];
    const known = ids.filter((id) => typeof id === "string" && /^\d+-\d+$/.test(id)).slice(-4);
    return known.length === 0 ? "1-1" : String(this.#random.pick(known));
  }

  #choose(choices: Choices): Commands {
    let left = this.#random.between(
      0,
      choices.reduce((sum, [weight]) => sum + weight, 0),
    );
    for (const [weight, make] of choices) {
      left -= weight;
      if (left < 0) return make();
    }
    return choices[0]![1]();
  }

  /** Returns 0, 1, 2 and so on for successive calls with the same name. */
  #count(name: string): number {
    const count = this.#counts.get(name) ?? 0;
    this.#counts.set(name, count + 1);
    return count;
  }

  /** Returns a number that increases after every `uses` calls with the same name. */
  #generation(name: string, uses: number): number {
    return Math.floor(this.#count(name) / uses);
  }

  #value(): string {
    return `v${this.#count("value")}`;
  }

  /** Returns a new value, and remembers it as a recent value of the key. */
  #valueAt(key: string): string {
    const value = this.#value();
    this.#recent.set(key, [...(this.#recent.get(key) ?? []).slice(-2), value]);
    return value;
  }

  /** Returns a value that was recently added to the key. */
  #known(key: string): string {
    return this.#random.pick(this.#recent.get(key) ?? ["none"]);
  }

  #name(): string {
    return this.#random.pick(["a", "b", "c"]);
  }

  #ttl(): number {
    return 1 + this.#random.below(LONGEST_TTL_MS);
  }

  #farFuture(): number {
    return FAR_FUTURE_MS + this.#count("expiry");
  }
}

function transaction(commands: Commands): Commands {
  return [["MULTI"], ...commands, ["EXEC"]];
}

/**
 * Returns the commands that write and read a token as data and as its announcement. The two keys
 * have different hash tags, so they can have different executors. At least one is a collection,
 * because two plain SET commands of a pipeline are replicated concurrently.
 */
function orderedPair(base: string, token: string) {
  const number = Number(token.slice(1)) || 0;
  const place = (part: string, tag: number, type: string) => {
    const key = `${base.replace(/^\{[^}]*/, `{${tag}`)}#${part}-${type}`;
    if (type === "string")
      return { write: ["SET", `${key}-${token}`, token], read: ["GET", `${key}-${token}`] };
    if (type === "hash") return { write: ["HSET", key, token, token], read: ["HGET", key, token] };
    return { write: ["RPUSH", key, token], read: ["LPOS", key, token] };
  };
  const [data, signal] = ORDERED_TYPES[number % ORDERED_TYPES.length]!;
  return [place("data", number % 2, data), place("signal", 2 + (number % 2), signal)] as const;
}

const ORDERED_TYPES = [
  ["hash", "list"],
  ["string", "list"],
  ["hash", "string"],
] as const;
