/**
 * Encodes the commands of an in-process connection into one reused buffer, because allocating a
 * typed array takes longer than running a GET. The bytes are the same as those of writeRequest().
 */
import { Views } from "../base/views.ts";
import { joined } from "../codec/concat.ts";
import { ARRAY, BULK, endLine, headLength, writeHead } from "../codec/resp-lengths.ts";
import type { CommandArgument } from "./pipelined-client.ts";

/** The size is below SURE_BYTES, so a command that fits is within the limits of every node. */
const BUFFER_BYTES = 64 * 1024;
/** An argument must end before this offset, which leaves space for the next header. */
const LAST_END = BUFFER_BYTES - 32;
/** From this length on, TextEncoder is faster than a loop. */
const LONG_TEXT = 48;
/** Views that start below this offset are cached. */
const CACHED_TAILS = 256;
const REFUSED = -1;

const ENCODER = new TextEncoder();
const LONE_SURROGATE = /\p{Surrogate}/u;

export class RequestBuffer {
  readonly #bytes = new Uint8Array(BUFFER_BYTES);
  readonly #heads = new Views(this.#bytes);
  readonly #tails: (Uint8Array | undefined)[] = new Array(CACHED_TAILS).fill(undefined);
  readonly #memory = this.#bytes.buffer;
  readonly #contains = (request: Uint8Array) => request.buffer === this.#memory;
  #end = 0;
  /** The number of requests in the buffer, including those that their caller has abandoned. */
  #count = 0;

  /**
   * Appends a command, and returns a view that is valid until clear(). Returns undefined if the
   * command does not fit, or has an argument that is invalid or of a rare type.
   */
  write(command: readonly CommandArgument[]): Uint8Array | undefined {
    const start = this.#end;
    if (start >= LAST_END) return undefined;
    // A getter in the command could make another call, which must find the buffer full.
    this.#end = BUFFER_BYTES;
    const end = this.#writeCommand(start, command);
    this.#end = end === REFUSED ? start : end;
    if (end === REFUSED) return undefined;
    this.#count++;
    return start === 0 ? this.#heads.first(end) : this.#bytes.subarray(start, end);
  }

  /** Concatenates requests, without a copy if they are exactly those in the buffer. */
  join(requests: readonly Uint8Array[]): Uint8Array {
    const isAll = requests.length === this.#count && requests.every(this.#contains);
    return isAll ? this.#heads.first(this.#end) : joined(requests);
  }

  clear(): void {
    this.#end = 0;
    this.#count = 0;
  }

  #writeCommand(start: number, command: readonly CommandArgument[]): number {
    try {
      const count = command.length;
      let at = writeHead(this.#bytes, start, ARRAY, count);
      for (let i = 0; i < count && at !== REFUSED; i++) at = this.#writeArgument(at, command[i]);
      return at;
    } catch {
      // writeRequest() reports what is wrong with the argument.
      return REFUSED;
    }
  }

  #writeArgument(at: number, argument: unknown): number {
    if (typeof argument === "string") return this.#writeText(at, argument);
    if (typeof argument === "number") return this.#writeText(at, String(argument));
    if (!(argument instanceof Uint8Array)) return REFUSED;
    const { length } = argument;
    // An array whose buffer is detached looks empty.
    if (length === 0 || at + length > LAST_END) return REFUSED;
    const start = writeHead(this.#bytes, at, BULK, length);
    this.#bytes.set(argument, start);
    return endLine(this.#bytes, start + length);
  }

  #writeText(at: number, text: string): number {
    const bytes = this.#bytes;
    const { length } = text;
    if (at + length > LAST_END) return REFUSED;
    const start = writeHead(bytes, at, BULK, length);
    if (length < LONG_TEXT) {
      let allBits = 0;
      for (let i = 0; i < length; i++) {
        const code = text.charCodeAt(i);
        bytes[start + i] = code;
        allBits |= code;
      }
      if (allBits < 0x80) return endLine(bytes, start + length);
    }
    const { read, written } = ENCODER.encodeInto(text, this.#tail(start));
    if (read !== length || at + written > LAST_END) return REFUSED;
    if (written === length) return endLine(bytes, start + length);
    if (LONE_SURROGATE.test(text)) return REFUSED;
    // The header was written for ASCII text, and may need another digit.
    bytes.copyWithin(at + headLength(written), start, start + written);
    return endLine(bytes, writeHead(bytes, at, BULK, written) + written);
  }

  #tail(start: number): Uint8Array {
    if (start >= CACHED_TAILS) return this.#bytes.subarray(start);
    this.#tails[start] ??= this.#bytes.subarray(start);
    return this.#tails[start];
  }
}
