/** Copies keys to the codec's scratch memory, and encodes strings on the way. */
import { typeName } from "../base/type-name.ts";
import { CodecError } from "./codec-error.ts";
import type { CodecInstance } from "./instance.ts";

/** Up to this length, a loop encodes a string faster than TextEncoder. */
const LOOP_CHARACTERS = 32;
/** Longer strings are encoded before they are copied, so that memory grows only by their size. */
const IN_PLACE_CHARACTERS = 16 * 1024;
/** The most bytes that UTF-8 needs for one UTF-16 code unit. */
const CHARACTER_BYTES = 3;
/** Free space before the key, for the result of a hash function. */
export const RESULT_BYTES = 32;

export class KeyBuffer {
  readonly #instance: CodecInstance;
  readonly #encoder = new TextEncoder();
  /** The address of the key. Valid after put(). */
  address = 0;
  /** The memory from `address` on. Its length becomes 0 when the memory grows. */
  bytes: Uint8Array = new Uint8Array(0);

  constructor(instance: CodecInstance) {
    this.#instance = instance;
  }

  /** Replaces the key, and returns its length in bytes. */
  put(key: Uint8Array | string): number {
    if (typeof key === "string") return this.#putText(key);
    const length = lengthOf(key);
    this.#reserve(length).set(key);
    return length;
  }

  #putText(key: string): number {
    if (key.length > IN_PLACE_CHARACTERS) return this.put(this.#encoder.encode(key));
    const bytes = this.#reserve(key.length * CHARACTER_BYTES);
    if (key.length <= LOOP_CHARACTERS) return writeUtf8(key, bytes);
    return this.#encoder.encodeInto(key, bytes).written;
  }

  #reserve(length: number): Uint8Array {
    if (this.bytes.length <= length) {
      this.address = this.#instance.reserve(RESULT_BYTES + length + 1) + RESULT_BYTES;
      this.bytes = this.#instance.bytes.subarray(this.address);
    }
    return this.bytes;
  }
}

/** Returns the length of a key in bytes. A number or an ArrayBuffer would hash as an empty key. */
export function lengthOf(key: Uint8Array): number {
  const length = key?.length;
  if (typeof length === "number") return length;
  throw new CodecError(
    "HASH_BAD_KEY",
    `a key must be a string or a Uint8Array, not ${typeName(key)}`,
  );
}

/** Encodes text as TextEncoder does, with U+FFFD for a lone surrogate. Returns the length. */
function writeUtf8(text: string, bytes: Uint8Array): number {
  let at = 0;
  for (let i = 0; i < text.length; i++) {
    let code = text.charCodeAt(i);
    if (code < 0x80) {
      bytes[at++] = code;
      continue;
    }
    if (code >= 0xd800 && code < 0xe000) {
      code = text.codePointAt(i)!;
      if (code > 0xffff) i++;
      else code = 0xfffd;
    }
    const following = code < 0x800 ? 1 : code < 0x10000 ? 2 : 3;
    bytes[at++] = (0xff80 >> following) | (code >> (6 * following));
    for (let shift = 6 * (following - 1); shift >= 0; shift -= 6) {
      bytes[at++] = 0x80 | ((code >> shift) & 0x3f);
    }
  }
  return at;
}
