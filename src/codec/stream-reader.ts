/** Reads messages from a stream whose chunks may end at any byte, in linear time. */
import { CodecError } from "./codec-error.ts";
import { concat } from "./concat.ts";
import type { Ending } from "./windows.ts";

/** The default and the highest value of `maxMessageBytes`, as in Redis's query buffer limit. */
const MAX_MESSAGE_BYTES = 1024 ** 3;

export interface ReaderOptions {
  /**
   * The maximum size of one encoded command or reply, which limits the bytes that a reader buffers.
   * The default and the highest value is 1 GiB. A longer message yields the error
   * RESP_LONG_MESSAGE, as soon as a declared length exceeds the limit.
   */
  readonly maxMessageBytes?: number;
}

/** The state of a stream after a chunk. After an error, close the connection. */
export type ReaderState = Omit<Ending, "end">;

/** The messages that a chunk has completed, and the state of the stream after them. */
export interface Messages<Message> extends ReaderState {
  readonly values: Message[];
}

/** The protocol of one stream. */
export interface StreamFormat<Message> {
  /** Parses all complete messages. */
  parse(bytes: Uint8Array): Messages<Message> & Ending;
  /**
   * Continues to scan the message at the start of `bytes`, which have grown since the last call.
   * Returns the minimum number of missing bytes, or 0 if the message is complete or invalid.
   */
  scan(bytes: Uint8Array): number;
  /** Makes scan() start on a new message. */
  restart(): void;
  /** Returns true if the bytes that caused `error` may be valid by now. */
  isLifted?(error: CodecError): boolean;
}

const GROWTH = 4;
const EMPTY = /* @__PURE__ */ new Uint8Array(0);

/**
 * Buffers a partial message, and parses it once the scanner has found its end. All messages and
 * protocol errors come from `parse`, so they do not depend on where the chunks end.
 */
export class StreamReader<Message> {
  readonly #format: StreamFormat<Message>;
  readonly #maxBytes: number;
  /** Starts with the partial message. It is never reused, because messages are views of it. */
  #buffer = EMPTY;
  #length = 0;
  /** The partial message has at least this many bytes, according to the lengths it declares. */
  #declared = 0;
  #error: CodecError | null = null;

  constructor(format: StreamFormat<Message>, { maxMessageBytes }: ReaderOptions) {
    const limit = maxMessageBytes ?? MAX_MESSAGE_BYTES;
    if (!Number.isInteger(limit) || limit < 1 || limit > MAX_MESSAGE_BYTES) {
      throw new CodecError(
        "RESP_BAD_LIMIT",
        `maxMessageBytes must be a whole number from 1 to ${MAX_MESSAGE_BYTES}, not ${limit}`,
      );
    }
    this.#format = format;
    this.#maxBytes = limit;
  }

  read(chunk: Uint8Array): Messages<Message> {
    if (!ArrayBuffer.isView(chunk) || chunk.BYTES_PER_ELEMENT !== 1) {
      throw new CodecError(
        "RESP_BAD_INPUT",
        "a chunk must be a Uint8Array, so nothing was read: encode a string, or wrap an ArrayBuffer",
      );
    }
    if (this.#error !== null) return this.#readAfterError(chunk, this.#error);
    if (this.#length > 0 || chunk.length > this.#maxBytes) return this.#readParts(chunk);
    const parsed = this.#format.parse(chunk);
    if (parsed.end < chunk.length) this.#append(chunk.subarray(parsed.end));
    return this.#result(parsed.values, parsed);
  }

  #readAfterError(chunk: Uint8Array, error: CodecError): Messages<Message> {
    const unread = this.#take();
    if (unread.length === 0 || !this.#format.isLifted?.(error)) {
      return { values: [], status: "error", wanted: 0, error };
    }
    this.#error = null;
    return this.#readParts(concat([unread, chunk]));
  }

  /** Reads a chunk in parts, so that the parser never sees a whole message above the limit. */
  #readParts(chunk: Uint8Array): Messages<Message> {
    let values: Message[] = [];
    let at = 0;
    while (true) {
      const end = Math.min(chunk.length, at + this.#maxBytes - this.#length);
      const part = this.#readPart(end - at === chunk.length ? chunk : chunk.subarray(at, end));
      at = end;
      if (values.length === 0) values = part.values;
      else for (const value of part.values) values.push(value);
      const result = this.#result(values, part);
      // The next call drops these bytes, unless the error has been lifted.
      if (result.error !== null) this.#append(chunk.subarray(at));
      if (result.error !== null || at === chunk.length) return result;
    }
  }

  /** Checks the partial message against the limit, and records an error. */
  #result(values: Message[], state: ReaderState): Messages<Message> {
    const { status, wanted } = state;
    const isTooLong = this.#length + wanted > this.#maxBytes;
    const error = isTooLong ? tooLong(this.#maxBytes) : state.error;
    if (error === null) return { values, status, wanted, error };
    this.#error = error;
    return { values, status: "error", wanted: 0, error };
  }

  #readPart(part: Uint8Array): Messages<Message> {
    let bytes = part;
    if (this.#length > 0) {
      this.#append(part);
      const wanted = this.#format.scan(this.#buffer.subarray(0, this.#length));
      this.#declared = this.#length + wanted;
      if (wanted > 0) return { values: [], status: "incomplete", wanted, error: null };
      bytes = this.#take();
    }
    const parsed = this.#format.parse(bytes);
    if (parsed.end < bytes.length) this.#append(bytes.subarray(parsed.end));
    return parsed;
  }

  #append(bytes: Uint8Array): void {
    const length = this.#length + bytes.length;
    if (length > this.#buffer.length) {
      const grown = new Uint8Array(this.#capacityFor(length, bytes.length));
      if (this.#length > 0) grown.set(this.#buffer.subarray(0, this.#length));
      this.#buffer = grown;
    }
    this.#buffer.set(bytes, this.#length);
    this.#length = length;
  }

  /**
   * Returns the next size of the buffer, which at least doubles. For a large value, it grows in
   * steps that end at the declared size plus one chunk. It stays within GROWTH times the bytes
   * received, so a peer cannot reserve memory by only declaring a length.
   */
  #capacityFor(length: number, chunkBytes: number): number {
    let step = this.#declared + chunkBytes;
    while (step > GROWTH * length) step = Math.ceil(step / GROWTH);
    return Math.max(length, Math.min(Math.max(step, 2 * this.#buffer.length), this.#maxBytes));
  }

  /** Returns the buffered bytes, and empties the reader. */
  #take(): Uint8Array {
    const bytes = this.#buffer.subarray(0, this.#length);
    this.#buffer = EMPTY;
    this.#length = 0;
    this.#declared = 0;
    this.#format.restart();
    return bytes;
  }
}

function tooLong(maxBytes: number): CodecError {
  return new CodecError(
    "RESP_LONG_MESSAGE",
    `a message is longer than maxMessageBytes (${maxBytes}); the connection cannot be read any further`,
  );
}
