// The conditions of SET, DELEX and DELIFEQ, which compare a string or its digest with an argument.

import { fromLatin1 } from "../../base/latin1.ts";
import { type Call, CommandError } from "../../store/command.ts";
import { counterText } from "../counter-value.ts";
import { findString } from "../string-value.ts";

export interface Comparison {
  readonly word: "ifeq" | "ifne" | "ifdeq" | "ifdne";
  /** The index of the argument to compare with. */
  readonly index: number;
}

/**
 * Returns true if the key in argument 1 meets a condition. The value is the one that GET returns,
 * and a missing key equals nothing. Throws WRONGTYPE if the value is not a string.
 */
export function holds(call: Call, { word, index }: Comparison): boolean {
  if (comparesDigest(word)) return hasDigest(call, index) === (word === "ifdeq");
  return isEqual(call, index) === (word === "ifeq");
}

export const comparesDigest = (word: string): word is "ifdeq" | "ifdne" =>
  word === "ifdeq" || word === "ifdne";

const DIGEST_CHARACTERS = 16;

/** Returns the digest of the value that GET returns for argument 1, or undefined for a missing key. */
export function digestOf(call: Call): string | undefined {
  const { database, store } = call;
  const counted = counterText(call, 1);
  let value = counted === undefined ? undefined : store.place(fromLatin1(counted));
  if (value === undefined) {
    const entry = findString(call, 1);
    if (entry === 0) return undefined;
    value = { pointer: database.valuePointer(entry), length: database.length(entry) };
  }
  const hash = BigInt.asUintN(64, store.types.xxh3(value.pointer, value.length));
  return hash.toString(16).padStart(DIGEST_CHARACTERS, "0");
}

/** As in Redis, only the length of the argument is validated, and only if the key exists. */
function hasDigest(call: Call, index: number): boolean {
  const digest = digestOf(call);
  if (digest === undefined) return false;
  if (call.args.size(index) !== DIGEST_CHARACTERS) {
    throw new CommandError(`ERR must be exactly ${DIGEST_CHARACTERS} hexadecimal characters`);
  }
  return call.args.text(index).toLowerCase() === digest;
}

function isEqual(call: Call, index: number): boolean {
  const counted = counterText(call, 1);
  if (counted !== undefined) return call.args.word(index) === counted;
  const entry = findString(call, 1);
  return entry !== 0 && call.args.is(index, call.database.value(entry));
}
