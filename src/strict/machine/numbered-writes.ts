/**
 * Deduplicates writes that clients have numbered with RINGLET ONCE. A write that is sent again, to
 * any member, gets its original reply. This table is part of the replicated state, so it must
 * depend only on the log.
 */
import { FieldReader, FieldWriter } from "../../base/fields.ts";
import { UNKNOWN } from "../../base/outcome-texts.ts";

/** The maximum number of series. Beyond it, the least recently used series is evicted. */
const MAX_SERIES = 4096;
/** The number of writes remembered per series. One connection cannot have more in flight. */
const MAX_WRITES = 128;
/** The maximum bytes of replies remembered per series. The last reply is always remembered. */
const MAX_BYTES = 16 * 1024;

interface Series {
  readonly replies: Map<number, Uint8Array>;
  bytes: number;
  /** The highest write number that has been evicted. */
  forgotten: number;
}

const FORGOTTEN = new TextEncoder().encode(
  `-UNKNOWN it is no longer known whether the write was run before${UNKNOWN}\r\n`,
);

export class NumberedWrites {
  /** Ordered from least to most recently used. */
  readonly #series = new Map<string, Series>();

  /**
   * Resumes the series `name` or, if it is unknown, starts the series `fresh`. Returns the name
   * used.
   */
  resume(name: string, fresh: string): string {
    const found = this.#series.get(name);
    const chosen = found === undefined ? fresh : name;
    this.#use(chosen, found ?? { replies: new Map(), bytes: 0, forgotten: 0 });
    return chosen;
  }

  /**
   * Returns a write's original reply, or an UNKNOWN error if that has been evicted. Returns
   * undefined if the write has not run.
   */
  replyTo(name: string, number: number): Uint8Array | undefined {
    const series = this.#series.get(name);
    if (series === undefined) return FORGOTTEN;
    this.#use(name, series);
    return series.replies.get(number) ?? (number <= series.forgotten ? FORGOTTEN : undefined);
  }

  /** Records the reply of a write that has run. */
  remember(name: string, number: number, reply: Uint8Array): void {
    const series = this.#series.get(name);
    if (series === undefined) return;
    const { replies } = series;
    replies.set(number, reply);
    series.bytes += reply.length;
    for (const [oldest, { length }] of replies) {
      if (replies.size === 1 || (replies.size <= MAX_WRITES && series.bytes <= MAX_BYTES)) return;
      replies.delete(oldest);
      series.bytes -= length;
      series.forgotten = Math.max(series.forgotten, oldest);
    }
  }

  encode(): Uint8Array {
    const writer = new FieldWriter().u32(this.#series.size);
    for (const [name, { replies, forgotten }] of this.#series) {
      writer.text(name).integer(forgotten).u32(replies.size);
      for (const [number, reply] of replies) writer.integer(number).bytes(reply);
    }
    return writer.done();
  }

  /** Loads the output of encode(). */
  restore(bytes: Uint8Array): void {
    const reader = new FieldReader(bytes);
    for (let left = reader.u32(); left > 0; left--) {
      const name = reader.text();
      const forgotten = reader.integer();
      const replies = new Map<number, Uint8Array>();
      for (let more = reader.u32(); more > 0; more--) {
        replies.set(reader.integer(), reader.bytes().slice());
      }
      const size = [...replies.values()].reduce((sum, { length }) => sum + length, 0);
      this.#series.set(name, { replies, bytes: size, forgotten });
    }
  }

  #use(name: string, series: Series): void {
    this.#series.delete(name);
    this.#series.set(name, series);
    if (this.#series.size <= MAX_SERIES) return;
    const [oldest] = this.#series.keys();
    this.#series.delete(oldest!);
  }
}
