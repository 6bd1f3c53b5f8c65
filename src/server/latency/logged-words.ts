// Shortens a command for the command logs, with the same limits and markers as Redis.

import { latin1 } from "../../base/latin1.ts";
import { leadingWords } from "../../engine/split-requests.ts";
import { withoutSecrets } from "../secrets.ts";

export const MAX_LOGGED_WORDS = 32;
export const MAX_LOGGED_WORD_BYTES = 128;
/** The most command names in a summary. */
const MAX_SUMMARY_NAMES = 8;

/** The words of a command, including its name. */
export interface CommandWords {
  readonly length: number;
  size(index: number): number;
  /** Returns a word, or at least its first MAX_LOGGED_WORD_BYTES. */
  view(index: number): Uint8Array;
  /** Returns a whole word as text, if that is faster than decoding its view. */
  text?(index: number): string;
}

export const listedWords = (words: readonly Uint8Array[]): CommandWords => ({
  length: words.length,
  size: (index) => words[index]!.length,
  view: (index) => words[index]!,
});

/** Returns the words to log, without secrets. Only the first `available` words can be read. */
export function loggedWords(command: CommandWords, available = command.length): string[] {
  const { length } = command;
  const shown = Math.min(available, length > MAX_LOGGED_WORDS ? MAX_LOGGED_WORDS - 1 : length);
  const words: string[] = [];
  for (let index = 0; index < shown; index++) {
    const size = command.size(index);
    const whole = size <= MAX_LOGGED_WORD_BYTES ? command.text?.(index) : undefined;
    const text = whole ?? headOf(command.view(index));
    const more = size - text.length;
    words.push(more === 0 ? text : `${text}... (${more} more bytes)`);
  }
  const logged = withoutSecrets(words);
  if (shown < length) logged.push(`... (${length - shown} more arguments)`);
  return logged;
}

/** Like loggedWords(), for an encoded request. */
export function loggedRequest(request: Uint8Array): string[] {
  const { words, length } = leadingWords(request, MAX_LOGGED_WORDS);
  return loggedWords({ ...listedWords(words), length });
}

/** Returns the last word of an entry that stands for several commands. */
export function summaryOf(
  whole: "pipeline" | "batch",
  calls: readonly { readonly name: string; readonly count: number }[],
): string {
  const names = calls.slice(0, MAX_SUMMARY_NAMES).map(({ name, count }) => `${count} ${name}`);
  if (calls.length > MAX_SUMMARY_NAMES) names.push("...");
  return `... (${whole} of ${names.join(", ")})`;
}

const headOf = (word: Uint8Array): string =>
  latin1(word, 0, Math.min(word.length, MAX_LOGGED_WORD_BYTES));

/** Returns the size of a command as a RESP array of bulk strings. */
export function requestBytesOf(command: CommandWords): number {
  let bytes = headerBytes(command.length);
  for (let index = 0; index < command.length; index++) {
    const size = command.size(index);
    bytes += headerBytes(size) + size + 2;
  }
  return bytes;
}

/** Returns the size of a line such as "$12\r\n". */
function headerBytes(number: number): number {
  let bytes = 4;
  for (let limit = 10; limit <= number; limit *= 10) bytes++;
  return bytes;
}
