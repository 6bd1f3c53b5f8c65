// Splits the words and phrases of a query into the terms that an index has for the same text.

import type { ByteString } from "../definition.ts";
import type { Analyzer } from "../text/analyzer.ts";
import { WordScanner } from "../text/words.ts";
import { type Scanner, unescaped } from "./scanner.ts";
import type { Term } from "./tree.ts";

interface Word {
  readonly text: ByteString;
  readonly start: number;
  readonly end: number;
  readonly isUnspaced: boolean;
  /** True for the character that ends a run of unspaced text. */
  readonly endsRun: boolean;
}

/** The scanner has removed the escapes of a word, so its ASCII punctuation does not split it. */
export const ASCII_PUNCTUATION = /[^\w\x80-\xff]/g;
/** The question marks of a wildcard pattern that are not next to an ASCII word. */
const UNSPACED_WILDCARDS = /(?<![\w?])\?+(?![\w?])/g;
/** Stands for such a question mark. It is U+3FFFF, a noncharacter that counts as an ideograph. */
const ANY_CHARACTER = "\xf0\xbf\xbf\xbf";
/** A longer word is assumed to have a term, unlike a stray soft hyphen or accent. */
const MAX_EMPTY_WORD_BYTES = 24;

/** Returns the terms of a phrase, which must follow each other in a document. */
export const splitPhrase = (text: ByteString, analyzer: Analyzer, scanner: Scanner): Term[] =>
  sequenceOf(wordsOf(text, analyzer, scanner));

/**
 * Splits a term at punctuation outside ASCII, and divides unspaced text into pairs of characters.
 * Returns sequences that must all be in a document.
 */
export function splitTerm(term: Term, analyzer: Analyzer, scanner: Scanner): Term[][] {
  const words = wordsOf(term.text.replace(ASCII_PUNCTUATION, "\\$&"), analyzer, scanner);
  if (term.match === "wildcard") {
    const isUnspaced = words.some((word) => word.isUnspaced);
    return isUnspaced ? splitWildcard(term.text, analyzer, scanner) : [[term]];
  }
  const groups: Word[][] = [];
  for (const [i, word] of words.entries()) {
    if (i === 0 || word.start > words[i - 1]!.end) groups.push([]);
    groups.at(-1)!.push(word);
  }
  const spacedTerm = (word: Word): Term => {
    if (term.match === "fuzzy") return { ...term, text: word.text };
    const isInfix = term.match === "infix";
    const isSuffix = word === words[0] && (isInfix || term.match === "suffix");
    return starred(
      isSuffix,
      word.text,
      word === words.at(-1) && (isInfix || term.match === "prefix"),
    );
  };
  return groups.map((group) => sequenceOf(group, spacedTerm));
}

function wordsOf(text: ByteString, analyzer: Analyzer, scanner: Scanner): Word[] {
  const words: Word[] = [];
  // Parsing cannot be interrupted, so it folds only to skip the words without a term.
  const source = new WordScanner(text, {
    isUnicode: analyzer.isUnicode,
    fold: (word) => (word.length > MAX_EMPTY_WORD_BYTES ? word : analyzer.fold(word)),
    stem: (word) => word,
  });
  while (source.next() !== undefined) {
    const { written, start, end, isUnspaced, firstEnd } = source;
    scanner.countTerm();
    words.push({ text: written, start, end, isUnspaced, endsRun: isUnspaced && firstEnd === end });
  }
  return words;
}

function sequenceOf(words: readonly Word[], spacedTerm = exact): Term[] {
  const terms = words.map((word) => (word.isUnspaced ? exact(word) : spacedTerm(word)));
  const last = words.at(-1);
  if (!last?.endsRun) return terms;
  // In a document, the run may continue. So the last character is covered by the pair before it,
  // or else matches all pairs that start with it.
  terms.pop();
  return words.at(-2)?.end === last.end ? terms : [...terms, starred(false, last.text, true)];
}

const exact = ({ text }: Word): Term => ({ match: "exact", text });

function starred(isSuffix: boolean, text: ByteString, isPrefix: boolean): Term {
  if (isPrefix) return { match: isSuffix ? "infix" : "prefix", text };
  return { match: isSuffix ? "suffix" : "exact", text };
}

/** Returns the sequences for the parts between the stars of a pattern with unspaced text. */
function splitWildcard(pattern: ByteString, analyzer: Analyzer, scanner: Scanner): Term[][] {
  const parts = unescaped(pattern)
    .replace(UNSPACED_WILDCARDS, (marks) => ANY_CHARACTER.repeat(marks.length))
    .split("*");
  const sequences = parts.flatMap((part, i) =>
    part === "" ? [] : splitTerm(starred(i > 0, part, i < parts.length - 1), analyzer, scanner),
  );
  return sequences.map((terms) => terms.map(withQuestionMarks));
}

function withQuestionMarks(term: Term): Term {
  const text = term.text.replaceAll(ANY_CHARACTER, "?");
  if (!text.includes("?")) return term;
  const before = term.match === "suffix" || term.match === "infix" ? "*" : "";
  const after = term.match === "prefix" || term.match === "infix" ? "*" : "";
  return { match: "wildcard", text: before + text + after };
}
