/**
 * Reads the replies of a connection as they come. One with very many elements comes in many parts: its elements are read as they come, each
 * once, and made into what is wanted of them, so that nobody has all of that to do when the last one is there.
 */
import type { ClientCodec } from "../codec/client-codec.ts";
import type { RespReplies } from "../codec/resp-reply.ts";
import type { RespValue } from "../codec/resp-value.ts";

export type Aggregate = "array" | "set" | "map";

/** What replies are made into. */
export interface ReplyMaker<Made> {
  /** Of a value that is there as a whole; its bytes must be copied. */
  whole(value: RespValue): Made;
  /** Of an aggregate, whose elements come one after the other, two for each entry of a map: so many of them. */
  begin(type: Aggregate, length: number): Elements<Made>;
}

export interface Elements<Made> {
  add(element: Made): void;
  /** All have been added. */
  end(): Made;
}

/** A long reply as its maker has made it. */
export class MadeReply {
  readonly type = "made";
  readonly reply: unknown;

  constructor(reply: unknown) {
    this.reply = reply;
  }
}

/** Elements from which on an aggregate that has not come whole is read in parts, and bytes of it that make any one so. */
const MANY = 1000;
const LONG_BYTES = 32 * 1024;

/** An aggregate of which not all elements have come. */
interface Open {
  readonly elements: Elements<unknown>;
  left: number;
}

const TYPES: Readonly<Record<number, Aggregate>> = { 42: "array", 126: "set", 37: "map" };

export class ReplyReader {
  readonly #codec: Pick<ClientCodec, "parseReplies">;
  /** Each is an element of the one before. */
  readonly #open: Open[] = [];
  #maker: ReplyMaker<unknown> = RESP_VALUES;

  constructor(codec: Pick<ClientCodec, "parseReplies">) {
    this.#codec = codec;
  }

  /**
   * As the codec's parseReplies(), but that what has been read of a long reply does not come again. `makerOf`: what is to be made of a reply
   * that comes behind so many others, pushes not counted; undefined: a RespValue.
   */
  read(
    bytes: Uint8Array,
    makerOf: (ahead: number) => ReplyMaker<unknown> | undefined = () => undefined,
  ): Omit<RespReplies, "values"> & { readonly values: readonly (RespValue | MadeReply)[] } {
    const values: (RespValue | MadeReply)[] = [];
    for (let start = 0; ; ) {
      const read = this.#codec.parseReplies(start === 0 ? bytes : bytes.subarray(start));
      this.#take(read.values, values);
      const end = start + read.end;
      const begun = read.status === "incomplete" ? begin(bytes, end) : undefined;
      if (begun === undefined) return { ...read, values, end };
      if (this.#open.length === 0) {
        const ahead = values.filter(({ type }) => type !== "push").length;
        this.#maker = makerOf(ahead) ?? RESP_VALUES;
      }
      const { type, length } = begun;
      this.#open.push({ elements: this.#maker.begin(type, length), left: length });
      start = begun.end;
    }
  }

  /** Gives values to the open aggregates, and those behind them to `values`. */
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

/** The long aggregate that begins at an offset, and where its elements do; undefined where there is none, or its line is cut. */
function begin(
  bytes: Uint8Array,
  start: number,
): { type: Aggregate; length: number; end: number } | undefined {
  const type = TYPES[bytes[start] ?? 0];
  const line = type === undefined ? -1 : bytes.subarray(start, start + MAX_LINE_BYTES).indexOf(LF);
  if (type === undefined || line < 0) return undefined;
  const count = Number(String.fromCharCode(...bytes.subarray(start + 1, start + line - 1)));
  const isLong = count >= MANY || (count > 0 && bytes.length - start > LONG_BYTES);
  if (!isLong) return undefined;
  return { type, length: type === "map" ? count * 2 : count, end: start + line + 1 };
}

/** Makes values of what has come in parts, as the codec does of what is whole. */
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

/** The type, ten digits, CR and LF. */
const MAX_LINE_BYTES = 16;
const LF = 10;
