// JSON.GET key [INDENT indent] [NEWLINE newline] [SPACE space] [path [path ...]]

import { GrowingBytes } from "../../base/growing-bytes.ts";
import { fromLatin1 } from "../../base/latin1.ts";
import type { Arguments } from "../../store/arguments.ts";
import { type Command, CommandError } from "../../store/command.ts";
import { formatJson, type Layout } from "../../store/json/format.ts";
import type { WorkBudget } from "../../store/json/limits.ts";
import { type JsonPath, parsePath } from "../../store/json/path.ts";
import { selectValues } from "../../store/json/select.ts";
import { readJson } from "../../store/json/stored.ts";
import { CLOSE_ARRAY, CLOSE_OBJECT, COMMA, OPEN_ARRAY } from "../../store/json/text.ts";
import type { LongReply } from "../../store/slices/steps.ts";
import { budgetOf, JSON_READ, missingPath, readPath, unsupportedOption } from "./family.ts";

export const jsonGet: Command<"bulk | null"> = {
  ...JSON_READ,
  name: "json.get",
  arity: -2,
  syntax: "key [INDENT indent] [NEWLINE newline] [SPACE space] [path [path ...]]",
  summary: "Returns the values at paths as JSON text.",
  run(call) {
    const { args, database, reply } = call;
    const { paths, layout } = readOptions(args);
    const text = readJson(database, call.key(1));
    if (text === undefined) {
      reply.null();
      return;
    }
    const path = paths[0] ?? parsePath(".");
    const budget = budgetOf(call, text.length);
    const json =
      paths.length > 1
        ? selectByPath(text, paths, reply, budget)
        : selectText(text, path, reply, budget);
    if (json === undefined) throw missingPath(path);
    reply.bulk(layout ? formatJson(json, layout, budget) : json);
  },
};

/** Returns the matches of a JSONPath as a JSON array, or the first match of a legacy path. */
export function selectText(
  text: Uint8Array,
  path: JsonPath,
  reply: LongReply,
  budget: WorkBudget,
): Uint8Array | undefined {
  const matches = selectValues(text, path, budget);
  if (path.isLegacy) return matches[0] && text.subarray(matches[0].start, matches[0].end);
  const bytes = matches.reduce((sum, { start, end }) => sum + end - start + 1, 1);
  reply.checkLimit(bytes);
  budget.checkSize(bytes);
  const output = new Uint8Array(Math.max(bytes, "[]".length));
  let at = 0;
  for (const { start, end } of matches) {
    output[at] = COMMA;
    output.set(text.subarray(start, end), at + 1);
    at += 1 + end - start;
  }
  output[0] = OPEN_ARRAY;
  output[output.length - 1] = CLOSE_ARRAY;
  return output;
}

/** Returns an object with a member for each path. One JSONPath makes all paths return arrays. */
function selectByPath(
  text: Uint8Array,
  paths: readonly JsonPath[],
  reply: LongReply,
  budget: WorkBudget,
): Uint8Array {
  const isLegacy = paths.every((path) => path.isLegacy);
  const output = new GrowingBytes(undefined, budget.maxBytes);
  for (const [source, path] of new Map(paths.map((each) => [each.source, each]))) {
    const json = selectText(text, { ...path, isLegacy }, reply, budget);
    if (json === undefined) throw missingPath(path);
    reply.checkLimit(output.length + json.length);
    budget.checkSize(output.length + json.length);
    output.add(fromLatin1(`${output.length === 0 ? "{" : ","}${JSON.stringify(source)}:`));
    output.add(json);
  }
  output.addByte(CLOSE_OBJECT);
  return output.taken;
}

/** Parsed paths take far more memory than their text. */
const MAX_ARGUMENT_BYTES = 1024 * 1024;

function readOptions(args: Arguments): { paths: JsonPath[]; layout: Layout | undefined } {
  if (args.totalBytes - args.size(1) > MAX_ARGUMENT_BYTES) {
    throw new CommandError(
      `ERR the paths of JSON.GET are limited to ${MAX_ARGUMENT_BYTES} bytes in total`,
    );
  }
  const paths: JsonPath[] = [];
  let layout: Layout | undefined;
  for (let i = 2; i < args.length; i++) {
    const word = args.word(i);
    const hasValue = i + 1 < args.length;
    // NOESCAPE asks for non-ASCII characters without escapes, which is how they are stored.
    if (word === "noescape") continue;
    if (hasValue && word === "format") throw unsupportedOption(word);
    const isLayout = word === "indent" || word === "newline" || word === "space";
    if (hasValue && isLayout) layout = { ...layout, [word]: args.bytes(++i) };
    else paths.push(readPath(args, i));
  }
  return { paths, layout };
}
