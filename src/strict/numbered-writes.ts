/**
 * Writes that clients have numbered (RINGLET ONCE), as all members remember them: one that is sent again, at whatever member, is answered as it was. Part of
 * the state, so nothing here may depend on anything else than the log.
 */
import { FieldReader, FieldWriter } from "../base/fields.ts";
import { UNKNOWN } from "../base/outcome-texts.ts";

/** Series that are remembered; beyond them, the one that was used least recently is forgotten. */
const MAX_SERIES = 4096;
/** Writes of a series that are remembered: more cannot be under way over one connection. */
const MAX_WRITES = 128;
/** Bytes of replies that are remembered of one series; the last one always is. */
const MAX_BYTES = 16 * 1024;

interface Series {
  readonly replies: Map<number, Uint8Array>;
  bytes: number;
  /** The newest write that was forgotten. */
  forgotten: number;
}

const FORGOTTEN = new TextEncoder().encode(
  `-UNKNOWN it is no longer known whether the write was run before${UNKNOWN}\r\n`,
);

export class NumberedWrites {
  /** The one that was used least recently first. */
  readonly #series = new Map<string, Series>();

  /** Goes on with the series `name`; where nobody remembers it, `fresh` begins. Returns which one it is. */
  resume(name: string, fresh: string): string {
    const found = this.#series.get(name);
    const chosen = found === undefined ? fresh : name;
    this.#use(chosen, found ?? { replies: new Map(), bytes: 0, forgotten: 0 });
    return chosen;
  }

  /** The reply that a write had, or why nobody knows; undefined: it was not run. */
  replyTo(name: string, number: number): Uint8Array | undefined {
    const series = this.#series.get(name);
    if (series === undefined) return FORGOTTEN;
    this.#use(name, series);
    return series.replies.get(number) ?? (number <= series.forgotten ? FORGOTTEN : undefined);
  }

  /** A write was run. */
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

  /** Goes on with what encode() has given. */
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
    const [oldest] = this.#series.keys();
    if (this.#series.size > MAX_SERIES) this.#series.delete(oldest!);
  }
}
