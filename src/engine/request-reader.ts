// Parses a request that was received earlier, using the kernel's parser. The request is either an
// array of bulk strings or an inline command.

import type { Arguments } from "../store/arguments.ts";
import type { EmbeddedStore } from "../store/embedded-store.ts";
import { CONNECTION } from "../store/kernel/kernel.ts";
import { KernelDriver } from "./kernel-driver.ts";

/** A parsed request. */
export type ReadRequest<T> = T & { readonly args: readonly Uint8Array[] };

export class RequestReader {
  readonly #store: EmbeddedStore;
  #driver: KernelDriver | undefined;
  #connection = 0;

  constructor(store: EmbeddedStore) {
    this.#store = store;
  }

  /**
   * Returns the arguments of the single request in `bytes`, merged with the result of `look`.
   * Throws if `bytes` is not a request.
   */
  read<T>(bytes: Uint8Array, look: (args: Arguments) => T): ReadRequest<T> {
    const driver = this.#open();
    let read: ReadRequest<T> | undefined;
    const client = {
      kernelConnection: this.#connection,
      protocol: 2,
      closing: false,
      execute: (args: Arguments) => {
        const copied = args.copy();
        read = { ...look(args), args: copied };
        return undefined;
      },
      send: () => {},
    } as const;
    driver.feed(client, [bytes], bytes.length);
    if (read === undefined) throw new Error("cannot parse a request that was parsed earlier");
    return read;
  }

  /** Opens a kernel connection on which every command is handed to the host. */
  #open(): KernelDriver {
    if (this.#driver !== undefined) return this.#driver;
    this.#connection = this.#store.kernel.connectionOpen() >>> 0;
    if (this.#connection === 0) throw this.#store.outOfMemory();
    this.#store.memory.words[this.#connection >>> 2] = CONNECTION.host;
    this.#driver = new KernelDriver(this.#store);
    return this.#driver;
  }
}
