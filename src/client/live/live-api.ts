/** The public interface of live queries. */
import type { RingletError } from "../../base/errors.ts";
import type { As } from "../call-options.ts";
import type { AnyFormat } from "../reply-format.ts";
import type { Words as Command, Completed, ReplyTo } from "../reply-types.ts";

/** The state of a live query. `data` is the reply, which is null for a key that does not exist. */
export type LiveResult<T> =
  | { readonly status: "loading"; readonly data: undefined; readonly error: undefined }
  | { readonly status: "ready"; readonly data: T; readonly error: undefined }
  | { readonly status: "error"; readonly data: undefined; readonly error: RingletError };

/**
 * A read command whose result follows the data. It is a Svelte store, and fits React's
 * useSyncExternalStore(). Both functions work unbound. It needs no cleanup apart from unsubscribing.
 */
export interface LiveQuery<T> {
  /**
   * Calls `listener` at once with the current result, and again whenever the result changes. Returns
   * a function that unsubscribes.
   */
  readonly subscribe: (listener: (result: LiveResult<T>) => void) => () => void;
  /**
   * Returns the current result, which is the same object until the reply or the error changes. The
   * query of a local database runs only while it has a subscriber.
   */
  readonly getSnapshot: () => LiveResult<T>;
}

/** A local database, an offline page or a replica. `Options` are its options apart from `as`. */
export interface LiveSource<Options = unknown> {
  /**
   * Creates a live query: a read command that runs again when one of its keys changes. Stored
   * strings are returned as text, unless `as` selects another format.
   *
   * Throws RingletError BAD_ARGUMENT if the command writes or blocks. Errors that depend on the data,
   * such as WRONGTYPE, are reported in the result.
   *
   * @example
   * const unsubscribe = db.live(["LRANGE", "todos", 0, -1]).subscribe(({ data }) => render(data));
   */
  live<const C extends Command, F extends "text">(
    command: Completed<C>,
    options?: Options & Partial<As<F>>,
  ): LiveQuery<ReplyTo<C, "text">>;
  /** Creates a live query that returns stored strings as Uint8Array. */
  live<const C extends Command, F extends "bytes">(
    command: Completed<C>,
    options: Options & As<F>,
  ): LiveQuery<ReplyTo<C, "bytes">>;
  /** Creates a live query whose reply JSON.stringify() preserves. */
  live<const C extends Command, F extends "plain">(
    command: Completed<C>,
    options: Options & As<F>,
  ): LiveQuery<ReplyTo<C, "plain">>;
  // The overloads above have two type parameters, so that live<string[]>() selects this one.
  /** Creates a live query whose reply has the type `T`, as for JSON. The type is not checked. */
  live<T = unknown>(command: Completed, options?: Options & Partial<As<AnyFormat>>): LiveQuery<T>;
}

/** The options of a live query on a local database, apart from `as`. */
export interface LocalLiveOptions {
  /** The database number. Default: 0. */
  readonly database?: number;
}
