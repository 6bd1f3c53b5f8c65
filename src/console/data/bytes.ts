// Converts between the bytes of keys and values and the text that a user reads or types. The page
// holds bytes in strings with one character per byte.

import { fromLatin1, latin1 } from "../../base/latin1.ts";

export type Bytes = string;

export const bytesOf = (text: string): Bytes => latin1(new TextEncoder().encode(text));

const UTF8 = new TextDecoder("utf-8", { fatal: true, ignoreBOM: true });

/** Control characters, invisible ones, and those that change the direction of text. */
const HIDDEN = /[\p{Cc}\p{Cf}\p{Zl}\p{Zp}]/u;

const ESCAPES: ReadonlyMap<string, string> = new Map([
  ["n", "\n"],
  ["r", "\r"],
  ["t", "\t"],
  ["b", "\b"],
  ["a", "\x07"],
]);

/** Decodes UTF-8. Returns undefined for binary data. */
function decoded(bytes: Bytes): string | undefined {
  try {
    return UTF8.decode(fromLatin1(bytes));
  } catch {
    return undefined;
  }
}

/** Returns bytes in double quotes, escaped so that splitCommand() reads the same bytes. */
export function quoted(bytes: Bytes): string {
  const text = decoded(bytes);
  const inside =
    text === undefined
      ? bytes.replace(/["\\]|[^ -~]/g, escapedByte)
      : text.replace(new RegExp(`["\\\\]|${HIDDEN.source}`, "gu"), (character) =>
          bytesOf(character).replace(/./gs, escapedByte),
        );
  return `"${inside}"`;
}

function escapedByte(byte: string): string {
  if (byte === '"' || byte === "\\") return `\\${byte}`;
  const letter = [...ESCAPES].find(([, character]) => character === byte)?.[0];
  return `\\${letter ?? `x${byte.charCodeAt(0).toString(16).padStart(2, "0")}`}`;
}

/** Returns bytes as one line of text. They are quoted if the plain text would be ambiguous. */
export function shown(bytes: Bytes): string {
  const text = decoded(bytes);
  return text === undefined || /^$|^["\s]|\s$/.test(text) || HIDDEN.test(text)
    ? quoted(bytes)
    : text;
}

/** Like shown(), but retains line breaks and tabs. */
export function shownAsLines(bytes: Bytes): string {
  const text = decoded(bytes);
  return !text || HIDDEN.test(text.replace(/\r?\n|\t/g, "")) ? quoted(bytes) : text;
}

/** Returns an argument as a user would type it. */
export const shownAsArgument = (bytes: Bytes): string =>
  /[ "']/.test(bytes) || /\s/.test(shown(bytes)) ? quoted(bytes) : shown(bytes);

/** Returns the first bytes, without cutting a UTF-8 character in two. */
export function firstBytes(bytes: Bytes, length: number): Bytes {
  let end = length;
  while (end > length - 3 && (bytes.charCodeAt(end) & 0xc0) === 0x80) end--;
  return bytes.slice(0, end);
}

const ARGUMENT =
  /([^ \t\r\n"']*)(?:"((?:[^"\\]|\\.)*)"|'((?:[^'\\]|\\'|\\(?!'))*)')?(?:[ \t\r\n]+|$)/sy;

/** Splits a line into arguments with the quoting rules of redis-cli. Throws if a quote is wrong. */
export function splitCommand(line: string): Bytes[] {
  const bytes = bytesOf(line.trim());
  const pattern = new RegExp(ARGUMENT);
  const args: Bytes[] = [];
  while (pattern.lastIndex < bytes.length) {
    const match = pattern.exec(bytes);
    if (match === null) {
      throw new Error("Nothing was sent: each quote must be closed, and followed by a space.");
    }
    const [, plain, inDouble = "", inSingle = ""] = match;
    args.push(plain + unescaped(inDouble) + inSingle.replaceAll("\\'", "'"));
  }
  return args;
}

const unescaped = (bytes: Bytes): Bytes =>
  bytes.replace(/\\x([\da-fA-F]{2})|\\(.)/gs, (_, hex: string | undefined, other: string) =>
    hex === undefined
      ? (ESCAPES.get(other) ?? other)
      : String.fromCharCode(Number.parseInt(hex, 16)),
  );
