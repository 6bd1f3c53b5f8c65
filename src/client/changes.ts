/** What NodeClient.changes() tells of keys as they change. */
import { typeName } from "../base/type-name.ts";
import { copyArguments } from "../codec/request-writer.ts";
import { type OptionReaders, readDatabase, readOptions, readSignal } from "./call-options.ts";
import { badArgument, notSent } from "./not-sent.ts";
import type { CommandArgument } from "./pipelined-client.ts";

/** The first item of the pushes that tell it. */
export const CHANGES_TOPIC = "ringlet:changes";

/** Which keys are followed: one prefix or several, keys by name, or both. */
export interface ChangesOptions {
  /** "" is every key of the database. */
  readonly prefix?: CommandArgument | readonly CommandArgument[];
  readonly keys?: readonly CommandArgument[];
  /** 0 to 15; 0 by default. */
  readonly database?: number;
  /** Goes on behind this position, where the node still knows what came after it; else the first thing told is a "resync". */
  readonly from?: string;
  /** Whether the values of strings come along; they do not by default. */
  readonly values?: boolean;
  /** Ends the iteration. */
  readonly signal?: AbortSignal;
}

/** What is followed, as it was when it was asked for. */
export interface FollowedChanges extends ChangesOptions {
  readonly prefix?: readonly CommandArgument[];
}

/** Throws RingletError BAD_ARGUMENT for options that cannot be. */
export function readChangesOptions(options: ChangesOptions): FollowedChanges {
  const read = readOptions<FollowedChanges>(options as FollowedChanges, READERS);
  const { prefix = [], keys = [] } = read;
  if (prefix.length + keys.length === 0) {
    throw badArgument("give a prefix or keys to follow");
  }
  return read;
}

function readNames(given: unknown): CommandArgument[] {
  try {
    return copyArguments(Array.isArray(given) ? given : [given]);
  } catch (error) {
    throw notSent(error);
  }
}

const READERS: OptionReaders<FollowedChanges> = {
  prefix: readNames,
  keys: readNames,
  database: readDatabase,
  from: (given, name) => {
    if (typeof given === "string") return given;
    throw badArgument(`${name} must be the position of a change, not ${typeName(given)}`);
  },
  values: (given, name) => {
    if (typeof given === "boolean") return given;
    throw badArgument(`${name} must be true or false, not ${typeName(given)}`);
  },
  signal: readSignal,
};

/** Something that has happened to a key; `position` is where to go on from behind it. */
export type Change =
  /**
   * Written. `value`: with `values`, that of a string up to 64 KiB; a longer one, and what is no string, has to be read (GET, HGETALL).
   */
  | {
      readonly kind: "set";
      readonly key: Uint8Array;
      readonly value?: Uint8Array;
      readonly position: string;
    }
  /** Gone: removed or evicted, or its time was over. */
  | {
      readonly kind: "deleted" | "expired";
      readonly key: Uint8Array;
      readonly position: string;
    }
  /** The database was emptied: what is still there has to be read anew. */
  | { readonly kind: "flushed"; readonly position: string }
  /**
   * Changes may have been missed: what is needed of the keys has to be read now, and all that changes from here on is told. It comes first
   * where there is no `from`, and whenever the node no longer knows what has changed since the last position.
   */
  | { readonly kind: "resync"; readonly position: string };
