/** Values of all types and encodings, for the tests of digests. */
import { expect } from "vitest";
import type { Harness } from "../store/harness.ts";

export const LATER = 4_000_000_000_000;

const numbers = (count: number, text = (at: number) => `${at}`) =>
  Array.from({ length: count }, (_, at) => text(at)).join(" ");

/** The commands that create each key, separated by "; ". K stands for the key. */
const VALUES: Readonly<Record<string, () => string>> = {
  string: () => "SET K text",
  empty: () => "SET K ",
  counter: () => "INCRBY K 40; INCRBY K 2",
  expiring: () => `SET K 12345678 PXAT ${LATER}`,
  distant: () => `SET K far PXAT ${2 ** 51}`,
  "long string": () => "SETRANGE K 131071 x",
  sketch: () => "PFADD K a b c",
  "dense sketch": () => `PFADD K ${numbers(4000)}`,
  "no sketch": () => "SET K HYLL\x01abcdefghijklmnop",
  list: () => "RPUSH K a b; LPUSH K 7",
  set: () => "SADD K 7 a b",
  integers: () => "SADD K 3 1 2",
  hash: () => "HSET K a 1 b  gone x; HINCRBY K n 3; HDEL K gone",
  "expiring fields": () => `HSET K a 1 b 2; HPEXPIREAT K ${LATER} FIELDS 1 a`,
  zset: () => "ZADD K 1.5 a -0 b inf c 7 7",
  "large list": () => `RPUSH K ${numbers(12_000)}`,
  "large hash": () => `HSET K ${numbers(12_000, (at) => `${at} v`)}`,
  "large zset": () => `ZADD K ${numbers(1100, (at) => `${at / 8} m${at}`)}`,
  "long element": () => `RPUSH K a ${"x".repeat(70_000)}`,
  stream: () =>
    `XADD K 1-0 a 1; XADD K 2-0 a ${"x".repeat(300)}; XADD K 3-0 b 2 c 3; XGROUP CREATE K g 0; ` +
    "XREADGROUP GROUP g c COUNT 2 STREAMS K >; XGROUP CREATECONSUMER K g d; XDEL K 1-0",
  released: () =>
    "XADD K 1-0 a 1; XGROUP CREATE K g 0; XREADGROUP GROUP g c STREAMS K >; XNACK K g FAIL IDS 1 1-0",
  "empty stream": () => "XGROUP CREATE K g 0 MKSTREAM",
  "large stream": () =>
    `${Array.from({ length: 2500 }, (_, at) => `XADD K ${at + 1}-0 a ${at}`).join("; ")}; ` +
    "XGROUP CREATE K g 0; XREADGROUP GROUP g c STREAMS K >",
  json: () => 'JSON.SET K $ {"a":1,"b":[1.50,"\xc3\xa9"]}',
  suggestions: () => "FT.SUGADD K abc 0.1 PAYLOAD p; FT.SUGADD K abd 2",
  filter: () => `BF.MADD K ${numbers(300)}`,
  "large filter": () => `BF.RESERVE K 0.01 300000; BF.MADD K ${numbers(1000)}`,
};

export const commandsIn = (key: string, lines: string): string[][] =>
  lines.split("; ").map((line) => line.split(" ").map((word) => (word === "K" ? key : word)));

/** Returns the commands that create all keys. */
export const allCommands = (): string[][] =>
  Object.entries(VALUES).flatMap(([key, lines]) => commandsIn(key, lines()));

export function run(harness: Harness, key: string, lines: string): void {
  for (const words of commandsIn(key, lines)) {
    const reply = harness.raw(...words);
    if (reply.startsWith("-")) expect.fail(`${words[0]}: ${reply}`);
  }
}

/** Creates all keys, or only one, and returns their names. */
export function fillAllTypes(harness: Harness, only?: string): string[] {
  const keys = only === undefined ? Object.keys(VALUES) : [only];
  for (const key of keys) run(harness, key, VALUES[key]!());
  return keys;
}
