/**
 * The `ringlet/react` entry point: a hook for live queries. It imports only React, so a server can
 * load it without loading a database.
 */
import * as React from "react";
import type { RingletError } from "../base/errors.ts";
import type { As } from "../client/call-options.ts";
import type {
  LiveQuery,
  LiveResult,
  LiveSource,
  LocalLiveOptions,
} from "../client/live/live-api.ts";
import type { AnyFormat } from "../client/reply-format.ts";
import type { Words as Command, Completed, ReplyTo } from "../client/reply-types.ts";

export type { LiveQuery, LiveResult, LiveSource, LocalLiveOptions };

type Source = LiveSource | null | undefined;

/**
 * Runs a read command on a local database, an offline page or a replica, and renders the component again when
 * the reply changes. Stored strings are returned as text, unless `as` selects another format.
 *
 * The command and the options are compared by value, so they can be written inline. The status is
 * "loading" while `db` or `command` is null or undefined, on a server, and until the reply to the
 * current command has arrived. The errors of the command are returned in the result.
 *
 * @example
 * const { data: top = [] } = useRead(db, ["ZRANGE", "board", 0, 9, "REV"]);
 */
export function useRead<const C extends Command, F extends "text">(
  db: Source,
  command: Completed<C> | null | undefined,
  options?: LocalLiveOptions & Partial<As<F>>,
): LiveResult<ReplyTo<C, "text">>;
/** Reads a live query that returns stored strings as Uint8Array. */
export function useRead<const C extends Command, F extends "bytes">(
  db: Source,
  command: Completed<C> | null | undefined,
  options: LocalLiveOptions & As<F>,
): LiveResult<ReplyTo<C, "bytes">>;
/** Reads a live query whose reply JSON.stringify() preserves. */
export function useRead<const C extends Command, F extends "plain">(
  db: Source,
  command: Completed<C> | null | undefined,
  options: LocalLiveOptions & As<F>,
): LiveResult<ReplyTo<C, "plain">>;
// The overloads above have two type parameters, so that useRead<string[]>() selects this one.
/** Reads a live query whose reply has the type `T`, as for JSON. The type is not checked. */
export function useRead<T = unknown>(
  db: Source,
  command: Completed | null | undefined,
  options?: LocalLiveOptions & Partial<As<AnyFormat>>,
): LiveResult<T>;
export function useRead(
  db: Source,
  command: Command | null | undefined,
  options?: object,
): LiveResult<unknown> {
  // The package accepts any version of React as its peer, so npm has not checked the version.
  if (React.useSyncExternalStore === undefined) {
    throw new TypeError(
      `useRead() needs React 18 or newer, but this application has React ${React.version}: upgrade React, or subscribe to db.live() in an effect`,
    );
  }
  const identity = JSON.stringify([identityOf(command), identityOf(Object.entries(options ?? {}))]);
  // A query holds no resources until React subscribes, so a discarded render leaks nothing.
  const query = React.useMemo(() => queryOf(db, command, options), [db, identity]);
  return React.useSyncExternalStore(query.subscribe, query.getSnapshot, loading);
}

const LOADING: LiveResult<never> = { status: "loading", data: undefined, error: undefined };

const loading = () => LOADING;

function queryOf(
  db: Source,
  command: Command | null | undefined,
  options: object | undefined,
): LiveQuery<unknown> {
  if (db === undefined || db === null || command === undefined || command === null) {
    return constant(LOADING);
  }
  if (typeof db.live !== "function") {
    throw new TypeError(
      "useRead() needs a database from openLocal(), a page from openPage() or the replica of a client: await the promise, and pass undefined until it has resolved",
    );
  }
  try {
    return db.live(command, options);
  } catch (error) {
    return constant({ status: "error", data: undefined, error: error as RingletError });
  }
}

const constant = (result: LiveResult<never>): LiveQuery<never> => ({
  subscribe: () => () => {},
  getSnapshot: () => result,
});

/** Returns a JSON value that differs whenever two arguments would be sent differently. */
function identityOf(value: unknown): unknown {
  if (Array.isArray(value)) return value.map(identityOf);
  if (ArrayBuffer.isView(value)) {
    return { bytes: new Uint8Array(value.buffer, value.byteOffset, value.byteLength).join() };
  }
  if (/ArrayBuffer\]$/.test(Object.prototype.toString.call(value))) {
    return identityOf(new Uint8Array(value as ArrayBuffer));
  }
  // Other objects are invalid, and all give the same error.
  return typeof value === "object" ? value && {} : `${typeof value} ${String(value)}`;
}
