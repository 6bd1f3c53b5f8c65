/** Options and events of NodeClient.changes(), which streams changes to keys. */
import { typeName } from "../base/type-name.ts";
import { copyArguments } from "../codec/request-writer.ts";
import { type OptionReaders, readDatabase, readOptions, readSignal } from "./call-options.ts";
import { badArgument, notSent } from "./not-sent.ts";
import type { CommandArgument } from "./pipelined-client.ts";

/** The topic (first element) of the RESP3 pushes that carry changes. */
export const CHANGES_TOPIC = "ringlet:changes";

/** Selects the keys to watch, by prefix, by name, or both. */
export interface ChangesOptions {
  /** One or more key prefixes. The empty string matches every key in the database. */
  readonly prefix?: CommandArgument | readonly CommandArgument[] | undefined;
  /** Exact key names. */
  readonly keys?: readonly CommandArgument[] | undefined;
  /** The database number. Defaults to the client's database, or 0. */
  readonly database?: number | undefined;
  /**
   * Resumes after this position. If the node no longer has the changes that follow the position,
   * the first event is a "resync".
   */
  readonly from?: string | undefined;
  /** Whether to include the values of strings. Default: false. */
  readonly values?: boolean | undefined;
  /** Ends the iteration when aborted. */
  readonly signal?: AbortSignal | undefined;
}

/** A validated copy of ChangesOptions. */
export interface FollowedChanges extends ChangesOptions {
  readonly prefix?: readonly CommandArgument[];
}

/** Validates the options. Throws RingletError BAD_ARGUMENT if they are invalid. */
export function readChangesOptions(options: ChangesOptions): FollowedChanges {
  const read = readOptions<FollowedChanges>(options as FollowedChanges, READERS);
  const { prefix = [], keys = [] } = read;
  if (prefix.length + keys.length === 0) {
    throw badArgument("the prefix or keys option is required");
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

/** A change to a key. Pass `position` as the `from` option to resume after this change. */
export type Change =
  /**
   * The key was written. `value` is present if the `values` option is set and the key holds a
   * string of at most 64 KiB. Read longer strings and other types with GET, HGETALL and so on.
   */
  | {
      readonly kind: "set";
      readonly key: Uint8Array;
      readonly value?: Uint8Array;
      readonly position: string;
    }
  /** The key was deleted or evicted ("deleted"), or its time to live ran out ("expired"). */
  | {
      readonly kind: "deleted" | "expired";
      readonly key: Uint8Array;
      readonly position: string;
    }
  /** The database was flushed. Read the keys again to find out which still exist. */
  | { readonly kind: "flushed"; readonly position: string }
  /**
   * Changes may have been missed, so read the keys that you need now. All later changes are
   * delivered. This is the first event if `from` is omitted. It also occurs whenever the node no
   * longer has the changes since the last position.
   */
  | { readonly kind: "resync"; readonly position: string };
