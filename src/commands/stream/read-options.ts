// Parses the arguments that XREAD and XREADGROUP have in common.

import { listOf } from "../../base/list-of.ts";
import type { Arguments } from "../../store/arguments.ts";
import { CommandError, syntaxError } from "../../store/command.ts";
import { readInteger } from "../parse.ts";

export interface ReadOptions {
  /** The maximum number of entries from each stream, or 0 for no limit. */
  readonly count: number;
  /** How long to block, or 0 to block forever. Undefined without BLOCK. */
  readonly timeoutMs: number | undefined;
  readonly noAck: boolean;
  readonly group: { readonly name: string; readonly consumer: string } | undefined;
  /** The indexes of the key arguments. The ID for each key is `keys.length` arguments after it. */
  readonly keys: readonly number[];
}

export function readStreamOptions(args: Arguments, name: "xread" | "xreadgroup"): ReadOptions {
  const isGroup = name === "xreadgroup";
  let count = 0;
  let timeoutMs: number | undefined;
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
      return { count, timeoutMs, noAck, group, keys: listOf(more / 2, (at) => i + 1 + at) };
    } else if (word === "group" && more > 1) {
      if (!isGroup) throw onlyOfGroups("GROUP");
      group = { name: args.text(i + 1), consumer: args.text(i + 2) };
      i += 2;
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

const onlyOfGroups = (option: string) =>
  new CommandError(
    `ERR The ${option} option is only supported by XREADGROUP. You called XREAD instead.`,
  );

const unbalanced = (name: string) =>
  new CommandError(
    `ERR Unbalanced '${name}' list of streams: for each stream key an ID or '${name === "xread" ? "$" : ">"}' must be specified.`,
  );
