/** Parses commands sent as JSON arrays of strings and numbers, without losing digits. */

import { RingletError } from "../../base/errors.ts";
import { mayLoseDigits, numberText, rewriteNumbers } from "../../base/json-numbers.ts";
import { fromLatin1 } from "../../base/latin1.ts";
import type { CommandArgument } from "../../client/pipelined-client.ts";

export type JsonCommand = readonly CommandArgument[];

const UTF8 = new TextDecoder("utf-8", { fatal: true });

/**
 * The number of values in the densest body of 1 MiB. A parsed value takes far more memory than its
 * text, so the size limit of a body does not bound the memory of its commands.
 */
export const MAX_JSON_VALUES = 512 * 1024;

const [QUOTE, BACKSLASH, COMMA, BRACKET, BRACE] = new TextEncoder().encode('"\\,[{');

/** Returns true if a body has more than MAX_JSON_VALUES values. It does not parse the body. */
export function hasTooManyValues(body: Uint8Array): boolean {
  if (body.length <= 2 * MAX_JSON_VALUES) return false;
  let values = 0;
  let isInString = false;
  for (let at = 0; at < body.length && values <= MAX_JSON_VALUES; at++) {
    const byte = body[at];
    if (byte === QUOTE) isInString = !isInString;
    else if (isInString) at += byte === BACKSLASH ? 1 : 0;
    else if (byte === COMMA || byte === BRACKET || byte === BRACE) values++;
  }
  return values > MAX_JSON_VALUES;
}

/** Parses a body that holds one command. Throws RingletError BAD_REQUEST. */
export function readCommand(body: Uint8Array): JsonCommand {
  const text = decodeBody(body);
  return exactly([commandOf(parse(text))], text, (again) => [commandOf(again)])[0]!;
}

/** Parses a body that holds a list of commands. Throws RingletError BAD_REQUEST. */
export function readCommands(body: Uint8Array): readonly JsonCommand[] {
  const text = decodeBody(body);
  return exactly(commandsOf(parse(text)), text, commandsOf);
}

/**
 * Returns the commands. If JSON.parse() may have rounded a number, the text is parsed again with
 * numbers as strings.
 */
function exactly(
  commands: readonly JsonCommand[],
  text: string,
  read: (value: unknown) => readonly JsonCommand[],
): readonly JsonCommand[] {
  const hasNumber = commands.some((words) => words.some((word) => typeof word === "number"));
  if (!hasNumber || !mayLoseDigits(text)) return commands;
  return read(JSON.parse(rewriteNumbers(text, (number) => `"${numberText(number)}"`)));
}

function commandsOf(value: unknown): readonly JsonCommand[] {
  if (Array.isArray(value) && value.length !== 0) return value.map(commandOf);
  throw badBody('an array of commands: [["SET","key","value"],["GET","key"]]');
}

function commandOf(command: unknown): JsonCommand {
  if (Array.isArray(command) && command.includes(null)) {
    throw badBody(
      `commands of text and numbers, but argument ${command.indexOf(null)} of a command is null. JSON also turns undefined, NaN and Infinity into null: write an infinite score as "+inf" or "-inf"`,
    );
  }
  if (!Array.isArray(command) || command.length === 0) throw badCommand();
  return command.map(argumentOf);
}

/** Converts an argument. Bytes are written as `{ "base64": "AAE=" }`. */
function argumentOf(word: unknown): CommandArgument {
  if (typeof word === "string" || typeof word === "number") return word;
  if (typeof word === "boolean") return String(word);
  const { base64 } = word as { base64?: unknown };
  if (typeof base64 !== "string" || Object.keys(word as object).length !== 1) throw badCommand();
  try {
    return fromLatin1(atob(base64));
  } catch {
    throw badBody('commands whose binary arguments are valid base64: {"base64":"AAE="}');
  }
}

const badCommand = (): RingletError =>
  badBody('a command as an array of text and numbers: ["SET","key","value"]');

function decodeBody(body: Uint8Array): string {
  try {
    return UTF8.decode(body);
  } catch {
    throw badBody("JSON in UTF-8; other bytes can be the body of POST /set/key");
  }
}

function parse(text: string): unknown {
  try {
    return JSON.parse(text);
  } catch {
    throw badBody('JSON: ["SET","key","value"]');
  }
}

function badBody(wanted: string): RingletError {
  return new RingletError("BAD_REQUEST", `the body must be ${wanted}`);
}
