// Shortcuts for INCRBYFLOAT and HINCRBYFLOAT with plain decimals of ordinary size.

import { expiryOf, valueAt, valueLength } from "../collections/element";
import { HASH } from "../collections/kinds";
import { recordValue } from "../records/record";
import { outEnd, outNext, replyBulkCalled, setOutput } from "../reply";
import { find } from "../types/named";
import { OTHER, peekKey, THERE } from "./collection";
import { argument, argumentLength, DONE, findKey, HOST, isObject } from "./command";
import { commandHset } from "./hashes";
import { addLongDouble, parseLongDouble, putLongDouble, setLongDouble } from "./long-double";
import { addArgument, addWord, beginWords, expiryOrZero, hasFailed, isAdmitted, lengthOrZero, noteAccess, scratch, wordCount, words, writeString } from "./shortcut";

export function commandIncrbyfloat(argv: u32, argc: u32, hash: u32): i32 {
  const record = findKey(argv, 1, hash);
  setLongDouble(0);
  if (record != 0 && (isObject(record) || !parseLongDouble(recordValue(record), lengthOrZero(record)))) return HOST;
  const length = putSum(argv, argc);
  if (length == 0) return HOST;
  noteAccess(record);
  if (writeString(argv, 1, hash, scratch, length, 0, expiryOrZero(record)) == 0) return HOST;
  replyBulkCalled(scratch, length);
  return DONE;
}

export function commandHincrbyfloat(argv: u32, argc: u32, hash: u32): i32 {
  const found = peekKey(argv, 1, hash, HASH);
  if (found == OTHER) return HOST;
  const element = found == THERE ? find(argument(argv, 2), argumentLength(argv, 2)) : 0;
  setLongDouble(0);
  if (element != 0 && (expiryOf(element) != 0 || !parseLongDouble(valueAt, valueLength))) return HOST;
  const length = putSum(argv, argc);
  if (length == 0) return HOST;
  beginWords(argument(argv, 1), argumentLength(argv, 1));
  addArgument(argv, 2);
  addWord(scratch, length);
  const start = outNext;
  commandHset(words, wordCount, hash);
  if (hasFailed(start)) return DONE;
  setOutput(start, outEnd);
  replyBulkCalled(scratch, length);
  return DONE;
}

/**
 * Writes the sum of the current number and the last argument to `scratch`. Returns its length, or 0
 * if the host must run the command.
 */
function putSum(argv: u32, argc: u32): u32 {
  if (!isAdmitted(argv, argc, 0) || !addLongDouble(argument(argv, argc - 1), argumentLength(argv, argc - 1))) return 0;
  return putLongDouble(scratch) - scratch;
}
