/**
 * Reads all keys of a server with ordinary commands, and compares them with the expected keys. It
 * uses neither DUMP nor digests, and shares no code with the product.
 *
 * It ignores only what no format preserves: encodings, the cached cardinality of a HyperLogLog, and
 * the times at which the consumers of a stream were last seen.
 */
import { type Command, type Connection, connected, type Reply } from "./connection.ts";

export interface KeyState {
  readonly type: string;
  /** The reply of PEXPIRETIME. */
  readonly expiry: string;
  /** One line for each element or property. Unordered collections are sorted. */
  readonly lines: readonly string[];
}

/** The keys by the names that keyName() gives them. */
export type Contents = ReadonlyMap<string, KeyState>;

export const DATABASES = 16;

/** The items that filters are asked for. Tests add the first half, or less. */
export const FILTER_ITEMS = Array.from({ length: 1000 }, (_, at) => `item ${at}`);

export const keyName = (database: number, key: string): string =>
  `${database} ${JSON.stringify(key)}`;

export function readContents(
  server: { readonly port: number },
  databases: readonly number[] = [...Array(DATABASES).keys()],
): Promise<Contents> {
  return connected(server, async (connection) => {
    const contents = new Map<string, KeyState>();
    for (const database of databases) {
      await connection.ask("SELECT", database);
      const keys = await listKeys(connection);
      const types = await connection.askAll(keys.map((key) => ["TYPE", key]));
      const expiries = await connection.askAll(keys.map((key) => ["PEXPIRETIME", key]));
      for (const type of new Set(types as string[])) {
        const places = [...keys.keys()].filter((at) => types[at] === type);
        const read = READERS[type];
        if (read === undefined) throw new Error(`${keys[places[0]!]} has the type ${type}`);
        const values = await read(
          connection,
          places.map((at) => keys[at]!),
        );
        for (const [index, at] of places.entries()) {
          const state = { type, expiry: expiries[at] as string, lines: values[index]! };
          contents.set(keyName(database, keys[at]!), state);
        }
      }
    }
    return contents;
  });
}

/** Returns the keys of the selected database. */
export async function listKeys(connection: Connection): Promise<string[]> {
  const keys = new Set<string>();
  let cursor = "0";
  do {
    const [next, page] = (await connection.ask("SCAN", cursor, "COUNT", 1000)) as [
      string,
      string[],
    ];
    for (const key of page) keys.add(key);
    cursor = next;
  } while (cursor !== "0");
  return [...keys];
}

/** Returns a description of each key that differs, by the name of the key. */
export function differences(expected: Contents, found: Contents): Record<string, string> {
  const all: Record<string, string> = {};
  for (const name of new Set([...expected.keys(), ...found.keys()])) {
    const difference = differenceOf(expected.get(name), found.get(name));
    if (difference !== undefined) all[name] = difference;
  }
  return all;
}

/** Describes the first difference between two states of a key. Undefined is a missing key. */
export function differenceOf(expected?: KeyState, found?: KeyState): string | undefined {
  if (expected === undefined) return found && `unexpected ${found.type}`;
  if (found === undefined) return `missing ${expected.type}`;
  if (found.type !== expected.type) return `type ${found.type} instead of ${expected.type}`;
  if (found.expiry !== expected.expiry)
    return `expiry ${found.expiry} instead of ${expected.expiry}`;
  const [wanted, lines] = [expected.lines, found.lines];
  for (let at = 0; at < Math.max(wanted.length, lines.length); at++) {
    if (lines[at] === wanted[at]) continue;
    return `${lines.length} of ${wanted.length} lines; line ${at} is ${shown(lines[at])} instead of ${shown(wanted[at])}`;
  }
  return undefined;
}

const shown = (line?: string): string =>
  line === undefined ? "missing" : `${JSON.stringify(line.slice(0, 100))} (${line.length} bytes)`;

/** Joins words so that different words always give different lines. */
export const lineOf = (...words: readonly (string | number | null)[]): string =>
  words.map((word) => `${String(word).length}:${word}`).join(" ");

type Reader = (connection: Connection, keys: readonly string[]) => Promise<string[][]>;

/** Returns a reader that sends the same commands for each key. */
const reader =
  <Replies extends Reply[]>(
    commandsOf: (key: string) => Command[],
    linesOf: (...replies: Replies) => string[],
  ): Reader =>
  async (connection, keys) => {
    const replies = await connection.askAll(keys.flatMap(commandsOf));
    return inGroups(replies, replies.length / keys.length).map((own) =>
      linesOf(...(own as Replies)),
    );
  };

/** The readers by the reply of TYPE. The last line of a collection is the size that it reports. */
const READERS: Record<string, Reader> = {
  string: reader(
    (key) => [["GET", key]],
    (value: string) => [value.startsWith("HYLL") ? registersOf(value) : value],
  ),
  list: reader(
    (key) => [
      ["LRANGE", key, 0, -1],
      ["LLEN", key],
    ],
    (items: string[], size: string) => [...items, size],
  ),
  set: reader(
    (key) => [
      ["SMEMBERS", key],
      ["SCARD", key],
    ],
    (members: string[], size: string) => [...members.sort(), size],
  ),
  zset: reader(
    (key) => [
      ["ZRANGE", key, 0, -1, "WITHSCORES"],
      ["ZCARD", key],
    ],
    (items: string[], size: string) => [
      ...inGroups(items, 2).map(([member, score]) => lineOf(member!, scoreOf(score!))),
      size,
    ],
  ),
  hash: readHashes,
  stream: reader((key) => [["XINFO", "STREAM", key, "FULL", "COUNT", 0]], streamLines),
  "ReJSON-RL": reader(
    (key) => [["JSON.GET", key]],
    (text: string) => [text],
  ),
  "MBbloom--": reader(
    (key) => [
      ["BF.INFO", key],
      ["BF.MEXISTS", key, ...FILTER_ITEMS],
    ],
    (info: Reply[], answers: string[]) => [
      ...inGroups(info, 2).flatMap(([name, value]) => (name === "Size" ? [] : `${name} ${value}`)),
      ...inGroups(answers, 50).map((group) => group.join("")),
    ],
  ),
  trietype0: reader(
    (key) => [
      ["FT.SUGGET", key, "s", "MAX", 10_000, "WITHSCORES", "WITHPAYLOADS"],
      ["FT.SUGLEN", key],
    ],
    (items: string[], size: string) => [
      ...inGroups(items, 3)
        .map((words) => lineOf(...words))
        .sort(),
      size,
    ],
  ),
};

async function readHashes(connection: Connection, keys: readonly string[]): Promise<string[][]> {
  const sizes = await connection.askAll(keys.map((key) => ["HLEN", key]));
  const hashes = (await connection.askAll(keys.map((key) => ["HGETALL", key]))).map((items) =>
    inGroups(items as string[], 2),
  );
  const expiries = (await connection.askAll(
    hashes.map((pairs, at) => {
      const fields = pairs.map(([field]) => field!);
      return ["HPEXPIRETIME", keys[at]!, "FIELDS", fields.length, ...fields];
    }),
  )) as string[][];
  return hashes.map((pairs, at) => [
    ...pairs.map((pair, field) => lineOf(...pair, expiries[at]![field]!)).sort(),
    sizes[at] as string,
  ]);
}

function streamLines(info: Reply[]): string[] {
  const stream = fieldsOf(info);
  const lines = (stream.entries as [string, string[]][]).map(([id, words]) => lineOf(id, ...words));
  for (const name of ["length", "last-generated-id", "max-deleted-entry-id", "entries-added"]) {
    lines.push(`${name} ${stream[name]}`);
  }
  for (const group of (stream.groups as Reply[][]).map(fieldsOf)) {
    lines.push(`group ${group.name} at ${group["last-delivered-id"]} ${group["entries-read"]}`);
    for (const entry of group.pending as string[][]) lines.push(`pending ${entry.join(" ")}`);
    for (const consumer of (group.consumers as Reply[][]).map(fieldsOf)) {
      lines.push(`consumer ${consumer.name} ${consumer["pel-count"]}`);
    }
  }
  return lines;
}

/** Servers format scores differently. */
const scoreOf = (text: string): string => (text.endsWith("inf") ? text : String(Number(text)));

const HLL_HEAD_BYTES = 16;
const HLL_REGISTERS = 16_384;

/** Returns the registers of a HyperLogLog, which are the same in its sparse and dense encodings. */
function registersOf(value: string): string {
  const bytes = Buffer.from(`${value}\0`, "latin1").subarray(HLL_HEAD_BYTES);
  const registers = Buffer.alloc(HLL_REGISTERS);
  const isDense = value[4] === "\0";
  for (let register = 0, at = 0; register < HLL_REGISTERS;) {
    if (isDense) {
      const bit = register * 6;
      registers[register++] = (bytes.readUInt16LE(bit >> 3) >> (bit & 7)) & 63;
      continue;
    }
    const opcode = bytes.readUInt8(at++);
    if (opcode >= 0x80) {
      const end = register + (opcode & 3) + 1;
      registers.fill(((opcode >> 2) & 31) + 1, register, end);
      register = end;
    } else if (opcode >= 0x40) register += ((opcode & 63) << 8) + bytes.readUInt8(at++) + 1;
    else register += opcode + 1;
  }
  return `HyperLogLog ${registers.toString("latin1")}`;
}

const fieldsOf = (pairs: Reply[]): Record<string, Reply> => Object.fromEntries(inGroups(pairs, 2));

export const inGroups = <Item>(items: readonly Item[], size: number): Item[][] =>
  Array.from({ length: Math.ceil(items.length / size) }, (_, at) =>
    items.slice(at * size, (at + 1) * size),
  );
