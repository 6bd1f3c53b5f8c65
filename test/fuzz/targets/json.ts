/** Fuzzes JSON against JSON.parse(), paths against json-p3, and patterns against RegExp. */
import { jsonpath } from "json-p3";
import { fromLatin1, latin1 } from "../../../src/base/latin1.ts";
import { CommandError } from "../../../src/store/commands/command.ts";
import { compactJson } from "../../../src/store/json/compact.ts";
import { WorkBudget } from "../../../src/store/json/limits.ts";
import { parsePath } from "../../../src/store/json/path.ts";
import { Regex } from "../../../src/store/json/regex.ts";
import { selectValues } from "../../../src/store/json/select.ts";
import { randomJson, randomPath, randomRegex } from "../generate/json.ts";
import { Random } from "../random.ts";
import { expectSame, type FuzzTarget } from "../target.ts";

export const jsonTargets = (): FuzzTarget[] => [
  target("json", ["unchanged", "compacted"], randomJson, checkJson),
  target("json-path", ["match", "no match", "extension"], randomPath, checkPath),
  target(
    "json-regex",
    ["match", "no match", "extension"],
    (random) => latin1(Buffer.from(randomRegex(random))),
    checkRegex,
  ),
];

/** `check` returns the state that the input has reached. */
function target(
  name: string,
  states: readonly string[],
  generate: (random: Random) => string,
  check: (input: Uint8Array, random: Random) => string,
): FuzzTarget {
  return {
    name,
    states,
    codes: ["invalid"],
    generate(random, out) {
      out.text(generate(random));
      if (random.oneIn(2)) out.mutate(random);
    },
    check: (input, variant, coverage) => coverage.hit(check(input, new Random(variant))),
    memoryBytes: () => 0,
  };
}

const UTF8 = new TextDecoder("utf-8", { fatal: true });
const STRING_OR_NUMBER = /"(?:\\.|[^"\\])*"|-?\d[\d.eE+-]*/g;

function checkJson(input: Uint8Array): string {
  const compact = unless(CommandError, () => compactJson(input));
  const expected = unless(Error, () => compactByParsing(UTF8.decode(input)));
  expectSame("text", compact && UTF8.decode(compact), expected);
  if (compact === undefined) return "invalid";
  return compact.length === input.length ? "unchanged" : "compacted";
}

/** Prefixes keep JSON.parse() from rounding numbers and from sorting names such as "2". */
function compactByParsing(json: string): string {
  JSON.parse(json);
  const marked = json.replace(STRING_OR_NUMBER, (token) => {
    const value = JSON.parse(token);
    const isNumber = typeof value === "number";
    if (isNumber ? !Number.isFinite(value) : /\p{Surrogate}/u.test(value)) throw new RangeError();
    return isNumber ? `"n${token}"` : `"s${token.slice(1)}`;
  });
  return JSON.stringify(JSON.parse(marked)).replace(STRING_OR_NUMBER, (token) =>
    token[1] === "n" ? token.slice(2, -1) : `"${token.slice(2)}`,
  );
}

function checkPath(input: Uint8Array, random: Random): string {
  const text = compactJson(fromLatin1(randomJson(random)));
  const source = latin1(input);
  const spans = unless(CommandError, () => selectValues(text, parsePath(source)));
  const query = unless(Error, () => jsonpath.compile(UTF8.decode(input)));
  if (spans === undefined) return "invalid";
  // In RFC 9535, unlike in RedisJSON, two missing values are equal.
  if (query === undefined || /=\s*[@$]\s*[.[]/.test(source)) return "extension";
  // In a nested filter, json-p3 takes $ for the current value of the outer filter.
  if (/\?.*\?.*\$/s.test(source)) return "extension";
  const values = spans.map(({ start, end }) => JSON.parse(UTF8.decode(text.subarray(start, end))));
  expectSame(source, values, query.query(JSON.parse(UTF8.decode(text))).values());
  return values.length > 0 ? "match" : "no match";
}

function checkRegex(input: Uint8Array, random: Random): string {
  const flags = random.pick(["", "i", "m", "s"]);
  const pattern = Buffer.concat([Buffer.from(flags && `(?${flags})`), input]);
  const regex = unless(CommandError, () => new Regex(pattern, new WorkBudget(0)));
  if (regex === undefined) return "invalid";
  const subject = Array.from({ length: random.below(6) }, () => random.pick([..."aabBéÉ1. \n"]));
  const matches = regex.test(Buffer.from(subject.join("")));
  const expected = unless(Error, () => new RegExp(UTF8.decode(input), `u${flags}`));
  // Only in JavaScript can a class be empty.
  if (expected === undefined || /\[\^?\]/.test(expected.source)) return "extension";
  expectSame(`${expected} on ${subject.join("")}`, matches, expected.test(subject.join("")));
  return matches ? "match" : "no match";
}

/** Returns undefined if `run` throws an error of a class. */
function unless<T>(errorClass: new () => Error, run: () => T): T | undefined {
  try {
    return run();
  } catch (error) {
    if (error instanceof errorClass) return undefined;
    throw error;
  }
}
