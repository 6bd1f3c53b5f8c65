/** Fuzzes JSON against JSON.parse(), paths against json-p3, and patterns against RegExp. */
import { jsonpath } from "json-p3";
import { fromLatin1, latin1 } from "../../../src/base/latin1.ts";
import { CommandError } from "../../../src/store/command.ts";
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
  target("json-path", ["match", "no match"], randomPath, checkPath),
  target(
    "json-regex",
    ["match", "no match"],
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

/**
 * Prefixes keep JSON.parse() from rounding numbers and from sorting names such as "2". Strings are
 * percent-encoded for the same reason as the names in parseJson().
 */
function compactByParsing(json: string): string {
  JSON.parse(json);
  const marked = json.replace(STRING_OR_NUMBER, (token) => {
    const value = JSON.parse(token);
    const isNumber = typeof value === "number";
    if (isNumber ? !Number.isFinite(value) : /\p{Surrogate}/u.test(value)) throw new RangeError();
    return isNumber ? `"n${token}"` : `"s${encodeURIComponent(value)}"`;
  });
  return JSON.stringify(JSON.parse(marked)).replace(STRING_OR_NUMBER, (token) => {
    const content = token.slice(2, -1);
    return token[1] === "n" ? content : JSON.stringify(decodeURIComponent(content));
  });
}

/**
 * Replaces JSON.parse(), which in Node.js 24.16 can mistake a name that has an escape for a name with
 * a backslash from an earlier object. Here it only sees percent-encoded names.
 */
export function parseJson(json: string) {
  const encoded = json.replace(/("(?:\\.|[^"\\])*")(\s*:)?/g, (token, string, colon) =>
    colon ? `"${encodeURIComponent(JSON.parse(string))}":` : token,
  );
  return JSON.parse(encoded, (_, value) => {
    if (typeof value !== "object" || value === null || Array.isArray(value)) return value;
    return Object.fromEntries(
      Object.entries(value).map(([name, member]) => [decodeURIComponent(name), member]),
    );
  });
}

/**
 * A mutated path must give values or an error reply. Only unmutated paths are compared, because
 * both implementations extend RFC 9535, each in its own way.
 */
function checkPath(input: Uint8Array, random: Random): string {
  const text = compactJson(fromLatin1(randomJson(random)));
  const parse = (json: Uint8Array) => parseJson(UTF8.decode(json));
  const select = (path: string) =>
    selectValues(text, parsePath(path)).map(({ start, end }) => parse(text.subarray(start, end)));
  const standard = randomPath(random);
  // In a nested filter, json-p3 takes $ for the current value of the outer filter.
  if (!/\?.*\?.*\$/s.test(standard)) {
    const expected = jsonpath.query(UTF8.decode(fromLatin1(standard)), parse(text));
    expectSame(standard, select(standard), expected.values());
  }
  return outcome(() => select(latin1(input)).length > 0);
}

/** As with paths, only unmutated patterns are compared. */
function checkRegex(input: Uint8Array, random: Random): string {
  const letters = Array.from({ length: random.below(6) }, () => random.pick([..."aabBéÉ1. \n"]));
  const subject = letters.join("");
  const matches = (pattern: Uint8Array) =>
    new Regex(pattern, new WorkBudget(0)).test(Buffer.from(subject));
  const standard = new RegExp(randomRegex(random), random.pick(["", "i", "m", "s"]));
  const pattern = (standard.flags && `(?${standard.flags})`) + standard.source;
  expectSame(`${pattern} on ${subject}`, matches(Buffer.from(pattern)), standard.test(subject));
  return outcome(() => matches(input));
}

const outcome = (hasMatch: () => boolean): string =>
  unless(CommandError, () => (hasMatch() ? "match" : "no match")) ?? "invalid";

/** Returns undefined if `run` throws an error of a class. */
function unless<T>(errorClass: new () => Error, run: () => T): T | undefined {
  try {
    return run();
  } catch (error) {
    if (error instanceof errorClass) return undefined;
    throw error;
  }
}
