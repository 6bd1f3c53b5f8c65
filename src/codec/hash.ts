/** Hashes keys to tokens, which are positions on the ring. Wraps assembly/codec/token.ts. */
import { slotAt } from "../base/key-slot.ts";
import { asciiFnv1a, asciiMurmur, asciiSlot, NOT_ASCII } from "./ascii-hashes.ts";
import { CodecError } from "./codec-error.ts";
import type { CodecInstance, CodecMemoryExports } from "./instance.ts";
import { KeyBuffer, lengthOf, RESULT_BYTES } from "./key-buffer.ts";
import { compareTokens, parseToken, type Token } from "./token.ts";

/**
 * The names of the hash functions, as used in configuration files. A name's index is its `kind`
 * number in WebAssembly.
 */
export const HASH_NAMES = [
  "one_at_a_time",
  "md5",
  "crc16",
  "crc32",
  "crc32a",
  "fnv1_64",
  "fnv1a_64",
  "fnv1_32",
  "fnv1a_32",
  "hsieh",
  "murmur",
  "jenkins",
  "murmur3",
  "murmur3_x64_64",
  "hsieh_signed",
  "slot",
] as const;

export type HashName = (typeof HASH_NAMES)[number];

/** Returns the hash of a key as an unsigned 32-bit number. A string is encoded as UTF-8. */
export type Hasher = (key: Uint8Array | string) => number;

/** The offset of the words in a token in WebAssembly memory, after the signum and word count. */
const WORDS_OFFSET = 8;
/** Up to these lengths, JavaScript hashes an ASCII string faster than WebAssembly. */
const MURMUR_CHARACTERS = 48;
const FNV_CHARACTERS = 128;
/** The token of a hash slot is the slot shifted left by this many bits. */
const SLOT_SHIFT = 18;

export interface HashFace {
  /**
   * The names accepted by `hasher`, `hashKey`, `hashKeys` and `parseToken`. Configuration files
   * default to `murmur`.
   */
  readonly hashNames: readonly HashName[];
  /**
   * Returns the token of a key. A string key is encoded as UTF-8.
   *
   * - The 32-bit hash functions return one word. The result matches Dynomite's even where Dynomite
   *   differs from the published algorithm: `crc16` is not masked to 16 bits, and `one_at_a_time`
   *   reads signed bytes.
   * - `hsieh_signed` does not exist in Dynomite. It differs from `hsieh` only for keys of 4n + 3
   *   bytes whose last byte is 0x80 or higher. Use it for rings that were created with the `hsieh`
   *   of earlier Ringlet releases.
   * - `slot` does not exist in Dynomite either. It returns the Redis Cluster hash slot times 2^18.
   *   Like the other functions, it hashes all of `key`, whereas `keySlot` honours hash tags.
   * - `murmur3` returns the four words of MurmurHash3 x86_128, and `murmur3_x64_64` returns the
   *   first 64 bits of MurmurHash3 x64_128. Both use the seed 0xc0a1e5ce. Dynomite's own `murmur3`
   *   is a stub that maps every key to the lowest token, so `murmur3` cannot be used to join a
   *   Dynomite ring.
   * - `hsieh` and `jenkins` return `{ signum: 0, words: [0] }` for an empty key.
   *
   * Throws CodecError `HASH_UNKNOWN` if `name` is not in `hashNames`, and `HASH_BAD_KEY` if `key`
   * is neither a string nor bytes.
   *
   * @example
   * codec.hashKey("murmur", "user:1"); // { signum: 1, words: [3587224931] }
   */
  hashKey(name: HashName, key: Uint8Array | string): Token;
  /** Returns the tokens of several keys, in order. Throws the same errors as `hashKey`. */
  hashKeys(name: HashName, keys: readonly (Uint8Array | string)[]): Token[];
  /**
   * Returns a function that computes `hashKey(name, key).words[0]` without creating a token. It
   * allocates no buffer, except for a string of more than 16,384 characters. Throws the same errors
   * as `hashKey`.
   *
   * @example
   * const murmur = codec.hasher("murmur");
   * murmur("user:1"); // 3587224931
   */
  hasher(name: HashName): Hasher;
  /**
   * Returns the Redis Cluster hash slot of a key, from 0 to 16383, as `CLUSTER KEYSLOT` does. If
   * the key has a non-empty {hash tag}, only the tag is hashed. Throws CodecError `HASH_BAD_KEY`.
   */
  keySlot(key: Uint8Array | string): number;
  /** {@inheritDoc compareTokens} */
  compareTokens(a: Token, b: Token): -1 | 0 | 1;
  /**
   * Parses a decimal token from a configuration file.
   *
   * The 32-bit hash functions follow Dynomite's rules. A token has up to ten digits and is stored
   * modulo 2^32 in one word. A leading `-` sets signum to 0xffffffff, which sorts after all other
   * tokens. Signum is 0 only for the text `0`.
   *
   * `murmur3` accepts values below 2^128 (four words), and `murmur3_x64_64` accepts values below
   * 2^64 (two words). These tokens are unsigned and padded with leading zero words. Their signum is
   * 1 unless the value is 0.
   *
   * Throws CodecError `HASH_UNKNOWN`, `TOKEN_EMPTY`, `TOKEN_NOT_DECIMAL`, `TOKEN_SIGN`,
   * `TOKEN_TOO_LARGE`, or `TOKEN_TOO_LONG` (more than ten digits, which Dynomite would read as a
   * different number).
   */
  parseToken(name: HashName, text: string): Token;
}

export interface HashExports extends CodecMemoryExports {
  hashWord(kind: number, pointer: number, length: number): number;
  hashToken(kind: number, pointer: number, length: number, out: number): void;
  hashTokens(kind: number, keys: number, count: number, out: number): void;
}

export function hashFace(instance: CodecInstance<HashExports>): HashFace {
  const { hashWord, hashToken } = instance.exports;
  const buffer = new KeyBuffer(instance);

  function wordOf(kind: number, key: Uint8Array | string): number {
    const length = buffer.put(key);
    return hashWord(kind, buffer.address, length) >>> 0;
  }

  /** Writes the token of a key to scratch memory, and returns its address. */
  function writeToken(kind: number, key: Uint8Array | string): number {
    const length = buffer.put(key);
    const token = buffer.address - RESULT_BYTES;
    hashToken(kind, buffer.address, length, token);
    return token;
  }

  // Each case has its own function, so that the JavaScript engine can inline the hash.
  function createHasher(name: HashName): Hasher {
    const kind = kindOf(name);
    switch (name) {
      case "murmur":
        return (key) => {
          const isShort = typeof key === "string" && key.length <= MURMUR_CHARACTERS;
          const hash = isShort ? asciiMurmur(key) : NOT_ASCII;
          return hash === NOT_ASCII ? wordOf(kind, key) : hash;
        };
      case "fnv1a_32":
        return (key) => {
          const isShort = typeof key === "string" && key.length <= FNV_CHARACTERS;
          const hash = isShort ? asciiFnv1a(key) : NOT_ASCII;
          return hash === NOT_ASCII ? wordOf(kind, key) : hash;
        };
      case "slot":
        return (key) => {
          const slot = typeof key === "string" ? asciiSlot(key, 0, key.length) : NOT_ASCII;
          return slot === NOT_ASCII ? wordOf(kind, key) : (slot << SLOT_SHIFT) >>> 0;
        };
      default:
        if (wordsOf(name) === 1) return (key) => wordOf(kind, key);
        return (key) => {
          const token = writeToken(kind, key);
          return instance.data.getUint32(token + WORDS_OFFSET, true);
        };
    }
  }

  function createTokenizer(name: HashName): (key: Uint8Array | string) => Token {
    const count = wordsOf(name);
    if (count === 1) {
      const hash = createHasher(name);
      return (key) => oneWord(hash(key));
    }
    const kind = kindOf(name);
    return (key) => {
      const token = writeToken(kind, key);
      return tokenAt(instance.data, token, count);
    };
  }

  const tokenizers = new Map(HASH_NAMES.map((name) => [name, createTokenizer(name)]));

  function tokenizerOf(name: HashName): (key: Uint8Array | string) => Token {
    const tokenizer = tokenizers.get(name);
    if (tokenizer === undefined) throw unknownHash(name);
    return tokenizer;
  }

  return {
    hashNames: HASH_NAMES,
    hashKey: (name, key) => tokenizerOf(name)(key),
    hashKeys: (name, keys) => keys.map(tokenizerOf(name)),
    hasher: createHasher,
    keySlot(key) {
      if (typeof key !== "string") return slotAt(key, 0, lengthOf(key));
      const open = key.indexOf("{");
      const close = open < 0 ? -1 : key.indexOf("}", open + 1);
      const hasTag = close > open + 1;
      const slot = asciiSlot(key, hasTag ? open + 1 : 0, hasTag ? close : key.length);
      if (slot !== NOT_ASCII) return slot;
      const length = buffer.put(key);
      return slotAt(buffer.bytes, 0, length);
    },
    compareTokens,
    parseToken(name, text) {
      kindOf(name);
      return parseToken(text, wordsOf(name));
    },
  };
}

/** Reads the token at the address `at`, which has two or four words. */
function tokenAt(data: DataView, at: number, count: number): Token {
  const word = (index: number) => data.getUint32(at + WORDS_OFFSET + 4 * index, true);
  const words = count === 2 ? [word(0), word(1)] : [word(0), word(1), word(2), word(3)];
  return { signum: data.getUint32(at, true), words };
}

function oneWord(word: number): Token {
  return { signum: word === 0 ? 0 : 1, words: [word] };
}

function kindOf(name: HashName): number {
  const kind = HASH_NAMES.indexOf(name);
  if (kind < 0) throw unknownHash(name);
  return kind;
}

function unknownHash(name: string): CodecError {
  return new CodecError(
    "HASH_UNKNOWN",
    `there is no hash function ${JSON.stringify(name)}: use one of ${HASH_NAMES.join(", ")}`,
  );
}

/** Returns the number of 32-bit words in a token of the given hash function. */
export function wordsOf(name: HashName): number {
  if (name === "murmur3") return 4;
  return name === "murmur3_x64_64" ? 2 : 1;
}
