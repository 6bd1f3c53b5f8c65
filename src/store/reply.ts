/**
 * Writes a command's reply independently of its RESP2 or RESP3 encoding. A command writes exactly
 * one reply, in order. An aggregate is a header followed by that many replies, or pairs for a map.
 */
export interface Reply {
  readonly protocol: 2 | 3;
  /** Writes bytes that are already encoded in this protocol. */
  raw(bytes: Uint8Array): void;
  /** Writes a simple string. `text` must be ASCII without CR or LF. */
  simple(text: string): void;
  /** Writes "OK". */
  ok(): void;
  /**
   * Writes an error. `text` starts with its code ("ERR …", "WRONGTYPE …"). CR and LF are replaced
   * with spaces.
   */
  error(text: string): void;
  integer(value: number | bigint): void;
  /** Writes a bulk string, encoding a string as UTF-8. The bytes are copied before this returns. */
  bulk(value: Uint8Array | string): void;
  /** Writes a bulk string from text with one character per byte. */
  latin1(text: string): void;
  /** Writes null, which is a null bulk string in RESP2. */
  null(): void;
  /** Writes null, which is a null array in RESP2. */
  nullArray(): void;
  /** Starts an array of `length` replies. */
  array(length: number): void;
  /** Starts a map of `pairs` × 2 replies, which is a flat array in RESP2. */
  map(pairs: number): void;
  /** Starts an array of `count` pairs, each begun with pair(). In RESP2, the array is flat. */
  pairs(count: number): void;
  /** Starts a pair of replies. Writes nothing in RESP2. */
  pair(): void;
  /** Starts a set of `length` replies, which is an array in RESP2. */
  set(length: number): void;
  /** Writes a double, which is a bulk string in RESP2. */
  double(value: number): void;
  /** Writes a boolean, which is 1 or 0 in RESP2. */
  boolean(value: boolean): void;
  /** Writes text with its format ("txt", "mkd"), which is a bulk string in RESP2. */
  verbatim(format: string, text: string): void;
  /** Writes a big number, which is a bulk string in RESP2. */
  bigNumber(value: bigint): void;
}

/** The maximum size of a reply if client-output-buffer-limit sets no limit. */
export const MAX_REPLY_BYTES = 1024 * 1024 * 1024;

/** Returns the error that replaces a reply that is too long. */
export function replyTooLong({ limitBytes }: { readonly limitBytes: number }): string {
  return `ERR the command was run, but its reply is longer than ${limitBytes} bytes (client-output-buffer-limit) and was dropped: ask for less at a time`;
}
