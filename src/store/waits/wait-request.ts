/** Types of values that a command can wait for. */
export type AwaitedType = "list" | "zset" | "stream";

/** What a command waits for that has found nothing. */
export interface WaitRequest {
  readonly type: AwaitedType;
  /** Which of the arguments are the keys. */
  readonly keys: readonly number[];
  /** 0: for ever. */
  readonly timeoutMs: number;
  /** Whether it must run again, too, when a key is gone. */
  readonly mindsRemoval?: boolean;
  /** The group of a stream in which it reads. */
  readonly group?: string;
  /** The arguments with which it runs again, if not with the same. */
  readonly args?: readonly Uint8Array[];
  /** Whether it replies one element, and so a null that is no array where nobody may wait. */
  readonly isOfOne?: boolean;
}
