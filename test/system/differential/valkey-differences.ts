/**
 * Commands for which Valkey 9.1 replies differently from Redis 7. A node follows Redis 7, so they
 * are compared only with redis-server.
 */
import type { Argument } from "../../unit/store/harness.ts";

/** Numbers that only C's strtod() accepts, and cursors that only strtoul() accepts. */
const LOOSE_NUMBER = /^\(?(?:$| |[+-]?0x)/i;
const SMALL_NUMBER = /^(?:0|-?[1-9]\d{0,8})$/;
const TYPE = /^(?:string|list|set|zset|hash|stream)$/i;
const UNIT = /^(?:bit|byte)$/i;
/** The default of zset-max-listpack-value. */
const MAX_PACKED_BYTES = 64;

export function isAnsweredOtherwise(command: readonly Argument[]): boolean {
  const [name = "", ...words] = command.map(String);
  const isBehind = (option: string, i: number) => words[i - 1]?.toLowerCase() === option;
  switch (true) {
    // Valkey validates all arguments before it looks up the key.
    case /^bit(?:count|pos)$/i.test(name): {
      const range = words.slice(/pos/i.test(name) ? 2 : 1);
      const isPlain = range.every((word, i) => (i < 2 ? SMALL_NUMBER : UNIT).test(word));
      return !isPlain;
    }
    case /^getex$/i.test(name): {
      // The option may be repeated, in which case its last value counts.
      const option = words[1]?.toLowerCase() ?? "";
      const isOneOption = words.every((_, i) => i % 2 === 1 || i < 2 || isBehind(option, i));
      const hasTime = words.length >= 3 && words.length % 2 === 1 && isOneOption;
      return hasTime && !/^[1-9]\d{0,11}$/.test(words.at(-1)!);
    }
    // A 64-bit index is truncated or refused.
    case /^l(?:set|rem)$/i.test(name):
      return words.length > 1 && /\d{10}/.test(words[1]!);
    // Valkey refuses non-numeric elements, which count as 0 in Redis.
    case /^sort/i.test(name):
      return !words.some((word) => /^alpha$/i.test(word));
    // A listpack stores -0 as 0. Redis converts it when it reaches a long member, and Valkey before
    // it adds the first member.
    case /^zadd$/i.test(name) &&
      words.includes("-0") &&
      words.slice(words.indexOf("-0") + 2).some((word) => word.length > MAX_PACKED_BYTES):
      return true;
    case /^(?:z|.*scan$)/i.test(name):
      return words.some(
        (word, i) =>
          LOOSE_NUMBER.test(word) ||
          (isBehind("type", i) && !TYPE.test(word)) ||
          (isBehind("limit", i) && word.startsWith("-")),
      );
    default:
      return false;
  }
}
