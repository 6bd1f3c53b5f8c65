// The quotes and escapes of Redis, as in redis.conf, redis-cli, inline commands and MONITOR. Unless
// a function says otherwise, strings have one character per byte.

/** Each control character that has a short escape, and the letter of that escape. */
const CONTROLS = "\n\r\t\b\x07";
const LETTERS = "nrtba";

/** One call of replace() needs memory for each match, so long values are escaped in parts. */
const ESCAPED_AT_ONCE_BYTES = 1024 * 1024;

/** Returns bytes in double quotes on a single line, with all bytes outside ASCII escaped. */
export const quotedAsAscii = (bytes: string): string => `"${escaped(bytes, /["\\]|[^ -~]/g)}"`;

/** Escapes the bytes that match `pattern`. */
export function escaped(bytes: string, pattern: RegExp): string {
  let text = "";
  for (let at = 0; at < bytes.length; at += ESCAPED_AT_ONCE_BYTES) {
    text += bytes.slice(at, at + ESCAPED_AT_ONCE_BYTES).replace(pattern, shortestEscape);
  }
  return text;
}

function shortestEscape(byte: string): string {
  if (byte === '"' || byte === "\\") return `\\${byte}`;
  const control = CONTROLS.indexOf(byte);
  return control === -1 ? hexEscape(byte) : `\\${LETTERS[control]}`;
}

export const hexEscape = (byte: string): string =>
  `\\x${byte.charCodeAt(0).toString(16).padStart(2, "0")}`;

/** Replaces the escapes in the contents of double quotes. */
export const unescaped = (bytes: string): string =>
  bytes.replace(/\\x([\da-fA-F]{2})|\\(.)/gs, (_, hex: string | undefined, other: string) =>
    hex === undefined
      ? (CONTROLS[LETTERS.indexOf(other)] ?? other)
      : String.fromCharCode(Number.parseInt(hex, 16)),
  );

/**
 * Returns the index of the quote that closes the single or double quote at `opening`. `line` may also
 * be Unicode text. This is a loop, because a regular expression overflows the stack on a long value.
 */
export function closingQuote(line: string, opening: number): number | undefined {
  const quote = line[opening];
  for (let at = opening + 1; at < line.length; at++) {
    if (line[at] === quote) return at;
    if (line[at] === "\\" && (quote === '"' || line[at + 1] === "'")) at++;
  }
  return undefined;
}
