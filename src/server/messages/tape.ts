/**
 * A buffer of encoded Pub/Sub messages for one protocol version. Each message is encoded once,
 * however many subscribers receive it.
 */
import type { BufferPool } from "../../base/buffer-pool.ts";
import { RespWriter } from "../../codec/resp-writer.ts";

export class Tape {
  readonly #writer: RespWriter;
  /** The views that part() has returned since the last change, by their start. */
  readonly #parts = new Map<number, Uint8Array>();

  constructor(protocol: 2 | 3, pool?: BufferPool) {
    this.#writer = new RespWriter(pool);
    this.#writer.protocol = protocol;
  }

  get length(): number {
    return this.#writer.length;
  }

  /**
   * Appends a message. `kind` is "message", "pmessage" or "smessage". `pattern` is set only for
   * "pmessage".
   */
  write(
    kind: string,
    pattern: Uint8Array | undefined,
    channel: Uint8Array,
    text: Uint8Array,
  ): void {
    const writer = this.#writer;
    if (this.#parts.size !== 0) this.#parts.clear();
    writer.push(pattern === undefined ? 3 : 4);
    writer.latin1(kind);
    if (pattern !== undefined) writer.bulk(pattern);
    writer.bulk(channel);
    writer.bulk(text);
  }

  /**
   * Returns a view of a byte range, which is valid until the next write. Subscribers with the same
   * range get the same array.
   */
  part(start: number, end: number): Uint8Array {
    let part = this.#parts.get(start);
    if (part?.length !== end - start) {
      part = this.#writer.view().subarray(start, end);
      this.#parts.set(start, part);
    }
    return part;
  }

  clear(): void {
    if (this.#parts.size !== 0) this.#parts.clear();
    this.#writer.clear();
  }
}
