// The connection that all clients of protocol 3 share where a server answers them with types of its
// own, made when it is first needed.

import type { Backend } from "./backend.ts";
import type { BackendConnection } from "./connection.ts";

export class SharedResp3 {
  readonly #backend: Pick<Backend, "open">;
  #connection: BackendConnection | undefined;
  #opening: Promise<BackendConnection> | undefined;

  constructor(backend: Pick<Backend, "open">) {
    this.#backend = backend;
  }

  /** The connection, open. Rejects with BackendError. */
  async take(): Promise<BackendConnection> {
    if (this.#connection?.isOpen) return this.#connection;
    this.#opening ??= this.#open();
    return this.#opening;
  }

  async #open(): Promise<BackendConnection> {
    try {
      const { connection } = await this.#backend.open(3, 0);
      this.#connection = connection;
      return connection;
    } finally {
      this.#opening = undefined;
    }
  }
}
