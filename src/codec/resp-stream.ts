/** The RESP methods for clients and proxies: stream readers, and replies as text. */

import { REPLY_SCANNER } from "../base/layouts/codec.ts";
import type { CodecError } from "./codec-error.ts";
import type { CodecInstance } from "./instance.ts";
import { type ReplyModel, RespModel } from "./resp-build.ts";
import {
  type RawMessage,
  type RawRequest,
  rawReplies,
  rawRequests,
  type ScannerExports,
} from "./resp-ranges.ts";
import { parseReplies } from "./resp-reply.ts";
import type { RespRequestFace } from "./resp-request.ts";
import { TextModel, type TextReply } from "./resp-text.ts";
import type { RespValue } from "./resp-value.ts";
import {
  type Messages,
  type ReaderOptions,
  type ReaderState,
  type StreamFormat,
  StreamReader,
} from "./stream-reader.ts";
import { type Ending, WINDOW_BYTES, WINDOW_INCOMPLETE } from "./windows.ts";

/** The result of `parseTextReplies()`. */
export interface TextReplies extends Ending {
  readonly values: TextReply[];
}

/** Reads the commands of one connection. */
export interface RequestReader {
  /**
   * Returns the commands that `chunk` completes. See `parseRequests` for the option and the errors.
   * Commands that precede an error are returned with it, and later calls return the same error.
   *
   * There is one exception, because a client may pipeline a large command after `AUTH`. If the code
   * is RESP_UNAUTHENTICATED_COUNT or RESP_UNAUTHENTICATED_LENGTH and the returned commands have
   * authenticated the client, call `read` without the option to continue. The chunk may be empty.
   */
  read(
    chunk: Uint8Array,
    options?: { readonly unauthenticated?: boolean },
  ): ReaderState & { readonly commands: Uint8Array[][] };
}

/** Reads the replies of one connection. */
export interface ReplyReader<Value = RespValue> {
  /**
   * Returns the replies that `chunk` completes. See `parseReply` for the errors. Replies that
   * precede an error are returned with it, and later calls return the same error.
   */
  read(chunk: Uint8Array): Messages<Value>;
}

/** Reads the commands of one connection, with their bytes. See `RequestReader` for the errors. */
export interface RawRequestReader {
  read(
    chunk: Uint8Array,
    options?: { readonly unauthenticated?: boolean },
  ): ReaderState & { readonly messages: RawRequest[] };
}

/** Reads the replies of one connection as bytes. See `ReplyReader` for the errors. */
export interface RawReplyReader {
  read(chunk: Uint8Array): ReaderState & { readonly messages: RawMessage[] };
}

export interface RespStreamFace {
  /**
   * Creates a reader for a stream of commands, whose chunks may end at any byte. It returns the
   * same commands and errors as `parseRequests` does for the whole stream. The time is linear in
   * the size of a command. Only a partial line, of at most 64 KiB, is scanned again for each chunk.
   *
   * The reader copies a partial command, so the caller may reuse a chunk's buffer once it has
   * finished with the returned commands, which may be views of the chunk.
   *
   * Throws CodecError RESP_BAD_LIMIT for an invalid `maxMessageBytes`. `read` throws RESP_BAD_INPUT
   * if the chunk is not a Uint8Array.
   *
   * @example
   * const reader = codec.requestReader();
   * socket.on("data", (chunk) => {
   *   const { commands, error } = reader.read(chunk);
   * });
   */
  requestReader(options?: ReaderOptions): RequestReader;
  /** Like `requestReader`, for the replies and errors of `parseReplies`. */
  replyReader(options?: ReaderOptions): ReplyReader;
  /** Like `requestReader`, for the replies and errors of `parseTextReplies`. */
  textReplyReader(options?: ReaderOptions): ReplyReader<TextReply>;
  /**
   * Like `requestReader`, but also returns the bytes of each command, and their range in the stream.
   * Empty commands, such as blank lines, get no reply from a server, and are skipped.
   *
   * @example
   * for (const { bytes, command } of reader.read(chunk).messages) server.write(bytes);
   */
  rawRequestReader(options?: ReaderOptions): RawRequestReader;
  /**
   * Like `replyReader`, but returns the bytes of each reply and their range in the stream, in place
   * of its value. A push is a message of its own, and attributes belong to the reply after them.
   */
  rawReplyReader(options?: ReaderOptions): RawReplyReader;
  /**
   * Like `parseReplies`, but returns strings, numbers and arrays. A returned string can keep up to
   * 4 KiB of the neighbouring replies in memory. A string that is longer than the JavaScript engine
   * allows (just under 512 MiB in V8) makes the call throw.
   *
   * @example
   * codec.parseTextReplies(new TextEncoder().encode("+OK\r\n*1\r\n:7\r\n")).values; // ["OK", [7]]
   */
  parseTextReplies(bytes: Uint8Array, offset?: number): TextReplies;
}

type Instance = CodecInstance<ScannerExports>;

export function respStreamFace(instance: Instance, requests: RespRequestFace): RespStreamFace {
  const typed = new RespModel();
  const text = new TextModel();
  return {
    requestReader(options = {}) {
      const format = new RequestFormat(instance, requests);
      const reader = new StreamReader(format, options);
      return {
        read(chunk, access) {
          format.unauthenticated = access?.unauthenticated === true;
          const { values, status, wanted, error } = reader.read(chunk);
          return { commands: values, status, wanted, error };
        },
      };
    },
    replyReader: (options = {}) => new StreamReader(new ReplyFormat(instance, typed), options),
    textReplyReader: (options = {}) => new StreamReader(new ReplyFormat(instance, text), options),
    rawRequestReader(options = {}) {
      const format = new RequestFormat(instance, requests);
      const read = rawReader(format, options, (bytes, base) => {
        const parsed = format.parse(bytes);
        const complete = bytes.subarray(0, parsed.end);
        return { ...parsed, values: rawRequests(instance, complete, base, parsed.values) };
      });
      return {
        read(chunk, access) {
          format.unauthenticated = access?.unauthenticated === true;
          return read(chunk);
        },
      };
    },
    rawReplyReader: (options = {}) => ({
      read: rawReader(new ReplyFormat(instance, typed), options, (bytes, base) =>
        rawReplies(instance, bytes, base),
      ),
    }),
    parseTextReplies: (bytes, offset = 0) => parseReplies(instance, text, bytes, offset),
  };
}

/**
 * Returns the `read` function of a raw reader. It scans partial messages with `format`, and passes
 * complete messages to `parse`, with their offset in the stream.
 */
function rawReader<Message>(
  format: StreamFormat<unknown>,
  options: ReaderOptions,
  parse: (bytes: Uint8Array, base: number) => Messages<Message> & Ending,
): (chunk: Uint8Array) => ReaderState & { readonly messages: Message[] } {
  let base = 0;
  const raw: StreamFormat<Message> = {
    parse(bytes) {
      const parsed = parse(bytes, base);
      base += parsed.end;
      return parsed;
    },
    scan: (bytes) => format.scan(bytes),
    restart: () => format.restart(),
    isLifted: (error) => format.isLifted?.(error) === true,
  };
  const reader = new StreamReader(raw, options);
  return (chunk) => {
    const { values, status, wanted, error } = reader.read(chunk);
    return { messages: values, status, wanted, error };
  };
}

class RequestFormat implements StreamFormat<Uint8Array[]> {
  readonly #instance: Instance;
  readonly #requests: RespRequestFace;
  unauthenticated = false;
  /** The offset of the first incomplete argument, and the number of arguments from there on. */
  #at = 0;
  #left = 0;
  /** The scanner cannot advance before the command has this length. */
  #needed = 0;

  constructor(instance: Instance, requests: RespRequestFace) {
    this.#instance = instance;
    this.#requests = requests;
  }

  parse(bytes: Uint8Array): Messages<Uint8Array[]> & Ending {
    const { commands, consumed, status, wanted, error } = this.#requests.parseRequests(bytes, {
      unauthenticated: this.unauthenticated,
    });
    return { values: commands, end: consumed, status, wanted, error };
  }

  scan(bytes: Uint8Array): number {
    const { exports } = this.#instance;
    while (this.#needed <= bytes.length) {
      const window = bytes.subarray(this.#at, this.#needed + WINDOW_BYTES);
      const input = this.#instance.place(window);
      exports.requestResume(input, this.#left);
      const status = exports.parseRequest(input + window.length, 0, 0, this.unauthenticated);
      if (status !== WINDOW_INCOMPLETE) return 0;
      this.#needed = this.#at + window.length + exports.requestWanted.value;
      this.#at += exports.requestPos.value - input;
      this.#left = exports.requestLeft.value;
    }
    return this.#needed - bytes.length;
  }

  restart(): void {
    this.#at = 0;
    this.#left = 0;
    this.#needed = 0;
  }

  isLifted({ code }: CodecError): boolean {
    return !this.unauthenticated && code.startsWith("RESP_UNAUTHENTICATED_");
  }
}

class ReplyFormat<Value> implements StreamFormat<Value> {
  readonly #instance: Instance;
  readonly #model: ReplyModel<Value>;
  /** The scanner's state, which is saved here because all streams share the scratch memory. */
  readonly #state = new Uint8Array(REPLY_SCANNER.stateBytes);
  /** The offset at which the scanner continues. */
  #at = 0;

  constructor(instance: Instance, model: ReplyModel<Value>) {
    this.#instance = instance;
    this.#model = model;
  }

  parse(bytes: Uint8Array): Messages<Value> & Ending {
    return parseReplies(this.#instance, this.#model, bytes, 0);
  }

  scan(bytes: Uint8Array): number {
    const instance = this.#instance;
    const { exports } = instance;
    while (true) {
      // The scanner leaves at most 64 KiB of a line unread, so it advances in each full window.
      const window = bytes.subarray(this.#at, this.#at + WINDOW_BYTES);
      const isLast = this.#at + window.length === bytes.length;
      const state = instance.reserve(REPLY_SCANNER.stateBytes + window.length);
      const input = state + REPLY_SCANNER.stateBytes;
      instance.bytes.set(this.#state, state);
      instance.bytes.set(window, input);
      const status = exports.scanReply(input, input + window.length, state, 0, 0, 0);
      if (status !== WINDOW_INCOMPLETE) return 0;
      this.#state.set(instance.bytes.subarray(state, input));
      this.#at += exports.replyPos.value - input;
      if (isLast) return exports.replyWanted.value;
    }
  }

  restart(): void {
    this.#at = 0;
    this.#state.fill(0);
  }
}
