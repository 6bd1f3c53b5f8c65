/** Decides which shards run a command, and how their replies are combined. */

import { RingletError } from "../../../base/errors.ts";
import { keySlot, SLOTS } from "../../../base/key-slot.ts";
import { fromLatin1, latin1 } from "../../../base/latin1.ts";
import type { CommandArgument } from "../../../client/pipelined-client.ts";
import type { Reply } from "../../../client/plain-reply.ts";
import { commands } from "../../../commands/commands.ts";
import { patternIndexes } from "../../../commands/generic/sort-patterns.ts";
import { type CommandRow, CommandTable, fitsArity } from "../../../engine/command-table.ts";
import { sessionCommands } from "../../../server/session-commands.ts";
import type { KeyRange, ShardRule } from "../../../store/command.ts";
import { findKeyIndexes } from "../../../store/key-indexes.ts";
import { searchKeys } from "./search-keys.ts";

export type Words = readonly CommandArgument[];

/** Maps a key to the text whose hash slot decides its shard. */
export type ShardBy = (key: string) => string;

export interface Part {
  readonly shard: number;
  readonly command: Words;
}

export interface Plan {
  readonly parts: readonly Part[];
  /** Combines the replies to the parts. Undefined if the only part is the command itself. */
  readonly merge?: Merge;
  /** True if the command makes the same change on every shard. */
  readonly isChange?: boolean;
}

/** Receives no errors. See mergeReplies(). */
type Merge = (replies: readonly Reply[]) => Reply;

/** The shard that runs commands without keys, such as PING and PUBLISH. */
export const FIRST_SHARD = 0;

const first: Merge = ([reply]) => reply!;
const concatenated: Merge = (replies) => (replies as Reply[][]).flat();
const sum: Merge = (replies) => (replies as number[]).reduce((total, count) => total + count);

/** Combines the replies to a command that runs on every shard. See ShardRule. */
const MERGES: Readonly<Record<Exclude<ShardRule, "first" | "cursor" | "refused">, Merge>> = {
  all: first,
  sum,
  max: (replies) => Math.max(...(replies as number[])),
  list: concatenated,
  union(replies) {
    const items = concatenated(replies) as Uint8Array[];
    return [...new Map(items.map((item) => [latin1(item), item])).values()];
  },
  every(replies) {
    const lists = replies as number[][];
    return lists[0]!.map((_, i) => Math.min(...lists.map((list) => list[i]!)));
  },
  random(replies) {
    const found = replies.filter((reply) => reply !== null);
    return found[Math.floor(Math.random() * found.length)] ?? null;
  },
};

/**
 * Returns the rule of a command without keys, or undefined if keys or an index name select the
 * shard. A command that may change a node runs on all shards unless its row has another rule.
 */
function ruleOf(row: CommandRow | undefined, command: Words): ShardRule | undefined {
  if (row === undefined) return undefined;
  const { shards, keys, group, flags } = row.facts;
  if (typeof shards === "function")
    return shards(command.map((word) => argumentText(word).toLowerCase()));
  if (shards !== undefined) return shards;
  if (keys.first !== 0 || row.findKeys !== undefined || group === "search") return undefined;
  return row.write || flags.includes("admin") ? "all" : "first";
}

const nameOf = ({ fullName }: CommandRow): string => fullName.replace("|", " ").toUpperCase();

const unroutable = (row: CommandRow): RingletError =>
  crossSlot(
    `this form of ${nameOf(row)} could write keys to the wrong shard. Send each command directly`,
  );

export class Planner {
  readonly count: number;
  readonly #shardBy: ShardBy | undefined;
  readonly #table = new CommandTable(commands, sessionCommands);

  constructor(count: number, shardBy: ShardBy | undefined) {
    this.count = count;
    this.#shardBy = shardBy;
  }

  /** Returns the shard of a key. Shards own equal, consecutive ranges of hash slots. */
  shardOfKey(key: CommandArgument): number {
    return this.#shardOfSlot(this.#slot(key));
  }

  /** Plans one command. Throws RingletError CROSSSLOT, or BAD_SETTING if `shardBy` fails. */
  plan(command: Words): Plan {
    const row = this.#rowOf(command);
    const rule = ruleOf(row, command);
    if (rule === "refused") throw unroutable(row!);
    if (rule === "cursor") return this.#scan(command);
    if (rule !== undefined && rule !== "first") {
      const parts = Array.from({ length: this.count }, (_, shard) => ({ shard, command }));
      return { parts, merge: MERGES[rule], isChange: rule === "all" || rule === "max" };
    }
    const kind = row?.facts.ring?.merge;
    const isSplit = kind === "sum" || kind === "items" || kind === "ok";
    if (isSplit) return this.#split(command, row!.facts.keys, kind);
    return { parts: [{ shard: this.#shardOfAll(this.#keysOf(command)), command }] };
  }

  /**
   * Returns the shard that runs a transaction. Throws RingletError CROSSSLOT unless all its keys,
   * including the `watched` keys, have the same hash slot.
   */
  shardOfTransaction(transaction: readonly Words[], watched: Words = []): number {
    for (const command of transaction) {
      const row = this.#rowOf(command);
      const rule = ruleOf(row, command);
      if (rule === "refused") throw unroutable(row!);
      // Every shard normally has all items of a union.
      if (rule === undefined || rule === "first" || rule === "union") continue;
      if (row!.fullName === "select") continue;
      throw crossSlot(`${nameOf(row!)} runs on all shards, but a transaction runs on one`);
    }
    return this.#shardOfAll([...watched, ...transaction.flatMap((each) => this.#keysOf(each))]);
  }

  /** Splits MGET, MSET, DEL and similar commands, whose keys are independent of each other. */
  #split(command: Words, { last, step }: KeyRange, kind: "sum" | "items" | "ok"): Plan {
    if ((command.length - 1) % step !== 0) return { parts: [{ shard: FIRST_SHARD, command }] };
    const groups = new Map<number, { command: CommandArgument[]; positions: number[] }>();
    // Every part needs the arguments after the keys, such as the path of JSON.MGET.
    const end = command.length + last + 1;
    for (let at = 1; at < end; at += step) {
      const shard = this.shardOfKey(command[at]!);
      const group = groups.get(shard) ?? { command: [command[0]!], positions: [] };
      groups.set(shard, group);
      group.command.push(...command.slice(at, at + step));
      group.positions.push(at - 1);
    }
    const parts = [...groups].map(([shard, group]) => ({
      shard,
      command: [...group.command, ...command.slice(end)],
    }));
    if (parts.length === 1) return { parts };
    const inOrder: Merge = (replies) => {
      const items = new Array<Reply>(end - 1);
      for (const [part, { positions }] of [...groups.values()].entries()) {
        for (const [i, at] of positions.entries()) items[at] = (replies[part] as Reply[])[i]!;
      }
      return items;
    };
    return { parts, merge: { sum, items: inOrder, ok: first }[kind] };
  }

  /** Scans one shard after another. A cursor is the shard's own cursor × `count` + the shard. */
  #scan(command: Words): Plan {
    const text = argumentText(command[1]);
    // Leave an invalid cursor for a shard to report.
    if (!/^\d{1,20}$/.test(text)) return { parts: [{ shard: FIRST_SHARD, command }] };
    const count = BigInt(this.count);
    const [shard, own] = [BigInt(text) % count, BigInt(text) / count];
    const merge: Merge = ([reply]) => {
      const [cursor, keys] = reply as [Uint8Array, Reply];
      const ownNext = BigInt(latin1(cursor));
      const next = ownNext === 0n ? (shard + 1n) % count : ownNext * count + shard;
      return [fromLatin1(String(next)), keys];
    };
    const words = [command[0]!, String(own), ...command.slice(2)];
    return { parts: [{ shard: Number(shard), command: words }], merge };
  }

  /** Returns the row of a valid command. A shard reports the errors of other commands. */
  #rowOf(command: Words) {
    if (!Array.isArray(command)) return undefined;
    const parent = this.#table.get(argumentText(command[0]).toLowerCase());
    const row = parent?.subcommands?.get(argumentText(command[1]).toLowerCase()) ?? parent;
    return row !== undefined && fitsArity(row.facts, command.length) ? row : undefined;
  }

  #keysOf(command: Words): Words {
    const row = this.#rowOf(command);
    if (row === undefined) return [];
    if (row.facts.group === "search" && row.facts.keys.first === 0) {
      const words = command.map((word) => latin1(bytesOf(word)));
      const keys = searchKeys(row.fullName, words).map(fromLatin1);
      if (keys.every((key) => this.#slot(key) === this.#slot(keys[0]!))) return keys;
      throw crossSlot(
        "an index covers one shard: give its name, its prefixes, its aliases and its dictionaries the same {hash tag}",
      );
    }
    const finder = { keys: row.facts.keys, findKeys: row.findKeys };
    const indexes = findKeyIndexes(finder, command.length, () => command.map(argumentText));
    const keys = indexes.filter((at) => at < command.length).map((at) => command[at]!);
    if (row.keyspace?.patterns === undefined) return keys;
    // The keys that a pattern of SORT names have a known slot only if it has a fixed hash tag.
    const patterns = patternIndexes(command.map(argumentText)).map((at) => command[at]!);
    if (patterns.every((pattern) => /^[^*{]*\{[^*}]+\}/.test(argumentText(pattern)))) {
      return [...keys, ...patterns];
    }
    throw crossSlot("the BY and GET patterns of SORT need the {hash tag} of the sorted key");
  }

  #shardOfAll(keys: Words): number {
    const slots = new Set(keys.map((key) => this.#slot(key)));
    if (slots.size > 1) throw crossSlot("give the keys the same {hash tag}, or set shardBy");
    const [slot] = slots;
    return slot === undefined ? FIRST_SHARD : this.#shardOfSlot(slot);
  }

  #shardOfSlot(slot: number): number {
    return Math.floor((slot * this.count) / SLOTS);
  }

  #slot(key: CommandArgument): number {
    const bytes = bytesOf(key);
    if (this.#shardBy === undefined) return keySlot(bytes);
    let routed: unknown;
    try {
      routed = this.#shardBy(UTF8.decode(bytes));
    } catch (cause) {
      throw new RingletError("BAD_SETTING", `nothing was run: shardBy threw ${cause}`, { cause });
    }
    if (typeof routed === "string") return keySlot(TEXT.encode(routed));
    const message = `nothing was run: shardBy must return a string, not ${typeof routed}`;
    throw new RingletError("BAD_SETTING", message);
  }
}

/** Returns the reply to a planned command, which is an error if any part has failed. */
export function mergeReplies({ merge, isChange }: Plan, replies: readonly Reply[]): Reply {
  const errors = replies.filter((reply) => reply instanceof RingletError);
  const [error] = errors;
  if (error === undefined) return merge!(replies);
  if (errors.length === replies.length) return error;
  const note = `the command failed on ${errors.length} of ${replies.length} shards, and has run on the others${isChange ? SHARDS_DIFFER : ""}`;
  return new RingletError(error.code, `${error.message} (${note})`, { cause: error });
}

const SHARDS_DIFFER =
  ". The shards may now differ: repeat a change of users, settings or scripts until it succeeds";

export const crossSlot = (remedy: string): RingletError =>
  new RingletError(
    "CROSSSLOT",
    `CROSSSLOT Keys in request don't hash to the same slot, so nothing was run: ${remedy}`,
  );

const TEXT = new TextEncoder();
const UTF8 = new TextDecoder("utf-8", { ignoreBOM: true });

/** Returns the bytes that a shard receives for an argument. */
export function bytesOf(word: unknown): Uint8Array {
  if (word instanceof ArrayBuffer) return new Uint8Array(word);
  if (!ArrayBuffer.isView(word)) return TEXT.encode(String(word));
  return new Uint8Array(word.buffer, word.byteOffset, word.byteLength);
}

export const argumentText = (word: unknown): string =>
  typeof word === "string" ? word : UTF8.decode(bytesOf(word));
