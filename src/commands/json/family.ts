// The metadata, arguments and errors that the JSON commands share.

import { latin1 } from "../../base/latin1.ts";
import type { Arguments } from "../../store/arguments.ts";
import { type Call, CommandError, ONE_KEY, wrongArity } from "../../store/command.ts";
import { compactJson } from "../../store/json/compact.ts";
import { MAX_PATH_BYTES, WorkBudget } from "../../store/json/limits.ts";
import { type JsonPath, parsePath } from "../../store/json/path.ts";
import { JSON_FACTS, readJson } from "../../store/json/stored.ts";

/** `since` is a version of RedisJSON. */
const COMMON = {
  ...JSON_FACTS,
  keys: ONE_KEY,
  since: "1.0.0",
  complexity: "O(N), N being the size of the document",
} as const;

export const JSON_READ = { ...COMMON, flags: ["readonly"] } as const;
export const JSON_WRITE = { ...COMMON, flags: ["write", "denyoom"] } as const;
/** A write that is allowed at the memory limit. */
export const JSON_REMOVAL = { ...COMMON, flags: ["write"] } as const;

/** Parses a path argument. An omitted path is the root, as a legacy path. */
export function readPath(args: Arguments, index: number): JsonPath {
  if (index >= args.length) return parsePath(".");
  // One byte more than the limit is enough for parsePath() to refuse a huge argument.
  return parsePath(latin1(args.view(index), 0, Math.min(args.size(index), MAX_PATH_BYTES + 1)));
}

/** Parses an optional path that no other argument may follow. */
export function readLastPath(args: Arguments, index = 2): JsonPath {
  limitArguments(args, index + 1);
  return readPath(args, index);
}

export const readValue = ({ args, store }: Call, index: number): Uint8Array =>
  compactJson(args.view(index), store.workBytes, store.kernel.progress);

/** Returns the budget of a command for documents of this total size. */
export const budgetOf = ({ store }: Call, documentBytes: number): WorkBudget =>
  new WorkBudget(documentBytes, store.workBytes, store.kernel.progress);

/** Throws if there are more than `most` arguments, including the command name. */
export function limitArguments(args: Arguments, most: number): void {
  if (args.length > most) throw wrongArity(args.word(0));
}

/** Returns the document at the command's key, which must exist. */
export function requireDocument(call: Call): Uint8Array {
  const text = readJson(call.database, call.key(1));
  if (text === undefined) throw missingKey();
  return text;
}

export const unsupportedOption = (option: string): CommandError =>
  new CommandError(`ERR the option ${option.toUpperCase()} is not supported`);

export const missingKey = (): CommandError =>
  new CommandError("ERR could not perform this operation on a key that doesn't exist");

/** `expected` describes the value that the command needs, such as "an array". */
export function missingPath({ source }: JsonPath, expected?: string): CommandError {
  const alternative = expected === undefined ? "" : ` or not ${expected}`;
  return new CommandError(`ERR Path '${source}' does not exist${alternative}`);
}
