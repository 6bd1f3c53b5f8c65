/** Iterates over the keys of any node or client. */
import { latin1 } from "../base/latin1.ts";
import { typeName } from "../base/type-name.ts";
import {
  type As,
  EXECUTE_OPTIONS,
  type ExecuteOptions,
  type Formatted,
  readOptions,
} from "./call-options.ts";
import { badArgument } from "./not-sent.ts";
import { formatReply } from "./reply-format.ts";

/** Options for scanKeys(). `timeoutMs` applies to each batch of keys. */
export interface ScanKeysOptions extends ExecuteOptions {
  /** A glob-style pattern, as in SCAN. By default, all keys match. */
  readonly match?: string;
  /** Selects the keys that start with this text, in which no character has a special meaning. */
  readonly prefix?: string;
  /** Selects the keys of one type, such as "hash", as TYPE names it. */
  readonly type?: string | undefined;
}

/** A node, a client, a local database, an offline page or a Durable Object. */
interface Scanned {
  execute(command: string[], options: As<"bytes">): PromiseLike<unknown>;
}

/** The number of keys that one SCAN examines. */
const BATCH_KEYS = "1000";

/** Iterates over the matching keys, and yields them as bytes. */
export function scanKeys(
  client: Scanned,
  options: ScanKeysOptions & As<"bytes">,
): AsyncGenerator<Uint8Array, void>;
/**
 * Iterates over the keys that match a pattern or the options, and yields them as UTF-8 text. It reads
 * them in batches with SCAN, so it yields every key that exists during the whole loop, in no
 * particular order. A key can be yielded more than once. The loop may write and delete keys.
 *
 * The iterator throws the errors of execute().
 *
 * @example
 * for await (const key of scanKeys(node, "session:*")) await node.del(key);
 */
export function scanKeys(
  client: Scanned,
  options?: string | (ScanKeysOptions & Partial<As<"text" | "plain">>),
): AsyncGenerator<string, void>;
export async function* scanKeys(
  client: Scanned,
  options: string | object = {},
): AsyncGenerator<unknown, void> {
  const readers = { ...EXECUTE_OPTIONS, match: readText, prefix: readText, type: readText };
  if (options instanceof RegExp) throw badArgument('a pattern must be a string, as in "user:*"');
  const given = typeof options === "string" ? { match: options } : options;
  const { match, prefix, type, as, ...ofCalls } = readOptions<Formatted<ScanKeysOptions>>(
    given,
    readers,
  );
  // A missing variable must not select all keys, because the caller's loop may delete them.
  for (const [name, value] of Object.entries({ match, prefix })) {
    if (Object.hasOwn(given, name)) readText(value, name);
  }
  if (match !== undefined && prefix !== undefined) {
    throw badArgument("match and prefix exclude each other: put the prefix into the pattern");
  }
  const pattern = match ?? `${(prefix ?? "").replace(/[*?[\]\\]/g, "\\$&")}*`;
  const filter = [
    "MATCH",
    pattern,
    "COUNT",
    BATCH_KEYS,
    ...(type === undefined ? [] : ["TYPE", type]),
  ];
  let cursor = "0";
  do {
    const reply = await client.execute(["SCAN", cursor, ...filter], { ...ofCalls, as: "bytes" });
    const [next, keys] = reply as [Uint8Array, Uint8Array[]];
    for (const key of keys) yield as === "bytes" ? key : formatReply(key, "text");
    cursor = latin1(next);
  } while (cursor !== "0");
}

function readText(value: unknown, name: string): string {
  if (typeof value === "string") return value;
  throw badArgument(`${name} must be a string, not ${typeName(value)}`);
}
