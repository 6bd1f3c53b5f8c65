// Lets pipelines with CLIENT REPLY SKIP take the fast paths. Those requests are removed from the
// input, and the replies that they would have suppressed are removed from the output.

import { fromLatin1 } from "../../base/latin1.ts";
import { u32At } from "../../base/little-endian.ts";
import { concat, joined } from "../../codec/concat.ts";
import { ReplyCounter } from "../../codec/reply-counter.ts";
import { view } from "../../link/frame.ts";
import { RequestWalker } from "./request-walker.ts";

const SKIP = fromLatin1("*3\r\n$6\r\nclient\r\n$5\r\nreply\r\n$4\r\nskip\r\n");
const INLINE_SKIP = fromLatin1("client reply skip\r\n");
const [STAR, PUSH] = [42, 62];
const [LETTER_A, CASE_BIT] = [97, 32];
/** The search for a further CLIENT REPLY SKIP ends after this many other requests. */
const MAX_GAP = 256;

export class SkippedReplies {
  /** The input without the requests CLIENT REPLY SKIP, and the number of those requests. */
  readonly input: Uint8Array;
  readonly removed: number;
  /** The part of the original input up to the last request whose reply is discarded. */
  readonly source: Uint8Array;
  /** For each leading request of `input`, whether its reply is discarded. */
  readonly #discards: readonly boolean[];
  /** The index of the request whose reply is next. */
  #next = 0;
  readonly #counter = new ReplyCounter();
  #isInPush = false;

  /**
   * Examines the input after a CLIENT REPLY SKIP that has run. `isPlain` returns true for the name of
   * a command that has exactly one reply, and leaves the connection's state alone. Returns undefined
   * unless the input starts with such a command.
   */
  static of(bytes: Uint8Array, isPlain: (name: string) => boolean): SkippedReplies | undefined {
    const requests = new RequestWalker(bytes);
    const data = view(bytes);
    const discards: boolean[] = [];
    let input: Uint8Array | undefined;
    let length = 0;
    let removed = 0;
    /** The offset after the last request whose reply is discarded. */
    let done = 0;
    let count = 0;
    for (let at = 0; discards.length - count < MAX_GAP;) {
      const start = at === 0 ? 0 : at + skipLengthAt(bytes, data, at);
      const end = requests.endOf(start);
      if (end < 0 || !requests.isNamed(isPlain)) break;
      const isSkipped = at === 0 || start !== at;
      discards.push(isSkipped);
      if (isSkipped) {
        input ??= new Uint8Array(bytes);
        if (done !== at) input.copyWithin(length, done, at);
        length += at - done;
        input.copyWithin(length, start, end);
        length += end - start;
        if (start !== at) removed++;
        done = end;
        count = discards.length;
      }
      at = end;
    }
    if (input === undefined) return undefined;
    discards.length = count;
    input.copyWithin(length, done);
    const shortened = input.subarray(0, length + bytes.length - done);
    return new SkippedReplies(bytes.subarray(0, done), shortened, removed, discards);
  }

  private constructor(
    source: Uint8Array,
    input: Uint8Array,
    removed: number,
    discards: readonly boolean[],
  ) {
    this.source = source;
    this.input = input;
    this.removed = removed;
    this.#discards = discards;
  }

  /** The number of requests of `source` that are also in `input`. */
  get remaining(): number {
    return this.#discards.length;
  }

  /** True once the last skipped reply has been removed. */
  get isDone(): boolean {
    return this.#next === this.#discards.length;
  }

  /** Returns the next part of the output without the skipped replies. Pushes pass. */
  filter(output: Uint8Array): Uint8Array {
    const counter = this.#counter;
    const kept: Uint8Array[] = [];
    let from = 0;
    for (let at = 0; at < output.length && !this.isDone;) {
      if (!counter.isWithinReply) this.#isInPush = output[at] === PUSH;
      const end = counter.advance(output, at, counter.count + 1);
      if (!this.#isInPush) {
        if (this.#discards[this.#next]) {
          if (from !== at) kept.push(output.subarray(from, at));
          from = end;
        }
        if (!counter.isWithinReply) this.#next++;
      }
      at = end;
    }
    if (from !== output.length) kept.push(output.subarray(from));
    return joined(kept);
  }

  /** Puts CLIENT REPLY SKIP back into input that starts with the first unanswered request. */
  restore(unrun: Uint8Array): Uint8Array {
    const requests = new RequestWalker(unrun);
    const parts: Uint8Array[] = [];
    let at = 0;
    for (const isSkipped of this.#discards.slice(this.#next)) {
      const end = requests.endOf(at);
      if (isSkipped) parts.push(SKIP);
      parts.push(unrun.subarray(at, end));
      at = end;
    }
    return concat([...parts, unrun.subarray(at)]);
  }
}

/** Recognizes a request in any letter case. It compares four bytes at a time. */
class RequestPattern {
  readonly length: number;
  /** For each word: its offset, its value, and the case bits of its letters. */
  readonly #words: Int32Array;

  constructor(lowerCase: Uint8Array) {
    const { length } = lowerCase;
    const caseBits = lowerCase.map((byte) => (byte >= LETTER_A ? CASE_BIT : 0));
    const words: number[] = [];
    for (let at = 0; at < length; at += 4) {
      const offset = Math.min(at, length - 4);
      words.push(offset, u32At(lowerCase, offset), u32At(caseBits, offset));
    }
    this.length = length;
    this.#words = Int32Array.from(words);
  }

  /** `data` must have `length` bytes from `at` on. */
  isAt(data: DataView, at: number): boolean {
    const words = this.#words;
    for (let index = 0; index < words.length; index += 3) {
      const found = data.getInt32(at + words[index]!, true);
      if ((found | words[index + 2]!) !== words[index + 1]) return false;
    }
    return true;
  }
}

const [SKIP_PATTERN, INLINE_PATTERN] = [new RequestPattern(SKIP), new RequestPattern(INLINE_SKIP)];

/** Returns the length of the request at `at` if it is CLIENT REPLY SKIP, and otherwise 0. */
function skipLengthAt(bytes: Uint8Array, data: DataView, at: number): number {
  const skip = bytes[at] === STAR ? SKIP_PATTERN : INLINE_PATTERN;
  return at + skip.length <= bytes.length && skip.isAt(data, at) ? skip.length : 0;
}
