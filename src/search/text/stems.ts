// Stemming. English is built in, and the runtime provides the other Snowball stemmers.

import { stem } from "porter2";
import type { Advice } from "../../base/advice.ts";
import { CommandError } from "../../store/command.ts";
import type { ByteString } from "../definition.ts";

/** Returns the stem of a lower-case word in valid UTF-8. */
export type Stem = (language: string, word: ByteString) => ByteString;

/** Shorter words are their own stem, as with RediSearch's default MINSTEMLEN. */
const MIN_STEMMED_BYTES = 4;
/** Longer words are not English. */
const MAX_STEMMED_BYTES = 64;

/** Returns the English stem of a lower-case word. */
export function stemOf(word: ByteString): ByteString {
  return word.length < MIN_STEMMED_BYTES || word.length > MAX_STEMMED_BYTES ? word : stem(word);
}

/** The stemmers of one search engine for the languages other than English. */
export class Stemmers {
  /** Called on first use. It is synchronous, so that no member indexes a document without it. */
  load: (() => Stem) | undefined;
  #stem: Stem | undefined;
  readonly #advice: Advice | undefined;

  constructor(load?: () => Stem, advice?: Advice) {
    this.#advice = advice;
    this.load = load;
  }

  /** Throws CommandError if the runtime has provided no stemmers. */
  require(): Stem {
    this.#stem ??= this.load?.();
    if (this.#stem !== undefined) return this.#stem;
    throw new CommandError(
      this.#advice?.loadFailure?.("languages") ??
        "ERR this node has only the English stemmer; nothing was changed. In a Worker, import { search } from 'ringlet/search/languages' instead of 'ringlet/search'",
    );
  }
}
