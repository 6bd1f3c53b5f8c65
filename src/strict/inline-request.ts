/** Commands as people type them, and as files for `redis-cli --pipe` often have them: one line each. */
import { latin1 } from "../base/latin1.ts";

const LF = 10;
/** Well below what the kernel takes. */
const MAX_LINE_BYTES = 32 * 1024;

const WORD = /[!#-&(-\xff]+/.source;
const QUOTED = /"(?:[ !#-[\]-\xff]|\\[ -\xff])*"|'[ -&(-[\]-\xff]*'/.source;
/** Less than the kernel understands (assembly/codec/inline-arguments.ts), and nothing that it refuses. */
const LINE = new RegExp(`^(\\w+)(?:[ \\t]+(?:${WORD}|${QUOTED}))*[ \\t]*\\r?$`);

/** Where the line at `from` ends, and how long its name is; undefined: it is not whole, longer than `maxBytes`, or may be no request. */
export function inlineRequest(
  bytes: Uint8Array,
  from: number,
  maxBytes: number,
): { readonly end: number; readonly nameLength: number } | undefined {
  const length = bytes.subarray(from, from + Math.min(maxBytes, MAX_LINE_BYTES)).indexOf(LF);
  const name = length < 0 ? undefined : LINE.exec(latin1(bytes, from, length))?.[1];
  return name === undefined ? undefined : { end: from + length + 1, nameLength: name.length };
}
