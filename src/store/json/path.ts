// Parses JSONPath (RFC 9535, without functions and with the operator =~) and the legacy paths of
// RedisJSON, which lack the leading $.

import { fromLatin1 } from "../../base/latin1.ts";
import { CommandError } from "../command.ts";
import { compactJson } from "./compact.ts";
import { MAX_PATH_BYTES } from "./limits.ts";
import { Tokens } from "./tokens.ts";

export interface JsonPath {
  /** The path as it was given, with one character per byte. */
  readonly source: string;
  /** Commands reply to a legacy path with one result instead of an array of results. */
  readonly isLegacy: boolean;
  /** Empty for the root. */
  readonly segments: readonly Segment[];
}

export interface Segment {
  /** True after "..": the selectors also apply to all descendants. */
  readonly isRecursive: boolean;
  readonly selectors: readonly Selector[];
}

/** Names and literals are compact JSON, so that they can be compared with the stored text. */
export type Selector =
  | { readonly kind: "name"; readonly name: Uint8Array }
  | { readonly kind: "index"; readonly index: number }
  | { readonly kind: "wildcard" }
  | { readonly kind: "filter"; readonly filter: Filter }
  | Slice;

export interface Slice {
  readonly kind: "slice";
  readonly from: number | undefined;
  readonly to: number | undefined;
  readonly step: number;
}

export type Filter =
  | { readonly kind: "and" | "or"; readonly filters: readonly Filter[] }
  | { readonly kind: "not"; readonly filter: Filter }
  | { readonly kind: "exists"; readonly operand: Operand }
  | { readonly kind: Comparison; readonly left: Operand; readonly right: Operand };

export type Comparison = "==" | "<" | "<=" | ">" | ">=" | "=~";

export type Operand =
  | { readonly kind: "literal"; readonly text: Uint8Array }
  | { readonly kind: "@" | "$"; readonly segments: readonly Segment[] };

/** Parses a path that has one character per byte. Throws CommandError if it is invalid. */
export function parsePath(source: string): JsonPath {
  if (source === "$" || source === ".") return { source, isLegacy: source === ".", segments: [] };
  if (source.length > MAX_PATH_BYTES) {
    throw new CommandError(`ERR a JSONPath is limited to ${MAX_PATH_BYTES} bytes`);
  }
  if (PLAIN_NAMES.test(source)) return { source, isLegacy: false, segments: plainNames(source) };
  const tokens = new Tokens(source, "JSONPath");
  skipSpaces(tokens);
  // A legacy path may begin with a name such as $id.
  const isLegacy = tokens.match(/\$(?=[.[ \t\r\n]|$)/y) === undefined;
  const startsWithName = isLegacy && !tokens.isAt(".") && !tokens.isAt("[");
  const segments = startsWithName ? [segment(tokens, false)] : [];
  segments.push(...segmentsOf(tokens));
  if (!tokens.isAtEnd) {
    throw tokens.invalid(`expected '.' or '['. Write a name with special characters as ["name"]`);
  }
  return { source, isLegacy, segments };
}

/** Matches the usual paths, such as $.address.city, whose names need no escapes or checks. */
const PLAIN_NAMES = /^\$(?:\.\w+){1,8}$/;

function plainNames(source: string): Segment[] {
  const segments: Segment[] = [];
  for (let dot = 1; dot !== -1;) {
    const next = source.indexOf(".", dot + 1);
    const name = fromLatin1(`"${source.slice(dot + 1, next === -1 ? source.length : next)}"`);
    segments.push({ isRecursive: false, selectors: [{ kind: "name", name }] });
    dot = next;
  }
  return segments;
}

function skipSpaces(tokens: Tokens): void {
  tokens.match(/[ \t\r\n]+/y);
}

/** Parses one or more items with a separator between them. */
function separated<T>(tokens: Tokens, separator: string, item: (tokens: Tokens) => T): T[] {
  const items: T[] = [];
  do {
    skipSpaces(tokens);
    items.push(item(tokens));
    skipSpaces(tokens);
  } while (tokens.accept(separator));
  return items;
}

function segmentsOf(tokens: Tokens): Segment[] {
  const segments: Segment[] = [];
  for (;;) {
    skipSpaces(tokens);
    if (tokens.accept("..")) segments.push(segment(tokens, true));
    else if (tokens.accept(".") || tokens.isAt("[")) segments.push(segment(tokens, false));
    else return segments;
  }
}

function segment(tokens: Tokens, isRecursive: boolean): Segment {
  if (!tokens.accept("[")) return { isRecursive, selectors: [shorthand(tokens)] };
  const selectors = separated(tokens, ",", selector);
  tokens.expect("]");
  return { isRecursive, selectors };
}

function shorthand(tokens: Tokens): Selector {
  if (tokens.accept("*")) return { kind: "wildcard" };
  const name = tokens.match(/[\w\x80-\xff#$%+/:@^`~-]+/y);
  if (name === undefined) throw tokens.invalid("expected a name, '*' or '['");
  return { kind: "name", name: literal(tokens, `"${name}"`) };
}

function selector(tokens: Tokens): Selector {
  if (tokens.accept("*")) return { kind: "wildcard" };
  if (tokens.accept("?")) return { kind: "filter", filter: disjunction(tokens) };
  const name = quoted(tokens);
  if (name !== undefined) return { kind: "name", name };
  const from = integer(tokens);
  if (tokens.accept(":")) {
    const to = integer(tokens);
    return { kind: "slice", from, to, step: tokens.accept(":") ? (integer(tokens) ?? 1) : 1 };
  }
  if (from !== undefined) return { kind: "index", index: from };
  throw tokens.invalid("expected a quoted name, an index, a slice, '*' or a filter");
}

function integer(tokens: Tokens): number | undefined {
  skipSpaces(tokens);
  const digits = tokens.match(/-?\d+/y);
  skipSpaces(tokens);
  return digits === undefined ? undefined : Number(digits);
}

/** Parses a string in single or double quotes, if one comes next. */
function quoted(tokens: Tokens): Uint8Array | undefined {
  const quote = tokens.match(/["']/y);
  if (quote === undefined) return undefined;
  let content = "";
  while (!tokens.accept(quote)) {
    if (tokens.isAtEnd) throw tokens.invalid("expected a closing quote");
    const escaped = tokens.accept("\\'") ? "'" : tokens.match(/\\["\\/bfnrtu]/y);
    // Any other backslash stands for itself, as in the regular expression "\d".
    content += escaped ?? JSON.stringify(tokens.match(/.[^"'\\]*/sy)).slice(1, -1);
  }
  return literal(tokens, `"${content}"`);
}

function literal(tokens: Tokens, json: string): Uint8Array {
  try {
    return compactJson(fromLatin1(json));
  } catch (error) {
    if (!(error instanceof CommandError)) throw error;
    throw tokens.invalid(json.startsWith('"') ? "invalid Unicode in a string" : "invalid number");
  }
}

function disjunction(tokens: Tokens): Filter {
  const filters = tokens.nested(() => separated(tokens, "||", conjunction));
  return filters.length === 1 ? filters[0]! : { kind: "or", filters };
}

function conjunction(tokens: Tokens): Filter {
  const filters = separated(tokens, "&&", condition);
  return filters.length === 1 ? filters[0]! : { kind: "and", filters };
}

function condition(tokens: Tokens): Filter {
  skipSpaces(tokens);
  if (tokens.accept("!")) return { kind: "not", filter: tokens.nested(() => condition(tokens)) };
  if (tokens.accept("(")) {
    const filter = disjunction(tokens);
    tokens.expect(")");
    return filter;
  }
  const left = operand(tokens);
  skipSpaces(tokens);
  const kind = tokens.match(/[=!]=|[<>]=?|=~/y) as Comparison | "!=" | undefined;
  if (kind === undefined) {
    if (left.kind === "literal") throw tokens.invalid("expected a comparison");
    return { kind: "exists", operand: left };
  }
  skipSpaces(tokens);
  const right = operand(tokens);
  if (kind === "!=") return { kind: "not", filter: { kind: "==", left, right } };
  return { kind, left, right };
}

function operand(tokens: Tokens): Operand {
  if (tokens.accept("@")) return { kind: "@", segments: segmentsOf(tokens) };
  if (tokens.accept("$")) return { kind: "$", segments: segmentsOf(tokens) };
  const scalar = tokens.match(/true|false|null|-?\d[\d.eE+-]*/y);
  const text = scalar === undefined ? quoted(tokens) : literal(tokens, scalar);
  if (text !== undefined) return { kind: "literal", text };
  const name = tokens.match(/\w+(?=\()/y);
  if (name !== undefined) throw tokens.invalid(`the function ${name}() is not supported`);
  throw tokens.invalid("expected '@', '$', a quoted string, a number, true, false or null");
}
