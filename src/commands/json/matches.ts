// Runs a command on the values that its path matches.
//
// The reply to a JSONPath is an array with a result for each match, and null for a match of the
// wrong type. The reply to a legacy path is a single result, or an error if there is none.

import { type Call, CommandError } from "../../store/command.ts";
import { type JsonValue, valueAt } from "../../store/json/compare.ts";
import { replaceValues } from "../../store/json/edit.ts";
import type { WorkBudget } from "../../store/json/limits.ts";
import type { JsonPath } from "../../store/json/path.ts";
import { selectValues } from "../../store/json/select.ts";
import { readJson, writeJson } from "../../store/json/stored.ts";
import { isNumberAt, type Span, typeOf } from "../../store/json/text.ts";
import type { Reply } from "../../store/reply.ts";
import { budgetOf, missingKey, missingPath, requireDocument } from "./family.ts";

/** The types that a command can need, as errors name them. A number may be an integer. */
const DESCRIPTIONS = {
  array: "an array",
  object: "an object",
  string: "a string",
  number: "a number",
  boolean: "a bool",
} as const;

type NeededType = keyof typeof DESCRIPTIONS;

const hasType = (text: Uint8Array, span: Span, type: NeededType): boolean =>
  isNumberAt(text, span.start) ? type === "number" : typeOf(text, span) === type;

export interface Inspection {
  /** By default, the command accepts any type. */
  readonly type?: NeededType;
  /** The reply grows with the size of the matched values. */
  readonly repliesValues?: true;
  /** Replies if the key is missing. The default is null for a legacy path, and else an error. */
  withoutKey?(): void;
  /** Replies if a legacy path has no match. The default is an error. */
  withoutMatch?(): void;
  /** Writes the result for one value. */
  each(value: JsonValue, budget: WorkBudget): void;
}

/** Replies to a read-only command. A legacy path stands for its first match. */
export function inspect(call: Call, path: JsonPath, how: Inspection, keyIndex = 1): void {
  const { database, reply } = call;
  const text = readJson(database, call.key(keyIndex));
  if (text === undefined) {
    if (how.withoutKey !== undefined) how.withoutKey();
    else if (path.isLegacy) reply.null();
    else throw missingKey();
    return;
  }
  const budget = budgetOf(call, text.length);
  const matches = selectValues(text, path, budget);
  if (how.repliesValues && !path.isLegacy) {
    budget.checkSize(matches.reduce((bytes, { start, end }) => bytes + end - start, 0));
  }
  if (!path.isLegacy) reply.array(matches.length);
  else if (matches.length > 0) matches.length = 1;
  else if (how.withoutMatch !== undefined) how.withoutMatch();
  else throw missingPath(path);
  for (const span of matches) {
    const { type } = how;
    if (type === undefined || hasType(text, span, type)) how.each(valueAt(text, span), budget);
    else if (path.isLegacy) throw wrongPathType(type, typeOf(text, span));
    else reply.null();
  }
}

export const wrongPathType = (expected: string, found: string): CommandError =>
  new CommandError(`WRONGTYPE wrong type of path value - expected ${expected} but found ${found}`);

/** An integer reply, or a bulk string with one character per byte. */
type Result = number | string;

/**
 * Changes the matches that have a type, and stores the document. `change` returns undefined to
 * leave a value as it is. Returns a result for each match. For a legacy path, it omits the matches
 * of other types.
 */
export function update<R extends Result>(
  call: Call,
  path: JsonPath,
  type: NeededType,
  change: (value: Uint8Array) => { value: Uint8Array; result: R } | undefined,
): (R | undefined)[] {
  const text = requireDocument(call);
  const budget = budgetOf(call, text.length);
  const matches = selectValues(text, path, budget).map(({ start, end }) => ({
    start,
    end,
    result: undefined as R | undefined,
  }));
  const targets = matches.filter((span) => hasType(text, span, type));
  if (path.isLegacy && targets.length === 0) throw missingPath(path, DESCRIPTIONS[type]);
  const changedText = replaceValues(text, targets, budget, (value, target) => {
    const changed = change(value);
    target.result = changed?.result;
    return changed?.value ?? value;
  });
  // A value that matches several times is changed once, and all its matches get that result.
  const ordered = targets.length < 2 ? targets : targets.toSorted((a, b) => a.start - b.start);
  for (let i = 1; i < ordered.length; i++) {
    if (ordered[i]!.start === ordered[i - 1]!.start) ordered[i]!.result = ordered[i - 1]!.result;
  }
  const isChanged = targets.some(({ result }) => result !== undefined);
  if (isChanged) writeJson(call.database, call.key(1), changedText);
  return (path.isLegacy ? targets : matches).map(({ result }) => result);
}

/** Replies with the results of update(). A legacy path gets the last result. */
export function replyResults(
  reply: Reply,
  { isLegacy }: JsonPath,
  results: readonly (Result | undefined)[],
): void {
  if (!isLegacy) reply.array(results.length);
  for (const result of isLegacy ? results.slice(-1) : results) {
    if (result === undefined) reply.null();
    else if (typeof result === "number") reply.integer(result);
    else reply.latin1(result);
  }
}
