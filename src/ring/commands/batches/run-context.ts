// A kernel context in which the commands of runs are parsed and executed. It is opened on first
// use, because it takes more than a megabyte.

import type { EmbeddedStore } from "../../../store/embedded-store.ts";

export class RunContext {
  readonly #store: EmbeddedStore;
  #address = 0;

  constructor(store: EmbeddedStore) {
    this.#store = store;
  }

  /** Throws OutOfMemory if the context cannot be opened. */
  get address(): number {
    this.#address ||= this.#store.kernel.contextOpen() >>> 0;
    if (this.#address === 0) throw this.#store.outOfMemory();
    return this.#address;
  }

  /** Copies bytes into the context's input and returns their address. Throws OutOfMemory. */
  place(bytes: Uint8Array): number {
    const input = this.#store.kernel.inputReserve(this.address, bytes.length) >>> 0;
    if (input === 0) throw this.#store.outOfMemory();
    this.#store.memory.bytes.set(bytes, input);
    return input;
  }

  /** Returns one of the CONTEXT fields. */
  field(index: number): number {
    return this.#store.memory.words[(this.#address >>> 2) + index]!;
  }
}
