// Keys that are declared counters: a hash with what each node has added, read as the sum of that.

import { HashObject } from "../objects/hash.ts";
import { type Call, CommandError, notAnInteger } from "./command.ts";
import { textOf } from "./hash-value.ts";
import { MAX_INTEGER_CHARACTERS, parseInteger } from "./parse.ts";
import { shortText } from "./string-value.ts";

/** The field with what was there as a string before a node first added to it. */
const START = "";

/** Whether a key among the arguments is declared a counter. */
export function isCounter({ store, args }: Call, index: number): boolean {
  return store.counters?.has(args.text(index)) === true;
}

/** What a counter has come to; undefined: the key is none, or holds no sums. */
export function counterText(call: Call, index: number): string | undefined {
  if (!isCounter(call, index)) return undefined;
  const { database } = call;
  const entry = database.find(call.key(index));
  if (entry === 0 || !database.isObject(entry)) return undefined;
  const object = database.object(entry);
  return object instanceof HashObject ? String(sumOf(object)) : undefined;
}

/**
 * Adds to what this node has added to the counter that argument 1 is, which keeps its expiry; the
 * sum of all.
 */
export function addToCounter(call: Call, by: bigint): bigint {
  const { database, store } = call;
  const entry = database.find(call.key(1));
  const found = entry !== 0 && database.isObject(entry) ? database.object(entry) : undefined;
  const counter = found instanceof HashObject ? found : database.newHash(call.key(1));
  const text =
    entry === 0 || found !== undefined ? "0" : shortText(database, entry, MAX_INTEGER_CHARACTERS);
  const start = integerOf(text);
  const { node } = store.counters!;
  const held = counter.get(node);
  const own = (held === undefined ? 0n : integerOf(textOf(held))) + by;
  const sum = (found === undefined ? start : sumOf(counter)) + by;
  if (BigInt.asIntN(64, sum) !== sum || BigInt.asIntN(64, own) !== own) {
    throw new CommandError("ERR increment or decrement would overflow");
  }
  const expiry = entry === 0 || found !== undefined ? 0 : database.expiry(entry);
  if (start !== 0n) counter.set(START, String(start), store.hashLimits);
  counter.set(node, String(own), store.hashLimits);
  if (found === undefined) database.addHash(call.key(1), counter);
  else database.objectChanged(call.key(1));
  if (expiry !== 0) database.setExpiry(call.key(1), expiry);
  return sum;
}

function sumOf(counter: HashObject): bigint {
  let sum = 0n;
  for (let place = 0; place < counter.size; place++)
    sum += integerOf(textOf(counter.valueAt(place)));
  return sum;
}

function integerOf(text: string | undefined): bigint {
  const value = text === undefined ? undefined : parseInteger(text);
  if (value === undefined) throw notAnInteger();
  return value;
}
