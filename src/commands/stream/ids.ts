// Stream IDs, which clients write as "ms-sequence" with 64 bits for each part. The host represents
// an ID by its entry's name in the kernel: 16 big-endian bytes, as a string with one character per
// byte. Comparing these strings compares the IDs.

import type { ArgumentReader } from "../../store/arguments.ts";
import { CommandError } from "../../store/command.ts";

export type StreamId = string;

/** The lowest and the highest ID. */
export const ZERO_ID: StreamId = String.fromCharCode(...new Uint8Array(16));
export const LAST_ID: StreamId = idOfWords(-1, -1, -1, -1);
/** The lowest ID that an entry can have. */
export const FIRST_ID: StreamId = idOfWords(0, 0, 0, 1);

const MAX_NUMBER = 2n ** 64n - 1n;
const WORD = 2 ** 32;
const LONGEST = 41;
/** A number with up to this many digits is exact. */
const EXACT_DIGITS = 15;
const ID = /^ *(\d{1,20})(?:- *(\d{1,20}))?$/;

/**
 * Parses "ms-sequence", or "ms" with the sequence number `missing`. Returns undefined if invalid.
 */
export function parseId(text: string, missing = 0n): StreamId | undefined {
  const plain = parsePlainId(text);
  if (plain !== undefined) return plain;
  const match = ID.exec(text);
  if (match === null) return undefined;
  const ms = Number(match[1]);
  const sequence = Number(match[2] ?? missing);
  if (Number.isSafeInteger(ms) && Number.isSafeInteger(sequence)) return idOfParts(ms, sequence);
  const [high, low] = [BigInt(match[1]!), BigInt(match[2] ?? missing)];
  return high > MAX_NUMBER || low > MAX_NUMBER ? undefined : halfOf(high) + halfOf(low);
}

/** Parses the usual form of an ID: two exact numbers without spaces. Returns undefined otherwise. */
function parsePlainId(text: string): StreamId | undefined {
  let ms = -1;
  let number = 0;
  let digits = 0;
  for (let at = 0; at < text.length; at++) {
    const code = text.charCodeAt(at);
    if (code >= 0x30 && code <= 0x39 && ++digits <= EXACT_DIGITS) {
      number = number * 10 + (code - 0x30);
      continue;
    }
    if (code !== 0x2d || digits === 0 || ms !== -1) return undefined;
    ms = number;
    number = digits = 0;
  }
  return ms === -1 || digits === 0 ? undefined : idOfParts(ms, number);
}

const idOfParts = (ms: number, sequence: number): StreamId =>
  idOfWords((ms / WORD) | 0, ms | 0, (sequence / WORD) | 0, sequence | 0);

/** Builds an ID from four 32-bit words, highest first. One call is far faster than concatenation. */
export function idOfWords(a: number, b: number, c: number, d: number): StreamId {
  if ((a | b | c | d) === 0) return ZERO_ID;
  // biome-ignore format: one line for each word
  return String.fromCharCode(
    a >>> 24, (a >>> 16) & 0xff, (a >>> 8) & 0xff, a & 0xff,
    b >>> 24, (b >>> 16) & 0xff, (b >>> 8) & 0xff, b & 0xff,
    c >>> 24, (c >>> 16) & 0xff, (c >>> 8) & 0xff, c & 0xff,
    d >>> 24, (d >>> 16) & 0xff, (d >>> 8) & 0xff, d & 0xff,
  );
}

/** Reads an ID from its 16 bytes. */
export const idAt = (data: DataView, at: number): StreamId =>
  idOfWords(
    data.getInt32(at),
    data.getInt32(at + 4),
    data.getInt32(at + 8),
    data.getInt32(at + 12),
  );

export const formatId = (id: StreamId): string => `${halfAt(id, 0)}-${halfAt(id, 8)}`;

/** Return the next and the previous ID, or undefined if there is none. */
export const after = (id: StreamId): StreamId | undefined =>
  id === LAST_ID ? undefined : idOf(numberOf(id) + 1n);
export const before = (id: StreamId): StreamId | undefined =>
  id === ZERO_ID ? undefined : idOf(numberOf(id) - 1n);

export const laterOf = (one: StreamId, other: StreamId): StreamId => (one > other ? one : other);
export const earlierOf = (one: StreamId, other: StreamId): StreamId => (one < other ? one : other);

/** Encodes a big-endian u32 for a name. */
export const numbered = (number: number): string =>
  String.fromCharCode(number >>> 24, (number >>> 16) & 0xff, (number >>> 8) & 0xff, number & 0xff);

/** Reads a big-endian u32 from a name. */
export function numberIn(name: string, at: number): number {
  let number = 0;
  for (let i = at; i < at + 4; i++) number = number * 256 + name.charCodeAt(i);
  return number;
}

/** Reads the time or the sequence number of an ID, as a number if that is exact. */
function halfAt(id: StreamId, at: number): number | bigint {
  const high = numberIn(id, at);
  const low = numberIn(id, at + 4);
  return high < 2 ** 21 ? high * WORD + low : (BigInt(high) << 32n) | BigInt(low);
}

const halfOf = (value: bigint): string =>
  numbered(Number(value >> 32n)) + numbered(Number(value & 0xffffffffn));

const numberOf = (id: StreamId): bigint => (BigInt(halfAt(id, 0)) << 64n) | BigInt(halfAt(id, 8));

export const idOf = (value: bigint): StreamId => halfOf(value >> 64n) + halfOf(value & MAX_NUMBER);

export const invalidId = () =>
  new CommandError("ERR Invalid stream ID specified as stream command argument");

/** Parses an argument as an ID. Throws CommandError if it is invalid. */
export function readId(args: ArgumentReader, index: number, missing = 0n): StreamId {
  const id = isIdAt(args, index, missing);
  if (id === undefined) throw invalidId();
  return id;
}

/** Parses an argument as an ID. Returns undefined if it is invalid. */
export const isIdAt = (args: ArgumentReader, index: number, missing = 0n): StreamId | undefined =>
  args.size(index) > LONGEST ? undefined : parseId(args.text(index), missing);

/** Returns an argument of one character, such as "$" or ">", and "" for any other argument. */
export const signAt = (args: ArgumentReader, index: number): string =>
  args.size(index) === 1 ? args.text(index) : "";

/** Like readId(), but also accepts "-" for the lowest ID and "+" for the highest. */
export function readAnyId(args: ArgumentReader, index: number, missing = 0n): StreamId {
  const sign = signAt(args, index);
  if (sign === "-") return ZERO_ID;
  return sign === "+" ? LAST_ID : readId(args, index, missing);
}

/** Parses the start of a range, and returns its first ID. The prefix "(" excludes the given ID. */
export function readStart(args: ArgumentReader, index: number): StreamId {
  const { id, isOpen } = readBound(args, index, 0n);
  const first = isOpen ? after(id) : id;
  if (first === undefined) throw new CommandError("ERR invalid start ID for the interval");
  return first;
}

/** Parses the end of a range, and returns its last ID. */
export function readEnd(args: ArgumentReader, index: number): StreamId {
  const { id, isOpen } = readBound(args, index, MAX_NUMBER);
  const last = isOpen ? before(id) : id;
  if (last === undefined) throw new CommandError("ERR invalid end ID for the interval");
  return last;
}

function readBound(args: ArgumentReader, index: number, missing: bigint) {
  const text = args.size(index) > LONGEST + 1 ? "" : args.text(index);
  if (!(text.startsWith("(") && text.length > 1))
    return { id: readAnyId(args, index, missing), isOpen: false };
  const id = parseId(text.slice(1), missing);
  if (id === undefined) throw invalidId();
  return { id, isOpen: true };
}
