// Reads the values and expiry times of keys for an export: many at a time with MEXPORT, and large ones
// in parts. Backends have no digests, and need MDUMP, or DUMP and PEXPIRETIME, and BF.SCANDUMP for large filters.

import { u32At } from "../../base/little-endian.ts";
import { shownKey } from "../../base/shown-key.ts";
import { stringOf } from "../../codec/resp-value.ts";
import { EXPIRY_BYTES, OMITTED } from "../../commands/generic/mdump.ts";
import { DIGEST_BYTES } from "../../commands/generic/mexport.ts";
import {
  errorOf,
  integerOf,
  itemsOf,
  numberOf,
} from "../../native-snapshot/commands/reply-values.ts";
import type { OpenPayload } from "../../rdb/payload.ts";
import { broken, RdbError } from "../../rdb/rdb-error.ts";
import { FILTER_TYPE } from "../../store/bloom/type.ts";
import { NO_DIGESTS } from "./digest-fields.ts";
import type { ExportTarget } from "./for-server.ts";
import type { NodeConnection } from "./node-connection.ts";
import { type PartOfKey, PartReader } from "./part-reader.ts";
import { scanFilter } from "./scan-filter.ts";
import { StreamedDump } from "./streamed-dump.ts";

interface DumpedParts {
  /** In ms since the epoch, or 0 for no expiry. */
  readonly expiry: bigint;
  /** The reply of DUMP, or a value that has been read in chunks. */
  readonly payload: Uint8Array | OpenPayload;
  /** The logical digest that the node has computed. */
  readonly digest?: bigint | undefined;
}

/** A key with its item in the reply of MEXPORT or MDUMP, or with the same information from other commands. */
export type DumpedKey = { readonly key: Uint8Array } & (
  | { readonly item: Uint8Array; readonly hasDigest: boolean }
  | DumpedParts
);

export function partsOf(value: DumpedKey): DumpedParts {
  if (!("item" in value)) return value;
  const { item, hasDigest } = value;
  const view = new DataView(item.buffer, item.byteOffset, item.length);
  const end = item.length - (hasDigest ? DIGEST_BYTES : 0);
  return {
    expiry: view.getBigUint64(0, true),
    payload: item.subarray(EXPIRY_BYTES, end),
    digest: hasDigest ? view.getBigUint64(end, true) : undefined,
  };
}

/** Like `partsOf(value).expiry !== 0n`, but creates no object. */
export function hasExpiry(value: DumpedKey): boolean {
  if (!("item" in value)) return value.expiry !== 0n;
  return (u32At(value.item, 0) | u32At(value.item, 4)) !== 0;
}

/** The target size of the replies to one pipeline of DUMP commands, in bytes. */
const PIPELINE_BYTES = 4 * 1024 * 1024;
const MAX_PIPELINE_KEYS = 512;
const MAX_MDUMP_KEYS = 4096;
const FIRST_KEYS = 16;
const GONE = -2n;
const ANY_ERROR = /^/;
const COMMAND_ERROR = /^(ERR|NOPERM) /;
const TOO_LONG = /reply is longer than|reply was dropped/;

export class ValueReader {
  readonly #node: NodeConnection;
  readonly #target: ExportTarget | undefined;
  readonly #parts: PartReader;
  /** Undefined until the first MDUMP has been answered. */
  #hasMdump: boolean | undefined;
  #hasDigests = true;
  /** The numbers of keys to ask for at once. Both adapt to the size of the previous reply. */
  #mdumpKeys = FIRST_KEYS;
  #pipelineKeys = FIRST_KEYS;

  /** `withPositions` asks for the position of each value that is read in parts. */
  constructor(node: NodeConnection, target: ExportTarget | undefined, withPositions = false) {
    this.#parts = new PartReader(node, target, withPositions);
    this.#node = node;
    this.#target = target;
  }

  /** Yields the keys that still exist, a few megabytes at a time. Throws like require(). */
  async *read(keys: readonly Uint8Array[]): AsyncGenerator<(DumpedKey | PartOfKey)[]> {
    const unread = [...keys];
    const single: Uint8Array[] = [];
    while (unread.length > 0 && this.#hasMdump !== false) {
      yield await this.#mdump(unread.splice(0, this.#mdumpKeys), unread, single);
    }
    const whole = this.#hasMdump ? yield* this.#filters(yield* this.#parts.read(single)) : single;
    const rest = whole.concat(unread);
    while (rest.length > 0) yield* this.#dumpBySize(rest.splice(0, this.#pipelineKeys));
  }

  /** Divides keys by their memory usage, because large values may follow many small ones. */
  async *#dumpBySize(keys: readonly Uint8Array[]): AsyncGenerator<(DumpedKey | PartOfKey)[]> {
    const node = this.#node;
    const sizes = await Promise.all(keys.map((key) => node.ask("MEMORY", "USAGE", key)));
    const some: Uint8Array[] = [];
    let bytes = 0;
    for (const [at, key] of keys.entries()) {
      const size = sizes[at]!.type === "integer" ? numberOf(sizes[at]) : 0;
      if (size > PIPELINE_BYTES && node.client.receivedBytes !== undefined) {
        yield* this.#dumpLarge(key);
        continue;
      }
      some.push(key);
      bytes += size;
      if (bytes < PIPELINE_BYTES) continue;
      yield await this.#dump(some.splice(0));
      bytes = 0;
    }
    if (some.length > 0) yield await this.#dump(some);
  }

  async *#dumpLarge(key: Uint8Array): AsyncGenerator<(DumpedKey | PartOfKey)[]> {
    // The connection is idle after this reply.
    const time = integerOf(await this.#node.require("PEXPIRETIME", key));
    if (time === GONE) return;
    const expiry = time < 0n ? 0n : time;
    const dump = new StreamedDump(this.#node, key, TOO_LONG);
    const parts = dump.read(expiry, this.#target);
    let next = await parts.next();
    for (; !next.done; next = await parts.next()) yield next.value.map((part) => ({ key, part }));
    const error = errorOf(await dump.reply);
    if (error !== undefined) throw this.#tooLarge(key, error);
    if (next.value !== undefined) yield [{ key, expiry, payload: next.value }];
  }

  /** Yields the Bloom filters among some keys, and returns the keys that need DUMP. */
  async *#filters(keys: readonly Uint8Array[]): AsyncGenerator<DumpedKey[], Uint8Array[]> {
    const node = this.#node;
    const types = await Promise.all(keys.map((key) => node.allowing(ANY_ERROR, "TYPE", key)));
    const others: Uint8Array[] = [];
    for (const [at, key] of keys.entries()) {
      const payload =
        stringOf(types[at]) === FILTER_TYPE.name ? await scanFilter(node, key) : undefined;
      if (payload === undefined) {
        others.push(key);
        continue;
      }
      const expiry = integerOf(await node.require("PEXPIRETIME", key));
      if (expiry !== GONE) yield [{ key, expiry: expiry < 0n ? 0n : expiry, payload }];
    }
    return others;
  }

  /** Adds the keys that the reply omits to `unread`, or to `single` if they need DUMP. */
  async #mdump(
    keys: readonly Uint8Array[],
    unread: Uint8Array[],
    single: Uint8Array[],
  ): Promise<DumpedKey[]> {
    const hasDigest = this.#hasDigests;
    const reply = await this.#node.allowing(ANY_ERROR, hasDigest ? "MEXPORT" : "MDUMP", ...keys);
    const refusal = this.#hasMdump ? NO_DIGESTS : COMMAND_ERROR;
    if (hasDigest && refusal.test(errorOf(reply) ?? "")) {
      this.#hasDigests = false;
      return this.#mdump(keys, unread, single);
    }
    this.#hasMdump ??= hasDigest || reply.type !== "error";
    if (reply.type === "error") {
      // DUMP reports the error again if it is not specific to MDUMP.
      single.push(...keys);
      return [];
    }
    if (itemsOf(reply).length !== keys.length) {
      throw broken("a reply of the node does not have all keys; nothing was written");
    }
    const values: DumpedKey[] = [];
    const before = unread.length;
    for (const [at, item] of itemsOf(reply).entries()) {
      const key = keys[at]!;
      if (item.type === "bulk") values.push({ key, item: item.bytes, hasDigest });
      else if (item.type === "integer") {
        (numberOf(item) === OMITTED.replyIsFull ? unread : single).push(key);
      }
    }
    const omitted = unread.length - before;
    this.#mdumpKeys =
      omitted > 0
        ? keys.length - omitted
        : Math.min(MAX_MDUMP_KEYS, Math.ceil(this.#mdumpKeys * 1.5));
    return values;
  }

  async #dump(keys: readonly Uint8Array[]): Promise<DumpedKey[]> {
    const replies = await Promise.all(
      keys.flatMap((key) => [
        this.#node.allowing(TOO_LONG, "DUMP", key),
        this.#node.require("PEXPIRETIME", key),
      ]),
    );
    const values: DumpedKey[] = [];
    let bytes = 0;
    for (const [at, key] of keys.entries()) {
      const value = replies[2 * at]!;
      if (value.type === "error") throw this.#tooLarge(key, errorOf(value)!);
      const expiry = integerOf(replies[2 * at + 1]);
      if (value.type !== "bulk" || expiry === GONE) continue;
      bytes += value.bytes.length;
      values.push({ key, expiry: expiry < 0n ? 0n : expiry, payload: value.bytes });
    }
    const fitting = Math.floor((keys.length * PIPELINE_BYTES) / Math.max(1, bytes));
    this.#pipelineKeys = Math.max(1, Math.min(fitting, this.#pipelineKeys * 2, MAX_PIPELINE_KEYS));
    return values;
  }

  #tooLarge(key: Uint8Array, error: string): RdbError {
    const { refusal = "" } = this.#parts;
    const remedy = refusal.startsWith("NOPERM")
      ? "Allow the user to run DUMPPART"
      : "Upgrade all members and let the cluster switch to the newest format, so that it sends large keys in parts";
    return new RdbError(
      "RDB_REFUSED",
      `the key ${shownKey(key)} is too large for one reply (${error}); nothing was written. ${remedy}, or raise --max-frame and --output-limit on all members above the size of the key`,
    );
  }
}
