/**
 * Converts the common RESP3 replies of an in-process node straight from the node's output to the
 * values that calls return. It yields what plainReply() and formatReply() do, without their copies.
 * Any other reply, such as an error, a push or an incomplete reply, is left to the codec.
 */
import { decodeText, isOk } from "../codec/resp-build.ts";
import { LineReader } from "../codec/resp-direct.ts";
import { TextPages } from "../codec/text-pages.ts";
import type { AnyFormat } from "./reply-format.ts";

/** The result of read() for a reply that the codec must parse. */
export const UNREAD = Symbol("unread");

export const NULL = 0x5f;
const SIMPLE = 0x2b;
const INTEGER = 0x3a;
const DOUBLE = 0x2c;
const BULK = 0x24;
const ARRAY = 0x2a;
const SET = 0x7e;
const MAP = 0x25;
const MINUS = 0x2d;
const BYTE_ORDER_MARK = 0xfeff;

/** This limit is far below that of the codec, which therefore still enforces its own. */
const MAX_DEPTH = 8;
/** In a pipeline, fewer strings do not pay for a page, which may consist of later replies. */
const MIN_PAGED_ITEMS = 8;
/** The assumed size of an item, which limits the pages in a pipeline. */
const ITEM_BYTES = 32;

export class DirectReader extends LineReader {
  /** Decodes the strings of the reply that is being read, if it has many. */
  #pages: TextPages | undefined;
  readonly #isPipelined: boolean;

  /** `isPipelined` is false if the input never has more than one reply. */
  constructor(isPipelined = true) {
    super();
    this.#isPipelined = isPipelined;
  }

  /** Returns the reply at `at`, or UNREAD. The result shares no memory with `bytes`. */
  read(bytes: Uint8Array, at: number, format: AnyFormat): unknown {
    const reply = this.#value(bytes, at, format, 0);
    this.#pages = undefined;
    return reply;
  }

  #value(bytes: Uint8Array, at: number, format: AnyFormat, depth: number): unknown {
    if (at + 3 > bytes.length) return UNREAD;
    switch (bytes[at]) {
      case BULK:
        return this.#bulk(bytes, at + 1, format, depth);
      case SIMPLE:
        return this.#line(bytes, at + 1);
      case NULL:
        return this.endsLine(bytes, at + 1) ? null : UNREAD;
      case INTEGER: {
        const isNegative = bytes[at + 1] === MINUS;
        const size = this.digits(bytes, isNegative ? at + 2 : at + 1);
        if (size < 0) return UNREAD;
        return isNegative ? 0 - size : size;
      }
      case DOUBLE: {
        const text = this.#line(bytes, at + 1);
        const number = text === UNREAD ? Number.NaN : Number(text);
        return Number.isNaN(number) ? UNREAD : number;
      }
      case ARRAY:
      case SET:
        return depth < MAX_DEPTH ? this.#array(bytes, at + 1, format, depth + 1) : UNREAD;
      case MAP:
        return depth < MAX_DEPTH ? this.#map(bytes, at + 1, format, depth + 1) : UNREAD;
      default:
        return UNREAD;
    }
  }

  #bulk(bytes: Uint8Array, at: number, format: AnyFormat, depth: number): unknown {
    const length = this.length(bytes, at);
    const start = this.end;
    const end = start + length;
    if (length < 0 || !this.endsLine(bytes, end)) return UNREAD;
    // slice() would not copy if `bytes` is a Buffer.
    if (format === "bytes") return new Uint8Array(bytes.subarray(start, end));
    const text = this.#pages?.text(start, length) ?? decodeText(bytes, start, length);
    if (format !== "json") return text;
    try {
      return JSON.parse(text);
    } catch {
      return depth === 0 || text.charCodeAt(0) === BYTE_ORDER_MARK ? UNREAD : text;
    }
  }

  #array(bytes: Uint8Array, at: number, format: AnyFormat, depth: number): unknown {
    const length = this.length(bytes, at);
    if (length < 0) return UNREAD;
    this.#expect(length, bytes, format);
    const items: unknown[] = [];
    for (let i = 0; i < length; i++) {
      const item = this.#value(bytes, this.end, format, depth);
      if (item === UNREAD) return UNREAD;
      items.push(item);
    }
    return items;
  }

  #map(bytes: Uint8Array, at: number, format: AnyFormat, depth: number): unknown {
    const length = this.length(bytes, at);
    if (length < 0) return UNREAD;
    this.#expect(2 * length, bytes, format);
    const entries = new Map<string, unknown>();
    for (let i = 0; i < length; i++) {
      const name = this.#value(bytes, this.end, "text", depth);
      if (typeof name !== "string") return UNREAD;
      const item = this.#value(bytes, this.end, format, depth);
      if (item === UNREAD) return UNREAD;
      entries.set(name, item);
    }
    // Different binary names may have been decoded to the same text.
    if (entries.size !== length) return UNREAD;
    return format === "plain" ? Object.fromEntries(entries) : entries;
  }

  /** Prepares for the items of an aggregate. Pages cannot skip the values that remain bytes. */
  #expect(items: number, bytes: Uint8Array, format: AnyFormat): void {
    if (format === "bytes") return;
    if (!this.#isPipelined) this.#pages ??= new TextPages(bytes);
    else if (items >= MIN_PAGED_ITEMS) this.#pages ??= new TextPages(bytes, items * ITEM_BYTES);
  }

  /** Reads a short line of text. */
  #line(bytes: Uint8Array, start: number): string | typeof UNREAD {
    const end = this.lineEnd(bytes, start);
    if (end < 0) return UNREAD;
    return isOk(bytes, start, end - start) ? "OK" : decodeText(bytes, start, end - start);
  }
}
