/** Splits encoded requests that are known to be valid into their words. */

import { fromLatin1, latin1 } from "../base/latin1.ts";
import { unescaped } from "../base/redis-quoting.ts";
import { ARRAY } from "../codec/resp-lengths.ts";
import { itemEnd } from "./encoded-replies.ts";

const [LF, CR, ZERO] = [10, 13, 48];
/** A word of an inline request that inlineRequest() has accepted. */
const INLINE_WORD = /"((?:[^"\\]|\\.)*)"|'([^']*)'|[^ \t\r\n]+/g;

/** Returns a view of each request. */
export function splitRequests(bytes: Uint8Array): Uint8Array[] {
  const requests: Uint8Array[] = [];
  for (let at = 0; at < bytes.length;) {
    const end =
      bytes[at] === ARRAY ? itemEnd(bytes, at) : bytes.indexOf(LF, at) + 1 || bytes.length;
    requests.push(bytes.subarray(at, end));
    at = end;
  }
  return requests;
}

/** Returns the first `most` words of a request, and the number of all its words. */
export function leadingWords(
  request: Uint8Array,
  most = Number.POSITIVE_INFINITY,
): { readonly words: Uint8Array[]; readonly length: number } {
  if (request[0] !== ARRAY) {
    const words = [...latin1(request).matchAll(INLINE_WORD)].map(unquoted);
    return { words: words.slice(0, most), length: words.length };
  }
  let at = 0;
  const readLength = (): number => {
    let length = 0;
    while (++at < request.length && request[at] !== CR) length = length * 10 + request[at]! - ZERO;
    at += 2;
    return length;
  };
  const length = readLength();
  const words: Uint8Array[] = [];
  while (words.length < Math.min(length, most)) {
    const size = readLength();
    words.push(request.subarray(at, at + size));
    at += size + 2;
  }
  return { words, length };
}

function unquoted([word, double, single]: RegExpMatchArray): Uint8Array {
  return fromLatin1(double === undefined ? (single ?? word) : unescaped(double));
}
