/**
 * Helpers for the reference parsers: bytes as text, and signals for incomplete or invalid input.
 */

/** Thrown if the input ends before the message does. `needed` is the minimum input length. */
export class Incomplete {
  readonly needed: number;

  constructor(needed: number) {
    this.needed = needed;
  }
}

/** Decodes one character per byte, because the reference parsers work on text. */
export function latin1(bytes: Uint8Array): string {
  return Buffer.from(bytes.buffer, bytes.byteOffset, bytes.length).toString("latin1");
}

/** The result of running a reference parser on a stream of messages. */
export interface SlowStream<Message> {
  readonly messages: Message[];
  /** The end offset of each message. */
  readonly ends: number[];
  /** The end offset of the last message. */
  readonly consumed: number;
  /** "complete", "incomplete", or an error code. */
  readonly status: string;
  /** The minimum number of missing bytes if the status is "incomplete", and otherwise 0. */
  readonly wanted: number;
}

/**
 * Calls `read` for each message in turn. `read` returns the message and its end, or throws
 * Incomplete or an error code.
 */
export function readAll<Message>(
  length: number,
  read: (at: number) => readonly [message: Message, end: number],
  most = Number.POSITIVE_INFINITY,
): SlowStream<Message> {
  const messages: Message[] = [];
  const ends: number[] = [];
  let consumed = 0;
  try {
    while (consumed < length && messages.length < most) {
      const [message, end] = read(consumed);
      messages.push(message);
      ends.push(end);
      consumed = end;
    }
  } catch (reason) {
    if (reason instanceof Incomplete) {
      return { messages, ends, consumed, status: "incomplete", wanted: reason.needed - length };
    }
    if (typeof reason === "string") return { messages, ends, consumed, status: reason, wanted: 0 };
    throw reason;
  }
  return { messages, ends, consumed, status: "complete", wanted: 0 };
}
