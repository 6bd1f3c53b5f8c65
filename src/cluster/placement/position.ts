/**
 * Represents positions on the ring as unsigned 128-bit numbers, which order tokens as
 * compareTokens() does. A token's words are right-aligned, most significant first, so a 32-bit hash
 * function uses only the lowest word. Configured tokens with a minus sign come after all others,
 * where no key lies.
 */
import { type HashName, wordsOf } from "../../codec/hash.ts";
import { NEGATIVE_SIGNUM, type Token } from "../../codec/token.ts";

/** The first position of the configured tokens that have a minus sign. */
const NEGATIVE = 1n << 127n;

export function ringPosition({ signum, words }: Token): bigint {
  const value = words.reduce((sum, word) => (sum << 32n) | BigInt(word), 0n);
  return signum === NEGATIVE_SIGNUM ? NEGATIVE | value : value;
}

/** Returns the highest position that a key can have. */
export function lastPosition(hash: HashName): bigint {
  return (1n << BigInt(32 * wordsOf(hash))) - 1n;
}
