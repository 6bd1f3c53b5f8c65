/**
 * Builds RespValues from the tokens written by the WebAssembly reply parser.
 * assembly/codec/resp-reply.ts defines the token format.
 */

import { latin1 } from "../base/latin1.ts";
import { RESP, RESP_FLAG, TOKEN_AT } from "../base/layouts/codec.ts";
import { decodeUtf8 } from "../base/utf8.ts";
import { CodecError } from "./codec-error.ts";
import { concat } from "./concat.ts";
import { ScalarReader } from "./resp-direct.ts";
import type { RespEntry, RespValue } from "./resp-value.ts";

export const TOKEN_BYTES = RESP.tokenBytes;
export const END = 46;
export const CHUNK = 59;

const NULL: RespValue = Object.freeze({ type: "null" });
const NULL_ARRAY: RespValue = Object.freeze({ type: "null-array" });
const OK: RespValue = Object.freeze({ type: "simple", text: "OK" });

/** Creates one representation of replies, either straight from the input or from tokens. */
export interface ReplyModel<Value> extends ScalarReader<Value> {
  /** Returns a reader of the tokens at the address `at`. Their offsets are relative to `bytes`. */
  builder(data: DataView, at: number, bytes: Uint8Array): { value(): Value };
}

/** Represents replies as RespValues. */
export class RespModel extends ScalarReader<RespValue> {
  builder(data: DataView, at: number, bytes: Uint8Array): RespBuilder {
    return new RespBuilder(data, at, bytes);
  }

  protected null(): RespValue {
    return NULL;
  }

  protected integer(value: number): RespValue {
    return integerValue(value);
  }

  protected integers(numbers: readonly number[], count: number): RespValue[] {
    const values = new Array<RespValue>(count);
    for (let i = 0; i < count; i++) values[i] = integerValue(numbers[i]!);
    return values;
  }

  protected simple(bytes: Uint8Array, start: number, end: number): RespValue {
    return simple(bytes, start, end - start);
  }

  protected bulk(bytes: Uint8Array, start: number, end: number): RespValue {
    return {
      type: "bulk",
      bytes: new Uint8Array(bytes.buffer, bytes.byteOffset + start, end - start),
    };
  }
}

/** All integers come from this literal. V8 slows a second one down once this one holds a double. */
function integerValue(value: number | bigint): RespValue {
  return { type: "integer", value };
}

function simple(bytes: Uint8Array, offset: number, length: number): RespValue {
  return isOk(bytes, offset, length)
    ? OK
    : { type: "simple", text: decodeText(bytes, offset, length) };
}

export function isOk(bytes: Uint8Array, offset: number, length: number): boolean {
  return length === 2 && bytes[offset] === 79 /* O */ && bytes[offset + 1] === 75 /* K */;
}

/** Reads tokens in sequence. Offsets in the tokens are relative to the input `bytes`. */
class RespBuilder {
  readonly #data: DataView;
  readonly #bytes: Uint8Array;
  #at: number;
  /** The buffer of `bytes`, cached because its getter is slow. */
  #buffer: ArrayBufferLike | undefined;

  /** `at` is the address of the first token in `data`. */
  constructor(data: DataView, at: number, bytes: Uint8Array) {
    this.#data = data;
    this.#bytes = bytes;
    this.#at = at;
  }

  /**
   * Returns the next value. The parser guarantees that the value is complete and nested at most 32
   * levels deep.
   */
  value(): RespValue {
    const data = this.#data;
    const at = this.#at;
    const kind = data.getUint32(at, true);
    const a = data.getUint32(at + TOKEN_AT.first, true);
    const b = data.getUint32(at + TOKEN_AT.second, true);
    this.#at = at + TOKEN_BYTES;
    switch (kind) {
      case 36 /* $ */:
        return { type: "bulk", bytes: this.#view(a, b) };
      case 43 /* + */:
        return simple(this.#bytes, a, b);
      case 45 /* - */:
        return { type: "error", text: this.#text(a, b) };
      case 58 /* : */:
        return integerValue(integer(a, b | 0));
      case 95 /* _ */:
        return a === 1 ? NULL_ARRAY : NULL;
      case 42 /* * */:
        return { type: "array", items: this.#items(a) };
      case 126 /* ~ */:
        return { type: "set", items: this.#items(a) };
      case 62 /* > */:
        return { type: "push", items: this.#items(a) };
      case 37 /* % */:
        return { type: "map", entries: this.#entries(a) };
      case 124 /* | */:
        return this.#attributes(a);
      case 35 /* # */:
        return { type: "boolean", value: a === 1 };
      case 44 /* , */:
        return { type: "double", value: double(this.#text(a, b)) };
      case 40 /* ( */:
        return { type: "big-number", value: bigNumber(this.#text(a, b)) };
      case 33 /* ! */:
        return { type: "bulk-error", bytes: this.#view(a, b) };
      case 61 /* = */:
        return {
          type: "verbatim",
          format: latin1(this.#bytes, a, 3),
          bytes: this.#view(a + 4, b - 4),
        };
      case 36 | RESP_FLAG.streamed:
        return { type: "bulk", bytes: this.#chunks() };
      case 42 | RESP_FLAG.streamed:
        return { type: "array", items: this.#itemsToEnd() };
      case 126 | RESP_FLAG.streamed:
        return { type: "set", items: this.#itemsToEnd() };
      case 37 | RESP_FLAG.streamed: {
        const flat = this.#itemsToEnd();
        const entries: RespEntry[] = [];
        for (let i = 0; i < flat.length; i += 2) entries.push([flat[i]!, flat[i + 1]!]);
        return { type: "map", entries };
      }
      default:
        throw unknownToken(kind);
    }
  }

  #items(count: number): RespValue[] {
    const items: RespValue[] = [];
    for (let i = 0; i < count; i++) items.push(this.value());
    return items;
  }

  #entries(count: number): RespEntry[] {
    const entries: RespEntry[] = [];
    for (let i = 0; i < count; i++) entries.push([this.value(), this.value()]);
    return entries;
  }

  /** Reads attributes in a loop, because the nesting limit does not apply to a series of them. */
  #attributes(pairs: number): RespValue {
    const series = [this.#entries(pairs)];
    while (this.#data.getUint32(this.#at, true) === 124 /* | */) {
      this.#at += TOKEN_BYTES;
      series.push(
        this.#entries(this.#data.getUint32(this.#at - TOKEN_BYTES + TOKEN_AT.first, true)),
      );
    }
    return series.reduceRight<RespValue>(
      (value, entries) => ({ type: "attribute", entries, value }),
      this.value(),
    );
  }

  #itemsToEnd(): RespValue[] {
    const items: RespValue[] = [];
    while (this.#data.getUint32(this.#at, true) !== END) items.push(this.value());
    this.#at += TOKEN_BYTES;
    return items;
  }

  #chunks(): Uint8Array {
    const chunks: Uint8Array[] = [];
    while (this.#data.getUint32(this.#at, true) === CHUNK) {
      const size = this.#data.getUint32(this.#at + TOKEN_AT.second, true);
      const offset = this.#data.getUint32(this.#at + TOKEN_AT.first, true);
      this.#at += TOKEN_BYTES;
      if (size === 0) break;
      chunks.push(this.#view(offset, size));
    }
    return concat(chunks);
  }

  #view(offset: number, length: number): Uint8Array {
    this.#buffer ??= this.#bytes.buffer;
    return new Uint8Array(this.#buffer, this.#bytes.byteOffset + offset, length);
  }

  #text(offset: number, length: number): string {
    return decodeText(this.#bytes, offset, length);
  }
}

/** ASCII text up to this length is faster to decode in JavaScript. */
const SHORT_TEXT_BYTES = 12;

/** Decodes the `length` bytes at `offset` as UTF-8, and preserves a byte order mark. */
export function decodeText(bytes: Uint8Array, offset: number, length: number): string {
  const end = offset + length;
  if (length > SHORT_TEXT_BYTES) return decodeUtf8(bytes.subarray(offset, end));
  for (let i = offset; i < end; i++) {
    if (bytes[i]! > 127) return decodeUtf8(bytes.subarray(offset, end));
  }
  return latin1(bytes, offset, length);
}

export function unknownToken(kind: number): CodecError {
  return new CodecError("RESP_TOKEN", `the codec wrote a token of unknown type (${kind})`);
}

export function integer(low: number, high: number): number | bigint {
  if (high === low >> 31) return low | 0;
  const value = high * 2 ** 32 + low;
  return Number.isSafeInteger(value) ? value : (BigInt(high) << 32n) | BigInt(low);
}

export function double(text: string): number {
  const value = Number(text);
  if (!Number.isNaN(value)) return value;
  if (!/^[+-]?inf$/i.test(text)) return Number.NaN;
  return text.startsWith("-") ? Number.NEGATIVE_INFINITY : Number.POSITIVE_INFINITY;
}

export function bigNumber(text: string): bigint {
  return BigInt(text.startsWith("+") ? text.slice(1) : text);
}
