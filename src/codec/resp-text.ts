/** Builds plain JavaScript values, with strings as text, from the tokens of the reply parser. */

import { RESP_FLAG, TOKEN_AT } from "../base/layouts/codec.ts";
import { decodeUtf8 } from "../base/utf8.ts";
import { concat } from "./concat.ts";
import {
  bigNumber,
  CHUNK,
  decodeText,
  double,
  END,
  integer,
  isOk,
  TOKEN_BYTES,
  unknownToken,
} from "./resp-build.ts";
import { ScalarReader } from "./resp-direct.ts";
import { TextPages } from "./text-pages.ts";

/**
 * A reply as a plain value.
 *
 * - Simple, bulk and verbatim strings are decoded as UTF-8, with U+FFFD for invalid bytes.
 * - An integer is a `number` up to ±(2^53 - 1), and a `bigint` beyond that. A double is a `number`,
 *   and a big number is a `bigint`.
 * - Arrays and sets become arrays, and maps become Maps. Attributes are omitted.
 * - Errors and push messages are objects with a `type`.
 * - A map becomes the error NAME_COLLISION if names that are not UTF-8 decode to the same text.
 */
export type TextReply =
  | string
  | number
  | bigint
  | boolean
  | null
  | TextReply[]
  | Map<TextReply, TextReply>
  | { readonly type: "error"; readonly text: string }
  | { readonly type: "push"; readonly items: TextReply[] };

/** Represents replies as plain values. */
export class TextModel extends ScalarReader<TextReply> {
  builder(data: DataView, at: number, bytes: Uint8Array): TextBuilder {
    return new TextBuilder(data, at, bytes);
  }

  protected null(): null {
    return null;
  }

  protected integer(value: number): number {
    return value;
  }

  protected integers(numbers: readonly number[], count: number): number[] {
    return numbers.slice(0, count);
  }

  protected simple(bytes: Uint8Array, start: number, end: number): string {
    return isOk(bytes, start, end - start) ? "OK" : this.bulk(bytes, start, end);
  }

  protected bulk(bytes: Uint8Array, start: number, end: number): string {
    return decodeText(bytes, start, end - start);
  }
}

/** Reads tokens in sequence, like RespBuilder. */
class TextBuilder {
  readonly #data: DataView;
  readonly #bytes: Uint8Array;
  readonly #pages: TextPages;
  #at: number;

  constructor(data: DataView, at: number, bytes: Uint8Array) {
    this.#data = data;
    this.#bytes = bytes;
    this.#pages = new TextPages(bytes);
    this.#at = at;
  }

  value(): TextReply {
    const data = this.#data;
    const at = this.#at;
    const kind = data.getUint32(at, true);
    const a = data.getUint32(at + TOKEN_AT.first, true);
    const b = data.getUint32(at + TOKEN_AT.second, true);
    this.#at = at + TOKEN_BYTES;
    if (kind === 36 /* $ */ || kind === 43 /* + */) return this.#pages.text(a, b);
    if (kind === 58 /* : */) return integer(a, b | 0);
    return this.#other(kind, a, b);
  }

  /** Handles the other types. It is separate so that value() is small enough to be inlined. */
  #other(kind: number, a: number, b: number): TextReply {
    switch (kind) {
      case 95 /* _ */:
        return null;
      case 42 /* * */:
      case 126 /* ~ */:
        return this.#items(a);
      case 45 /* - */:
      case 33 /* ! */:
        return { type: "error", text: this.#pages.text(a, b) };
      case 62 /* > */:
        return { type: "push", items: this.#items(a) };
      case 37 /* % */:
        return mapOf(this.#items(2 * a));
      case 124 /* | */:
        return this.#afterAttributes(a);
      case 35 /* # */:
        return a === 1;
      case 44 /* , */:
        return double(this.#pages.text(a, b));
      case 40 /* ( */:
        return bigNumber(this.#pages.text(a, b));
      case 61 /* = */:
        // The format may have any bytes, so the position in the page is lost.
        this.#pages.reset();
        return this.#pages.text(a + 4, b - 4);
      case 36 | RESP_FLAG.streamed:
        this.#pages.reset();
        return this.#chunks();
      case 42 | RESP_FLAG.streamed:
      case 126 | RESP_FLAG.streamed:
        return this.#itemsToEnd();
      case 37 | RESP_FLAG.streamed:
        return mapOf(this.#itemsToEnd());
      default:
        throw unknownToken(kind);
    }
  }

  #nextKind(): number {
    return this.#data.getUint32(this.#at, true);
  }

  #items(count: number): TextReply[] {
    const items = new Array<TextReply>(count);
    for (let i = 0; i < count; i++) items[i] = this.value();
    return items;
  }

  #itemsToEnd(): TextReply[] {
    const items: TextReply[] = [];
    while (this.#nextKind() !== END) items.push(this.value());
    this.#at += TOKEN_BYTES;
    return items;
  }

  /** Skips attributes in a loop, because the nesting limit does not apply to a series of them. */
  #afterAttributes(pairs: number): TextReply {
    this.#items(2 * pairs);
    while (this.#nextKind() === 124 /* | */) {
      this.#at += TOKEN_BYTES;
      this.#items(2 * this.#data.getUint32(this.#at - TOKEN_BYTES + TOKEN_AT.first, true));
    }
    return this.value();
  }

  /** Joins the chunks of a streamed string before decoding, because they may split a character. */
  #chunks(): string {
    const chunks: Uint8Array[] = [];
    while (this.#nextKind() === CHUNK) {
      const offset = this.#data.getUint32(this.#at + TOKEN_AT.first, true);
      const size = this.#data.getUint32(this.#at + TOKEN_AT.second, true);
      this.#at += TOKEN_BYTES;
      if (size === 0) break;
      chunks.push(this.#bytes.subarray(offset, offset + size));
    }
    return decodeUtf8(concat(chunks));
  }
}

function mapOf(flat: readonly TextReply[]): TextReply {
  const map = new Map<TextReply, TextReply>();
  for (let i = 0; i < flat.length; i += 2) {
    const name = flat[i] as TextReply;
    const { size } = map;
    map.set(name, flat[i + 1] as TextReply);
    if (map.size === size && typeof name === "string" && name.includes("\ufffd")) {
      return { type: "error", text: NAME_COLLISION };
    }
  }
  return map;
}

const NAME_COLLISION =
  "NAME_COLLISION a map has binary names that decode to the same text: read it with replyReader() or parseReplies()";
