// Tests the hashing of strings against the hashing of their UTF-8 bytes, and hash slots.

import fc from "fast-check";
import { describe, expect, it } from "vitest";
import { loadCodec } from "../../../src/runtime/node/codec.ts";
import { breadth } from "../../breadth.ts";
import { bareExports, codec, codeOf } from "./codec-under-test.ts";

const encode = (text: string) => new TextEncoder().encode(text);
const UNITS = [..."a{}\0\x7f\x80ÿ\u0100\u07ff\u0800\ud7ff\ue000\uffff😀\u{10000}\u{10ffff}"];
const SURROGATES = ["\ud800", "\udbff", "\udc00", "\udfff"];
const texts = fc.string({ unit: fc.constantFrom(...UNITS, ...SURROGATES), maxLength: 40 });

/** Keys of every short length and around each threshold, with one unusual character at most. */
const LENGTHS = [...Array(52).keys(), 127, 128, 129, 16_383, 16_384, 16_385];
const KEYS = LENGTHS.flatMap((length) => {
  const ascii = "user:{0123456789}~".repeat(1000).slice(0, length);
  const others = ["\x80", "\u0100", "\ud83d"].flatMap((odd) => [ascii + odd, odd + ascii]);
  return [ascii, "€".repeat(length), ...others];
});

describe("hasher", () => {
  const bare = bareExports<{ hashToken(...args: number[]): void }>();

  /** Computes a token with the WebAssembly module alone. */
  function tokenOf(kind: number, bytes: Uint8Array) {
    const out = bare.reserve(32 + bytes.length);
    new Uint8Array(bare.memory.buffer).set(bytes, out + 32);
    bare.hashToken(kind, out + 32, bytes.length, out);
    const [signum, count, ...words] = new Uint32Array(bare.memory.buffer, out, 6);
    return { signum, words: words.slice(0, count) };
  }

  it.each(codec.hashNames)("%s hashes a string as its UTF-8 bytes", (name) => {
    const hash = codec.hasher(name);
    const check = (key: string) => {
      const bytes = encode(key);
      const token = tokenOf(codec.hashNames.indexOf(name), bytes);
      const [word] = token.words;
      const found = [hash(key), hash(bytes), codec.hashKey(name, key)];
      expect([...found, ...codec.hashKeys(name, [key, bytes])]).toEqual([
        word,
        word,
        token,
        token,
        token,
      ]);
    };
    for (const key of KEYS) check(key);
    fc.assert(fc.property(texts, check), { numRuns: breadth(50, 2000) });
  });

  it("still works after another method has grown the memory", () => {
    const own = loadCodec();
    const hash = own.hasher("md5");
    const results = () => [hash(""), hash("é"), hash(Uint8Array.of(1)), own.keySlot("é")];
    const before = results();
    own.parseRequests(own.writeRequest([new Uint8Array(1 << 20)]));
    expect(results()).toEqual(before);
  });

  it("rejects an unknown name, and a key that is neither a string nor bytes", () => {
    expect(codeOf(() => codec.hasher("toString" as never))).toBe("HASH_UNKNOWN");
    for (const key of [7, null, undefined, new ArrayBuffer(4)] as never[]) {
      expect(codeOf(() => codec.hasher("murmur")(key))).toBe("HASH_BAD_KEY");
      expect(codeOf(() => codec.keySlot(key))).toBe("HASH_BAD_KEY");
    }
  });
});

describe("keySlot", () => {
  /** Follows the Redis Cluster specification, one bit at a time. */
  function slotOf(key: string): number {
    const tag = /^[^{]*\{([^}]*)\}/.exec(key)?.[1];
    let crc = 0;
    for (const byte of encode(tag || key)) {
      crc ^= byte << 8;
      for (let bit = 0; bit < 8; bit++) crc = ((crc << 1) ^ (crc & 0x8000 ? 0x1021 : 0)) & 0xffff;
    }
    return crc % 16_384;
  }

  it("hashes the first hash tag, unless it is empty", () => {
    expect(codec.keySlot("123456789")).toBe(0x31c3);
    const check = (key: string) =>
      void expect([codec.keySlot(key), codec.keySlot(encode(key))]).toEqual([
        slotOf(key),
        slotOf(key),
      ]);
    for (const key of ["a{}{b}", "a{{b}}c", "a{b}{c}", "}a{", "é{a}", "a{é}", ...KEYS]) check(key);
    fc.assert(fc.property(texts, check), { numRuns: breadth(500, 20_000) });
  });
});
