// Rewrites commands of Redis 8 and Valkey 9 into commands that the staging node runs.
//
// A server logs a conditional command only if its condition held, so conditions are dropped.

import { latin1 } from "../../base/latin1.ts";
import { word } from "../../native-snapshot/commands/command-words.ts";
import type { Command } from "../../native-snapshot/commands/read-commands.ts";

/** Returns the commands that replace a command, or undefined to run it unchanged. */
type Rewrite = (command: Command) => readonly Command[] | undefined;

/** Upper bound on the length of a keyword. */
const MAX_KEYWORD_BYTES = 16;
const SET_CONDITIONS: ReadonlySet<string> = new Set(["ifeq", "ifne", "ifdeq", "ifdne"]);

/** Returns an argument in lower case, or "" if it is missing or too long for a keyword. */
export function keyword(command: Command, index: number): string {
  const argument = command[index];
  if (argument === undefined || argument.length > MAX_KEYWORD_BYTES) return "";
  return latin1(argument).toLowerCase();
}

const rewriteSet: Rewrite = (command) => {
  for (let at = 3; at < command.length - 1; at++) {
    if (SET_CONDITIONS.has(keyword(command, at))) return [command.toSpliced(at, 2)];
  }
  return undefined;
};

const rewriteConditionalDelete: Rewrite = (command) => [[word("DEL"), ...command.slice(1, 2)]];

/** MSETEX numkeys key value [key value ...] [NX | XX] [expiry] */
const rewriteMsetex: Rewrite = (command) => {
  const count = Number(keyword(command, 1));
  const end = 2 + 2 * count;
  if (!Number.isInteger(count) || count < 1 || end > command.length) return undefined;
  const expiry = command.slice(end).filter((_, at) => !/^[nx]x$/.test(keyword(command, end + at)));
  return Array.from({ length: count }, (_, index) => [
    word("SET"),
    ...command.slice(2 + 2 * index, 4 + 2 * index),
    ...expiry,
  ]);
};

/**
 * Moves the FIELDS block to the end, because Redis also accepts options after it. `step` is the
 * number of arguments per field.
 */
const withFieldsLast =
  (step: number): Rewrite =>
  (command) => {
    const start = command.findIndex((_, at) => at > 1 && keyword(command, at) === "fields");
    const end = start + 2 + step * Number(keyword(command, start + 1));
    if (start === -1 || !(end < command.length)) return undefined;
    return [[...command.slice(0, start), ...command.slice(end), ...command.slice(start, end)]];
  };

/**
 * XADD and XTRIM. A server logs an approximate trim as an exact one, and ignores its LIMIT when it
 * loads the file. With IDMP or IDMPAUTO, it logs a new entry with its ID, and a duplicate that it
 * did not add with the ID "*".
 */
const rewriteTrimming: Rewrite = (command) => {
  const kept = command.slice(0, 2);
  let threshold: Command = [];
  let isIdempotent = false;
  let at = 2;
  while (at < command.length) {
    const option = keyword(command, at);
    if (option === "maxlen" || option === "minid") {
      const value = at + (/^[=~]$/.test(keyword(command, at + 1)) ? 2 : 1);
      threshold = [command[at]!, ...command.slice(value, value + 1)];
      at = value + 1;
    } else if (/^(nomkstream|delref|acked)$/.test(option)) kept.push(command[at++]!);
    else if (option === "keepref") at++;
    else if (option === "limit") at += 2;
    else if (option === "idmp" || option === "idmpauto") {
      isIdempotent = true;
      at += option === "idmp" ? 3 : 2;
    } else break;
  }
  if (isIdempotent && keyword(command, at) === "*") return [];
  return [[...kept, ...threshold, ...command.slice(at)]];
};

/** These commands change only the state of idempotent producers, which is not imported. */
const omit: Rewrite = () => [];

const REWRITES: ReadonlyMap<string, Rewrite> = new Map([
  ["set", rewriteSet],
  ["delex", rewriteConditionalDelete],
  ["delifeq", rewriteConditionalDelete],
  ["msetex", rewriteMsetex],
  ["restore-asking", (command) => [command.with(0, word("RESTORE"))]],
  ["hpexpireat", withFieldsLast(1)],
  ["hgetex", withFieldsLast(1)],
  ["hsetex", withFieldsLast(2)],
  ["xadd", rewriteTrimming],
  ["xtrim", rewriteTrimming],
  ["xcfgset", omit],
  ["xidmprecord", omit],
]);

/** Returns the commands that have the effect of a logged command. `name` is in lower case. */
export function rewrite(name: string, command: Command): readonly Command[] {
  return REWRITES.get(name)?.(command) ?? [command];
}
