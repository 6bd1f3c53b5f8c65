// Parses the regular expressions of JSONPath filters: the syntax that RE2 and Rust share, without
// Unicode classes. Characters are code points.

import { Tokens } from "./tokens.ts";

export type RegexNode =
  | { readonly kind: "character"; readonly ranges: Ranges; readonly isNegated: boolean }
  | { readonly kind: "assertion"; readonly holds: (before: number, after: number) => boolean }
  | { readonly kind: "sequence" | "choice"; readonly nodes: readonly RegexNode[] }
  | {
      readonly kind: "repeat";
      readonly node: RegexNode;
      readonly min: number;
      readonly max: number;
    };

/** Inclusive ranges of code points. */
type Ranges = readonly (readonly [first: number, last: number])[];

/** The character that assertions see before the start and after the end of the text. */
export const NO_CHARACTER = -1;

const LINE_FEED = 0x0a;
const MAX_CODE_POINT = 0x10ffff;

const span = (first: string, last = first) => [first.charCodeAt(0), last.charCodeAt(0)] as const;
const CLASSES = {
  d: [span("0", "9")],
  s: [span("\t", "\r"), span(" ")],
  w: [span("0", "9"), span("A", "Z"), span("_"), span("a", "z")],
} as const;

export const isInRanges = (ranges: Ranges, code: number): boolean =>
  ranges.some((range) => code >= range[0] && code <= range[1]);

/** Parses a pattern, which may begin with flags such as (?i). Throws CommandError. */
export function parseRegex(source: string): { root: RegexNode; ignoresCase: boolean } {
  const tokens = new Tokens(source, "regular expression");
  const flags = tokens.match(/\(\?[ims]{1,3}\)/y) ?? "";
  const root = choice(tokens, flags);
  if (!tokens.isAtEnd) throw tokens.invalid("unmatched ')'");
  return { root, ignoresCase: flags.includes("i") };
}

function choice(tokens: Tokens, flags: string): RegexNode {
  const branches: RegexNode[] = [];
  do {
    const nodes: RegexNode[] = [];
    while (!tokens.isAtEnd && !tokens.isAt("|") && !tokens.isAt(")")) {
      nodes.push(repeated(tokens, assertion(tokens, flags) ?? atom(tokens, flags)));
    }
    branches.push({ kind: "sequence", nodes });
  } while (tokens.accept("|"));
  return { kind: "choice", nodes: branches };
}

function repeated(tokens: Tokens, node: RegexNode): RegexNode {
  const quantifier = tokens.match(/[*+?]|\{\d+(?:,\d*)?\}/y);
  if (quantifier === undefined) return node;
  // A lazy quantifier does not change whether the text matches.
  tokens.accept("?");
  const bounds = { "*": "0,", "+": "1,", "?": "0,1" }[quantifier] ?? quantifier.slice(1, -1);
  const [lower, upper = lower] = bounds.split(",");
  const min = Number(lower);
  const max = upper === "" ? Number.POSITIVE_INFINITY : Number(upper);
  if (min > max) throw tokens.invalid("the minimum of a repetition exceeds its maximum");
  return { kind: "repeat", node, min, max };
}

function assertion(tokens: Tokens, flags: string): RegexNode | undefined {
  const token = tokens.match(/[$^]|\\[AzbB]/y);
  if (token === undefined) return undefined;
  const matchesLines = token.length === 1 && flags.includes("m");
  const isEdge = (code: number) => code === NO_CHARACTER || (matchesLines && code === LINE_FEED);
  const holds = (before: number, after: number) => {
    if (token === "^" || token === "\\A") return isEdge(before);
    if (token === "$" || token === "\\z") return isEdge(after);
    const isBoundary = isInRanges(CLASSES.w, before) !== isInRanges(CLASSES.w, after);
    return isBoundary === (token === "\\b");
  };
  return { kind: "assertion", holds };
}

function atom(tokens: Tokens, flags: string): RegexNode {
  if (tokens.match(/\((?:\?:|\?P?<\w+>)?/y)) return group(tokens, flags);
  if (tokens.accept("[")) return bracketClass(tokens);
  if (tokens.accept(".")) {
    return { kind: "character", ranges: flags.includes("s") ? [] : [span("\n")], isNegated: true };
  }
  if (tokens.match(/[*+?{]/y)) throw tokens.invalid("nothing to repeat");
  const ranges = namedClass(tokens);
  if (ranges !== undefined) return { kind: "character", ranges, isNegated: false };
  const code = character(tokens);
  return { kind: "character", ranges: [[code, code]], isNegated: false };
}

function group(tokens: Tokens, flags: string): RegexNode {
  if (tokens.isAt("?")) {
    throw tokens.invalid("lookaround is not supported, and the flags i, m and s must come first");
  }
  const node = tokens.nested(() => choice(tokens, flags));
  tokens.expect(")");
  return node;
}

function bracketClass(tokens: Tokens): RegexNode {
  const isNegated = tokens.accept("^");
  const ranges: Ranges[number][] = [];
  do {
    if (tokens.isAt("[")) throw tokens.invalid("nested and POSIX classes are not supported");
    ranges.push(...(namedClass(tokens) ?? [range(tokens)]));
  } while (!tokens.accept("]"));
  return { kind: "character", ranges, isNegated };
}

function range(tokens: Tokens): Ranges[number] {
  const first = character(tokens);
  const last = tokens.match(/-(?!\])/y) ? character(tokens) : first;
  if (first > last) throw tokens.invalid("a range ends before it starts");
  return [first, last];
}

/** Parses \d, \s, \w or their complements, if one comes next. */
function namedClass(tokens: Tokens): Ranges | undefined {
  const letter = tokens.match(/\\[dswDSW]/y)?.[1];
  if (letter === undefined) return undefined;
  const name = letter.toLowerCase() as keyof typeof CLASSES;
  const ranges: Ranges = CLASSES[name];
  if (name === letter) return ranges;
  const gapStarts = [0, ...ranges.map(([, last]) => last + 1)];
  return gapStarts.map((first, i) => [first, (ranges[i]?.[0] ?? MAX_CODE_POINT + 1) - 1]);
}

function character(tokens: Tokens): number {
  if (tokens.accept("\\")) {
    const hex = tokens.match(/x[\da-fA-F]{2}|u[\da-fA-F]{4}/y);
    if (hex !== undefined) return Number.parseInt(hex.slice(1), 16);
    const control = tokens.match(/[tnvfr]/y);
    if (control !== undefined) return "\t\n\v\f\r".charCodeAt("tnvfr".indexOf(control));
    const other = tokens.match(/[\da-zA-Z]/y);
    if (other !== undefined) throw tokens.invalid(`\\${other} is not supported`);
  }
  const next = tokens.match(/./suy);
  if (next === undefined) throw tokens.invalid("unexpected end");
  return next.codePointAt(0)!;
}
