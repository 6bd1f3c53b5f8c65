/** Reads the keys of a request in a client's input, without creating a view of each argument. */

import { latin1 } from "../../base/latin1.ts";
import { requestWords } from "../../codec/resp-lengths.ts";
import { type KeyFinder, keyIndexes } from "../../store/key-indexes.ts";

const [CR, ZERO] = [13, 48];

export class EncodedRequest {
  /** The number of arguments, including the command name. */
  readonly length: number;
  /** The offset after the request. */
  end: number;
  readonly #input: Uint8Array;
  readonly #start: number;
  /** Two numbers per argument: its offset and its size. */
  readonly #spans: number[] = [];

  /** The request at offset `start` must be a complete and valid array of bulk strings. */
  constructor(input: Uint8Array, start: number) {
    this.#input = input;
    this.#start = start;
    this.end = start;
    this.length = this.#readLength();
    for (let index = 0; index < this.length; index++) {
      const size = this.#readLength();
      this.#spans.push(this.end, size);
      this.end += size + 2;
    }
  }

  keysOf(command: KeyFinder): string[] {
    const spans = this.#spans;
    return keyIndexes(command, this).map((index) =>
      latin1(this.#input, spans[2 * index]!, spans[2 * index + 1]!),
    );
  }

  views(): Uint8Array[] {
    return requestWords(this.#input.subarray(this.#start, this.end));
  }

  /** Parses the header line at `end`, and moves `end` to the next line. */
  #readLength(): number {
    const input = this.#input;
    let length = 0;
    let at = this.end;
    while (input[++at] !== CR) length = length * 10 + input[at]! - ZERO;
    this.end = at + 2;
    return length;
  }
}
