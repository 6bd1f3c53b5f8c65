// Finds keys and their types, by name or with SCAN, and the databases that have keys.

import { type Bytes, bytesOf, splitCommand } from "../../client/text/bytes.ts";
import { isError } from "../../client/text/replies.ts";
import type { Connection } from "./connection.ts";
import type { Page } from "./use-pages.ts";

export interface FoundKey {
  readonly name: Bytes;
  /** The reply of TYPE. */
  readonly type: string;
}

export interface KeySearch {
  /** A pattern of SCAN or the name of a key. In double quotes, it may have escapes such as \xff. */
  readonly text: string;
  /** The type to find, or "" for all types. */
  readonly type: string;
}

const PAGE_KEYS = 100;
/** A page ends after this many calls of SCAN, even if few keys have matched. */
const MAX_SCANS_PER_PAGE = 50;
/** The COUNT of SCAN, once a first call has shown that few keys match. */
const SPARSE_COUNT = 1000;

/**
 * Finds the keys for a search. A text such as arr[1] is both a name and a pattern. If a key has that
 * name, the first page has only this key, and the later pages have the matches of the pattern.
 */
export async function findKeys(
  connection: Connection,
  { text, type }: KeySearch,
): Promise<Page<FoundKey>> {
  const typed = unquoted(text) ?? bytesOf(text || "*");
  // In a name such as App\Models\User:*, the backslashes are not meant as escapes.
  const pattern = typed.replace(/\\[*?[\]\\^-]|(\\)/g, (all, lone) => (lone ? "\\\\" : all));
  const isWanted = (key: FoundKey) => key.type !== "none" && (type === "" || key.type === type);
  const withTypes = async (names: readonly Bytes[]): Promise<FoundKey[]> => {
    const types = await connection.read<{ status: string }[]>(
      ...names.map((name) => ["TYPE", name]),
    );
    return names.map((name, i) => ({ name, type: types[i]!.status })).filter(isWanted);
  };
  // The quotes may be part of the name.
  const exact = text === "" ? [] : [...new Set([typed, bytesOf(text)])];
  // A name needs no scan, which a ticket for some of the keys might not permit.
  if (!/[*?[]/.test(typed) && !typed.includes("\\\\")) return { items: await withTypes(exact) };
  const named = (await findPermitted(connection, exact)).filter(isWanted);
  const seen = new Set(named.map(({ name }) => name));
  const scan = async (from: Bytes): Promise<Page<FoundKey>> => {
    const names: Bytes[] = [];
    let cursor = from;
    for (let scans = 0; scans < MAX_SCANS_PER_PAGE && names.length < PAGE_KEYS; scans++) {
      const count = scans > 0 && names.length < PAGE_KEYS / 2 ? SPARSE_COUNT : PAGE_KEYS;
      const command = [
        "SCAN",
        cursor,
        "MATCH",
        pattern,
        "COUNT",
        count,
        ...(type && ["TYPE", type]),
      ];
      const [[next, found]] = await connection.read<[[Bytes, Bytes[]]]>(command);
      // SCAN may return a key more than once.
      for (const name of found) if (seen.size < seen.add(name).size) names.push(name);
      cursor = next;
      if (cursor === "0") break;
    }
    const items = await withTypes(names.sort());
    return { items, next: cursor === "0" ? undefined : () => scan(cursor) };
  };
  return named.length > 0 ? { items: named, next: () => scan("0") } : scan("0");
}

/** Lists the databases that have keys. The list is empty if the user may not run INFO. */
export async function findDatabases(connection: Connection): Promise<Page<number>> {
  const [info] = await connection.send([["INFO", "keyspace"]]);
  const lines = typeof info === "string" ? [...info.matchAll(/^db(\d+):/gm)] : [];
  return { items: lines.map(([, index]) => Number(index)) };
}

/** Reads one argument in double quotes. Returns undefined for any other text. */
function unquoted(text: string): Bytes | undefined {
  return /^"(?:[^"\\]|\\.)*"$/s.test(text) ? splitCommand(text)[0] : undefined;
}

/** Ignores errors, because a user who may scan for a pattern may not read a key of that name. */
async function findPermitted(connection: Connection, names: readonly Bytes[]): Promise<FoundKey[]> {
  if (names.length === 0) return [];
  const replies = await connection.send(names.map((name) => ["TYPE", name]));
  return replies.flatMap((reply, i) =>
    isError(reply) ? [] : { name: names[i]!, type: (reply as { status: string }).status },
  );
}
