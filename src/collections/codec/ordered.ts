/**
 * An order-preserving codec for keys. Each encoding starts with a one-byte type tag:
 *
 *     1 number   big-endian float64; all bits inverted if negative, else only the sign bit
 *     2 bigint   u16 (0x8000 + byte count), then the big-endian magnitude;
 *                all bits inverted if negative
 *     3 string   UTF-8
 *     4 bytes    unchanged
 *     5 other    msgpack/1
 */
import { concat } from "../../codec/concat.ts";
import { type Codec, utf8 } from "./codec.ts";
import { msgpack } from "./msgpack.ts";

const NUMBER = 1;
const BIGINT = 2;
const TEXT = 3;
const BYTES = 4;
const OTHER = 5;

/**
 * Returns the default codec for Map keys and Set values. Numbers sort first, then bigints (both
 * numerically), then strings (by code point), bytes, and all other values.
 *
 * The encoding preserves prefixes of strings and bytes, so keys can be filtered by prefix.
 */
export function ordered<K = unknown>(): Codec<K> {
  const text = utf8();
  const others = msgpack();
  return {
    id: "ordered/1",
    encode: (key: unknown) => {
      if (typeof key === "number") return tagged(NUMBER, numberBytes(key));
      if (typeof key === "bigint") return tagged(BIGINT, bigintBytes(key));
      if (typeof key === "string") return tagged(TEXT, text.encode(key));
      if (key instanceof Uint8Array) return tagged(BYTES, key);
      return tagged(OTHER, others.encode(key));
    },
    decode: (encoded) => {
      const body = encoded.subarray(1);
      switch (encoded[0]) {
        case NUMBER:
          return numberOf(body) as K;
        case BIGINT:
          return bigintOf(body) as K;
        case TEXT:
          return text.decode(body) as K;
        case BYTES:
          return new Uint8Array(body) as K;
        case OTHER:
          return others.decode(body) as K;
        default:
          throw new TypeError("it cannot be a key");
      }
    },
  };
}

function tagged(tag: number, body: Uint8Array): Uint8Array {
  return concat([Uint8Array.of(tag), body]);
}

function numberBytes(value: number): Uint8Array {
  if (Number.isNaN(value))
    throw new TypeError("NaN cannot be a key, because it is not equal to itself");
  const encoded = new Uint8Array(8);
  // Encode -0 as 0, because they are the same key.
  new DataView(encoded.buffer).setFloat64(0, value === 0 ? 0 : value);
  return value < 0 ? inverted(encoded) : withSignTurned(encoded);
}

function numberOf(body: Uint8Array): number {
  if (body.length !== 8) throw new TypeError("it is not a number");
  const encoded = body[0]! < 0x80 ? inverted(body) : withSignTurned(body);
  return new DataView(encoded.buffer).getFloat64(0);
}

function bigintBytes(value: bigint): Uint8Array {
  const hex = (value < 0n ? -value : value).toString(16);
  const digits = hex.length % 2 === 0 ? hex : `0${hex}`;
  const length = digits.length / 2;
  if (length >= 0x8000) throw new TypeError("it is an integer of more than 32,767 bytes");
  const encoded = new Uint8Array(2 + length);
  new DataView(encoded.buffer).setUint16(0, 0x8000 + length);
  for (let i = 0; i < length; i++) encoded[2 + i] = parseInt(digits.slice(2 * i, 2 * i + 2), 16);
  return value < 0n ? inverted(encoded) : encoded;
}

function bigintOf(body: Uint8Array): bigint {
  const isNegative = body[0]! < 0x80;
  const digits = Array.from(isNegative ? inverted(body) : body, (byte) =>
    byte.toString(16).padStart(2, "0"),
  );
  const size = BigInt(`0x${digits.slice(2).join("")}`);
  return isNegative ? -size : size;
}

function inverted(bytes: Uint8Array): Uint8Array<ArrayBuffer> {
  return Uint8Array.from(bytes, (byte) => 0xff - byte);
}

function withSignTurned(bytes: Uint8Array): Uint8Array<ArrayBuffer> {
  const turned = new Uint8Array(bytes);
  turned[0]! ^= 0x80;
  return turned;
}
