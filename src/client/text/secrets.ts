// Finds passwords and tickets in the lines that users type, and in the replies to them. Unlike the
// commands that a server logs, these lines may be mistyped or have wrong quotes.

import { type Bytes, bytesOf, shownAsArgument, splitCommand } from "./bytes.ts";
import { isError, type Reply } from "./replies.ts";

const REDACTED = "(redacted)";

/** Returns true if a line may contain a password. */
export function mayHoldSecret(line: string): boolean {
  return secretsOf(wordsOf(line)).length > 0;
}

/** Returns a line with "(redacted)" in place of everything from its first possible password on. */
export function redactedLine(line: string): string {
  const words = wordsOf(line);
  const { length } = secretsOf(words);
  if (length === 0) return line;
  return [...words.slice(0, -length).map(shownAsArgument), REDACTED].join(" ");
}

/**
 * Removes the passwords that CONFIG GET returns, and those that an error quotes. `commands` are the
 * commands that the reply answers: one command, or all commands of a transaction.
 */
export function redactedReply(reply: Reply, commands: readonly (readonly Bytes[])[]): Reply {
  const secrets = commands.flatMap(secretsOf);
  const readsSettings = commands.some((words) => READS_SETTINGS.test(words.slice(0, 5).join(" ")));
  const redact = (value: Reply): Reply => {
    if (isError(value)) return { error: withoutQuoted(value.error, secrets) };
    if (!Array.isArray(value)) return value;
    return value.map((item, at) => {
      const isValue = readsSettings && at % 2 === 1 && typeof item === "string" && item !== "";
      const name = value[at - 1];
      const isSecret = isValue && typeof name === "string" && SECRET_SETTING.test(name);
      return isSecret ? { status: REDACTED } : redact(item);
    });
  };
  return redact(reply);
}

/** Returns the last words of a command, from the first one that may be a password. */
export function secretsOf(words: readonly Bytes[]): readonly Bytes[] {
  const url = words.findIndex((word) => URL_WITH_LOGIN.test(word));
  return words.slice(Math.min(firstSecret(words), url < 0 ? words.length : url));
}

const URL_WITH_LOGIN = /:\/\/[^\s/]*@/;
const READS_SETTINGS = /^(?:ringlet once \S+ )?config get /i;
const SECRET_SETTING = /pas|auth(?!-clients)|token|secret/i;

/** The commands that take a password or wrap such a command, and the words that precede it. */
const KEYWORDS: readonly (readonly [command: RegExp, keyword: RegExp])[] = [
  [/^auth\b/i, /^/],
  [/^migrate\b/i, /^auth2?\b/i],
  [/^(?:config|sentinel)\b(?! get )/i, SECRET_SETTING],
  [/^(?:acl|command|ringlet)\b/i, /^(?:auth2?|hello|setuser)\b|(?<!gen)pass\b|auth\b|token\b/i],
  // A user may paste a whole command of a shell.
  [/^(?:(?:redis|valkey)-cli|npx|ringlet)\b/i, /^(?:-a|--pass\w*|auth|hello|setuser)\b|pass\b/i],
];

/** Returns the index of the first word that may be a password, or the number of words. */
function firstSecret(words: readonly Bytes[]): number {
  // In redis-cli, a number before a command repeats the command.
  const from = /^\d+$/.test(words[0] ?? "") ? 1 : 0;
  const start = words.slice(from, from + 3).join(" ");
  // The word AUTH may have been forgotten, so only the protocol version is safe.
  if (/^hello\b/i.test(start)) return /^hello \d\b/i.test(start) ? from + 2 : from + 1;
  const found = KEYWORDS.filter(([command]) => command.test(start)).map(([, keyword]) => {
    const at = words.findIndex((word, index) => index >= from && keyword.test(word));
    if (at < 0) return words.length;
    // A word such as requirepass=secret contains the password itself.
    return /^[\w-]+$/.test(words[at]!) ? at + 1 : at;
  });
  return Math.min(...found, words.length);
}

function wordsOf(line: string): Bytes[] {
  try {
    return splitCommand(line);
  } catch {
    return line.replace(/["']/g, "").trim().split(/\s+/).map(bytesOf);
  }
}

/** Errors quote arguments in single quotes, and may cut them or replace their line breaks. */
function withoutQuoted(error: Bytes, secrets: readonly Bytes[]): Bytes {
  const starts = secrets
    .filter((secret) => secret !== "")
    .map((secret) => error.indexOf(`'${/^[^\0\r\n]{0,4}/.exec(secret)![0]}`))
    .filter((at) => at >= 0);
  if (starts.length === 0) return error;
  const start = starts.reduce((one, other) => Math.min(one, other));
  const end = error.lastIndexOf("'");
  return `${error.slice(0, start)}'${REDACTED}'${end > start ? error.slice(end + 1) : ""}`;
}
