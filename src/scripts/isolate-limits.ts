/**
 * The limits of scripts on a node that shares a small isolate with other nodes, as Durable Objects
 * do. The interpreter starts small, and a long script is aborted instead of suspended.
 */
export interface IsolateLimits {
  /** Returns the size to which the interpreter's linear memory may grow now, in bytes. */
  interpreterBudget(): number;
  /** Called after the interpreter has been created or has grown. */
  resized(): void;
  readonly cache: CacheLimits;
  /** The maximum total size of the libraries, if it is lower than on other nodes. */
  readonly libraryBytes: number | undefined;
}

/** The maximum number and total size of the cached scripts. */
export interface CacheLimits {
  readonly scripts: number;
  readonly bytes: number;
}
