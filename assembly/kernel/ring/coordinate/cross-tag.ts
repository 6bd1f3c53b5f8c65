// Counts the forwarded commands whose keys have different hash tags, and which therefore fail once
// the keys have different owners. LMOVE and RPOPLPUSH are the only kernel commands on several keys
// that a ring cannot split. The transactions in runs are counted here too. The host counts all others
// (src/ring/growth/cross-tag-commands.ts).

import { argument, argumentLength } from "../../commands/command";
import { LMOVE, RPOPLPUSH } from "../../generated/commands";
import { EXEC, MULTI } from "../execute/run-commands";
import { commandArgc, commandArgv, commandEnd, firstKey, keysEnd, nextKey, readCommand } from "../execute/run-reader";
import { haveSameTag } from "./route";

let lmoves: f64 = 0;
let rpoplpushes: f64 = 0;
let transactions: f64 = 0;
let isRefusing: bool = false;
let isSplitting: bool = false;

export function crossTagInit(): void {
  lmoves = 0;
  rpoplpushes = 0;
  transactions = 0;
  isRefusing = false;
  isSplitting = false;
}

/** Sets whether such commands are left to the host, which refuses them. */
export function refuseCrossTag(refuses: bool): void {
  isRefusing = refuses;
}

/** Sets whether the host may split a transaction, so that only the keys of each command need one tag. */
export function splitTransactions(splits: bool): void {
  isSplitting = splits;
}

/** Returns the count of a command, by its number. */
export function crossTagCount(command: u32): f64 {
  if (command == MULTI) return transactions;
  return command == LMOVE ? lmoves : command == RPOPLPUSH ? rpoplpushes : 0;
}

/** Adds `by` to the count of a command if its keys have different hash tags. */
// @ts-ignore: decorator
@inline
export function countCrossTag(command: u32, argv: u32, by: f64): void {
  if (!isMove(command) || !spansTags(argv)) return;
  if (command == LMOVE) lmoves += by;
  else rpoplpushes += by;
}

// @ts-ignore: decorator
@inline
export function isRefusedCrossTag(command: u32, argv: u32): bool {
  return isRefusing && isMove(command) && spansTags(argv);
}

// @ts-ignore: decorator
@inline
function isMove(command: u32): bool {
  return command == LMOVE || command == RPOPLPUSH;
}

function spansTags(argv: u32): bool {
  return !haveSameTag(argument(argv, 1), argumentLength(argv, 1), argument(argv, 2), argumentLength(argv, 2));
}

/** Like countCrossTag(), for the complete transaction whose first command is at `body`. */
export function countCrossTagTransaction(body: u32, end: u32, by: f64): void {
  if (transactionSpansTags(body, end)) transactions += by;
}

export function isRefusedTransaction(body: u32, end: u32): bool {
  return isRefusing && transactionSpansTags(body, end);
}

function transactionSpansTags(body: u32, end: u32): bool {
  let first: u32 = 0;
  let firstLength: u32 = 0;
  for (let command = readCommand(body, end); command != EXEC && command != 0; command = readCommand(commandEnd, end)) {
    if (first == 0 || isSplitting) {
      first = argument(commandArgv, firstKey(command));
      firstLength = argumentLength(commandArgv, firstKey(command));
    }
    if (!keysHaveTagOf(command, first, firstLength)) return true;
  }
  return false;
}

/** Returns true if all keys of the run from `at` to `end` have the hash tag of `key`. */
export function hasOnlyTagOf(at: u32, end: u32, key: u32, length: u32): bool {
  for (let command = readCommand(at, end); command != 0; command = readCommand(commandEnd, end)) {
    if (!keysHaveTagOf(command, key, length)) return false;
  }
  return true;
}

/** Like hasOnlyTagOf(), for the command that readCommand() has returned. */
function keysHaveTagOf(command: u32, key: u32, length: u32): bool {
  for (let i = firstKey(command), last = keysEnd(command, commandArgc); i < last; i = nextKey(command, i)) {
    if (!haveSameTag(key, length, argument(commandArgv, i), argumentLength(commandArgv, i))) return false;
  }
  return true;
}
