/**
 * Per-call options of a client. They are validated before anything is sent, so that no option is
 * silently ignored.
 */
import { typeName } from "../base/type-name.ts";
import { type ConsistencyLevel, LEVELS, parseLevel } from "../cluster/quorum/levels.ts";
import { MAX_DATABASES } from "../store/kernel/kernel.ts";
import { badArgument } from "./not-sent.ts";
import type { CommandArgument } from "./pipelined-client.ts";
import { type AnyFormat, REPLY_FORMATS } from "./reply-format.ts";

/** Options for a single command. */
export interface ExecuteOptions {
  /**
   * The consistency level, which decides how many replicas must reply. Defaults to the
   * `readConsistency` or `writeConsistency` setting. A standalone node satisfies every level.
   */
  readonly consistency?: ConsistencyLevel | undefined;
  /** The database number. A node has 16 unless its setting `databases` says more. Default: 0. */
  readonly database?: number | undefined;
  /** Cancels the wait for the reply. A command that was already sent may still run. */
  readonly signal?: AbortSignal | undefined;
  /**
   * The time to wait for the reply, in ms. `Infinity` disables the timeout. By default there is no
   * timeout, except that an edge node waits at most 30 s for a connection.
   */
  readonly timeoutMs?: number | undefined;
}

/** Options for set(). */
export interface SetOptions extends ExecuteOptions {
  /** The key's time to live, in ms. If omitted or `Infinity`, the key does not expire. */
  readonly expiresInMs?: number | undefined;
  /** Preserves the key's current time to live (KEEPTTL). */
  readonly keepTtl?: boolean | undefined;
}

/** Options that make set() conditional. */
export interface SetConditions {
  /** Sets the key only if it does not exist (NX). */
  readonly nx?: boolean;
  /** Sets the key only if it already exists (XX). */
  readonly xx?: boolean;
}

/** Options for a set() that returns the previous value. */
export interface SetGetOptions extends SetOptions, SetConditions {
  /** Returns the previous value, or undefined if the key did not exist (GET). */
  readonly get: true;
}

/** The part of SetGetOptions that an offline page accepts too. */
export type CommonSetGetOptions = Omit<SetGetOptions, keyof ExecuteOptions>;

/** Every option that set() accepts. */
export interface AnySetOptions extends SetOptions, SetConditions, Partial<As<AnyFormat>> {
  readonly get?: boolean;
}

/** Options for transaction(). */
export interface TransactionOptions extends ExecuteOptions {
  /**
   * Keys to WATCH before the function that returns the commands is called. If one of the keys
   * changes before the commands run, the transaction rejects with CONFLICT.
   */
  readonly watch?: CommandArgument | readonly CommandArgument[] | undefined;
}

/** The option that selects the format of a reply. */
export interface As<Format extends AnyFormat> {
  /**
   * Returns stored strings as Uint8Array ("bytes", the default), as "text", or parsed as "json".
   * "plain" is like "text", but returns maps as objects, so that JSON.stringify() preserves the reply.
   * Among the options of a node or a client, `as` sets the default for its calls.
   */
  readonly as: Format;
}

/** The default format of a reply. */
export type AsBytes = Partial<As<"bytes">>;

/** Accepts both As<F> and AsBytes, so that a wrapper of a function can pass its options on. */
export interface AsOrBytes<F extends AnyFormat> {
  readonly as?: F | "bytes";
}

/** The option `as: Format`, which may be omitted if `Default` is such a format. See OptionsFor. */
export type AsOrDefault<Format extends AnyFormat, Default, Given extends AnyFormat = Format> = [
  Default,
] extends [Format]
  ? Partial<As<Given>>
  : As<Given>;

/**
 * The last parameter of a call with `as: Format`. It may be omitted if `Default` is such a format.
 * `Given` is a type parameter of the signature that stands for `Format`.
 */
export type OptionsFor<
  Options,
  Format extends AnyFormat,
  Default,
  Given extends AnyFormat = Format,
> = [Default] extends [Format]
  ? [options?: Options & Partial<As<Given>>]
  : [options: Options & As<Given>];

/**
 * The default format of a client that was created with `as: F`. Options of the type `any` and
 * ReturnType<typeof createClient> mean bytes. The lookup keeps the compiler from inferring `F` from
 * the variable that receives the client.
 *
 * A function that creates a client has overloads with the same type parameter, even if one does not
 * use it. An application's mock of the function, which knows only bytes, then has its type.
 */
export type DefaultFormat<F extends AnyFormat> = AnyFormat extends F
  ? "bytes"
  : { [Format in AnyFormat]: Format }[F];

const ERROR_MODES = ["throw", "return"] as const;

export type ErrorMode = (typeof ERROR_MODES)[number];

/** The option that gives each reply of a transaction the type of its command. */
export interface Errors<Mode extends ErrorMode> {
  /**
   * Decides what happens if a command fails while the transaction runs. With "throw", the call
   * rejects with the first such error. With "return", the reply of that command is a RingletError.
   * The other commands run in both cases.
   */
  readonly errors: Mode;
}

/** Every option that transaction() accepts. */
export type AnyTransactionOptions = Formatted<TransactionOptions> & Partial<Errors<ErrorMode>>;

/** Options with any format. */
export type Formatted<Options> = Options & Partial<As<AnyFormat>>;

/** Options for ready(). */
export interface ReadyOptions {
  /** Cancels the wait. The call then rejects with the signal's reason. */
  readonly signal?: AbortSignal | undefined;
}

/** A validator for each option. It returns the parsed value or throws BAD_ARGUMENT. */
export type OptionReaders<Options> = {
  readonly [Name in keyof Options]-?: (given: unknown, name: string) => Options[Name];
};

/**
 * Validates the options of a call. Null is treated as omitted. Throws RingletError BAD_ARGUMENT for
 * an unknown option or an invalid value.
 */
export function readOptions<Options extends object>(
  given: Options | null | undefined,
  readers: OptionReaders<Options>,
): Options {
  if (given === undefined || given === null) return NONE as Options;
  checkNames(given, readers);
  const read: Partial<Options> = {};
  for (const name of Object.keys(readers) as (string & keyof Options)[]) {
    const value: unknown = given[name];
    if (value !== undefined && value !== null) read[name] = readers[name](value, name);
  }
  return read as Options;
}

const NONE = Object.freeze({});

/** Throws RingletError BAD_ARGUMENT if `given` is not an object, or has an unknown option. */
function checkNames(given: object, readers: object): void {
  if (typeof given !== "object") {
    throw badArgument(`options must be an object, not ${typeName(given)}`);
  }
  for (const name in given) {
    if (Object.hasOwn(readers, name) || !Object.hasOwn(given, name)) continue;
    if (Reflect.get(given, name) === undefined) return;
    throw badArgument(`unknown option "${name}": use ${Object.keys(readers).join(", ")}`);
  }
}

/**
 * Does the same as readOptions() with EXECUTE_OPTIONS. Looking the options up by computed names
 * is too slow for an embedded call.
 */
export function readExecuteOptions(
  given: Formatted<ExecuteOptions> | null | undefined,
): Formatted<ExecuteOptions> {
  if (given === undefined || given === null) return NONE;
  checkNames(given, EXECUTE_OPTIONS);
  return {
    consistency: optional(readConsistency, given.consistency, "consistency"),
    database: optional(readDatabase, given.database, "database"),
    signal: optional(readSignal, given.signal, "signal"),
    timeoutMs: optional(readNumber, given.timeoutMs, "timeoutMs"),
    as: optional(readFormat, given.as, "as"),
  } satisfies Record<keyof typeof EXECUTE_OPTIONS, unknown> as Formatted<ExecuteOptions>;
}

/** Does the same as readOptions() with SET_OPTIONS. See readExecuteOptions(). */
export function readSetOptions(given: AnySetOptions | null | undefined): AnySetOptions {
  if (given === undefined || given === null) return NONE;
  checkNames(given, SET_OPTIONS);
  return {
    consistency: optional(readConsistency, given.consistency, "consistency"),
    database: optional(readDatabase, given.database, "database"),
    signal: optional(readSignal, given.signal, "signal"),
    timeoutMs: optional(readNumber, given.timeoutMs, "timeoutMs"),
    as: optional(readFormat, given.as, "as"),
    expiresInMs: optional(readNumber, given.expiresInMs, "expiresInMs"),
    keepTtl: optional(readFlag, given.keepTtl, "keepTtl"),
    nx: optional(readFlag, given.nx, "nx"),
    xx: optional(readFlag, given.xx, "xx"),
    get: optional(readFlag, given.get, "get"),
  } satisfies Record<keyof typeof SET_OPTIONS, unknown> as AnySetOptions;
}

const optional = <Value>(
  reader: (given: unknown, name: string) => Value,
  given: unknown,
  name: string,
): Value | undefined => (given === undefined || given === null ? undefined : reader(given, name));

/** Accepts a number or a numeric string. */
export function readNumber(given: unknown, name: string): number {
  const isText = typeof given === "string" && given.trim() !== "";
  const number = isText || typeof given === "bigint" ? Number(given) : given;
  if (typeof number === "number" && !Number.isNaN(number)) return number;
  const shown = typeof given === "string" ? JSON.stringify(given) : typeName(given);
  throw badArgument(`${name} must be a number, not ${typeof given === "number" ? "NaN" : shown}`);
}

export function readDatabase(given: unknown, name: string): number {
  const database = readNumber(given, name);
  if (Number.isInteger(database) && database >= 0 && database < MAX_DATABASES) return database;
  throw badArgument(`invalid database ${database}: the range is 0 to ${MAX_DATABASES - 1}`);
}

export function readSignal(given: unknown, name: string): AbortSignal {
  const signal = given as AbortSignal;
  if (typeof signal.aborted === "boolean" && typeof signal.addEventListener === "function") {
    return signal;
  }
  throw badArgument(`${name} must be an AbortSignal, not ${typeName(given)}`);
}

function readConsistency(given: unknown): ConsistencyLevel {
  const level = typeof given === "string" ? parseLevel(given) : undefined;
  if (level !== undefined) return level;
  const shown = typeof given === "string" ? given : typeName(given);
  throw badArgument(`unknown consistency level ${shown}: use one of ${LEVELS.join(", ")}`);
}

function readFlag(given: unknown, name: string): boolean {
  if (typeof given === "boolean") return given;
  throw badArgument(`${name} must be true or false, not ${typeName(given)}`);
}

function readWord<Word>(words: readonly Word[], given: unknown, name: string): Word {
  if (words.includes(given as Word)) return given as Word;
  const wanted = `"${words.slice(0, -1).join('", "')}" or "${words.at(-1)}"`;
  const shown = typeof given === "string" ? JSON.stringify(given) : typeName(given);
  throw badArgument(`${name} must be ${wanted}, not ${shown}`);
}

function readFormat(given: unknown, name: string): AnyFormat {
  return readWord(REPLY_FORMATS, given, name);
}

export const READY_OPTIONS: OptionReaders<ReadyOptions> = { signal: readSignal };

export const EXECUTE_OPTIONS: OptionReaders<Formatted<ExecuteOptions>> = {
  consistency: readConsistency,
  database: readDatabase,
  signal: readSignal,
  timeoutMs: readNumber,
  as: readFormat,
};

export const SET_OPTIONS: OptionReaders<AnySetOptions> = {
  ...EXECUTE_OPTIONS,
  expiresInMs: readNumber,
  keepTtl: readFlag,
  nx: readFlag,
  xx: readFlag,
  get: readFlag,
};

export const TRANSACTION_OPTIONS: OptionReaders<AnyTransactionOptions> = {
  ...EXECUTE_OPTIONS,
  // Keys are validated when they are encoded.
  watch: (given) => given as CommandArgument,
  errors: (given, name) => readWord(ERROR_MODES, given, name),
};

/** Returns the arguments of SET that follow the value. Throws RingletError BAD_ARGUMENT. */
export function setArguments(options: AnySetOptions): CommandArgument[] {
  const { expiresInMs, keepTtl, nx, xx, get, as } = options;
  if (nx && xx) throw badArgument("nx and xx cannot both be true");
  if (keepTtl && expiresInMs !== undefined) {
    throw badArgument("keepTtl cannot be combined with expiresInMs");
  }
  if (as !== undefined && get === undefined) {
    throw badArgument(
      'the option "as" of set() needs get: true, because it formats the previous value. To store JSON, use JSON.stringify()',
    );
  }
  const words: CommandArgument[] = [];
  if (nx) words.push("NX");
  if (xx) words.push("XX");
  if (get) words.push("GET");
  if (keepTtl) words.push("KEEPTTL");
  if (expiresInMs !== undefined && expiresInMs !== Number.POSITIVE_INFINITY) {
    words.push("PX", Math.ceil(expiresInMs));
  }
  return words;
}

/**
 * Returns the options of a call. Ignores the index and array that Array.prototype.map() passes when
 * the method is used as its callback.
 */
export const ofCall = <Options>(options: Options | undefined, more: readonly unknown[]) =>
  typeof options === "number" && Array.isArray(more[0]) ? undefined : options;
