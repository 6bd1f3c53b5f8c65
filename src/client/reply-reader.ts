/**
 * Parses replies incrementally. A large aggregate arrives in many chunks. Each element is parsed
 * and converted once, as it arrives, so the work does not pile up at the last chunk.
 *
 * A reply that cannot be represented is skipped and becomes the error BAD_REPLY, so that the other
 * commands on the connection still get their replies.
 */
import type { ClientCodec } from "../codec/client-codec.ts";
import { ReplyCounter } from "../codec/reply-counter.ts";
import type { RespReplies } from "../codec/resp-reply.ts";
import type { RespValue } from "../codec/resp-value.ts";

export type Aggregate = "array" | "set" | "map";

/** Converts replies to another representation. */
export interface ReplyMaker<Made> {
  /** Converts a complete value. Must copy any bytes that it retains. */
  whole(value: RespValue): Made;
  /** Starts an aggregate of `length` elements. Each map entry counts as two elements. */
  begin(type: Aggregate, length: number): Elements<Made>;
  /** Starts a long string that is still arriving. Without it, whole() gets the complete string. */
  beginString?(length: number): StringParts<Made>;
}

export interface StringParts<Made> {
  /** Must copy any bytes that it retains. */
  add(bytes: Uint8Array): void;
  end(): Made;
}

export interface Elements<Made> {
  add(element: Made): void;
  /** Returns the aggregate after all elements have been added. */
  end(): Made;
}

/** A large reply that a ReplyMaker has already converted. */
export class MadeReply {
  readonly type = "made";
  readonly reply: unknown;

  constructor(reply: unknown) {
    this.reply = reply;
  }
}

/**
 * An incomplete aggregate is parsed incrementally if it has at least MANY elements, or if more than
 * LONG_BYTES of it have arrived.
 */
const MANY = 1000;
const LONG_BYTES = 32 * 1024;
/** An incomplete string of this length goes to ReplyMaker.beginString(). */
const LONG_STRING_BYTES = 256 * 1024;

/** Replies are visited recursively, so their depth is limited. The codec reads the last 32 levels. */
const MAX_DEPTH = 1000;
const MAX_OPEN = MAX_DEPTH - 32;

/** The codec's errors after which the end of the reply can still be found. */
const SKIPPED: Readonly<Record<string, string>> = {
  RESP_TOO_DEEP: `more than ${MAX_DEPTH} levels of nesting`,
  RESP_TOO_MANY: "more than 16777216 elements",
  RESP_LONG_BULK: "a string of more than 512 MiB",
  RESP_BAD_BIG_NUMBER: "an invalid number",
  RESP_LONG_LINE: "an invalid number",
};

/** A reply that is being skipped. It ends when `counter` has reached `count` values. */
interface Skipped {
  readonly counter: ReplyCounter;
  readonly count: number;
  readonly error: RespValue;
}

/** An aggregate whose elements are still arriving. */
interface Open {
  readonly elements: Elements<unknown>;
  left: number;
}

type Begun = Aggregate | "string";
const TYPES: Readonly<Record<number, Begun>> = { 42: "array", 126: "set", 37: "map", 36: "string" };

/** Parses replies that have arrived completely. */
export function wholeReplies(codec: Pick<ClientCodec, "parseReplies">, bytes: Uint8Array) {
  return new ReplyReader(codec).read(bytes).values as RespValue[];
}

export class ReplyReader {
  readonly #codec: Pick<ClientCodec, "parseReplies">;
  /** The stack of incomplete aggregates, outermost first. */
  readonly #open: Open[] = [];
  #maker: ReplyMaker<unknown> = RESP_VALUES;
  #skipped: Skipped | undefined;
  /** The long string that is arriving, and the number of its missing bytes. */
  #string: { readonly parts: StringParts<unknown>; left: number } | undefined;

  constructor(codec: Pick<ClientCodec, "parseReplies">) {
    this.#codec = codec;
  }

  /** True if a part of a large reply has been consumed. */
  get isInReply(): boolean {
    return this.#open.length !== 0 || (this.#skipped ?? this.#string) !== undefined;
  }

  /** Consumes the leading bytes that belong to a long string, and returns their number. */
  continueString(bytes: Uint8Array): number {
    const string = this.#string;
    if (string === undefined) return 0;
    const part = bytes.subarray(0, string.left);
    string.parts.add(part);
    string.left -= part.length;
    return part.length;
  }

  /**
   * Like the codec's parseReplies(), but also consumes the received part of a large reply.
   * `makerOf` returns the converter for the reply that follows `ahead` other replies, not counting
   * pushes. If it returns undefined, the result is a RespValue.
   */
  read(
    bytes: Uint8Array,
    makerOf: (ahead: number) => ReplyMaker<unknown> | undefined = () => undefined,
  ): Omit<RespReplies, "values"> & { readonly values: readonly (RespValue | MadeReply)[] } {
    const values: (RespValue | MadeReply)[] = [];
    for (let start = 0; ;) {
      if (this.#skipped !== undefined) {
        const { counter, count, error } = this.#skipped;
        start = counter.advance(bytes, start, count);
        if (counter.count < count) {
          return { values, end: start, status: "incomplete", wanted: 1, error: null };
        }
        values.push(error);
        this.#skipped = undefined;
      }
      if (this.#string !== undefined) {
        start += this.continueString(bytes.subarray(start));
        if (bytes.length < start + CRLF_BYTES) {
          return { values, end: start, status: "incomplete", wanted: 1, error: null };
        }
        start += CRLF_BYTES;
        this.#add(this.#string.parts.end(), values);
        this.#string = undefined;
      }
      const read = this.#codec.parseReplies(start === 0 ? bytes : bytes.subarray(start));
      this.#take(read.values, values);
      const end = start + read.end;
      const isDeep = read.error?.code === "RESP_TOO_DEEP";
      const mayBegin = (isDeep || read.status === "incomplete") && this.#open.length < MAX_OPEN;
      const begun = mayBegin ? begin(bytes, end, isDeep) : undefined;
      if (begun === undefined) {
        const reason = read.error === null ? undefined : SKIPPED[read.error.code];
        // A push has no caller that could receive the error.
        if (reason === undefined || bytes[end] === PUSH) return { ...read, values, end };
        this.#skip(reason);
        start = end;
        continue;
      }
      if (this.#open.length === 0) {
        const ahead = values.filter(({ type }) => type !== "push").length;
        this.#maker = makerOf(ahead) ?? RESP_VALUES;
      }
      const { type, length } = begun;
      if (type !== "string") {
        this.#open.push({ elements: this.#maker.begin(type, length), left: length });
      } else {
        const parts = this.#maker.beginString?.(length);
        if (parts === undefined) return { ...read, values, end };
        this.#string = { parts, left: length };
      }
      start = begun.end;
    }
  }

  /** Starts to skip the next value, and the remaining elements of the open aggregates. */
  #skip(reason: string): void {
    const count = this.#open.splice(0).reduce((sum, { left }) => sum + left - 1, 1);
    const text = `BAD_REPLY the command was run, but its reply cannot be returned: it has ${reason}`;
    this.#skipped = { counter: new ReplyCounter(), count, error: { type: "error", text } };
  }

  /** Adds parsed values to the open aggregates. Any values that follow them go to `values`. */
  #take(read: readonly RespValue[], values: (RespValue | MadeReply)[]): void {
    for (const value of read) {
      if (this.#open.length === 0) values.push(value);
      else this.#add(this.#maker.whole(value), values);
    }
  }

  #add(element: unknown, values: (RespValue | MadeReply)[]): void {
    let made = element;
    for (let open = this.#open.at(-1); open !== undefined; open = this.#open.at(-1)) {
      open.elements.add(made);
      if (--open.left !== 0) return;
      made = open.elements.end();
      this.#open.pop();
    }
    values.push(this.#maker === RESP_VALUES ? (made as RespValue) : new MadeReply(made));
  }
}

/**
 * Parses the header of a long string, or of a large or deep aggregate, at `start`. Returns undefined
 * if there is no such value, or if its header line is incomplete.
 */
function begin(
  bytes: Uint8Array,
  start: number,
  isDeep: boolean,
): { type: Begun; length: number; end: number } | undefined {
  const type = TYPES[bytes[start] ?? 0];
  const line = type === undefined ? -1 : bytes.subarray(start, start + MAX_LINE_BYTES).indexOf(LF);
  if (type === undefined || line < 0) return undefined;
  const count = Number(String.fromCharCode(...bytes.subarray(start + 1, start + line - 1)));
  const isLong =
    type === "string"
      ? count >= LONG_STRING_BYTES
      : count >= MANY || (count > 0 && bytes.length - start > LONG_BYTES);
  if (!isLong && !(isDeep && count > 0)) return undefined;
  return { type, length: type === "map" ? count * 2 : count, end: start + line + 1 };
}

/** Builds the same RespValues incrementally that the codec builds from a complete reply. */
const RESP_VALUES: ReplyMaker<RespValue> = {
  whole: (value) => value,
  begin(type) {
    const items: RespValue[] = [];
    if (type !== "map")
      return { add: (item) => void items.push(item), end: () => ({ type, items }) };
    const entries: [RespValue, RespValue][] = [];
    const add = (item: RespValue) => {
      if (items.length === 0) items.push(item);
      else entries.push([items.pop()!, item]);
    };
    return { add, end: () => ({ type, entries }) };
  },
};

/** Enough for the type byte, ten digits, CR and LF. */
const MAX_LINE_BYTES = 16;
const CRLF_BYTES = 2;
const LF = 10;
const PUSH = 62;
