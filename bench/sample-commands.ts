// Derives one successful call of every command on keys from the command table, together with the
// commands that create its keys.

import { createHash } from "node:crypto";
import type { Argument } from "../dist/commands/syntax.js";
import type { Command } from "../dist/store/command.js";
import type { Words } from "./pipelined-clients.ts";
import { load } from "./unexported.ts";

type Table = typeof import("../dist/commands/commands.js");
type Syntax = typeof import("../dist/commands/syntax.js");

export interface Sample {
  /** The upper-case name, followed by that of the subcommand. */
  readonly name: string;
  readonly writes: boolean;
  /** Returns the commands that put the keys of a hash tag into their initial state. */
  fill(tag: string): readonly Words[];
  call(tag: string): Words;
}

/** Stand for the first and the second key of a call. */
const [KEY, OTHER] = ["<key>", "<other key>"];
const SCRIPT = "return redis.call('GET', KEYS[1])";
const LIBRARY = `#!lua name=bench
redis.register_function{function_name='read', flags={'no-writes'}, callback=function(KEYS) ${SCRIPT} end}`;
/** The DUMP payload of the string "1". */
const PAYLOAD = Buffer.from("00c0010900f68ab67a8587724d", "hex").toString("latin1");

/** Needs an eviction policy that would change the cost of all other commands. */
export const LEFT_OUT = "OBJECT FREQ";

/** The commands that every server needs before the samples run. */
export const PREPARATION: readonly Words[] = [
  ["SCRIPT", "LOAD", SCRIPT],
  ["FUNCTION", "LOAD", "REPLACE", LIBRARY],
];

export const VALUE = "v".repeat(100);

/** Returns the words for the items 2 to 10 of a collection. Commands address the item "1". */
const otherItems = (item: (number: number) => string): string =>
  Array.from({ length: 9 }, (_, i) => item(i + 2)).join(" ");

/** The commands that create a key, by command or group. The default is a string. */
const CONTENTS: Readonly<Record<string, readonly string[]>> = {
  hash: [`HSET <key> 1 ${VALUE} ${otherItems((n) => `${n} ${VALUE}`)}`],
  list: [`RPUSH <key> 1 ${otherItems(() => VALUE)}`],
  set: [`SADD <key> 1 ${otherItems((n) => `member:${n}`)}`],
  "sorted-set": [`ZADD <key> 1 1 ${otherItems((n) => `${n} member:${n}`)}`],
  geo: ["GEOADD <key> 1 1 1 2 2 2"],
  hyperloglog: ["PFADD <key> 2 3"],
  json: ['JSON.SET <key> $ {"list":[1,2,3],"number":3,"text":"a","flag":true}'],
  bf: ["BF.MADD <key> 2 3"],
  search: ["FT.SUGADD <key> 1 1"],
  stream: [`XADD <key> 1-1 1 ${VALUE}`, "XGROUP CREATE <key> group 0"],
  SORT: ["RPUSH <key> 3 1 2"],
  SORT_RO: ["RPUSH <key> 3 1 2"],
  HINCRBY: ["HSET <key> 1 1 2 2 3 3"],
  HINCRBYFLOAT: ["HSET <key> 1 1.25 2 2 3 3"],
  RESTORE: [],
  "BF.RESERVE": [],
  SETNX: [],
  MSETNX: [],
};
/** These commands need an entry that a consumer has read. */
const NEEDS_PENDING = /^X(ACK|CLAIM|AUTOCLAIM|PENDING|GROUP DELCONSUMER)/;

/** Values by argument name, which a command may precede. The default is "1". */
const VALUES: Readonly<Record<string, string>> = {
  script: SCRIPT,
  sha1: createHash("sha1").update(SCRIPT).digest("hex"),
  function: "read",
  "serialized-value": PAYLOAD,
  value: VALUE,
  element: VALUE,
  ttl: "0",
  seconds: "1000",
  milliseconds: "1000000",
  "unix-time-seconds": "4000000000",
  "unix-time-milliseconds": "4000000000000",
  start: "0",
  cursor: "0",
  "DUMPPART index": "0",
  min: "0",
  max: "2",
  path: "$",
  group: "group",
  groupname: "group",
  id: "1-1",
  "min-idle-time": "0",
  "XADD id": "*",
  "XREAD id": "0",
  "XREADGROUP id": ">",
  "XRANGE end": "+",
  "XREVRANGE end": "+",
  "XSETID last-id": "2-1",
  "XGROUP CREATE groupname": "second",
  "XGROUP CREATE group": "second",
  "SETBIT value": "1",
  "BF.RESERVE error_rate": "0.01",
  "BF.LOADCHUNK iterator": "2",
  "INCRBYFLOAT increment": "0.1",
  "HINCRBYFLOAT increment": "0.1",
  "HSETNX field": "new",
  "SADD member": "new",
  "ZADD member": "new",
  "GEOADD member": "new",
  "JSON.STRAPPEND value": '"b"',
  "PFDEBUG subcommand": "ENCODING",
};
/** The path at which a JSON command finds a value of its type. */
const PATHS: readonly (readonly [RegExp, string])[] = [
  [/^JSON\.ARR/, "$.list"],
  [/^JSON\.STR/, "$.text"],
  [/^JSON\.(NUM|SET|MSET|MERGE)/, "$.number"],
  [/^JSON\.TOGGLE/, "$.flag"],
];

/** Returns a sample for every command and subcommand that has keys, except LEFT_OUT. */
export async function sampleCommands(): Promise<Sample[]> {
  const { commands } = await load<Table>("commands/commands.js");
  const { parseSyntax } = await load<Syntax>("commands/syntax.js");
  return commands
    .flatMap(
      (command) =>
        command.subcommands?.map((sub) => ({ ...sub, name: `${command.name} ${sub.name}` })) ?? [
          command,
        ],
    )
    .filter(({ keys, findKeys }) => keys.first > 0 || findKeys !== undefined)
    .filter(({ name }) => name.toUpperCase() !== LEFT_OUT)
    .map((command) => sampleOf(command, parseSyntax(command.syntax ?? "")));
}

function sampleOf(command: Command, syntax: readonly Argument[]): Sample {
  const name = command.name.toUpperCase();
  const slots = syntax.flatMap(shortestForm);
  let keys = 0;
  const words = slots.map((slot, at) => {
    if (typeof slot === "string") return slot;
    if (isKey(slot)) return keys++ === 0 ? KEY : OTHER;
    if (slot.name === "numkeys") return `${slots.slice(at).filter(isKey).length}`;
    return sampleValue(name, slot.name);
  });
  const lines = [
    ...(CONTENTS[name] ??
      CONTENTS[command.group] ?? [`SET <key> ${/^(INCR|DECR)/.test(name) ? 1 : VALUE}`]),
    ...(NEEDS_PENDING.test(name) ? ["XREADGROUP GROUP group 1 STREAMS <key> >"] : []),
  ];
  const used = keys > 1 ? [KEY, OTHER] : [KEY];
  const fill = [
    ["DEL", ...used],
    ...used.flatMap((key) =>
      lines.map((line) => line.split(" ").map((word) => (word === KEY ? key : word))),
    ),
    // MOVE needs a destination without the key.
    ...(name === "MOVE"
      ? [
          ["SELECT", "1"],
          ["DEL", KEY],
          ["SELECT", "0"],
        ]
      : []),
  ];
  const placed = (all: Words, tag: string) =>
    all.map((word) => (word === KEY ? `{${tag}}a` : word === OTHER ? `{${tag}}b` : word));
  return {
    name,
    writes: command.flags.includes("write"),
    fill: (tag) => fill.map((all) => placed(all, tag)),
    call: (tag) => placed([...name.split(" "), ...words], tag),
  };
}

const isKey = (slot: string | Argument): boolean => typeof slot !== "string" && slot.type === "key";

/** Returns the keywords and values of an argument. Of the optional ones, it has keys and paths. */
function shortestForm(argument: Argument): (string | Argument)[] {
  const { token, optional, type } = argument;
  const isPath = (argument.arguments?.[0] ?? argument).name === "path";
  const isWanted = token === undefined && (type === "key" || isPath);
  if (optional && !isWanted) return [];
  const keyword = token === undefined ? [] : [token];
  if (type === "pure-token") return keyword;
  if (type === "oneof") return [...keyword, ...shortestForm(argument.arguments![0]!)];
  if (type === "block") return [...keyword, ...argument.arguments!.flatMap(shortestForm)];
  return [...keyword, argument];
}

function sampleValue(command: string, argument: string): string {
  if (command.includes("LEX") && argument === "min") return "-";
  if (command.includes("LEX") && argument === "max") return "+";
  const path = argument === "path" ? PATHS.find(([names]) => names.test(command)) : undefined;
  const usual = argument === "value" && command.startsWith("JSON.") ? "1" : VALUES[argument];
  return path?.[1] ?? VALUES[`${command} ${argument}`] ?? usual ?? "1";
}
