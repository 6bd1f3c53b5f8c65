// Treats byte strings as UTF-8. In a string that is not valid UTF-8, each byte is one character.

import { fromLatin1, latin1 } from "../../base/latin1.ts";
import type { ByteString } from "../definition.ts";
import { parseRanges } from "./characters.ts";

/**
 * The characters that are passed to toLowerCase() and normalize(). All are assigned in Unicode 14,
 * and Unicode's stability policy fixes their mappings. A runtime may not know newer characters.
 */
export const STABLE_RANGES =
  parseRanges(`0-377 37b-37f 385-38a 38c 38e-3a1 3a3-52f 531-556 561-586 591-5c7 5d0-5ea 5f2 610-6ed 711-74a
  7eb-7f3 7fd-82d 859-85b 898-95f 9a1-9a2 9af 9bc-9be 9c7 9cb-9cd 9d7 9dc-9dd 9df 9fe a16-a1c a2b
  a32-a33 a36 a38 a3c a4d a59-a5b a5e abc acd b21-b22 b3c-b3e b47-b48 b4b-b4d b56-b57 b5c-b5d
  b92-b94 bbe bc6-bc7 bca-bcd bd7 c3c c46-c48 c4d c55-c56 cbc-cc2 cc6-cc8 cca-ccd cd5-cd6 d3b-d3e
  d46-d47 d4a-d4d d57 dca dcf dd9-ddf e38-e3a e48-e4b eb8-eba ec8-ecb f18-f43 f4c-f69 f71-f93
  f9c-fb9 fc6 1025-10c5 10c7 10cd 10d0-11c2 135d-135f 13a0-13f5 13f8-13fd 1714-1715 1734
  17d2-17dd 18a9 1939-193b 1a17-1a18 1a60-1a7c 1a7f 1ab0-1ace 1b05-1b44 1b6b-1b73 1baa-1bf3 1c37
  1c90-1cba 1cbd-1cbf 1cd0-1cf9 1d79-1f15 1f18-1f1d 1f20-1f45 1f48-1f4d 1f50-1f57 1f59 1f5b 1f5d
  1f5f-1f7d 1f80-1fb4 1fb6-1fc4 1fc6-1fd3 1fd6-1fdb 1fdd-1fef 1ff2-1ff4 1ff6-1ffe 2000-2003
  20d0-20f0 2126-2184 2190-232a 24b6-2add 2c00-2cf3 2d00-2d25 2d27 2d2d 2d7f 2de0-2dff 3008-302f
  3046-3094 3099-30fe 349e-9f9c a640-a6f1 a722-a7ca a7d0-a7d1 a7d6-a7d9 a7f5-a82c a8c4 a8e0-a953
  a9b3-a9c0 aab0-aac1 aaf6 ab53 ab70-abed ac00-d7a3 f900-fa6d fa70-fad9 fb00-fb06 fb1d-fb36
  fb38-fb3c fb3e fb40-fb41 fb43-fb44 fb46-fb4e fe20-fe2f ff10-ff9f 10400-1044f 104b0-104d3
  10570-1057a 1057c-1058a 1058c-10592 10594-10595 10c80-10cb2 118a0-118df 16e40-16e7f 1e900-1e94a
  2f800-2fa1d`);

/** Runs are limited, so that matching a long word needs little memory. */
const STABLE_RUNS = new RegExp(
  `[${STABLE_RANGES.map((range) => range.map((code) => `\\u{${code.toString(16)}}`).join("-")).join("")}]{1,1024}`,
  "gu",
);
/** The most consecutive marks in Unicode's Stream-Safe Text Format. No language needs more. */
const MAX_MARKS = 30;
const TOO_MANY_MARKS = new RegExp(`(?:^|\\P{M})\\p{M}{${MAX_MARKS + 1}}`, "u");
/** Ligatures, full-width Latin and half-width katakana. */
const VARIANT_FORMS = /[\ufb00-\ufb06\uff10-\uff9f]/g;
/** The soft hyphen, the word joiner and variation selectors. */
const INVISIBLE = /[\xad\u2060]|[\ufe00-\ufe0f]|[\u{e0100}-\u{e01ef}]/gu;
/** The letters that have the same term as others. İ becomes an i with a second dot in lower case. */
const SPELLINGS: Readonly<Record<string, string>> = { ß: "ss", ς: "σ", ё: "е", "i\u0307": "i" };
/** Accents on Latin and Greek letters, and the vowel signs of Hebrew and Arabic. */
const ACCENTS = /(?<=[\0-\u02af\u0370-\u03ff])[\u0300-\u036f]+|[\u0591-\u05c7\u064b-\u065f\u0670]/g;
/** The letters whose accent Unicode does not separate. */
const BASE_LETTERS: Readonly<Record<string, string>> = {
  æ: "ae",
  ð: "d",
  đ: "d",
  ħ: "h",
  ł: "l",
  ø: "o",
  œ: "oe",
  þ: "th",
};

/** In a longer word or tag, only ASCII letters are folded, because folding cannot be interrupted. */
export const MAX_FOLDED_BYTES = 16 * 1024;

const DECODER = new TextDecoder("utf-8", { ignoreBOM: true });
const ENCODER = new TextEncoder();
const NON_ASCII = /[\x80-\xff]/;

export const isAscii = (text: ByteString): boolean => !NON_ASCII.test(text);

/**
 * Converts text to lower case, and optionally composes its characters. In invalid UTF-8, only the
 * ASCII letters are converted.
 */
export function foldCase(text: ByteString, composes = false): ByteString {
  if (isAscii(text)) return text.toLowerCase();
  const decoded = text.length > MAX_FOLDED_BYTES ? undefined : decode(text);
  if (decoded === undefined) return lowerAscii(text);
  const lower = decoded.replace(STABLE_RUNS, composes ? composedLower : (run) => run.toLowerCase());
  // The Greek sigma has a second form at the end of a word, which a prefix would not match.
  return encode(lower.replaceAll("ς", "σ"));
}

function lowerAscii(text: ByteString): ByteString {
  const bytes = fromLatin1(text);
  for (let i = 0; i < bytes.length; i++)
    if (bytes[i]! >= 0x41 && bytes[i]! <= 0x5a) bytes[i]! += 0x20;
  return latin1(bytes);
}

/** Converts a word to lower case, and to one of the spellings that readers consider equal. */
export function lowerWord(word: string, isTurkish: boolean): string {
  return word
    .replace(INVISIBLE, "")
    .replace(VARIANT_FORMS, (form) => form.normalize("NFKC"))
    .replace(STABLE_RUNS, (run) =>
      composedLower(isTurkish ? normalized(run).replaceAll("I", "ı") : run),
    )
    .replace(/[ßςё]|i\u0307/g, (letter) => SPELLINGS[letter]!);
}

/** Removes the accents from a word in lower case. */
export function withoutAccents(word: string): string {
  return word
    .replace(STABLE_RUNS, (run) => normalized(normalized(run, "NFD").replace(ACCENTS, "")))
    .replace(/[æðđħłøœþ]/g, (letter) => BASE_LETTERS[letter]!);
}

const composedLower = (run: string): string => normalized(run.toLowerCase());

/** Normalizes text, unless it has too many consecutive marks: sorting them takes quadratic time. */
function normalized(run: string, form = "NFC"): string {
  return run.length > MAX_MARKS && TOO_MANY_MARKS.test(run) ? run : run.normalize(form);
}

/** Decodes UTF-8, or returns undefined if it is invalid. */
export function decode(text: ByteString): string | undefined {
  const decoded = DECODER.decode(fromLatin1(text));
  return !decoded.includes("\ufffd") || encode(decoded) === text ? decoded : undefined;
}

export const encode = (text: string): ByteString => latin1(ENCODER.encode(text));
