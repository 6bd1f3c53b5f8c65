// Describes what a blocking command waits for.

/** The data types that a command can block on. */
export type AwaitedType = "list" | "zset" | "stream";

/** The request of a blocking command that found no data. */
export interface WaitRequest {
  readonly type: AwaitedType;
  /** The indexes of the arguments that are awaited keys. */
  readonly keys: readonly number[];
  /** The timeout in ms. 0 waits forever. */
  readonly timeoutMs: number;
  /** True if the command must also run again when a key is deleted. */
  readonly mindsRemoval?: boolean;
  /** The consumer group of XREADGROUP. */
  readonly group?: string;
  /** The minimum idle time of XREADGROUP … CLAIM. */
  readonly minIdleMs?: number | undefined;
  /** The arguments for retries, if they differ from the original ones. */
  readonly args?: readonly Uint8Array[];
  /**
   * True if the command returns a single element. Where it may not block, it then replies with a
   * null bulk string instead of a null array.
   */
  readonly isOfOne?: boolean;
}
