/**
 * Encodes commands as arrays of bulk strings (RESP specification, "Sending commands to a Redis
 * server").
 */

import { typeName } from "../base/type-name.ts";
import { CodecError } from "./codec-error.ts";
import { ARRAY, BULK, endLine, headLength, writeHead } from "./resp-lengths.ts";

/**
 * An argument of a command. Strings are encoded as UTF-8, numbers and booleans are converted to
 * strings, and buffers and views are sent unchanged.
 */
export type RequestArgument =
  string | number | bigint | boolean | ArrayBufferView | ArrayBufferLike;

/** A server's limits on commands. The server closes the connection if a command exceeds them. */
export interface RequestLimits {
  /** Maximum number of arguments, including the command name. */
  readonly maxArguments: number;
  /** Maximum length of one argument, in bytes. */
  readonly maxArgumentBytes: number;
  /** Maximum length of the encoded command, in bytes. */
  readonly maxRequestBytes: number;
}

const NO_LIMITS: RequestLimits = {
  maxArguments: Number.POSITIVE_INFINITY,
  maxArgumentBytes: Number.POSITIVE_INFINITY,
  maxRequestBytes: Number.POSITIVE_INFINITY,
};

/**
 * Encodes one command. The arguments are copied, so the caller may modify them afterwards.
 *
 * Throws CodecError with one of these codes, in which case nothing is written:
 * - RESP_EMPTY_COMMAND: `args` is empty. A server would never reply to such a command.
 * - RESP_BAD_ARGUMENT: an argument is neither text nor bytes.
 * - RESP_TOO_MANY_ARGUMENTS, RESP_LONG_ARGUMENT, RESP_LONG_COMMAND: the command exceeds `limits`.
 */
export function writeRequest(
  args: readonly RequestArgument[],
  limits: RequestLimits = NO_LIMITS,
): Uint8Array {
  if (!Array.isArray(args)) {
    throw badArgument(`a command must be an array of words, not ${typeName(args)}`);
  }
  const count = args.length;
  const { maxArguments, maxArgumentBytes, maxRequestBytes } = limits;
  if (count === 0) throw emptyCommand();
  if (count > maxArguments) throw tooMany(count, maxArguments);
  // Nearly all text is ASCII, which is written directly to the output without a temporary array.
  const items: (Uint8Array | string)[] = new Array(count);
  let length = headLength(count);
  for (let i = 0; i < count; i++) {
    const item = itemOf(args, i, maxArgumentBytes);
    items[i] = item;
    length += headLength(item.length) + item.length + 2;
    if (length > maxRequestBytes) throw tooLong(maxRequestBytes);
  }
  const request = new Uint8Array(length);
  let at = writeHead(request, 0, ARRAY, count);
  for (const item of items) {
    at = writeHead(request, at, BULK, item.length);
    if (typeof item === "string") writeAscii(request, at, item);
    else request.set(item, at);
    at = endLine(request, at + item.length);
  }
  if (at !== length) throw badArgument("an argument changed while it was being encoded");
  return request;
}

/**
 * Returns a snapshot of the arguments, as strings and copied byte arrays. Throws CodecError
 * RESP_BAD_ARGUMENT.
 */
export const copyArguments = (args: readonly RequestArgument[]): (string | Uint8Array)[] =>
  Array.from(args, (_, index) => {
    const item = itemOf(args, index, Number.POSITIVE_INFINITY);
    return typeof item === "string" ? item : new Uint8Array(item);
  });

/** Prepends `words` to an encoded command, producing a command that wraps the original. */
export function wrapRequest(words: readonly RequestArgument[], request: Uint8Array): Uint8Array {
  const outer = writeRequest(words);
  const [count, begin] = readHead(request, 0);
  const [outerCount, outerBegin] = readHead(outer, 0);
  const whole = count + outerCount;
  const headBytes = headLength(whole);
  const outerBytes = outer.length - outerBegin;
  const wrapped = new Uint8Array(headBytes + outerBytes + request.length - begin);
  writeHead(wrapped, 0, ARRAY, whole);
  wrapped.set(outer.subarray(outerBegin), headBytes);
  wrapped.set(request.subarray(begin), headBytes + outerBytes);
  return wrapped;
}

/**
 * Checks an encoded command against `limits` and throws the same errors as writeRequest(). `ahead`
 * is the number of arguments that were prepended to the caller's arguments.
 */
export function checkRequest(request: Uint8Array, limits: RequestLimits, ahead = 0): void {
  let [count, at] = readHead(request, 0);
  if (count > limits.maxArguments) throw tooMany(count - ahead, limits.maxArguments - ahead);
  if (request.length > limits.maxRequestBytes) throw tooLong(limits.maxRequestBytes);
  for (let i = 0; i < count; i++) {
    const [length, begin] = readHead(request, at);
    if (length > limits.maxArgumentBytes) {
      throw longArgument(i - ahead, length, limits.maxArgumentBytes);
    }
    at = begin + length + 2;
  }
}

const ZERO = 48;
const CR = 13;
const ASCII = /^[\0-\x7f]*$/;
const TEXT = new TextEncoder();

/** Returns an argument as a string if it is ASCII text, and as bytes otherwise. */
function itemOf(
  args: readonly RequestArgument[],
  index: number,
  maxBytes: number,
): Uint8Array | string {
  const arg = args[index];
  const item = typeof arg === "object" ? bytesOf(arg, index) : primitiveText(arg, index);
  // Encoding never makes a string shorter, so an oversized string can be rejected first.
  if (item.length > maxBytes) throw longArgument(index, item.length, maxBytes);
  if (typeof item !== "string" || ASCII.test(item)) return item;
  if (/\p{Surrogate}/u.test(item)) {
    throw badArgument(`argument ${index} has half of a surrogate pair, which UTF-8 cannot encode`);
  }
  const bytes = TEXT.encode(item);
  if (bytes.length > maxBytes) throw longArgument(index, bytes.length, maxBytes);
  return bytes;
}

function primitiveText(arg: unknown, index: number): string {
  switch (typeof arg) {
    case "string":
      return arg;
    case "number":
    case "bigint":
    case "boolean":
      return String(arg);
    default:
      throw wrongType(arg, index);
  }
}

/** Returns the bytes of a buffer or of a view. */
function bytesOf(arg: object | null, index: number): Uint8Array {
  try {
    if (arg instanceof Uint8Array && arg.length !== 0 && arg.buffer instanceof ArrayBuffer) {
      return arg;
    }
    if (!ArrayBuffer.isView(arg)) return allOf(new DataView(arg as ArrayBuffer));
    // A typed array over a detached buffer looks empty, but keys() throws for it.
    if (arg.byteLength === 0 && "keys" in arg) (arg as Uint8Array).keys();
    return allOf(arg);
  } catch {
    throw wrongType(arg, index);
  }
}

/**
 * Returns a fixed-length view of the current bytes, because a shared buffer can grow at any time.
 */
const allOf = ({ buffer, byteOffset, byteLength }: ArrayBufferView): Uint8Array =>
  new Uint8Array(buffer, byteOffset, byteLength);

/** Parses a header line. Returns the length that it states and the offset after the line. */
function readHead(bytes: Uint8Array, at: number): readonly [length: number, end: number] {
  let length = 0;
  let digit = at + 1;
  for (; bytes[digit] !== CR; digit++) length = length * 10 + bytes[digit]! - ZERO;
  return [length, digit + 2];
}

function writeAscii(bytes: Uint8Array, at: number, text: string): void {
  for (let i = 0; i < text.length; i++) bytes[at + i] = text.charCodeAt(i);
}

const emptyCommand = (): CodecError =>
  new CodecError("RESP_EMPTY_COMMAND", "a command needs a name; nothing was written");

const badArgument = (what: string): CodecError =>
  new CodecError("RESP_BAD_ARGUMENT", `${what}; nothing was written`);

function wrongType(arg: unknown, index: number): CodecError {
  const type = typeName(arg);
  const isGone = ArrayBuffer.isView(arg) || type.endsWith("ArrayBuffer");
  const remedy = isGone
    ? "whose buffer is detached: it was transferred"
    : `but commands take only text, numbers, booleans and bytes${REMEDIES.get(type) ?? ""}`;
  return badArgument(`argument ${index} is ${type}, ${remedy}`);
}

const REMEDIES: ReadonlyMap<string, string> = new Map([
  ["an array", ": spread it (...)"],
  ["a Promise", ": await it"],
  ["an object", ": convert it with JSON.stringify()"],
]);

const tooMany = (count: number, most: number): CodecError =>
  new CodecError(
    "RESP_TOO_MANY_ARGUMENTS",
    `the command has ${count} arguments, but a node accepts at most ${most}; nothing was written`,
  );

const longArgument = (index: number, length: number, most: number): CodecError =>
  new CodecError(
    "RESP_LONG_ARGUMENT",
    `argument ${index} has ${length} bytes, but a node accepts at most ${most} (proto-max-bulk-len); nothing was written`,
  );

const tooLong = (most: number): CodecError =>
  new CodecError(
    "RESP_LONG_COMMAND",
    `the command has more than the ${most} bytes that a node accepts (client-query-buffer-limit); nothing was written`,
  );
