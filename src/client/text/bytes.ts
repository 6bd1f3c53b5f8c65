// Converts between the bytes of keys and values and the text that a user reads or types. The console
// and `ringlet cli` hold bytes in strings with one character per byte.

import { fromLatin1, latin1 } from "../../base/latin1.ts";
import { closingQuote, escaped, quotedAsAscii, unescaped } from "../../base/redis-quoting.ts";
import { escapeHidden, HIDDEN } from "../../base/shown-text.ts";

export type Bytes = string;

export const bytesOf = (text: string): Bytes => latin1(new TextEncoder().encode(text));

const UTF8 = new TextDecoder("utf-8", { fatal: true, ignoreBOM: true });

/** The hidden characters that ordinary text needs, because they change how their neighbours look. */
const JOINERS = [
  // Joined emoji.
  /(?<=\p{Extended_Pictographic}[\ufe0f\p{Emoji_Modifier}]?)\u200d(?=\p{Extended_Pictographic})/u,
  // The tags in the flags of England, Scotland and Wales.
  /(?<=\u{1f3f4}[\u{e0061}-\u{e007a}]{0,5})[\u{e0061}-\u{e007a}]{0,5}\u{e007f}/u,
  // Words in Persian and in Indic scripts.
  /(?<=[\p{Script=Arabic}\p{Mn}])[\u200c\u200d](?=(?!\p{Script=Latin})\p{L})/u,
];

/** The characters that the user could not see, or that would disturb the text around them. */
const INVISIBLE = new RegExp(
  `(?=${HIDDEN.source})(?!${JOINERS.map(({ source }) => source).join("|")})[^]`,
  "u",
);

/** Decodes UTF-8. Returns undefined for binary data. */
export function decoded(bytes: Bytes): string | undefined {
  try {
    return UTF8.decode(fromLatin1(bytes));
  } catch {
    return undefined;
  }
}

/** Returns bytes in double quotes, escaped so that splitCommand() reads the same bytes. */
export function quoted(bytes: Bytes): string {
  const text = decoded(bytes);
  if (text === undefined) return quotedAsAscii(bytes);
  return `"${text.replace(new RegExp(`["\\\\]|${INVISIBLE.source}`, "gu"), escapedCharacter)}"`;
}

/** Returns text that cannot control a terminal. Only line breaks and tabs remain unescaped. */
export function withoutControls(bytes: Bytes): string {
  const text = decoded(bytes);
  return text === undefined
    ? escaped(bytes, /(?!\r\n)[^ -~\n\t]/g)
    : text.replace(new RegExp(`(?!\\r\\n|[\\n\\t])${HIDDEN.source}`, "gu"), escapedCharacter);
}

const escapedCharacter = (character: string): string => escaped(bytesOf(character), /./gs);

/** Returns bytes as one line of text. They are quoted if the plain text would be ambiguous. */
export function shown(bytes: Bytes): string {
  const text = decoded(bytes);
  return text === undefined || /^$|^["\s]|\s$/.test(text) || INVISIBLE.test(text)
    ? quoted(bytes)
    : text;
}

/** Like shown(), but retains line breaks and tabs. */
export function shownAsLines(bytes: Bytes): string {
  const text = decoded(bytes);
  return !text || INVISIBLE.test(text.replace(/\r?\n|\t/g, " ")) ? quoted(bytes) : text;
}

/** Returns indented JSON with its line breaks. Invisible characters become escapes of JSON. */
export function shownAsJson(bytes: Bytes): string {
  const invisible = new RegExp(`(?!\\n)${INVISIBLE.source}`, "gu");
  return decoded(bytes)?.replace(invisible, escapeHidden) ?? withoutControls(bytes);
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

/** Splits a line into arguments with the quoting rules of redis-cli. Throws if a quote is wrong. */
export const splitCommand = (line: string): Bytes[] => splitBytes(bytesOf(line.trim()));

/** Like splitCommand(), for a line that may not be UTF-8. */
export function splitBytes(line: Bytes): Bytes[] {
  const start = /[ \t\r\n]*([^ \t\r\n"']*)(["']?)/y;
  const args: Bytes[] = [];
  for (;;) {
    const [, plain = "", quote = ""] = start.exec(line)!;
    if (quote === "") {
      if (plain === "") return args;
      args.push(plain);
      continue;
    }
    const end = closingQuote(line, start.lastIndex - 1);
    if (end === undefined || /[^ \t\r\n]/.test(line.charAt(end + 1))) {
      throw new Error("Nothing was sent: each quote must be closed, and followed by a space.");
    }
    const inside = line.slice(start.lastIndex, end);
    args.push(plain + (quote === '"' ? unescaped(inside) : inside.replaceAll("\\'", "'")));
    start.lastIndex = end + 1;
  }
}
