// The Codec interface, and the codecs for bytes, strings and integers.

/**
 * Converts values to and from the bytes that a group replicates. Values are compared by their
 * bytes, so equal values must have equal encodings.
 */
export interface Codec<T> {
  /**
   * The name and version of the format, such as "msgpack/1". Codecs with the same id must read and
   * write the same bytes.
   */
  readonly id: string;
  /**
   * Encodes a value into an array that is never modified afterwards. Throws a TypeError with the
   * reason if the value cannot be encoded.
   */
  encode(value: T): Uint8Array;
  /**
   * Decodes bytes into a new value that the caller owns. Throws if `encode` did not produce the
   * bytes.
   */
  decode(bytes: Uint8Array): T;
}

/** Returns a codec that stores a Uint8Array unchanged. */
export function bytes(): Codec<Uint8Array> {
  return {
    id: "bytes/1",
    encode: (value) => {
      if (value instanceof Uint8Array) return new Uint8Array(value);
      throw new TypeError(`it is ${kindOf(value)}, not a Uint8Array`);
    },
    decode: (encoded) => new Uint8Array(encoded),
  };
}

/** Returns a codec that stores strings as UTF-8. Encoded strings sort by code point. */
export function utf8(): Codec<string> {
  const encoder = new TextEncoder();
  const decoder = new TextDecoder("utf-8", { fatal: true, ignoreBOM: true });
  return {
    id: "utf8/1",
    encode: (value) => {
      if (typeof value !== "string") throw new TypeError(`it is ${kindOf(value)}, not a string`);
      assertWellFormed(value);
      return encoder.encode(value);
    },
    decode: (encoded) => decoder.decode(encoded),
  };
}

/**
 * Returns a codec for safe integers. An integer is stored as a big-endian i64 with its sign bit
 * flipped, so encoded integers sort numerically.
 */
export function int(): Codec<number> {
  const signBit = 1n << 63n;
  return {
    id: "int/1",
    encode: (value) => {
      if (!Number.isSafeInteger(value)) {
        throw new TypeError(
          `it is not an integer between -(2^53 - 1) and 2^53 - 1: ${String(value)}`,
        );
      }
      const encoded = new Uint8Array(8);
      new DataView(encoded.buffer).setBigUint64(0, BigInt(value) + signBit);
      return encoded;
    },
    decode: ({ buffer, byteOffset, byteLength }) => {
      const view = new DataView(buffer, byteOffset, byteLength);
      const value = Number(view.getBigUint64(0) - signBit);
      if (byteLength !== 8 || !Number.isSafeInteger(value))
        throw new TypeError("it is not an integer");
      return value;
    },
  };
}

/**
 * Throws a TypeError if `text` has an unpaired surrogate, which UTF-8 cannot represent and which
 * would be decoded as a different character.
 */
export function assertWellFormed(text: string): void {
  if (/\p{Surrogate}/u.test(text)) throw new TypeError("it contains half of a surrogate pair");
}

/** Describes the type of a value for error messages. */
export function kindOf(value: unknown): string {
  if (value === null) return "null";
  if (typeof value !== "object")
    return typeof value === "undefined" ? "undefined" : `a ${typeof value}`;
  const name: unknown = Object.getPrototypeOf(value)?.constructor?.name;
  return typeof name === "string" && name !== "" ? `a ${name}` : "an object";
}
