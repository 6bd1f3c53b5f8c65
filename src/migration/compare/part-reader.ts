// Computes the digest of a value from the replies of ordinary commands, a page at a time.

import { fromLatin1 } from "../../base/latin1.ts";
import { type RespValue, stringOf } from "../../codec/resp-value.ts";
import { DigestBuilder, STRING_BLOCK_BYTES } from "../../digest/digest-builder.ts";
import type { ContentDigest } from "../../digest/key-digest.ts";
import {
  bytesOf,
  errorOf,
  itemsOf,
  numberOf,
} from "../../native-snapshot/commands/reply-values.ts";
import type { Request, Server } from "./server.ts";

/** Converts the expiry time of a hash field, in ms since the epoch. */
export type FieldTime = (time: number) => number;

/** Takes the elements of a value. */
export type ElementSink = Omit<DigestBuilder, "result" | "add" | "moduleElement">;

export interface PartOptions {
  /** Hash fields that expire up to this time are left out, in ms since the epoch. */
  readonly horizon?: number;
  readonly fieldTime?: FieldTime | undefined;
  /**
   * Leaves out the idle consumers and the delivery counts of a stream, which Redis and Valkey do not
   * always replicate. Such a digest equals only another one with this option.
   */
  readonly isOfReplica?: boolean;
  /** Replaces the entries of a stream up to this ID with its length and its first ID. */
  readonly streamAfter?: string;
}

/** A server has refused a command that reads one key. The other keys may still be readable. */
export class RefusedRead extends Error {}

/** The key was deleted or replaced while it was read. */
class Replaced extends Error {}

/** The command that returns the size of each type. */
const SIZE_COMMANDS: ReadonlyMap<string, string> = new Map([
  ["string", "STRLEN"],
  ["list", "LLEN"],
  ["set", "SCARD"],
  ["zset", "ZCARD"],
  ["hash", "HLEN"],
  ["stream", "XLEN"],
]);

/** The target size of a page. */
const PAGE_BYTES = 16 * STRING_BLOCK_BYTES;
const FIRST_ELEMENTS = 8;
const MAX_ELEMENTS = 4096;
/** The reply of HPEXPIRETIME for a field that does not exist. */
const GONE = -2;

export const canReadInParts = (type: string): boolean => SIZE_COMMANDS.has(type);

export class PartReader {
  readonly #server: Server;
  readonly #key: Uint8Array;
  readonly #fieldTime: FieldTime;
  readonly #isOfReplica: boolean;
  readonly #horizon: number;
  readonly #streamAfter: string | undefined;
  #sink!: ElementSink;
  /** The number of elements to ask for. It adapts to the size of the previous page. */
  #count = FIRST_ELEMENTS;
  #hasFieldExpiry = true;

  constructor(server: Server, key: Uint8Array, options: PartOptions = {}) {
    const { fieldTime, isOfReplica, horizon = 0 } = options;
    this.#horizon = horizon;
    this.#streamAfter = options.streamAfter;
    this.#server = server;
    this.#key = key;
    this.#fieldTime = fieldTime ?? ((time) => time);
    this.#isOfReplica = isOfReplica === true;
  }

  /**
   * Resolves to undefined if the value has visibly changed meanwhile, or if a scan has returned an
   * element twice. Rejects with RefusedRead or CompareError.
   */
  async read(type: string): Promise<ContentDigest | undefined> {
    const builder = new DigestBuilder();
    return (await this.readInto(builder, type)) ? builder.result : undefined;
  }

  /** Like read(), and resolves to false if the value has changed. */
  async readInto(sink: ElementSink, type: string): Promise<boolean> {
    this.#sink = sink;
    const isWhole = await unlessReplaced(async () => {
      const size = await this.readSize(type);
      const found = await this.#readValue(type, size);
      // HLEN counts the expired fields that a server has not deleted yet.
      if (type === "hash") return found <= size;
      return found === size && (await this.readSize(type)) === size;
    });
    return isWhole === true;
  }

  /**
   * Like read(), but the digest covers only the length, and the last ID of a stream. Without
   * `isOfReplica`, it also covers the position and the number of pending entries of each group.
   */
  readOutline(type: string): Promise<ContentDigest | undefined> {
    return unlessReplaced(async () => {
      const builder = new DigestBuilder();
      builder.string(fromLatin1(String(await this.readSize(type))));
      if (type === "stream") builder.streamLastId(await this.#readLastId());
      for (const group of type === "stream" && !this.#isOfReplica ? await this.#readGroups() : []) {
        const name = bytesOf(group.get("name"));
        builder.group(name, idOf(group.get("last-delivered-id")));
        builder.consumer(name, fromLatin1(`${numberOf(group.get("pending"))} pending`));
      }
      return builder.result;
    });
  }

  /** Resolves to the number of elements, with the pending entries of a stream, or of a string's bytes. */
  async countElements(type: string): Promise<number> {
    const count = await unlessReplaced(async () => {
      const groups = type === "stream" ? await this.#readGroups() : [];
      const pending = groups.reduce((sum, group) => sum + numberOf(group.get("pending")), 0);
      return pending + (await this.readSize(type));
    });
    return count ?? 0;
  }

  /** Resolves to the length of the value, or to 0 for the type of a module. */
  async readSize(type: string): Promise<number> {
    const command = SIZE_COMMANDS.get(type);
    return command === undefined ? 0 : numberOf(await this.#ask(command, this.#key));
  }

  async #readLastId(): Promise<Uint8Array> {
    return idOf(fieldsOf(await this.#ask("XINFO", "STREAM", this.#key)).get("last-generated-id"));
  }

  async #readGroups(): Promise<Map<string, RespValue>[]> {
    return itemsOf(await this.#ask("XINFO", "GROUPS", this.#key)).map(fieldsOf);
  }

  /** Resolves to the number of elements or bytes that were found. */
  #readValue(type: string, size: number): Promise<number> {
    const sink = this.#sink;
    switch (type) {
      case "string":
        return this.#readString(size);
      case "list":
        return this.#readRanks("LRANGE", [], size, (element) => sink.listElement(element));
      case "zset":
        return this.#readRanks("ZRANGE", ["WITHSCORES"], size, (member, score) =>
          sink.scoredMember(member, Number(stringOf(score).replace("inf", "Infinity"))),
        );
      case "set":
        return this.#scan("SSCAN", size, (members) => {
          for (const member of members) sink.setMember(bytesOf(member));
          return members.length;
        });
      case "hash":
        return this.#scan("HSCAN", size, (items) => this.#addFields(items));
      default:
        return this.#readStream(size);
    }
  }

  async #readString(size: number): Promise<number> {
    let offset = 0;
    do {
      const piece = bytesOf(
        await this.#ask("GETRANGE", this.#key, offset, offset + PAGE_BYTES - 1),
      );
      if (piece.length !== Math.min(PAGE_BYTES, size - offset)) throw new Replaced();
      this.#sink.string(piece, offset);
      offset += piece.length;
    } while (offset < size);
    return offset;
  }

  async #readRanks(
    command: string,
    options: readonly string[],
    size: number,
    add: (element: Uint8Array, next: RespValue | undefined) => void,
  ): Promise<number> {
    let rank = 0;
    while (rank < size) {
      const page = await this.#ask(command, this.#key, rank, rank + this.#count - 1, ...options);
      const items = this.#itemsOfPage(page);
      if (items.length === 0) break;
      for (let at = 0; at < items.length; at += 1 + options.length, rank++) {
        add(bytesOf(items[at]), items[at + 1]);
      }
    }
    return rank;
  }

  async #scan(
    command: string,
    size: number,
    add: (items: readonly RespValue[]) => number | Promise<number>,
  ): Promise<number> {
    let [cursor, found] = ["0", 0];
    do {
      const [next, page] = itemsOf(
        await this.#ask(command, this.#key, cursor, "COUNT", this.#count),
      );
      found += await add(this.#itemsOfPage(page));
      cursor = stringOf(next);
    } while (cursor !== "0" && found <= size);
    return found;
  }

  async #addFields(items: readonly RespValue[]): Promise<number> {
    const names = items.filter((_, at) => at % 2 === 0).map(bytesOf);
    const times = await this.#readFieldTimes(names);
    for (const [at, name] of names.entries()) {
      const time = numberOf(times[at]);
      const expiry = time > 0 ? this.#fieldTime(time) : 0;
      if (time === GONE || (expiry !== 0 && expiry <= this.#horizon)) continue;
      this.#sink.field(name, bytesOf(items[2 * at + 1]), expiry);
    }
    return names.length;
  }

  async #readFieldTimes(names: readonly Uint8Array[]): Promise<readonly RespValue[]> {
    if (names.length === 0 || !this.#hasFieldExpiry) return [];
    const request = ["HPEXPIRETIME", this.#key, "FIELDS", names.length, ...names];
    const reply = await this.#server.ask(...request);
    const isUnknown = /unknown command/i.test(errorOf(reply) ?? "");
    this.#hasFieldExpiry = !isUnknown || hasFieldExpiry(this.#server);
    return this.#hasFieldExpiry ? itemsOf(this.#checked(request, reply)) : [];
  }

  async #readStream(size: number): Promise<number> {
    const [sink, key] = [this.#sink, this.#key];
    sink.streamLastId(await this.#readLastId());
    const after = this.#streamAfter;
    if (after !== undefined) {
      const [first] = itemsOf(await this.#ask("XRANGE", key, "-", "+", "COUNT", 1));
      sink.string(fromLatin1(`${size} ${stringOf(itemsOf(first)[0])}`));
    }
    const found = await this.#readIds(
      size,
      (from) => ["XRANGE", key, from, "+", "COUNT", this.#count],
      (id, [, fields]) => sink.streamEntry(id, itemsOf(fields).map(bytesOf)),
      after && `(${after}`,
    );
    for (const group of await this.#readGroups()) {
      const name = bytesOf(group.get("name"));
      sink.group(name, idOf(group.get("last-delivered-id")));
      for (const consumer of itemsOf(await this.#ask("XINFO", "CONSUMERS", key, name))) {
        if (!this.#isOfReplica) sink.consumer(name, bytesOf(fieldsOf(consumer).get("name")));
      }
      const expected = numberOf(group.get("pending"));
      const pending = await this.#readIds(
        expected,
        (from) => ["XPENDING", key, name, from, "+", this.#count],
        (id, [, consumer, , count]) =>
          sink.pending(name, id, bytesOf(consumer), this.#isOfReplica ? 1 : numberOf(count)),
      );
      if (pending !== expected) throw new Replaced();
    }
    return after === undefined ? found : size;
  }

  /** Reads pages whose items begin with an ID, until it has at least `size` items. */
  async #readIds(
    size: number,
    requestFrom: (id: string) => Request,
    add: (id: Uint8Array, item: readonly RespValue[]) => void,
    start = "-",
  ): Promise<number> {
    let [from, found] = [start, 0];
    while (found < size) {
      const items = this.#itemsOfPage(await this.#ask(...requestFrom(from))).map(itemsOf);
      if (items.length === 0) break;
      for (const item of items) add(idOf(item[0]), item);
      found += items.length;
      from = idAfter(items.at(-1)![0]);
    }
    return found;
  }

  /** Returns the items, and adapts the size of the next page. */
  #itemsOfPage(page: RespValue | undefined): readonly RespValue[] {
    const fitting = Math.floor((this.#count * PAGE_BYTES) / Math.max(1, sizeOf(page)));
    this.#count = Math.max(1, Math.min(fitting, 4 * this.#count, MAX_ELEMENTS));
    return itemsOf(page);
  }

  async #ask(...request: Request): Promise<RespValue> {
    return this.#checked(request, await this.#server.ask(...request));
  }

  #checked([command]: Request, reply: RespValue): RespValue {
    const error = errorOf(reply);
    if (error === undefined) return reply;
    if (/^(?:WRONGTYPE|NOGROUP|ERR no such key)/.test(error)) throw new Replaced();
    throw new RefusedRead(this.#server.refusal(String(command), error));
  }
}

async function unlessReplaced<T>(read: () => Promise<T>): Promise<T | undefined> {
  try {
    return await read();
  } catch (error) {
    if (!(error instanceof Replaced)) throw error;
    return undefined;
  }
}

/** Returns true for the servers on which an unknown HPEXPIRETIME means that it is disabled. */
function hasFieldExpiry({ info, isRinglet }: Server): boolean {
  if (isRinglet) return info.get("backend_enabled") !== "1";
  const [major = 0, minor = 0] = (info.get("valkey_version") ?? info.get("redis_version") ?? "")
    .split(".")
    .map(Number);
  return info.has("valkey_version") ? major >= 9 : major > 7 || (major === 7 && minor >= 4);
}

function sizeOf(value: RespValue | undefined): number {
  if (value?.type === "bulk") return value.bytes.length;
  return itemsOf(value).reduce((sum, item) => sum + sizeOf(item), 0);
}

function fieldsOf(reply: RespValue): Map<string, RespValue> {
  const items = itemsOf(reply);
  return new Map(items.flatMap((name, at) => (at % 2 ? [] : [[stringOf(name), items[at + 1]!]])));
}

/** Converts the text of a stream ID to 16 bytes. */
function idOf(text: RespValue | undefined): Uint8Array {
  const id = new Uint8Array(16);
  const view = new DataView(id.buffer);
  for (const [at, part] of stringOf(text).split("-").entries())
    view.setBigUint64(8 * at, BigInt(part));
  return id;
}

/** Redis before 6.2 has no exclusive ranges. */
function idAfter(text: RespValue | undefined): string {
  const [ms, sequence] = stringOf(text).split("-").map(BigInt);
  return sequence === 2n ** 64n - 1n ? `${ms! + 1n}-0` : `${ms}-${sequence! + 1n}`;
}
