// The rules for changing dictionaries and synonyms, which are the same in all modes.

import { CommandError } from "../../store/command.ts";
import type { WordEdit, WordLists } from "../../store/search/word-lists.ts";
import type { ByteString } from "../definition.ts";
import { excerpt } from "../errors.ts";
import {
  MAX_CHANGED_WORDS,
  MAX_LISTED_BYTES,
  MAX_LISTED_WORDS,
  MAX_WORD_BYTES,
  WORK_BYTES_PER_LISTED_BYTE,
  WORK_BYTES_PER_LISTED_WORD,
} from "../limits.ts";

/** Returns a name or a term. Throws CommandError if it is too long. */
export function checkedName(text: ByteString, what: string): ByteString {
  if (text.length <= MAX_WORD_BYTES) return text;
  throw new CommandError(
    `ERR ${what} can have at most ${MAX_WORD_BYTES} bytes; nothing was changed. Shorten \`${excerpt(text)}\``,
  );
}

/** Returns the distinct terms of a command that are not empty. Throws CommandError at a limit. */
export function checkedTerms(
  words: readonly ByteString[],
  fold = (word: ByteString) => word,
): ByteString[] {
  if (words.length > MAX_CHANGED_WORDS) {
    throw new CommandError(
      `ERR one command can change at most ${MAX_CHANGED_WORDS} terms; nothing was changed. Send several commands`,
    );
  }
  const terms = new Set(words.map((word) => checkedName(fold(word), "a term")));
  terms.delete("");
  return [...terms];
}

/** Returns the words that an edit adds to or deletes from its list. */
export function changedWords({ kind, name, words }: WordEdit, lists: WordLists): string[] {
  const list = lists.all.get(name);
  return words.filter((word) => (list?.has(word) === true) !== (kind === "addWords"));
}

/** Throws CommandError if the words do not fit. `all` has the lists of every database. */
export function requireSpaceFor(
  words: readonly string[],
  all: readonly WordLists[],
  workBytes = Number.POSITIVE_INFINITY,
): void {
  if (words.length === 0) return;
  const count = all.reduce((sum, lists) => sum + lists.count, words.length);
  const added = words.reduce((sum, word) => sum + word.length, 0);
  const bytes = all.reduce((sum, lists) => sum + lists.bytes, added);
  const maxWords = Math.min(MAX_LISTED_WORDS, Math.floor(workBytes / WORK_BYTES_PER_LISTED_WORD));
  const maxBytes = Math.min(MAX_LISTED_BYTES, Math.floor(workBytes / WORK_BYTES_PER_LISTED_BYTE));
  if (count <= maxWords && bytes <= maxBytes) return;
  const where = maxWords < MAX_LISTED_WORDS ? " in this Durable Object (isolateMemoryBytes)" : "";
  throw new CommandError(
    `ERR all dictionaries and synonym groups together can have at most ${maxWords} words and ${maxBytes} bytes${where}; nothing was changed. Remove words with FT.DICTDEL, or drop an index that has synonyms`,
  );
}
