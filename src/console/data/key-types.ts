// Reads the value of each type of key, in pages of limited size.

import {
  type Bytes,
  firstBytes,
  shown,
  shownAsJson,
  shownAsLines,
} from "../../client/text/bytes.ts";
import type { Command, Connection } from "./connection.ts";
import type { LoadPage, Page } from "./use-pages.ts";

/** The cells of one element, as text. */
export type Row = readonly string[];

export interface KeyType {
  readonly label: string;
  /** The command that returns the size of a key, and the label of that size. */
  readonly size?: readonly [command: string, label: string];
  /** The columns of a collection. Without columns, the rows are consecutive parts of a text. */
  readonly head?: readonly string[];
  readonly read: (connection: Connection, key: Bytes) => Promise<Page<Row>>;
}

const PAGE_ELEMENTS = 100;
const PAGE_BYTES = 64 * 1024;
const MAX_CELL_BYTES = 1024;

/** The types, by the name that TYPE returns. */
export const KEY_TYPES: ReadonlyMap<string, KeyType> = new Map<string, KeyType>([
  ["string", { label: "string", size: ["STRLEN", "Bytes"], read: readString }],
  [
    "hash",
    {
      label: "hash",
      size: ["HLEN", "Fields"],
      head: ["Field", "Value"],
      read: scanning("HSCAN", 2),
    },
  ],
  [
    "list",
    {
      label: "list",
      size: ["LLEN", "Elements"],
      head: ["Index", "Element"],
      read: ranging("LRANGE", 1),
    },
  ],
  [
    "set",
    { label: "set", size: ["SCARD", "Members"], head: ["Member"], read: scanning("SSCAN", 1) },
  ],
  [
    "zset",
    {
      label: "sorted set",
      size: ["ZCARD", "Members"],
      head: ["Rank", "Member", "Score"],
      read: ranging("ZRANGE", 2, "WITHSCORES"),
    },
  ],
  [
    "stream",
    {
      label: "stream",
      size: ["XLEN", "Entries"],
      head: ["ID", "Field", "Value"],
      read: readStream,
    },
  ],
  ["ReJSON-RL", { label: "JSON", read: readJson }],
  [
    "trietype0",
    {
      label: "suggestions",
      size: ["FT.SUGLEN", "Suggestions"],
      head: ["Suggestion"],
      read: readSuggestions,
    },
  ],
  [
    "MBbloom--",
    {
      label: "Bloom filter",
      size: ["BF.CARD", "Items"],
      head: ["Property", "Value"],
      read: readFilter,
    },
  ],
]);

export const labelOf = (type: string): string => KEY_TYPES.get(type)?.label ?? shown(type);

/** Returns bytes as a line of limited length. */
export function cellOf(bytes: Bytes): string {
  if (bytes.length <= MAX_CELL_BYTES) return shown(bytes);
  return `${shown(firstBytes(bytes, MAX_CELL_BYTES))}… (${bytes.length} bytes in total)`;
}

function rowsOf(elements: readonly Bytes[], width: number): Row[] {
  return Array.from({ length: elements.length / width }, (_, i) =>
    elements.slice(i * width, (i + 1) * width).map(cellOf),
  );
}

async function readString(connection: Connection, key: Bytes, start = 0): Promise<Page<Row>> {
  // The end is inclusive, so one more byte is read. It shows whether the value continues.
  const [bytes] = await connection.read<[Bytes]>(["GETRANGE", key, start, start + PAGE_BYTES]);
  const part = firstBytes(bytes, PAGE_BYTES);
  const next = () => readString(connection, key, start + part.length);
  return { items: [[shownAsLines(part)]], next: part === bytes ? undefined : next };
}

async function readJson(connection: Connection, key: Bytes): Promise<Page<Row>> {
  const command = ["JSON.GET", key, "INDENT", "  ", "NEWLINE", "\n", "SPACE", " "];
  const [json] = await connection.read<[Bytes | null]>(command);
  const pageOf = async (rest: Bytes): Promise<Page<Row>> => {
    const part = firstBytes(rest, PAGE_BYTES);
    const next = () => pageOf(rest.slice(part.length));
    return { items: [[shownAsJson(part)]], next: part === rest ? undefined : next };
  };
  return pageOf(json ?? "");
}

/** Reads a hash or set, whose elements have `width` parts each. */
function scanning(name: string, width: number): KeyType["read"] {
  return async function read(connection, key, from = "0"): Promise<Page<Row>> {
    const command = [name, key, from, "COUNT", PAGE_ELEMENTS];
    const [[cursor, elements]] = await connection.read<[[Bytes, Bytes[]]]>(command);
    const next = () => read(connection, key, cursor);
    return { items: rowsOf(elements, width), next: cursor === "0" ? undefined : next };
  };
}

/** Reads a list or sorted set by position. */
function ranging(name: string, width: number, ...options: Command): KeyType["read"] {
  return async function read(connection, key, start = 0): Promise<Page<Row>> {
    const command = [name, key, start, start + PAGE_ELEMENTS, ...options];
    const [elements] = await connection.read<[Bytes[]]>(command);
    const rows = rowsOf(elements, width).map((row, i) => [String(start + i), ...row]);
    return pageBefore(rows, () => read(connection, key, start + PAGE_ELEMENTS));
  };
}

async function readStream(connection: Connection, key: Bytes, start = "-"): Promise<Page<Row>> {
  const command = ["XRANGE", key, start, "+", "COUNT", PAGE_ELEMENTS + 1];
  const [entries] = await connection.read<[[id: Bytes, fields: Bytes[]][]]>(command);
  const { items, next } = pageBefore(entries, () =>
    readStream(connection, key, entries[PAGE_ELEMENTS]![0]),
  );
  const rows = items.flatMap(([id, fields]) =>
    rowsOf(fields, 2).map((field, i) => [i === 0 ? id : "", ...field]),
  );
  return { items: rows, next };
}

async function readSuggestions(connection: Connection, key: Bytes, start = 0): Promise<Page<Row>> {
  const command = ["FT.SUGGET", key, "", "MAX", start + PAGE_ELEMENTS + 1];
  const [best] = await connection.read<[Bytes[]]>(command);
  const next = () => readSuggestions(connection, key, start + PAGE_ELEMENTS);
  return pageBefore(rowsOf(best.slice(start), 1), next);
}

/** A Bloom filter cannot list its items, so the rows are its parameters. */
async function readFilter(connection: Connection, key: Bytes): Promise<Page<Row>> {
  const [info] = await connection.read<[({ status: Bytes } | bigint | null)[]]>(["BF.INFO", key]);
  const cells = info.map((value) =>
    typeof value === "bigint" ? String(value) : (value?.status ?? "none"),
  );
  return { items: rowsOf(cells, 2), next: undefined };
}

/** Makes a page of items that include the first item of the next page, if there is one. */
function pageBefore<Item>(items: readonly Item[], next: LoadPage<Row>) {
  return {
    items: items.slice(0, PAGE_ELEMENTS),
    next: items.length > PAGE_ELEMENTS ? next : undefined,
  };
}
