// Reads and builds replies that are encoded as RESP.

import { fromLatin1, latin1 } from "../base/latin1.ts";
import { concat } from "../codec/concat.ts";

const TEXT = new TextEncoder();
const MINUS = 45;
const CR = 13;
const UNDERSCORE = 95;
const DOLLAR = 36;
const MAP = 37;
const STAR = 42;
const ZERO = 48;
const VERBATIM = 61;
const SET = 126;

/** Returns true for an error reply. */
export const isError = (reply: Uint8Array): boolean => reply[0] === MINUS;

/** Returns true for a null reply in either protocol. */
export const isNull = (reply: Uint8Array): boolean =>
  reply[0] === UNDERSCORE || ((reply[0] === STAR || reply[0] === DOLLAR) && reply[1] === MINUS);

/** Encodes an error reply. */
export function errorReply(text: string): Uint8Array {
  return TEXT.encode(`-${text.replace(/[\r\n]/g, " ")}\r\n`);
}

/** Appends text to an error reply. */
export function withMore(error: Uint8Array, more: string): Uint8Array {
  return errorReply(`${new TextDecoder().decode(error).slice(1, -2)}${more}`);
}

/** Returns the value of an integer reply, or the length of an array reply. */
export function integerOf(reply: Uint8Array): number {
  return Number(latin1(reply, 1, lineEnd(reply, 0) - 1));
}

/** Encodes an array of encoded items. */
export const arrayOf = (items: readonly Uint8Array[]): Uint8Array =>
  concat([fromLatin1(`*${items.length}\r\n`), ...items]);

/** Splits an array into its encoded items. */
export function itemsOf(reply: Uint8Array): Uint8Array[] {
  const count = integerOf(reply);
  const items: Uint8Array[] = [];
  let at = lineEnd(reply, 0) + 2;
  for (let i = 0; i < count; i++) {
    const end = itemEnd(reply, at);
    items.push(reply.subarray(at, end));
    at = end;
  }
  return items;
}

/** Returns the offset after the reply at `start`. An incomplete reply extends to the end. */
export function itemEnd(reply: Uint8Array, start: number): number {
  const end = repliesEnd(reply, start, 1);
  return end < 0 ? reply.length : end;
}

/**
 * Returns the offset after the `count` replies at `start`, or -1 if they are incomplete or have an
 * invalid size. The offset of a reply's end is always greater than `start`.
 */
export function repliesEnd(bytes: Uint8Array, start: number, count: number): number {
  const { length } = bytes;
  let at = start;
  for (let missing = count; missing > 0; missing--) {
    if (at + 2 >= length) return -1;
    const type = bytes[at++];
    const isNegative = bytes[at] === MINUS;
    // Only bulk strings and aggregates have a size. For other RESP types, `size` is ignored.
    let size = 0;
    for (; at < length && bytes[at] !== CR; at++) size = (size * 10 + bytes[at]! - ZERO) | 0;
    at += 2;
    if (isNegative) continue;
    if (type === DOLLAR || type === VERBATIM) at += size + 2;
    else if (type === STAR || type === SET) missing += size;
    else if (type === MAP) missing += 2 * size;
    else continue;
    if (size < 0) return -1;
  }
  return at <= length ? at : -1;
}

/** Returns the contents of a bulk string reply. */
export const contentOf = (item: Uint8Array): Uint8Array =>
  item.subarray(lineEnd(item, 0) + 2, item.length - 2);

function lineEnd(bytes: Uint8Array, start: number): number {
  return bytes.indexOf(CR, start);
}
