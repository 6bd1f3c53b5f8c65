// Stop words are neither indexed nor searched for.

import type { ByteString, IndexDefinition } from "../definition.ts";
import { foldCase } from "./unicode.ts";

/** The default list of RediSearch. */
const DEFAULT_STOP_WORDS: ReadonlySet<ByteString> = new Set(
  `a an and are as at be but by for if in into is it no not of on or such that the their then there
  these they this to was will with`.split(/\s+/),
);

/** Returns the stop words of an index in lower case. */
export function stopWordsOf({ stopWords }: IndexDefinition): ReadonlySet<ByteString> {
  return stopWords === undefined ? DEFAULT_STOP_WORDS : new Set(stopWords.map(foldCase));
}
