// Splits a long gat or gats request into several lines for a memcached backend, and merges the
// replies. Memcached accepts long lines only for get and gets.

import type { ReplySink } from "../../backend/connection.ts";
import type { BackendError } from "../../backend/failure.ts";
import { fromLatin1, latin1 } from "../../base/latin1.ts";

/** Maximum length of a line, including CR LF. */
const MAX_LINE_BYTES = 2048;
/** The bytes of "END\r\n". They form a line only at the start of the reply or after LF. */
const END = [69, 78, 68, 13, 10];
const LF = 10;

/** Splits a request into lines of at most MAX_LINE_BYTES. */
export function partsOfGat(line: Uint8Array): Uint8Array[] {
  const [command, exptime, ...keys] = latin1(line)
    .replace(/\r?\n$/, "")
    .split(" ")
    .filter((word) => word !== "");
  const parts: string[] = [];
  const head = `${command} ${exptime}`;
  let part = head;
  for (const key of keys) {
    if (part.length + key.length + 3 > MAX_LINE_BYTES) {
      parts.push(part);
      part = head;
    }
    part += ` ${key}`;
  }
  return [...parts, part].map((text) => fromLatin1(`${text}\r\n`));
}

export interface MergedReplies {
  /** Receives bytes of the merged reply. */
  reply(bytes: Uint8Array): void;
  /** Ends the reply with an error. `torn` is true if it ends in the middle of a value. */
  fail(error: BackendError, torn: boolean): void;
  /** Reports the number of parts answered since the previous call. */
  settled(count: number): void;
}

/** Merges the replies to the parts into one reply, with all values and the END of the last part. */
export class MergedParts implements ReplySink {
  #left: number;
  #answered = 0;
  /** True after an error has ended the reply. Values from the remaining parts are dropped. */
  #isOver = false;
  readonly #merged: MergedReplies;

  constructor(parts: number, merged: MergedReplies) {
    this.#left = parts;
    this.#merged = merged;
  }

  replies(bytes: Uint8Array, count: number): void {
    this.#left -= count;
    this.#answered += count;
    if (this.#isOver) return;
    const end = bytes.length - END.length;
    const hasEnd =
      count !== 0 &&
      END.every((byte, i) => bytes[end + i] === byte) &&
      (end === 0 || bytes[end - 1] === LF);
    const given = hasEnd && this.#left !== 0 ? bytes.subarray(0, end) : bytes;
    if (given.length !== 0) this.#merged.reply(given);
    // A part that ends with any line other than END is an error from the backend.
    if (count !== 0 && !hasEnd) this.#isOver = true;
  }

  failed(count: number, error: BackendError, torn: boolean): void {
    this.#left -= count;
    this.#answered += count;
    if (!this.#isOver) this.#merged.fail(error, torn);
    this.#isOver = true;
  }

  settled(): void {
    const answered = this.#answered;
    this.#answered = 0;
    this.#merged.settled(answered);
  }
}
