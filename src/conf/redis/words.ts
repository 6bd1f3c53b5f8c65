// Splits a line of redis.conf into words, with the quoting rules of Redis.

import { fromLatin1 } from "../../base/latin1.ts";
import { closingQuote, unescaped } from "../../base/redis-quoting.ts";
import { decodeUtf8 } from "../../base/utf8.ts";

/** The words of a line, or the reason why the line is invalid. */
export type SplitLine =
  { readonly words: readonly string[] } | { readonly fault: string; readonly column: number };

const SPACE = /[\s\u200b\u2060]/;

/**
 * Returns the words of a line. A comment or an empty line has none. Unlike Redis, this function
 * also accepts a comment after the first value, and a quoted Windows path with single backslashes.
 */
export function splitLine(line: string, isWindows = false): SplitLine {
  const words: string[] = [];
  let at = 0;
  for (;;) {
    while (at < line.length && SPACE.test(line[at]!)) at++;
    // The first value may start with #, as a password may.
    const isComment = line[at] === "#" && words.length !== 1 && !isHash(words, line, at);
    if (at === line.length || isComment) return { words };
    const start = at;
    while (at < line.length && !SPACE.test(line[at]!) && !`"'`.includes(line[at]!)) at++;
    let word = line.slice(start, at);
    const quote = line[at];
    if (quote === '"' || quote === "'") {
      const path = words.length === 1 ? windowsPath(words[0]!, line, at, isWindows) : undefined;
      const end = path === undefined ? closingQuote(line, at) : at + path.length + 1;
      if (end === undefined) {
        return { fault: `a ${quote} is not closed: end the value with one`, column: at + 1 };
      }
      const inside = line.slice(at + 1, end);
      word += path ?? (quote === '"' ? unescapedText(inside) : inside.replaceAll("\\'", "'"));
      at = end + 1;
      if (at < line.length && !SPACE.test(line[at]!)) {
        const fault = `a closing ${quote} must be followed by a space: write \\${quote} for a ${quote} inside quotes`;
        return { fault, column: at };
      }
    }
    words.push(word);
  }
}

/** In a `user` line, # followed by hexadecimal digits is the hash of a password. */
function isHash([name]: readonly string[], line: string, at: number): boolean {
  return name?.toLowerCase() === "user" && /[\da-f]{8}/i.test(line.slice(at + 1, at + 9));
}

/** Matches the directives whose value is a path. */
const TAKES_PATH = /^(include|data|loadmodule|(heap)?dir|(log|acl|pid)file|.+-(file|dir))$/i;

/**
 * Returns the text between the quote at `opening` and the next one, if it is a path whose
 * backslashes separate directories, as in "C:\temp". Redis would read a tab there.
 */
function windowsPath(name: string, line: string, opening: number, isWindows: boolean) {
  const end = line.indexOf(line[opening]!, opening + 1);
  if (end < 0 || !TAKES_PATH.test(name)) return undefined;
  const text = line.slice(opening + 1, end);
  // CONFIG REWRITE doubles backslashes, and writes other characters than ASCII as \xHH.
  const hasSingle = text.replace(/\\\\|\\x[\da-f]{2}/gi, "").includes("\\");
  return /^[a-z]:\\(?!\\)/i.test(text) || (isWindows && hasSingle) ? text : undefined;
}

/** Replaces the escapes of a double-quoted value. A run of \xHH escapes is read as UTF-8. */
function unescapedText(text: string): string {
  return text.replace(/((?:\\x[\da-fA-F]{2})+)|\\./gs, (match, run?: string) =>
    run === undefined ? unescaped(match) : decodeUtf8(fromLatin1(unescaped(run))),
  );
}
