// Parses the arguments that XREAD and XREADGROUP have in common.

import { listOf } from "../../base/list-of.ts";
import type { Arguments } from "../../store/arguments.ts";
import { CommandError, syntaxError } from "../../store/command.ts";
import type { EmbeddedStore } from "../../store/embedded-store.ts";
import { readInteger } from "../parse.ts";
import { requireVersion8 } from "../since-version-8.ts";

export interface ReadOptions {
  /** The maximum number of entries from each stream, or 0 for no limit. */
  readonly count: number;
  /** How long to block, or 0 to block forever. Undefined without BLOCK. */
  readonly timeoutMs: number | undefined;
  /** The idle time from which pending entries are claimed. Undefined without CLAIM. */
  readonly minIdleMs: number | undefined;
  readonly noAck: boolean;
  readonly group: { readonly name: string; readonly consumer: string } | undefined;
  /** The indexes of the key arguments. The ID for each key is `keys.length` arguments after it. */
  readonly keys: readonly number[];
}

/** Throws CommandError. With `store`, that includes options that its cluster cannot use yet. */
export function readStreamOptions(
  args: Arguments,
  name: "xread" | "xreadgroup",
  store?: EmbeddedStore,
): ReadOptions {
  const isGroup = name === "xreadgroup";
  let count = 0;
  let timeoutMs: number | undefined;
  let minIdleMs: number | undefined;
  let noAck = false;
  let group: ReadOptions["group"];
  for (let i = 1; i < args.length; i++) {
    const more = args.length - i - 1;
    const word = args.word(i);
    if (word === "block" && more > 0) {
      timeoutMs = readTimeout(args, ++i);
    } else if (word === "count" && more > 0) {
      count = Math.max(0, Number(readInteger(args, ++i)));
    } else if (word === "streams" && more > 0) {
      if (more % 2 !== 0) throw unbalanced(name);
      if (isGroup && group === undefined)
        throw new CommandError("ERR Missing GROUP option for XREADGROUP");
      return {
        count,
        timeoutMs,
        minIdleMs,
        noAck,
        group,
        keys: listOf(more / 2, (at) => i + 1 + at),
      };
    } else if (word === "group" && more > 1) {
      if (!isGroup) throw onlyOfGroups("GROUP");
      group = { name: args.text(i + 1), consumer: args.text(i + 2) };
      i += 2;
    } else if (word === "claim" && more > 0) {
      if (store !== undefined) requireVersion8(store, word);
      if (!isGroup) throw onlyOfGroups("CLAIM");
      minIdleMs = readMinIdle(args, ++i);
    } else if (word === "noack") {
      if (!isGroup) throw onlyOfGroups("NOACK");
      noAck = true;
    } else {
      throw syntaxError();
    }
  }
  throw syntaxError();
}

function readTimeout(args: Arguments, index: number): number {
  const error = () => new CommandError("ERR timeout is not an integer or out of range");
  const timeout = readInteger(args, index, error);
  if (timeout < 0n) throw new CommandError("ERR timeout is negative");
  return Number(timeout);
}

function readMinIdle(args: Arguments, index: number): number {
  const error = () => new CommandError("ERR min-idle-time is not an integer or out of range");
  const idle = readInteger(args, index, error);
  if (idle < 0n) throw new CommandError("ERR min-idle-time must be a positive integer");
  return Math.min(Number(idle), Number.MAX_SAFE_INTEGER);
}

const onlyOfGroups = (option: string) =>
  new CommandError(
    `ERR The ${option} option is only supported by XREADGROUP. You called XREAD instead.`,
  );

const unbalanced = (name: string) =>
  new CommandError(
    `ERR Unbalanced '${name}' list of streams: for each stream key an ID or '${name === "xread" ? "$" : ">"}' must be specified.`,
  );
