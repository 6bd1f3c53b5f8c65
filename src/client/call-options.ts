/** What calls of a client are told besides their command. It is looked at before anything is sent, so that none of it can be ignored. */
import { typeName } from "../base/type-name.ts";
import { type ConsistencyLevel, LEVELS, parseLevel } from "../ring/quorum/levels.ts";
import { DATABASES } from "../store/kernel/kernel.ts";
import { badArgument } from "./not-sent.ts";

export interface ExecuteOptions {
  /**
   * How many replicas the command hears; by default what the settings readConsistency and writeConsistency say. A node that is alone meets
   * every level.
   */
  readonly consistency?: ConsistencyLevel;
  /** 0 to 15; 0 by default. */
  readonly database?: number;
  /** Stops waiting. A command that was sent may have been run. */
  readonly signal?: AbortSignal;
  /**
   * Stops waiting after this many ms; never with Infinity. Without it there is no limit either,
   * except that an edge node waits only 30 s for a connection.
   */
  readonly timeoutMs?: number;
}

export interface SetOptions extends ExecuteOptions {
  /** How long the value stays, in ms; without it, and with Infinity, for ever. */
  readonly expiresInMs?: number;
}

export interface ReadyOptions {
  /** Stops waiting: its reason is what the call is rejected with. */
  readonly signal?: AbortSignal;
}

/** By the name of an option: reads what was given for it, or throws BAD_ARGUMENT. */
export type OptionReaders<Options> = {
  readonly [Name in keyof Options]-?: (given: unknown, name: string) => Options[Name];
};

/** The options of a call; null counts as left out. Throws RingletError BAD_ARGUMENT for what is none, or cannot have such a value. */
export function readOptions<Options extends object>(
  given: Options | null | undefined,
  readers: OptionReaders<Options>,
): Options {
  if (given === undefined || given === null) return NONE as Options;
  if (typeof given !== "object") {
    throw badArgument(`options must be an object, not ${typeName(given)}`);
  }
  const names = Object.keys(readers) as (string & keyof Options)[];
  const other = Object.keys(given).find((name) => !Object.hasOwn(readers, name));
  if (other !== undefined && given[other as keyof Options] !== undefined) {
    throw badArgument(`there is no option "${other}": use ${names.join(", ")}`);
  }
  const read: Partial<Options> = {};
  for (const name of names) {
    const value: unknown = given[name];
    if (value !== undefined && value !== null) read[name] = readers[name](value, name);
  }
  return read as Options;
}

const NONE = Object.freeze({});

/** A number, or text that is one. */
export function readNumber(given: unknown, name: string): number {
  const isText = typeof given === "string" && given.trim() !== "";
  const number = isText || typeof given === "bigint" ? Number(given) : given;
  if (typeof number === "number" && !Number.isNaN(number)) return number;
  const shown = typeof given === "string" ? JSON.stringify(given) : typeName(given);
  throw badArgument(`${name} must be a number, not ${typeof given === "number" ? "NaN" : shown}`);
}

export function readDatabase(given: unknown, name: string): number {
  const database = readNumber(given, name);
  if (Number.isInteger(database) && database >= 0 && database < DATABASES) return database;
  throw badArgument(`there is no database ${database}: there are 0 to ${DATABASES - 1}`);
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
  throw badArgument(`there is no consistency level ${shown}: use one of ${LEVELS.join(", ")}`);
}

export const READY_OPTIONS: OptionReaders<ReadyOptions> = { signal: readSignal };

export const EXECUTE_OPTIONS: OptionReaders<ExecuteOptions> = {
  consistency: readConsistency,
  database: readDatabase,
  signal: readSignal,
  timeoutMs: readNumber,
};

export const SET_OPTIONS: OptionReaders<SetOptions> = {
  ...EXECUTE_OPTIONS,
  expiresInMs: readNumber,
};
