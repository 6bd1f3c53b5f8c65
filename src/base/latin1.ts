/**
 * Converts between bytes and strings with one character per byte. This preserves protocol text in
 * any encoding.
 */

/** The maximum number of arguments passed to one String.fromCharCode() call. */
const CHARACTERS_AT_ONCE = 8192;

/** Appending characters is fastest up to this length, above which V8 builds a rope. */
const MAX_SHORT_CHARACTERS = 12;

/** Decodes `length` bytes at `start`. */
export function latin1(bytes: Uint8Array, start = 0, length = bytes.length - start): string {
  const end = start + length;
  if (length <= MAX_SHORT_CHARACTERS) {
    let text = "";
    let at = start;
    for (; at + 4 <= end; at += 4) {
      text += String.fromCharCode(bytes[at]!, bytes[at + 1]!, bytes[at + 2]!, bytes[at + 3]!);
    }
    for (; at < end; at++) text += String.fromCharCode(bytes[at]!);
    return text;
  }
  if (length <= CHARACTERS_AT_ONCE) {
    // Passing a plain array is several times faster than passing a view of the bytes.
    const codes = new Array<number>(length);
    for (let i = 0; i < length; i++) codes[i] = bytes[start + i]!;
    return String.fromCharCode.apply(null, codes);
  }
  let text = "";
  for (let at = start; at < end; at += CHARACTERS_AT_ONCE) {
    text += latin1(bytes, at, Math.min(CHARACTERS_AT_ONCE, end - at));
  }
  return text;
}

/** Encodes a string that has no character above 255. */
export function fromLatin1(text: string): Uint8Array<ArrayBuffer> {
  const bytes = new Uint8Array(text.length);
  writeLatin1(bytes, 0, text);
  return bytes;
}

/** Encodes a string into `bytes` at the offset `at`. */
export function writeLatin1(bytes: Uint8Array, at: number, text: string): void {
  for (let i = 0; i < text.length; i++) bytes[at + i] = text.charCodeAt(i);
}

/**
 * Returns a command name or option in lower case, or "" if the argument is missing or too long to
 * be one.
 */
export function keywordOf(argument: Uint8Array | undefined, maxBytes = 64): string {
  return argument === undefined || argument.length > maxBytes ? "" : latin1(argument).toLowerCase();
}
