// Applies a write whose keys are in several hash slots to a target that stores slots in different
// nodes. The result is the same, but it is not atomic, so no client may use the target meanwhile.
//
// MSET, SMOVE and LMOVE become commands on single keys. Any other command runs in the slot of the key
// that it writes, on temporary copies of its other keys.

import { keySlot } from "../base/key-slot.ts";
import { fromLatin1, latin1 } from "../base/latin1.ts";
import { concat } from "../codec/concat.ts";
import type { RespValue } from "../codec/resp-value.ts";
import { expandPattern, patternIndexes } from "../commands/generic/sort-patterns.ts";
import { word, words } from "../native-snapshot/commands/command-words.ts";
import type { Command } from "../native-snapshot/commands/read-commands.ts";
import { bytesOf, integerOf, itemsOf } from "../native-snapshot/commands/reply-values.ts";
import { nodeCommands } from "../runtime/node/all-commands.ts";
import { keyIndexes } from "../store/key-indexes.ts";

/** Runs commands in order. After a failure, ask() resolves to an error reply. */
export interface CommandSink {
  send(command: Command, original: Command): void;
  ask(command: Command, original: Command): Promise<RespValue>;
}

/** The commands that write their last key. All others write their first key. */
const WRITES_LAST = /^(rename|copy|sort|georadius)/;
/** For each command that is split by key, the command for one key and its number of arguments. */
const SPLIT: ReadonlyMap<string, readonly [name: string, step: number]> = new Map([
  ["mset", ["SET", 2]],
  // A server replicates MSETNX only if it has set the keys.
  ["msetnx", ["SET", 2]],
  ["json.mset", ["JSON.SET", 3]],
  ["del", ["DEL", 1]],
  ["unlink", ["UNLINK", 1]],
]);

export class CrossSlot {
  /** The commands that can write, and can have several keys. */
  readonly #rows = new Map(
    nodeCommands.keyspace
      .filter(({ flags }) => flags.includes("write") && !flags.includes("blocking"))
      .filter(({ keys, findKeys }) => findKeys !== undefined || keys.last !== keys.first)
      .map((row) => [row.name, row]),
  );
  /** A hash tag for each slot, found on demand. */
  readonly #tags = new Map<number, number>();
  #nextTag = 0;

  /** Returns true if a command needs apply(). `name` is in lower case. */
  spans(name: string, command: Command): boolean {
    // rewrite() turns MSETEX into commands on single keys.
    if (name === "msetex") return false;
    const row = this.#rows.get(name);
    if (row === undefined) return false;
    if (patternsOf(name, command).length > 0) return true;
    const [first, ...others] = keyIndexes(row, command).map((at) => keySlot(command[at]!));
    return others.some((slot) => slot !== first);
  }

  /** Resolves when the last command has been sent. Later commands must wait for that. */
  async apply(name: string, command: Command, sink: CommandSink): Promise<void> {
    const send = (...all: (string | Uint8Array)[]) => sink.send(words(all), command);
    const [single, step] = SPLIT.get(name) ?? [];
    const [, from, to] = command as [unknown, Uint8Array, Uint8Array];
    if (single !== undefined) {
      for (let at = 1; at < command.length; at += step!) {
        send(single, ...command.slice(at, at + step!));
      }
    } else if (name === "smove") {
      // A server replicates SMOVE only if the source had the member.
      send("SREM", from, command[3]!);
      send("SADD", to, command[3]!);
    } else if (name === "lmove" || name === "rpoplpush") {
      const sides = name === "lmove" ? command.slice(3).map((side) => latin1(side)[0]) : ["R", "L"];
      const element = await sink.ask([word(`${sides[0]}POP`), from], command);
      if (element.type === "bulk") send(`${sides[1]}PUSH`, to, element.bytes);
    } else await this.#applyToCopies(name, command, sink);
  }

  async #applyToCopies(name: string, command: Command, sink: CommandSink): Promise<void> {
    const send = (...all: (string | Uint8Array)[]) => sink.send(words(all), command);
    const ask = (...all: (string | Uint8Array)[]) => sink.ask(words(all), command);
    const indexes = keyIndexes(this.#rows.get(name)!, command);
    const slot = keySlot(command[indexes.at(WRITES_LAST.test(name) ? -1 : 0)!]!);
    const prefix = word(`{${this.#tagOf(slot)}}ringlet:migration:`);
    const moved = indexes.filter((at) => keySlot(command[at]!) !== slot);
    const inputs = new Set(moved.map((at) => latin1(command[at]!)));
    const patterns = patternsOf(name, command);
    if (patterns.length > 0) {
      const elements = itemsOf(await ask("SORT", command[1]!, "BY", "nosort")).map(bytesOf);
      for (const at of patterns) {
        const pattern = latin1(command[at]!);
        for (const element of elements) inputs.add(expandPattern(pattern, latin1(element)).key);
      }
    }
    const keys = [...inputs].map(fromLatin1);
    const replies = await Promise.all(
      keys.flatMap((key) => [ask("DUMP", key), ask("PEXPIRETIME", key)]),
    );
    for (const [at, key] of keys.entries()) {
      const value = replies[2 * at]!;
      if (value.type !== "bulk") continue;
      const expiry = integerOf(replies[2 * at + 1]);
      const time = String(expiry < 0n ? 0n : expiry);
      send("RESTORE", concat([prefix, key]), time, value.bytes, "REPLACE", "ABSTTL");
    }
    const renamed = new Set([...moved, ...patterns]);
    send(...command.map((one, at) => (renamed.has(at) ? concat([prefix, one]) : one)));
    for (const key of keys) send("DEL", concat([prefix, key]));
    // A server replicates RENAMENX only if it has renamed the key.
    if (name.startsWith("rename")) send("DEL", command[1]!);
  }

  #tagOf(slot: number): number {
    for (; !this.#tags.has(slot); this.#nextTag++) {
      const found = keySlot(word(String(this.#nextTag)));
      if (!this.#tags.has(found)) this.#tags.set(found, this.#nextTag);
    }
    return this.#tags.get(slot)!;
  }
}

/** Returns the positions of the patterns with which a SORT refers to other keys. */
const patternsOf = (name: string, command: Command): readonly number[] =>
  name === "sort" ? patternIndexes(command.map((one) => latin1(one))) : [];
