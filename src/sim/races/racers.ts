/** The requests that race: every form of every write command, transactions and memcached's commands. */
import type { MemcachedRequest } from "../../codec/memcached-message.ts";
import type { Command } from "../../store/command.ts";
import type { Reply } from "../client/replies.ts";
import { START_MS } from "../process.ts";
import { type Side, ttlMs, wordsOf } from "./arguments.ts";
import { type CommandForm, formsOf, keyCommands } from "./command-forms.ts";
import type { Connection, Words } from "./connection.ts";

/** A kind of request, such as SET with NX. */
export interface Racer {
  readonly name: string;
  /** The group of commands, which determines the type of the keys. */
  readonly group: string;
  /** Chooses the arguments. */
  draw(side: Side): Request;
}

export interface Request {
  readonly text: string;
  /** The Redis commands on keys. Empty for a memcached request. */
  readonly commands: readonly Words[];
  /** The key that a transaction watches. */
  readonly watched?: string | undefined;
  /** Does what precedes the race, such as WATCH, and returns the function that sends the request. */
  prepare(connection: Connection): Promise<() => Promise<Reply>>;
}

/**
 * Returns the racers for each write command of a table, and those named MULTI, WATCH and MEMCACHED. A
 * command whose syntax has no key gets an empty list.
 */
export function allRacers(table: readonly Command[]): Map<string, Racer[]> {
  const racerOf = (form: CommandForm) =>
    plain(form.name, form.group, (side) => wordsOf(form, side));
  const all = new Map(
    [...keyCommands(table, "write")].map(([name, command]) => [
      name,
      formsOf(name, command).map(racerOf),
    ]),
  );
  for (const racer of [...TRANSACTIONS, ...MEMCACHED_RACERS]) {
    all.set(racer.name, [...(all.get(racer.name) ?? []), racer]);
  }
  return all;
}

/** Writes that do not depend on the old value. Every other racer meets each of them. */
export const OVERWRITES: readonly Racer[] = [
  plain("DEL", "generic", ({ keys }) => ["DEL", keys[0]]),
  plain("SET", "generic", ({ keys }) => ["SET", keys[0], "50"]),
];

const EXPIRY_COMMAND = /^H?(P?EXPIRE(AT)?|PERSIST|GETEX)$/;

/** Returns true if a request consists of commands that change an expiry. */
export function isExpiry({ commands, text }: Request): boolean {
  if (commands.length === 0) return /^memcached: (touch|gats?|mg) /.test(text);
  return commands.every(([name]) => EXPIRY_COMMAND.test(name!));
}

const INCREMENT_COMMAND = /^[HZ]?(INCR|DECR)/;

/** Returns true if a request increments a string, a hash field or a score. */
export const isIncrement = ({ commands }: Request): boolean =>
  commands.some(
    ([name, ...words]) =>
      INCREMENT_COMMAND.test(name!) || (name === "ZADD" && words.includes("INCR")),
  );

function plain(name: string, group: string, choose: (side: Side) => Words): Racer {
  const draw = (side: Side): Request => {
    const words = choose(side);
    return {
      text: show(words),
      commands: [words],
      prepare: async (connection) => () => connection.ask(...words),
    };
  };
  return { name, group, draw };
}

const show = (words: Words): string =>
  words.map((word) => (/^[!-~]+$/.test(word) ? word : JSON.stringify(word))).join(" ");

function transaction(isWatching: boolean, choose: (keys: Side["keys"]) => Words[]): Racer {
  const draw = ({ keys }: Side): Request => {
    const commands = choose(keys);
    const watch = isWatching ? [["WATCH", keys[0]]] : [];
    return {
      text: [...watch, ["MULTI"], ...commands, ["EXEC"]].map(show).join("; "),
      commands,
      watched: isWatching ? keys[0] : undefined,
      prepare: async (connection) => {
        await connection.pipeline(watch);
        return () => connection.transaction(commands);
      },
    };
  };
  return { name: isWatching ? "WATCH" : "MULTI", group: "string", draw };
}

const TRANSACTIONS: readonly Racer[] = [false, true].flatMap((isWatching) => [
  transaction(isWatching, ([key]) => [["SET", key, "60"]]),
  transaction(isWatching, ([key]) => [["DEL", key]]),
  transaction(isWatching, ([key]) => [["PERSIST", key]]),
  transaction(isWatching, ([, other]) => [["INCR", other]]),
  transaction(isWatching, ([key, other]) => [
    ["GET", key],
    ["APPEND", key, "6"],
    ["GETSET", other, "61"],
  ]),
]);

/** `unique` is the item's CAS value from before the race, and `time` a Unix time in seconds. */
type Lines = (key: string, time: number, unique: string) => Words;

/** The requests for each memcached command. A new command without an entry is a type error. */
const MEMCACHED: Readonly<Record<MemcachedRequest["command"], readonly Lines[]>> = {
  set: [(key) => [`set ${key} 0 0 2`, "70"], (key, time) => [`set ${key} 5 ${time} 2`, "71"]],
  add: [(key) => [`add ${key} 0 0 2`, "72"]],
  replace: [(key) => [`replace ${key} 0 0 2`, "73"]],
  append: [(key) => [`append ${key} 0 0 1`, "4"]],
  prepend: [(key) => [`prepend ${key} 0 0 1`, "5"]],
  cas: [(key, _, unique) => [`cas ${key} 0 0 2 ${unique}`, "76"]],
  incr: [(key) => [`incr ${key} 7`]],
  decr: [(key) => [`decr ${key} 1`]],
  touch: [(key, time) => [`touch ${key} ${time}`]],
  gat: [(key, time) => [`gat ${time} ${key}`]],
  gats: [(key, time) => [`gats ${time} ${key}`]],
  delete: [(key) => [`delete ${key}`]],
  mg: [(key, time) => [`mg ${key} v T${time}`]],
  ms: [
    ...["S", "E", "R", "A", "P"].map(
      (mode): Lines =>
        (key) => [`ms ${key} 2 M${mode}`, "77"],
    ),
    (key, _, unique) => [`ms ${key} 2 C${unique}`, "78"],
  ],
  md: [(key) => [`md ${key}`], (key, _, unique) => [`md ${key} C${unique}`]],
  ma: [(key) => [`ma ${key} v`], (key) => [`ma ${key} v N0 J9`]],
  // These commands do not write to a key that they name.
  get: [],
  gets: [],
  me: [],
  mn: [],
  flush_all: [],
  verbosity: [],
  stats: [],
  version: [],
  quit: [],
};

/** Matches the line of a `gets` reply that ends with the CAS value, which differs between nodes. */
const UNIQUE = /^(VALUE \S+ \d+ \d+) (\d+)/;

const MEMCACHED_RACERS: readonly Racer[] = Object.values(MEMCACHED).flatMap((all) =>
  all.map((lines) => ({
    name: "MEMCACHED",
    group: "string",
    draw: (side) => {
      const [key] = side.keys;
      const time = (START_MS + ttlMs(side)) / 1000;
      return {
        text: `memcached: ${lines(key, time, "<unique>").join(" / ")}`,
        commands: [],
        prepare: async (connection) => {
          const unique = UNIQUE.exec(await connection.memcached(`gets ${key}`))?.[2] ?? "1";
          const send = () => connection.memcached(...lines(key, time, unique));
          return async () => (await send()).replace(UNIQUE, "$1");
        },
      };
    },
  })),
);
