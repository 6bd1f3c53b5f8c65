// English stemming with the Porter2 (Snowball) algorithm.

import { stem } from "porter2";
import type { ByteString } from "../definition.ts";

/** Shorter words are their own stem, as with RediSearch's default MINSTEMLEN. */
const MIN_STEMMED_BYTES = 4;
/** Longer words are not English. */
const MAX_STEMMED_BYTES = 64;

/** Returns the stem of a lower-case word. */
export function stemOf(word: ByteString): ByteString {
  return word.length < MIN_STEMMED_BYTES || word.length > MAX_STEMMED_BYTES ? word : stem(word);
}
