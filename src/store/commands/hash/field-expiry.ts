// Fields of hashes that expire: what the commands about them share. Texts, and what is looked at
// first, are those of Valkey.

import { KIND } from "../../kernel/kernel-types.ts";
import { type Call, type Command, CommandError, notAnInteger, syntaxError } from "../command.ts";
import { isAllowed, readExpiryOptions } from "../generic/expiry.ts";
import { openElements } from "../hash-value.ts";
import { needsAllTypes } from "../kernel-command.ts";
import { runWords } from "../kernel-words.ts";
import { type ExpiryForm, invalidExpiry, MAX_EXPIRY_MS, readInteger } from "../parse.ts";

/** A command on such fields: a ring refuses it. */
export const onlyWithFields = (run: Command["run"]): Command["run"] =>
  needsAllTypes("hash fields that expire", run);

/** The argument FIELDS from `from` on; undefined: there is none. */
export function findFields({ args }: Pick<Call, "args">, from: number): number | undefined {
  for (let i = from; i < args.length - 1; i++) if (args.word(i) === "fields") return i;
  return undefined;
}

/**
 * The arguments behind the number at `index`, which must say how many they are, in steps of `each`.
 * Throws `error` where it does not.
 */
export function readFields(
  { args }: Pick<Call, "args">,
  index: number,
  each = 1,
  error: () => CommandError = wrongNumber,
): number[] {
  const count = readInteger(args, index, notAnInteger);
  const given = args.length - index - 1;
  if (count <= 0n || count * BigInt(each) !== BigInt(given)) throw error();
  return Array.from({ length: Number(count) }, (_, i) => index + 1 + i * each);
}

export const wrongNumber = (): CommandError =>
  new CommandError(
    "ERR numfields should be greater than 0 and match the provided number of fields",
  );

/**
 * When fields are to go, in ms since the epoch: now or before is allowed, less than 0 is not. One
 * beyond MAX_EXPIRY_MS becomes that.
 */
export function readFieldExpiry(call: Call, index: number, form: ExpiryForm): number {
  const value = readInteger(call.args, index);
  const expiry = value * BigInt(form.unitMs) + (form.absolute ? 0n : BigInt(call.store.now));
  if (value < 0n || BigInt.asIntN(64, expiry) !== expiry) throw invalidExpiry(call);
  return Math.min(Number(expiry), MAX_EXPIRY_MS);
}

/**
 * When the fields at some arguments go, in ms since the epoch; 0: never, -1: there is no such
 * field. Throws WRONGTYPE.
 */
export function expiriesOf(call: Call, fields: readonly number[]): number[] {
  const { args, database, store } = call;
  const { size } = openElements(store, database, call.key(1), KIND.hash);
  if (size === 0) return fields.map(() => -1);
  return fields.map((index) => store.types.fieldExpiry(args.pointer(index), args.size(index)));
}

/** What a field takes in the order of those that expire, and around its value, beside its name. */
const FIELD_BYTES = 128;

/** Has fields that are there go at this time, or each at its own; 0: never. */
export function expireFields(
  call: Call,
  fields: readonly number[],
  expiry: number | readonly number[],
): void {
  const { args, database, store } = call;
  if (fields.length === 0) return;
  const bytes = fields.reduce((sum, index) => sum + 2 * args.size(index) + FIELD_BYTES, 0);
  if (!store.makeRoom(bytes)) throw store.outOfMemory();
  // Making room may have removed the key.
  if (openElements(store, database, call.key(1), KIND.hash).size === 0) throw store.outOfMemory();
  const types = store.types;
  for (const [i, index] of fields.entries()) {
    const at = typeof expiry === "number" ? expiry : expiry[i]!;
    const isDone = types.fieldExpire(args.pointer(index), args.size(index), at);
    if (isDone === 0) throw store.outOfMemory();
  }
  types.collectionSettle();
}

const HDEL = new TextEncoder().encode("hdel");

/** Removes the fields at some arguments, as far as they are there. */
export function removeFields(call: Call, fields: readonly number[]): void {
  if (fields.length === 0) return;
  const { args } = call;
  runWords(call, [HDEL, args.bytes(1), ...fields.map((index) => args.bytes(index))]);
}

/** What became of a field. */
const OUTCOME = { missing: -2, without: -1, refused: 0, done: 1, gone: 2 } as const;

/** HEXPIRE and its kin. */
export const expiringAt = (form: ExpiryForm): Command["run"] =>
  onlyWithFields((call) => {
    const { args, store } = call;
    const at = findFields(call, 3);
    if (at === undefined) throw wrongNumber();
    const options = readExpiryOptions(args, 3, at);
    const fields = readFields(call, at + 1);
    const expiry = readFieldExpiry(call, 2, form);
    const isOver = expiry <= store.expiredUpTo;
    const before = expiriesOf(call, fields);
    const seen = new Set<string>();
    const changed: number[] = [];
    const outcomes = fields.map((index, i) => {
      // The same field may be named twice.
      const name = args.text(index);
      const isTwice = seen.has(name);
      if (before[i] === -1 || (isTwice && isOver)) return OUTCOME.missing;
      if (!isAllowed(options, BigInt(isTwice ? expiry : before[i]!), BigInt(expiry)))
        return OUTCOME.refused;
      seen.add(name);
      changed.push(index);
      return isOver ? OUTCOME.gone : OUTCOME.done;
    });
    if (isOver) removeFields(call, changed);
    else expireFields(call, changed, expiry);
    replyAll(call, outcomes);
  });

/** HTTL and its kin. */
export const tellingExpiry = (form: ExpiryForm): Command["run"] =>
  onlyWithFields((call) => {
    const fields = readFields(call, 3, 1, syntaxError);
    const { now } = call.store;
    const told = expiriesOf(call, fields).map((expiry) => {
      if (expiry <= 0) return expiry === 0 ? OUTCOME.without : OUTCOME.missing;
      const time = form.absolute ? expiry : expiry - now;
      return Math.floor((time + form.unitMs / 2) / form.unitMs);
    });
    replyAll(call, told);
  });

/** HPERSIST. */
export const keepFields: Command["run"] = onlyWithFields((call) => {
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
});

function replyAll({ reply }: Call, numbers: readonly number[]): void {
  reply.array(numbers.length);
  for (const number of numbers) reply.integer(number);
}
