// Replies to the parts of a command that was split by owner, put together to the reply to the
// whole.

import { RingletError } from "../../base/errors.ts";
import { latin1 } from "../../base/latin1.ts";
import { MAY_HAVE_CHANGED, UNKNOWN } from "../../base/outcome-texts.ts";
import { concat } from "../../codec/concat.ts";
import type { Merge, Part } from "./command-keys.ts";

const TEXT = new TextEncoder();
const MINUS = 45;
const CR = 13;
const UNDERSCORE = 95;

/** Whether a reply is an error. */
export const isError = (reply: Uint8Array): boolean => reply[0] === MINUS;

/** Returns true for a null reply in either protocol. */
export const isNull = (reply: Uint8Array): boolean =>
  reply[0] === UNDERSCORE || ((reply[0] === STAR || reply[0] === DOLLAR) && reply[1] === MINUS);

/** Whether an error is that of a write which may have been done. */
function isUnsure(reply: Uint8Array): boolean {
  if (!isError(reply)) return false;
  const text = latin1(reply);
  return text.includes(UNKNOWN) || text.includes(MAY_HAVE_CHANGED);
}

/**
 * The reply to a command from those to its parts, in RESP. Where some failed it is an error: the
 * first that leaves open whether a part was done, so that the client does not take all for undone,
 * or else the first.
 */
export function mergeReplies(
  merge: Merge,
  parts: readonly Part[],
  replies: readonly Uint8Array[],
): Uint8Array {
  const failed = replies.find(isUnsure) ?? replies.find(isError);
  if (failed !== undefined) return failed;
  switch (merge) {
    case "sum":
      return TEXT.encode(`:${replies.reduce((sum, reply) => sum + integerOf(reply), 0)}\r\n`);
    case "ok":
      return replies[0]!;
    case "items":
      return mergeItems(parts, replies);
  }
}

/** Bytes as an error reply. */
export function errorReply(text: string): Uint8Array {
  return TEXT.encode(`-${text.replace(/[\r\n]/g, " ")}\r\n`);
}

/**
 * What is answered where the server behind this node has not done something: what it says itself,
 * or else in Dynomite's words.
 */
export function storageRefused(error: unknown): Uint8Array {
  if (!(error instanceof RingletError)) throw error;
  if (error.code === "SERVER_TROUBLE") return errorReply(error.message);
  return errorReply(`ERR Storage: Datastore refused connection (${error.message})`);
}

/** The same error with more behind its text. */
export function withMore(error: Uint8Array, more: string): Uint8Array {
  return errorReply(`${new TextDecoder().decode(error).slice(1, -2)}${more}`);
}

/** What an integer is, or the number of items of an array. */
export function integerOf(reply: Uint8Array): number {
  return Number(latin1(reply, 1, lineEnd(reply, 0) - 1));
}

/** Puts the items of each part's array where their keys stood. */
function mergeItems(parts: readonly Part[], replies: readonly Uint8Array[]): Uint8Array {
  const items: Uint8Array[] = [];
  for (const [i, part] of parts.entries()) {
    const found = itemsOf(replies[i]!);
    for (const [j, position] of part.positions.entries()) items[position] = found[j]!;
  }
  return concat([TEXT.encode(`*${items.length}\r\n`), ...items]);
}

/**
 * The items of an array of bulk strings and nulls, each with its header; the last one may be an
 * array.
 */
export function itemsOf(reply: Uint8Array): Uint8Array[] {
  const count = integerOf(reply);
  const items: Uint8Array[] = [];
  let at = lineEnd(reply, 0) + 2;
  for (let i = 0; i < count; i++) {
    const header = lineEnd(reply, at);
    const length = reply[at] === DOLLAR ? Number(latin1(reply, at + 1, header - at - 1)) : -1;
    const isArray = reply[at] === STAR;
    const end = isArray ? reply.length : length < 0 ? header + 2 : header + 2 + length + 2;
    items.push(reply.subarray(at, end));
    at = end;
  }
  return items;
}

const DOLLAR = 36;
const STAR = 42;

/** The bytes of a bulk string. */
export const contentOf = (item: Uint8Array): Uint8Array =>
  item.subarray(lineEnd(item, 0) + 2, item.length - 2);

function lineEnd(bytes: Uint8Array, start: number): number {
  return bytes.indexOf(CR, start);
}
