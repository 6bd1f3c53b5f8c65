// Reads the lines and arguments that `ringlet cli` gets on standard input.

import { type Bytes, splitBytes } from "../../client/text/bytes.ts";
import { CannotAskError } from "../refusals.ts";
import type { Args } from "./client-state.ts";

/** The limit on a line, and on the argument that -x reads. */
export const MAX_INPUT_BYTES = 256 * 1024 * 1024;
const TOO_LONG = `the input exceeds the limit of ${MAX_INPUT_BYTES / 2 ** 20} MiB for one command`;

/** Returns the error for an invalid line that can be skipped. Throws CannotAskError for others. */
export function argumentsOf(line: Bytes, isInTransaction = false): Args | Error {
  if (/^\*\d+\r?$/.test(line)) {
    throw new CannotAskError("the input is RESP. Give --pipe, or write one command per line");
  }
  let args: Args;
  try {
    args = splitBytes(line);
  } catch (error) {
    const isNeeded = isInTransaction || /^\s*["']?(?:select|multi|watch)\b/i.test(line);
    if (isNeeded) throw new CannotAskError((error as Error).message);
    return error as Error;
  }
  if (hasInnerReturn(line, args)) {
    throw new CannotAskError(
      "the lines end with CR alone, so they would run as one command. Save the input with LF or CRLF line ends",
    );
  }
  return args;
}

/** Returns true if a CR separates two of the line's arguments. Inside quotes, it is data. */
function hasInnerReturn(line: Bytes, args: Args): boolean {
  const text = line.trim();
  if (!text.includes("\r")) return false;
  const outer = line.split("\r").length - text.split("\r").length;
  return splitBytes(line.replaceAll("\r", " x ")).length > args.length + outer;
}

/** Reads all of standard input. Rejects with CannotAskError if it is too long. */
export async function readInput(): Promise<Bytes> {
  let bytes = "";
  for await (const chunk of process.stdin) bytes = limited(bytes + chunk.toString("latin1"));
  return bytes;
}

function limited(bytes: Bytes): Bytes {
  if (bytes.length > MAX_INPUT_BYTES) throw new CannotAskError(TOO_LONG);
  return bytes;
}

/** Converts input that starts with the byte order mark of UTF-16, as PowerShell writes files. */
export async function* inUtf8(input: AsyncIterable<Buffer>): AsyncGenerator<Buffer> {
  let decoder: TextDecoder | undefined;
  let start: Buffer | undefined = Buffer.alloc(0);
  for await (let chunk of input) {
    if (start !== undefined) {
      start = chunk = Buffer.concat([start, chunk]);
      if (chunk.length < 2) continue;
      const encoding = { fffe: "utf-16le", feff: "utf-16be" }[chunk.toString("hex", 0, 2)];
      if (encoding !== undefined) decoder = new TextDecoder(encoding);
      start = undefined;
    }
    yield decoder === undefined ? chunk : Buffer.from(decoder.decode(chunk, { stream: true }));
  }
  if (start !== undefined) yield start;
}

/** Any line may start with a byte order mark, because files can be concatenated. */
export const withoutMark = (line: Bytes): Bytes => line.replace(/^\xef\xbb\xbf/, "");

export async function* linesOf(input: AsyncIterable<Buffer>): AsyncGenerator<Bytes> {
  let rest = "";
  for await (const chunk of input) {
    const lines = chunk.toString("latin1").split("\n");
    lines[0] = limited(rest + lines[0]);
    rest = lines.pop()!;
    yield* lines.map(withoutMark);
  }
  yield withoutMark(rest);
}
