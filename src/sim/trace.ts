// The event trace of a simulation run.

import { hashBytes, hashText, mix } from "./random.ts";

/**
 * Maintains a running hash of all events. Two runs with the same hash had the same events in the
 * same order. With a recorder, the events are also reported as lines of text.
 */
export class Trace {
  #low = 0x6a09e667;
  #high = 0x3c6ef372;
  #events = 0;
  readonly #record: ((line: string) => void) | undefined;
  /** Cached hashes of event labels. There are few labels, and each occurs often. */
  readonly #known = new Map<string, number>();

  /** `record` receives a line of text for each event. */
  constructor(record?: (line: string) => void) {
    this.#record = record;
  }

  /** Number of events so far. */
  get events(): number {
    return this.#events;
  }

  /** The current hash, as 16 hexadecimal digits. */
  get hash(): string {
    return hex(this.#high) + hex(this.#low);
  }

  /**
   * Records an event. `time` is in microseconds, and `who` is the name of the process, or "" if
   * there is none.
   */
  event(time: number, who: string, what: string): void {
    this.#events++;
    this.#stir(time >>> 0);
    this.#stir(this.#hashOf(who));
    this.#stir(this.#hashOf(what));
    this.#record?.(`${(time / 1000).toFixed(3)} ${who || "-"} ${what}`);
  }

  /** Records bytes delivered during the current event. */
  bytes(what: string, bytes: Uint8Array): void {
    this.#stir(hashBytes(bytes, 2));
    this.#record?.(`    ${what} ${bytes.length} bytes ${hex(hashBytes(bytes, 2))}`);
  }

  /** Records a note about the current event. */
  note(text: string): void {
    this.#stir(hashText(text, 3));
    this.#record?.(`    ${text}`);
  }

  #hashOf(text: string): number {
    let hash = this.#known.get(text);
    if (hash === undefined) {
      hash = hashText(text, 1);
      this.#known.set(text, hash);
    }
    return hash;
  }

  #stir(value: number): void {
    this.#low = mix(this.#low, value);
    this.#high = mix(this.#high ^ this.#low, value);
  }
}

function hex(word: number): string {
  return (word >>> 0).toString(16).padStart(8, "0");
}
