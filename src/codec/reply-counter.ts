/** Finds the ends of RESP replies in a stream whose chunks may end anywhere. */

const [LF, MINUS, ZERO] = [10, 45, 48];
const [BULK, VERBATIM, ARRAY, SET, MAP, PUSH] = [36, 61, 42, 126, 37, 62];

export class ReplyCounter {
  /** The number of complete replies. */
  count = 0;
  /** The number of values that the current reply still lacks. */
  #missing = 0;
  /** The number of bytes that the current string still lacks. */
  #skipped = 0;
  /** The first byte of the current line, or 0 at the start of a line. */
  #type = 0;
  /** The number in the current line. Negative for a null value. */
  #size = 0;

  /** True if only a part of a reply has been read. */
  get isWithinReply(): boolean {
    return this.#missing !== 0;
  }

  /** Reads from offset `from` until `count` is `until` or the chunk ends. Returns the new offset. */
  advance(chunk: Uint8Array, from: number, until: number): number {
    let at = from;
    while (at < chunk.length && this.count < until) {
      if (this.#skipped !== 0) {
        const bytes = Math.min(this.#skipped, chunk.length - at);
        at += bytes;
        this.#skipped -= bytes;
        if (this.#skipped === 0) this.#endValue();
        continue;
      }
      const byte = chunk[at++]!;
      if (this.#type === 0) {
        this.#type = byte;
        this.#size = 0;
        this.#missing ||= 1;
      } else if (byte === LF) this.#endLine();
      else if (byte === MINUS) this.#size = Number.NEGATIVE_INFINITY;
      else if (byte >= ZERO) this.#size = this.#size * 10 + byte - ZERO;
    }
    return at;
  }

  #endLine(): void {
    const type = this.#size < 0 ? 0 : this.#type;
    this.#type = 0;
    if (type === BULK || type === VERBATIM) {
      this.#skipped = this.#size + 2;
      return;
    }
    if (type === ARRAY || type === SET || type === PUSH) this.#missing += this.#size;
    else if (type === MAP) this.#missing += 2 * this.#size;
    this.#endValue();
  }

  #endValue(): void {
    if (--this.#missing === 0) this.count++;
  }
}
