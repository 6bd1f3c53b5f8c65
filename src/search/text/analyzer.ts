// Turns the text of documents and queries into terms and stems, by the options of an index.

import type { ByteString, IndexDefinition } from "../definition.ts";
import { stemmerOf } from "./languages.ts";
import { Stemmers, stemOf } from "./stems.ts";
import {
  decode,
  encode,
  foldCase,
  isAscii,
  lowerWord,
  MAX_FOLDED_BYTES,
  withoutAccents,
} from "./unicode.ts";
import { type WordRules, WordScanner } from "./words.ts";

/** The default list of RediSearch. */
const ENGLISH_STOP_WORDS: ReadonlySet<ByteString> = new Set(
  `a an and are as at be but by for if in into is it no not of on or such that the their then there
  these they this to was will with`.split(/\s+/),
);

/** Longer words are their own stem. */
const MAX_STEMMED_BYTES = 256;
/** The most common Han, kana and Hangul characters in UTF-8. Folding does not change them. */
const PLAIN_PAIR =
  /^(?:(?:[\xe4-\xe9\xeb\xec][\x80-\xbf]|\xe3[\x81\x83])[\x80-\xbf]|\xe3\x82[\x80-\x96\xa1-\xbf]){1,2}$/;
/** A word of the most common small Latin and Cyrillic letters in UTF-8, which needs no decoding. */
const PLAIN_LOWER = /^(?:[a-z\d]|\xc3[\xa0-\xbf]|\xd0[\xb0-\xbf]|\xd1[\x80-\x8f]){1,64}$/;
/** Allows for a full-width letter and a soft hyphen in place of each byte of a stop word. */
const MAX_WRITTEN_BYTES_PER_BYTE = 5;
const DOTLESS_I = "\xc4\xb1";

/** Returns an analyzer that can split and fold text. To stem, use the index's Analyzers. */
export function analyzerOf(index: IndexDefinition, language?: string): Analyzer {
  return new Analyzer(new Analyzers(index, new Stemmers()), language);
}

/** The analyzers of one index. */
export class Analyzers {
  readonly index: IndexDefinition;
  readonly stemmers: Stemmers;
  readonly #known = new Map<string | undefined, Analyzer>();

  constructor(index: IndexDefinition, stemmers: Stemmers) {
    this.index = index;
    this.stemmers = stemmers;
  }

  /**
   * Returns the analyzer for a document or a query in a language, by default that of the index.
   * Throws CommandError if the language has no stemmer in this runtime.
   */
  of(language?: string): Analyzer {
    if (!this.#known.has(language)) {
      if (stemmerOf(language ?? this.index.language ?? "english") !== "english")
        this.stemmers.require();
      this.#known.set(language, new Analyzer(this, language));
    }
    return this.#known.get(language)!;
  }
}

/** Returns true if the documents of an index can need another stemmer than the English one. */
export const needsStemmers = ({ language = "english", languageField }: IndexDefinition): boolean =>
  languageField !== undefined || stemmerOf(language) !== "english";

/** Terms depend only on the index, so that a word finds itself in a document of any language. */
export class Analyzer implements WordRules {
  /** The terms that are neither indexed nor searched for. */
  readonly stopWords: ReadonlySet<ByteString>;
  readonly isUnicode: boolean;
  /** The analyzers of the same index. */
  readonly family: Analyzers;
  readonly #index: IndexDefinition;
  readonly #stemmer: string;
  /** True if the terms have the Turkish letter case, in which I is the capital of ı. */
  readonly #isTurkish: boolean;
  #longestStopWord = 0;

  constructor(family: Analyzers, language = family.index.language ?? "english") {
    const { index } = family;
    this.family = family;
    this.isUnicode = index.unicode === true;
    this.#index = index;
    this.#stemmer = stemmerOf(language);
    this.#isTurkish = index.language === "turkish";
    const ofDocuments = index.languageField === undefined ? index.language : language;
    const isEnglish = (ofDocuments ?? "english") === "english";
    this.stopWords =
      index.stopWords === undefined && isEnglish
        ? ENGLISH_STOP_WORDS
        : new Set(index.stopWords?.map((word) => this.fold(word)));
    for (const { length } of this.stopWords)
      this.#longestStopWord = Math.max(this.#longestStopWord, length);
  }

  /** Checks a word as it is written. Does not spend time on folding a word that is too long. */
  isStopWord(word: ByteString): boolean {
    const maxBytes = this.#longestStopWord * MAX_WRITTEN_BYTES_PER_BYTE;
    return word.length <= maxBytes && this.stopWords.has(this.fold(word));
  }

  scan(text: ByteString): WordScanner {
    return new WordScanner(text, this);
  }

  /** Returns the term for a word or a pattern. */
  fold(word: ByteString): ByteString {
    if (isAscii(word) && !this.#isTurkish) return word.toLowerCase();
    if (PLAIN_PAIR.test(word)) return word;
    const lower = this.isUnicode ? lowerBytes(word, this.#isTurkish) : undefined;
    return lower === undefined ? foldCase(word) : this.#termOf(lower);
  }

  /** Returns the stem of a word as it is written. Stemmers need the accents that fold() removes. */
  stem(word: ByteString): ByteString {
    if (this.#stemmer === "english") return stemOf(this.fold(word));
    const isStemmed = word.length <= MAX_STEMMED_BYTES;
    const lower = isStemmed ? lowerBytes(word, this.#stemmer === "turkish") : undefined;
    const stem = lower === undefined ? "" : this.family.stemmers.require()(this.#stemmer, lower);
    return this.#termOf(stem) || this.fold(word);
  }

  #termOf(lower: ByteString): ByteString {
    const { foldAccents, languageField } = this.#index;
    if (!foldAccents && languageField === undefined) return lower;
    // If documents differ in language, an I can stand for ı as well as for i.
    const term = lower.replaceAll(DOTLESS_I, "i");
    return foldAccents && !isAscii(term) ? encode(withoutAccents(decode(term) ?? "")) : term;
  }
}

/** Applies lowerWord() to UTF-8, or returns undefined if it is invalid or too long. */
function lowerBytes(word: ByteString, isTurkish: boolean): ByteString | undefined {
  if (word.length > MAX_FOLDED_BYTES) return undefined;
  if (PLAIN_LOWER.test(word)) return word;
  const text = decode(word);
  return text === undefined ? undefined : encode(lowerWord(text, isTurkish));
}
