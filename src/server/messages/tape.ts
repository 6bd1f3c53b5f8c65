/** The messages of one turn as clients of a protocol get them, one behind the other. Each is written once, however many hear it. */
import { RespWriter } from "../../codec/resp-writer.ts";

export class Tape {
  readonly #writer = new RespWriter();

  constructor(protocol: 2 | 3) {
    this.#writer.protocol = protocol;
  }

  get length(): number {
    return this.#writer.length;
  }

  /** Writes a message: its kind in Redis's words, the pattern that it fits (undefined: none is told), its channel and its text. */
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

  /** What is between two places; good until more is written. */
  part(start: number, end: number): Uint8Array {
    return this.#writer.view().subarray(start, end);
  }

  clear(): void {
    this.#writer.clear();
  }
}
