// Treats byte strings as UTF-8. In a string that is not valid UTF-8, each byte is one character.

import { fromLatin1, latin1 } from "../../base/latin1.ts";
import type { ByteString } from "../definition.ts";

const DECODER = new TextDecoder("utf-8", { ignoreBOM: true });
const ENCODER = new TextEncoder();
const NON_ASCII = /[\x80-\xff]/;

/** Converts text to lower case. In invalid UTF-8, only the ASCII letters are converted. */
export function foldCase(text: ByteString): ByteString {
  if (!NON_ASCII.test(text)) return text.toLowerCase();
  const decoded = decode(text);
  if (decoded === undefined) return text.replace(/[A-Z]+/g, (letters) => letters.toLowerCase());
  // The Greek sigma has a second form at the end of a word, which a prefix would not match.
  return encode(decoded.toLowerCase().replaceAll("ς", "σ"));
}

/** Decodes UTF-8, or returns undefined if it is invalid. */
export function decode(text: ByteString): string | undefined {
  const decoded = DECODER.decode(fromLatin1(text));
  return !decoded.includes("\ufffd") || encode(decoded) === text ? decoded : undefined;
}

export const encode = (text: string): ByteString => latin1(ENCODER.encode(text));
