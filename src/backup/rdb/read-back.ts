// Reads the digests of the keys that an import has written back from one node, and compares them with
// the values in the file. Each request follows the writes of its keys in the same pipeline, so that
// other clients rarely change a key in between. Keys that do not match become suspects.

import { GrowingBytes } from "../../base/growing-bytes.ts";
import { fromLatin1 } from "../../base/latin1.ts";
import { READ_KEY_AT } from "../../base/layouts/rdb.ts";
import { concat } from "../../codec/concat.ts";
import type { RespValue } from "../../codec/resp-value.ts";
import { decodeDigest, isSameKey, type KeyDigest } from "../../digest/key-digest.ts";
import type { Unverified } from "../../digest/verification.ts";
import { view } from "../../link/frame.ts";
import { errorOf, itemsOf } from "../../native-snapshot/commands/reply-values.ts";
import { RdbInput } from "../../rdb/rdb-input.ts";
import { readLoggedCommands } from "../aof/logged-commands.ts";
import { NO_DIGESTS } from "./digest-fields.ts";
import { ExpectedReply, matches } from "./expected-reply.ts";
import type { KeyBoundary, RunDigests } from "./key-reader.ts";
import type { NodeConnection } from "./node-connection.ts";
import type { StampRules } from "./own-writes.ts";
import type { Suspect } from "./suspects.ts";

/** A request is sent when it has this many keys, or names of this size. */
const REQUEST_KEYS = 2000;
/** A standalone node needs no round trip for a request, and still has fewer keys in its processor's cache. */
const STANDALONE_KEYS = 400;
const REQUEST_BYTES = 128 * 1024;
const CRLF = fromLatin1("\r\n");

/** The keys of one request. */
interface Request {
  readonly database: number;
  readonly from: KeyBoundary | undefined;
  readonly bytes: Uint8Array;
  /** An entry (READ_KEY_AT) for each key. */
  readonly entries: Uint8Array;
  /** The earliest field expiry of the keys that have one, by the offset of their entry. */
  readonly fieldExpiries: ReadonlyMap<number, number>;
}

export class ReadBack {
  /** The results since the last call of clear(). */
  verified = 0;
  skipped = 0;
  readonly suspects: Suspect[] = [];
  /** Set if the keys are only counted, as `skipped`. */
  skipsAs: Unverified | undefined;
  isStandalone = false;
  readonly #node: NodeConnection;
  readonly #rules: StampRules;
  /** The keys that have not been requested yet. */
  readonly #names = new GrowingBytes();
  readonly #entries = new GrowingBytes();
  #fieldExpiries = new Map<number, number>();
  #from: KeyBoundary | undefined;

  constructor(node: NodeConnection, rules: StampRules) {
    this.#node = node;
    this.#rules = rules;
  }

  get #count(): number {
    return this.#entries.length / READ_KEY_AT.next;
  }

  get isFull(): boolean {
    const maxKeys = this.isStandalone ? STANDALONE_KEYS : REQUEST_KEYS;
    return this.#count >= maxKeys || this.#names.length >= REQUEST_BYTES;
  }

  /** Adds keys whose commands have been sent. `from` is a position before them in the file. */
  addRun({ names, entries }: RunDigests, from: KeyBoundary | undefined): void {
    if (this.#count === 0) this.#from = from;
    this.#names.add(names);
    this.#entries.add(new Uint8Array(entries.buffer, entries.byteOffset, entries.byteLength));
  }

  /** Like addRun(), for one key. */
  addKey(key: Uint8Array, expected: KeyDigest, from: KeyBoundary | undefined): void {
    if (this.#count === 0) this.#from = from;
    for (const part of [fromLatin1(`$${key.length}\r\n`), key, CRLF]) this.#names.add(part);
    const at = this.#entries.take(READ_KEY_AT.next);
    this.#entries.view.setBigUint64(at + READ_KEY_AT.digest, expected.digest, true);
    this.#entries.view.setBigUint64(at + READ_KEY_AT.expiry, expected.expiry, true);
    if (expected.fieldExpiry !== 0) this.#fieldExpiries.set(at, expected.fieldExpiry);
  }

  /**
   * Requests the digests of the added keys, which belong to the selected database. Returns false if
   * it has sent nothing. Otherwise it calls `over` later, with the reason if the connection is lost.
   */
  request(database: number, over: (reason?: string) => void): boolean {
    const count = this.#count;
    if (count === 0) return false;
    const request: Request = {
      database,
      from: this.#from,
      bytes: concat([fromLatin1(`*${count + 1}\r\n$7\r\nMDIGEST\r\n`), this.#names.taken]),
      entries: this.#entries.taken.slice(),
      fieldExpiries: this.#fieldExpiries,
    };
    this.#forgetKeys();
    if (this.skipsAs !== undefined) {
      this.skipped += count;
      return false;
    }
    const expected = new ExpectedReply(request.entries);
    const skip = (bytes: Uint8Array, at: number) => expected.compare(bytes, at);
    const answered = (reply: RespValue) => {
      if (expected.hasMatched) this.verified += count;
      else this.#compare(request, reply);
      over();
    };
    const failed = ({ message }: Error) => over(message);
    this.#node.sent++;
    this.#node.client.sendWritten!(request.bytes, { answered, failed, skip });
    return true;
  }

  /** Forgets the results, and the keys that have not been requested. */
  clear(): void {
    this.verified = 0;
    this.skipped = 0;
    this.suspects.length = 0;
    this.#forgetKeys();
  }

  #forgetKeys(): void {
    this.#names.length = 0;
    this.#entries.length = 0;
    this.#fieldExpiries = new Map();
  }

  #compare(request: Request, reply: RespValue): void {
    const { entries } = request;
    const count = entries.length / READ_KEY_AT.next;
    if (NO_DIGESTS.test(errorOf(reply) ?? "")) {
      this.skipsAs = "unsupported";
      this.skipped += count;
      return;
    }
    const items = reply.type === "array" ? itemsOf(reply) : [];
    const others: number[] = [];
    const expected = view(entries);
    for (let index = 0; index < count; index++) {
      const item = items[index];
      const isEqual = item?.type === "bulk" && matches(view(item.bytes), 0, expected, index);
      if (!isEqual) others.push(index);
    }
    this.verified += count - others.length;
    if (others.length > 0) this.#suspect(request, items, others);
  }

  #suspect(request: Request, items: readonly RespValue[], indexes: readonly number[]): void {
    const { database, from, bytes, entries, fieldExpiries } = request;
    const { command } = [...readLoggedCommands(RdbInput.of(bytes))][0]!;
    const data = view(entries);
    const found = items.map((item) => (item.type === "bulk" ? decodeDigest(item.bytes) : null));
    const differing = new Set(indexes);
    const keys = command.slice(1);
    const verified = keys.map((_, index) => (differing.has(index) ? undefined : found[index]!));
    const neighbours = this.#rules.neighboursOf(database, keys, verified);
    for (const index of indexes) {
      const at = index * READ_KEY_AT.next;
      const expected = {
        digest: data.getBigUint64(at + READ_KEY_AT.digest, true),
        expiry: data.getBigUint64(at + READ_KEY_AT.expiry, true),
        fieldExpiry: fieldExpiries.get(at) ?? 0,
      };
      const first = found[index];
      if (first && isSameKey(first, expected)) this.verified++;
      else {
        const key = keys[index]!.slice();
        this.suspects.push({ database, key, from, expected, neighbours: neighbours[index]! });
      }
    }
  }
}
