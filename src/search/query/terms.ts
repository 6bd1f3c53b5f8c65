// Parses the words, patterns and tags of a query.

import type { ByteString } from "../definition.ts";
import { MAX_PATTERN_BYTES } from "../limits.ts";
import { type Scanner, unescaped } from "./scanner.ts";
import type { Term } from "./tree.ts";

/** A number is one word, including its sign and its decimal point. */
export const NUMBER_WORD = /-?\d+(?:\.\d+)?(?![\w\\\x80-\xff])/y;
const FUZZY_MARKS = /%{1,3}/y;
/** The punctuation that needs no escape in a tag. */
const TAG_PUNCTUATION = /[!#&'+,./<=>?^`]+|-(?=\d)/y;
const TAG_SPACES = /[\0- ]+/y;
const ESCAPED_PUNCTUATION = /\\([^\dA-Za-z\x80-\xff])/g;

/** Reads `word`, `$parameter`, `prefix*`, `*suffix`, `*infix*`, `%fuzzy%` or `w'wildcard'`. */
export function readTerm(scanner: Scanner): Term {
  scanner.countTerm();
  return readFuzzy(scanner) ?? readWildcard(scanner) ?? readWithStars(scanner, readWord);
}

/** Reads `tag | tag ... }`, after the opening brace. */
export function readTags(scanner: Scanner): Term[] {
  const terms: Term[] = [];
  do {
    scanner.countTerm();
    scanner.peek();
    terms.push(readWildcard(scanner) ?? readWithStars(scanner, readTag));
  } while (scanner.take("|"));
  if (!scanner.take("}")) throw tagError(scanner, "| or }");
  return terms;
}

/** Reads text in double quotes, or from dialect 2 on in single quotes. The escapes remain. */
export function readQuoted(scanner: Scanner): ByteString | undefined {
  return scanner.quoted('"') ?? (scanner.dialect > 1 ? scanner.quoted("'") : undefined);
}

function readFuzzy(scanner: Scanner): Term | undefined {
  const marks = scanner.match(FUZZY_MARKS);
  if (marks === "") return undefined;
  scanner.peek();
  const text = checkedPattern(scanner, readWord(scanner));
  scanner.expect(marks);
  return { match: "fuzzy", text, distance: marks.length };
}

function readWildcard(scanner: Scanner): Term | undefined {
  const start = scanner.offset;
  const pattern = scanner.takeAdjacent("w") ? scanner.quoted("'") : undefined;
  if (pattern === undefined) {
    scanner.offset = start;
    return undefined;
  }
  scanner.requireDialect2("a wildcard pattern");
  if (pattern[0] !== "$") return { match: "wildcard", text: checkedPattern(scanner, pattern) };
  scanner.offset = start + "w'".length;
  const text = checkedPattern(scanner, scanner.parameter()!);
  scanner.expect("'");
  return { match: "wildcard", text };
}

function checkedPattern(scanner: Scanner, text: ByteString): ByteString {
  if (text.length <= MAX_PATTERN_BYTES) return text;
  throw scanner.syntaxError(`the pattern is longer than ${MAX_PATTERN_BYTES} bytes`);
}

function readWithStars(scanner: Scanner, read: (scanner: Scanner) => ByteString): Term {
  const hasLeadingStar = scanner.takeAdjacent("*");
  const text = read(scanner);
  if (scanner.takeAdjacent("*")) return { match: hasLeadingStar ? "infix" : "prefix", text };
  return { match: hasLeadingStar ? "suffix" : "exact", text };
}

function readWord(scanner: Scanner): ByteString {
  const quoted = readQuoted(scanner);
  if (quoted !== undefined) return unescaped(quoted);
  const parameter = scanner.parameter();
  if (parameter !== undefined) return parameter;
  const word = scanner.match(NUMBER_WORD) || scanner.word();
  if (word !== "") return word;
  throw scanner.syntaxError(scanner.peek() === '"' ? "the quote is not closed" : "expected a word");
}

function readTag(scanner: Scanner): ByteString {
  const quoted = readQuoted(scanner);
  if (quoted !== undefined) {
    scanner.requireDialect2("a quoted tag");
    return unescaped(quoted);
  }
  // Applications also escape the tags that they pass as parameters.
  return scanner.parameter()?.replace(ESCAPED_PUNCTUATION, "$1") ?? readUnquotedTag(scanner);
}

/** Reads a tag, which may have spaces between its words. */
function readUnquotedTag(scanner: Scanner): ByteString {
  let tag = "";
  for (;;) {
    const spaces = scanner.match(TAG_SPACES);
    const part = scanner.word() || scanner.match(TAG_PUNCTUATION);
    if (part === "") break;
    if (tag !== "") scanner.countTerm();
    tag += spaces + part;
  }
  if (tag === "") throw tagError(scanner, "a tag");
  return tag;
}

function tagError(scanner: Scanner, expected: string): Error {
  return scanner.syntaxError(`expected ${expected}. In a tag, escape punctuation with a backslash`);
}
