// Computes the logical digest of a key from the commands with which a node's snapshot creates it,
// without storing its elements.

import { latin1 } from "../../base/latin1.ts";
import { FILTER } from "../../base/layouts/filters.ts";
import { sameBytes } from "../../base/same-bytes.ts";
import { DigestBuilder } from "../../digest/digest-builder.ts";
import type { KeyDigest } from "../../digest/key-digest.ts";
import { decodeHeaderChunk, FIRST_ITERATOR } from "../../store/bloom/chunks.ts";
import { blockName, idOf } from "../../store/bloom/elements.ts";
import { encodeHeader } from "../../store/bloom/header.ts";
import { JSON_TYPE } from "../../store/json/type.ts";
import { encodeSuggestion } from "../../store/suggestions/suggestion.ts";
import { SUGGESTIONS_TYPE } from "../../store/suggestions/type.ts";
import type { Command } from "../commands/read-commands.ts";
import { PLACEHOLDER_ITEMS } from "../commands/stream-commands.ts";
import { idBytes } from "./record-digest.ts";

const NOTHING = new Uint8Array(0);

const textAt = (command: Command, at: number): string => latin1(command[at] ?? NOTHING);
const scoreAt = (command: Command, at: number): number =>
  Number(textAt(command, at).replace("inf", "Infinity"));

/** The commands with which a node's snapshot writes keys, and their lowest and highest lengths. */
const LENGTHS: ReadonlyMap<string, readonly [number, number?]> = new Map([
  ["del", [2, 2]],
  ["set", [3, 3]],
  ["pexpireat", [3, 3]],
  ["rpush", [3]],
  ["sadd", [3]],
  ["zadd", [4]],
  ["hset", [4]],
  ["hpexpireat", [6, 6]],
  ["xadd", [5]],
  ["xsetid", [3]],
  ["xgroup", [5]],
  ["xclaim", [12, 12]],
  ["xdel", [3]],
  ["xtrim", [4, 4]],
  ["json.set", [4, 4]],
  ["ft.sugadd", [4]],
  ["bf.loadchunk", [4, 4]],
]);

/** Returns true if a command has a form that a node's snapshot uses to write a key. */
export function isDigestible(name: string, { length }: Command): boolean {
  const [min = Number.POSITIVE_INFINITY, max = length] = LENGTHS.get(name) ?? [];
  const lacksValue = (name === "zadd" || name === "hset") && length % 2 !== 0;
  return length >= min && length <= max && !lacksValue;
}

export class CommandDigest {
  readonly #builder = new DigestBuilder();
  #expiry = 0n;
  #isEmpty = true;
  /** The last HSET, and the expiries that have followed it, by field. */
  #fields: Command | undefined;
  #fieldExpiries: Map<string, number> | undefined;
  #lastId: Uint8Array | undefined;
  /** The IDs of the entries that look like placeholders, which a later command may remove. */
  #placeholders: Set<string> | undefined;
  /** The block of a Bloom filter that is being filled. Two chunks can share it. */
  #block: { readonly id: number; number: number; readonly bits: Uint8Array } | undefined;

  /** `name` is in lower case. A command that a snapshot does not use makes the digest differ. */
  add(name: string, command: Command): void {
    const builder = this.#builder;
    const { length } = command;
    if (name === "pexpireat") {
      if (/^\d+$/.test(textAt(command, 2))) this.#expiry = BigInt(textAt(command, 2));
      return;
    }
    this.#isEmpty = false;
    if (name === "set") builder.string(command[2] ?? NOTHING);
    else if (name === "rpush")
      for (let at = 2; at < length; at++) builder.listElement(command[at]!);
    else if (name === "sadd") for (let at = 2; at < length; at++) builder.setMember(command[at]!);
    else if (name === "zadd") {
      for (let at = 3; at < length; at += 2)
        builder.scoredMember(command[at]!, scoreAt(command, at - 1));
    } else if (name === "hset") {
      this.#addFields();
      this.#fields = command;
    } else if (name === "hpexpireat") {
      this.#fieldExpiries ??= new Map();
      this.#fieldExpiries.set(textAt(command, 5), Number(textAt(command, 2)));
    } else if (name.startsWith("x")) this.#addToStream(name, command);
    else this.#addToModule(name, command);
  }

  /** Returns undefined if the commands create no key. No command may be added afterwards. */
  finish(): KeyDigest | undefined {
    if (this.#isEmpty) return undefined;
    const builder = this.#builder;
    this.#addFields();
    this.#addBlock();
    if (this.#lastId !== undefined) builder.streamLastId(this.#lastId);
    for (const id of this.#placeholders ?? []) builder.streamEntry(idBytes(id), PLACEHOLDER_ITEMS);
    const { digest, fieldExpiry } = builder.result;
    return { digest, fieldExpiry, expiry: this.#expiry };
  }

  #addFields(): void {
    const fields = this.#fields ?? [];
    for (let at = 3; at < fields.length; at += 2) {
      const name = fields[at - 1]!;
      this.#builder.field(name, fields[at]!, this.#fieldExpiries?.get(latin1(name)));
    }
    this.#fieldExpiries = undefined;
  }

  #addToStream(name: string, command: Command): void {
    const builder = this.#builder;
    const [text, id] = [(at: number) => textAt(command, at), (at: number) => idBytes(text(at))];
    const [, , group = NOTHING, third = NOTHING, fourth = NOTHING] = command;
    this.#placeholders ??= new Set();
    const placeholders = this.#placeholders;
    if (name === "xadd") {
      if (text(2) === "MAXLEN") return;
      const items = command.slice(3);
      const isPlaceholder =
        items.length === PLACEHOLDER_ITEMS.length &&
        items.every((item, at) => sameBytes(item, PLACEHOLDER_ITEMS[at]!));
      if (isPlaceholder) placeholders.add(text(2));
      else builder.streamEntry(id(2), items);
    } else if (name === "xsetid") this.#lastId = id(2);
    else if (name === "xgroup" && text(1) === "CREATE") builder.group(third, id(4));
    else if (name === "xgroup") builder.consumer(third, fourth);
    else if (name === "xclaim") builder.pending(group, id(5), third, Number(text(9)));
    else if (name === "xdel")
      for (const gone of command.slice(2)) placeholders.delete(latin1(gone));
    else if (name === "xtrim") {
      const end = text(2) === "MINID" ? latin1(id(3)) : undefined;
      for (const held of placeholders)
        if (end === undefined || latin1(idBytes(held)) < end) placeholders.delete(held);
    } else this.#addUnknown(command);
  }

  #addToModule(name: string, command: Command): void {
    const builder = this.#builder;
    const [, , first = NOTHING, second = NOTHING, , payload = NOTHING] = command;
    if (name === "json.set")
      builder.moduleElement(JSON_TYPE.kind, { name: NOTHING, value: second });
    else if (name === "ft.sugadd") {
      const value = encodeSuggestion({ score: scoreAt(command, 3), payload });
      builder.moduleElement(SUGGESTIONS_TYPE.kind, { name: first, value });
    } else if (name !== "bf.loadchunk") this.#addUnknown(command);
    else if (this.#block !== undefined)
      this.#addChunk(Number(textAt(command, 2)) - FIRST_ITERATOR - second.length, second);
    else {
      const header = decodeHeaderChunk(second);
      if (header === undefined) return;
      const value = encodeHeader(header);
      builder.moduleElement(FILTER.kind, { name: NOTHING, value });
      this.#block = { id: idOf(value), number: 0, bits: new Uint8Array(FILTER.blockBytes) };
    }
  }

  #addChunk(offset: number, chunk: Uint8Array): void {
    const block = this.#block!;
    for (let at = 0; at < chunk.length && offset >= 0;) {
      const number = Math.floor((offset + at) / FILTER.blockBytes);
      if (number !== block.number) this.#addBlock();
      block.number = number;
      const start = (offset + at) % FILTER.blockBytes;
      const part = chunk.subarray(at, at + FILTER.blockBytes - start);
      block.bits.set(part, start);
      at += part.length;
    }
  }

  #addBlock(): void {
    if (this.#block === undefined) return;
    const { id, number, bits } = this.#block;
    this.#builder.moduleElement(FILTER.kind, { name: blockName(id, number), value: bits });
    bits.fill(0);
  }

  #addUnknown([name]: Command): void {
    this.#builder.setMember(name!);
  }
}
