/**
 * The `ringlet/query` entry point: turns a user's input into a clause of a search query. It imports
 * nothing, and the clauses have the same meaning in every dialect.
 */

export interface TagQueryOptions {
  /** Also matches what begins with the input, for search as you type. Needs two characters. */
  readonly prefix?: boolean | undefined;
}

export interface TextQueryOptions extends TagQueryOptions {
  /** The TEXT fields to search. By default, all are searched. */
  readonly fields?: readonly string[] | undefined;
}

/** The limit on input, in UTF-16 code units. It keeps a clause far below the limits of a query. */
const MAX_INPUT_LENGTH = 4096;
/** Matches no document. An empty clause would be a syntax error. */
const NOTHING = "(__ -__)";
/** ASCII characters other than letters, digits and `_`. No other character is query syntax. */
const SYNTAX = /[^\w\x80-\uffff]/g;
/** Anything but white space and punctuation, which the server does not index. */
const WORD_CHARACTER = /_|[^\p{P}\s]/u;
/** A shorter prefix matches too many words. */
const PREFIX = /^.{2}/su;
/** Each beginning of a default stop word is itself a stop word, or begins one of these. */
const STOP_WORDS = "are but for into such that their there these this was will with".split(" ");
/** The scripts that have no spaces between words. */
const UNSPACED = /[\p{sc=Han}\p{sc=Hiragana}\p{sc=Katakana}\p{sc=Thai}]/u;
/** Longer input is not segmented, because each word of one character expands to many terms. */
const MAX_SEGMENTED_LENGTH = 64;

/**
 * Returns a clause that matches the documents with all words of the input. Punctuation separates
 * words, as it does in documents. Input without a word matches nothing, and only the first 4,096
 * characters are used. With `prefix`, the last word may be incomplete.
 */
export function textQuery(input: string, { fields = [], prefix }: TextQueryOptions = {}): string {
  const parts = input
    .slice(0, MAX_INPUT_LENGTH)
    .replace(/[\ud800-\udbff]$/, "")
    .split(SYNTAX);
  const words = parts.filter(isWord);
  if (words.length === 0) return NOTHING;
  const last = parts.at(-1)!;
  const isIncomplete = prefix && PREFIX.test(last) && isWord(last);
  const readings = [words];
  if (input.length <= MAX_SEGMENTED_LENGTH) {
    const segmented = words.flatMap(segmentsOf);
    // The text as it was typed remains an alternative, which ranks its matches higher.
    if (segmented.length > words.length) readings.push(segmented);
  }
  const alternatives = (isIncomplete ? readings.flatMap(completionsOf) : readings).map(
    (all) => `(${all.join(" ")})`,
  );
  const clause = alternatives.length === 1 ? alternatives[0]! : `(${alternatives.join("|")})`;
  return fields.length === 0 ? clause : `(@${fields.map(escaped).join("|")}:${clause})`;
}

const isWord = (text: string): boolean => WORD_CHARACTER.test(text);

/** Splits unspaced text into words with the runtime's dictionary, if the runtime has one. */
function segmentsOf(text: string): string[] {
  if (!UNSPACED.test(text) || globalThis.Intl?.Segmenter === undefined) return [text];
  const segments = new Intl.Segmenter("zh", { granularity: "word" }).segment(text);
  return Array.from(segments, ({ segment }) => segment).filter(isWord);
}

/**
 * Returns the alternatives for words whose last one may be incomplete. Each repeats the other words,
 * because the server removes stop words, and `call (the|the*)` would need a word such as `theory`.
 */
function completionsOf(words: string[]): string[][] {
  const last = words.at(-1)!;
  // Unspaced text already matches as a prefix.
  if (!PREFIX.test(last) || UNSPACED.test(last.at(-1)!)) return [words];
  // A prefix is not stemmed, so the complete word is an alternative.
  const endings = [last, `${last}*`];
  const lower = last.toLowerCase();
  const stopWord = STOP_WORDS.find((word) => word.startsWith(lower));
  // In an index that has this word, the prefix matches it anyway.
  if (stopWord !== undefined && stopWord !== lower) endings.push(`"${stopWord}"`);
  return endings.map((ending) => [...words.slice(0, -1), ending]);
}

/**
 * Returns a clause that matches the documents whose TAG field has the input as a tag. Surrounding
 * white space is ignored. Empty input, and input of more than 4,096 characters, matches nothing.
 */
export function tagQuery(field: string, input: string, { prefix }: TagQueryOptions = {}): string {
  const tag = input.trim();
  if (tag === "" || tag.length > MAX_INPUT_LENGTH) return NOTHING;
  return `(@${escaped(field)}:{${escaped(tag)}${prefix && PREFIX.test(tag) ? "*" : ""}})`;
}

function escaped(text: string): string {
  return text.replace(SYNTAX, "\\$&");
}
