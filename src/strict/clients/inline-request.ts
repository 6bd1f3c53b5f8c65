/**
 * Recognizes inline commands: one command per line, as typed by hand or as often found in files for
 * `redis-cli --pipe`.
 */
import { latin1 } from "../../base/latin1.ts";

const LF = 10;
/** The longest line that is recognized here. This is well below the kernel's limit. */
const MAX_LINE_BYTES = 32 * 1024;

const WORD = /[!#-&(-\xff]+/.source;
const QUOTED = /"(?:[ !#-[\]-\xff]|\\[ -\xff])*"|'[ -&(-[\]-\xff]*'/.source;
/** Matches only lines that the kernel accepts, but not all (assembly/codec/inline-arguments.ts). */
const LINE = new RegExp(`^(\\w+)(?:[ \\t]+(?:${WORD}|${QUOTED}))*[ \\t]*\\r?$`);
const WORDS = new RegExp(`${WORD}|${QUOTED}`, "g");

/**
 * Returns the end of the line at `from` and the length of its command name. Returns undefined if
 * the line is incomplete, is longer than `maxBytes`, or might not be a valid request.
 */
export function inlineRequest(
  bytes: Uint8Array,
  from: number,
  maxBytes: number,
): { readonly end: number; readonly nameLength: number } | undefined {
  const length = bytes.subarray(from, from + Math.min(maxBytes, MAX_LINE_BYTES)).indexOf(LF);
  const name = length < 0 ? undefined : LINE.exec(latin1(bytes, from, length))?.[1];
  return name === undefined ? undefined : { end: from + length + 1, nameLength: name.length };
}

/** Returns the number of words in a line that inlineRequest() has accepted. */
export const countWords = (line: Uint8Array): number => latin1(line).match(WORDS)!.length;
