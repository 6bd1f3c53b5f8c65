/**
 * A buffer of encoded Pub/Sub messages for one protocol version. Each message is encoded once,
 * however many subscribers receive it.
 */
import { RespWriter } from "../../codec/resp-writer.ts";

export class Tape {
  readonly #writer = new RespWriter();

  constructor(protocol: 2 | 3) {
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
    writer.push(pattern === undefined ? 3 : 4);
    writer.latin1(kind);
    if (pattern !== undefined) writer.bulk(pattern);
    writer.bulk(channel);
    writer.bulk(text);
  }

  /** Returns a view of a byte range. The view is valid until the next write. */
  part(start: number, end: number): Uint8Array {
    return this.#writer.view().subarray(start, end);
  }

  clear(): void {
    this.#writer.clear();
  }
}
