// Shared code of the hash field expiry commands. The error texts and the order of checks follow
// Valkey.

import { listOf } from "../../base/list-of.ts";
import {
  type Call,
  type Command,
  CommandError,
  notAnInteger,
  syntaxError,
} from "../../store/command.ts";
import { KIND } from "../../store/kernel/kernel-types.ts";
import { isAllowed, readExpiryOptions } from "../generic/expiry.ts";
import { openElements } from "../hash-value.ts";
import { runWords } from "../kernel-words.ts";
import { type ExpiryForm, invalidExpiry, MAX_EXPIRY_MS, readInteger } from "../parse.ts";

/**
 * Returns the index of the FIELDS argument, searching from `from`, or undefined if there is none.
 */
export function findFields({ args }: Pick<Call, "args">, from: number): number | undefined {
  for (let i = from; i < args.length - 1; i++) {
    if (args.size(i) === "fields".length && args.word(i) === "fields") return i;
  }
  return undefined;
}

/**
 * Returns the indexes of the fields that follow the count at `index`, where each field takes `each`
 * arguments. Throws `error` if the count does not match.
 */
export function readFields(
  { args }: Pick<Call, "args">,
  index: number,
  each = 1,
  error: () => CommandError = wrongNumber,
): number[] {
  const count = Number(readInteger(args, index, notAnInteger));
  const given = args.length - index - 1;
  if (count <= 0 || count * each !== given) throw error();
  return listOf(count, (i) => index + 1 + i * each);
}

export const wrongNumber = (): CommandError =>
  new CommandError(
    "ERR numfields should be greater than 0 and match the provided number of fields",
  );

/**
 * Parses a field expiry into ms since the epoch, capped at MAX_EXPIRY_MS. A time in the past is
 * allowed, but a negative value is not.
 */
export function readFieldExpiry(call: Call, index: number, form: ExpiryForm): number {
  const value = readInteger(call.args, index);
  const expiry = value * BigInt(form.unitMs) + (form.absolute ? 0n : BigInt(call.store.now));
  if (value < 0n || BigInt.asIntN(64, expiry) !== expiry) throw invalidExpiry(call);
  return Math.min(Number(expiry), MAX_EXPIRY_MS);
}

/**
 * Returns the expiries of the fields in the given arguments, in ms since the epoch: 0 for never,
 * and -1 for a missing field. Throws WRONGTYPE.
 */
export function expiriesOf(call: Call, fields: readonly number[]): number[] {
  const { args, database, store } = call;
  const { size } = openElements(store, database, call.key(1), KIND.hash);
  if (size === 0) return fields.map(() => -1);
  return fields.map((index) => store.types.fieldExpiry(args.pointer(index), args.size(index)));
}

/**
 * The overhead of an expiring field in the expiry index and around its value, excluding its name.
 */
const FIELD_BYTES = 128;

/** Sets the expiry of existing fields, to one time for all or to one time each. 0 means never. */
export function expireFields(
  call: Call,
  fields: readonly number[],
  expiry: number | readonly number[],
): void {
  const { args, database, store } = call;
  if (fields.length === 0) return;
  const bytes = fields.reduce((sum, index) => sum + 2 * args.size(index) + FIELD_BYTES, 0);
  if (!store.makeRoom(bytes)) throw store.outOfMemory();
  // Freeing memory may have evicted the key.
  if (openElements(store, database, call.key(1), KIND.hash).size === 0) throw store.outOfMemory();
  const types = store.types;
  for (let i = 0; i < fields.length; i++) {
    const index = fields[i]!;
    const at = typeof expiry === "number" ? expiry : expiry[i]!;
    const isDone = types.fieldExpire(args.pointer(index), args.size(index), at);
    if (isDone === 0) throw store.outOfMemory();
  }
  types.collectionSettle();
}

const HDEL = new TextEncoder().encode("hdel");

/** Removes the fields in the given arguments, if they exist. */
export function removeFields(call: Call, fields: readonly number[]): void {
  if (fields.length === 0) return;
  runWords(call, [HDEL, call.key(1), ...fields.map((index) => call.key(index))]);
}

/** Like removeFields(), for an expiry in the past. `count` fields count as expired. */
export function expireFieldsNow(call: Call, fields: readonly number[], count: number): void {
  removeFields(call, fields);
  call.store.hostExpiredFields += count;
}

/** The reply codes for a field. */
const OUTCOME = { missing: -2, without: -1, refused: 0, done: 1, gone: 2 } as const;

/** Implements the HEXPIRE family. */
export const expiringAt =
  (form: ExpiryForm): Command["run"] =>
  (call) => {
    const { args, store } = call;
    const at = findFields(call, 3);
    if (at === undefined) throw wrongNumber();
    const options = at === 3 ? undefined : readExpiryOptions(args, 3, at);
    const fields = readFields(call, at + 1);
    const expiry = readFieldExpiry(call, 2, form);
    const isOver = expiry <= store.expiredUpTo;
    const before = expiriesOf(call, fields);
    // The same field may be named twice.
    const seen = fields.length > 1 ? new Set<string>() : undefined;
    const changed: number[] = [];
    const outcomes = fields.map((index, i) => {
      const isTwice = seen?.has(args.text(index)) === true;
      if (before[i] === -1 || (isTwice && isOver)) return OUTCOME.missing;
      if (options && !isAllowed(options, BigInt(isTwice ? expiry : before[i]!), BigInt(expiry)))
        return OUTCOME.refused;
      seen?.add(args.text(index));
      changed.push(index);
      return isOver ? OUTCOME.gone : OUTCOME.done;
    });
    if (isOver) expireFieldsNow(call, changed, changed.length);
    else expireFields(call, changed, expiry);
    replyAll(call, outcomes);
  };

/** Implements the HTTL family. */
export const tellingExpiry =
  (form: ExpiryForm): Command["run"] =>
  (call) => {
    const fields = readFields(call, 3, 1, syntaxError);
    const { now } = call.store;
    // Count the keyspace hit or miss.
    call.database.peek(call.key(1));
    const told = expiriesOf(call, fields).map((expiry) => {
      if (expiry <= 0) return expiry === 0 ? OUTCOME.without : OUTCOME.missing;
      const time = form.absolute ? expiry : expiry - now;
      return Math.floor((time + form.unitMs / 2) / form.unitMs);
    });
    replyAll(call, told);
  };

/** Implements HPERSIST. */
export const keepFields: Command["run"] = (call) => {
  const fields = readFields(call, 3);
  const seen = new Set<string>();
  const changed: number[] = [];
  const before = expiriesOf(call, fields);
  const outcomes = fields.map((index, i) => {
    const name = call.args.text(index);
    if (before[i] === -1) return OUTCOME.missing;
    if (before[i] === 0 || seen.has(name)) return OUTCOME.without;
    seen.add(name);
    changed.push(index);
    return OUTCOME.done;
  });
  expireFields(call, changed, 0);
  replyAll(call, outcomes);
};

function replyAll({ reply }: Call, numbers: readonly number[]): void {
  reply.array(numbers.length);
  for (const number of numbers) reply.integer(number);
}
