/** Writes and reads the lengths in RESP that is known to be valid, without allocating strings. */

export const ARRAY = 42;
export const BULK = 36;
const ZERO = 48;
const CR = 13;
const LF = 10;

/** Returns the size of a header line: the type byte, the decimal length and CRLF. */
export function headLength(length: number): number {
  let digits = 1;
  for (let limit = 10; limit <= length; limit *= 10) digits++;
  return digits + 3;
}

/** Writes a header line and returns the offset after it. */
export function writeHead(bytes: Uint8Array, at: number, type: number, length: number): number {
  bytes[at] = type;
  const end = endLine(bytes, at + headLength(length) - 2);
  let rest = length;
  for (let digit = end - 3; digit > at; digit--) {
    bytes[digit] = ZERO + (rest % 10);
    rest = Math.floor(rest / 10);
  }
  return end;
}

/** Writes CRLF and returns the offset after it. */
export function endLine(bytes: Uint8Array, at: number): number {
  bytes[at] = CR;
  bytes[at + 1] = LF;
  return at + 2;
}

/** Returns views of the arguments of the first request, which is an array of bulk strings. */
export function requestWords(request: Uint8Array): Uint8Array[] {
  const words: Uint8Array[] = [];
  for (let at = request.indexOf(LF) + 1; at < request.length && request[at] !== ARRAY;) {
    let length = 0;
    while (request[++at] !== CR) length = length * 10 + request[at]! - ZERO;
    words.push(request.subarray(at + 2, at + 2 + length));
    at += length + 4;
  }
  return words;
}
