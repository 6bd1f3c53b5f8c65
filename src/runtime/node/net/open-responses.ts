// Makes a shutdown wait for HTTP responses. Closing an HTTP server discards the part of a response
// that the client has not read yet.

import type { EndSignal } from "../../../doors/http-api/plain-http.ts";
import type { Door } from "../../../doors/served-node.ts";

export class OpenResponses implements Door {
  /** The RESP door counts the clients of HTTP requests. */
  readonly connections = { size: 0 };
  readonly #open = new Set<EndSignal>();

  /** Tracks a response. `ended` is aborted when the response has been sent or abandoned. */
  add(ended: EndSignal): void {
    if (ended.aborted) return;
    this.#open.add(ended);
    ended.addEventListener("abort", () => this.#open.delete(ended));
  }

  /** Waits for the responses that are open now. Later requests are refused. */
  async drain(): Promise<void> {
    const untilSent = (ended: EndSignal) =>
      new Promise<void>((resolve) => ended.addEventListener("abort", resolve));
    await Promise.all(Array.from(this.#open, untilSent));
  }

  /** Does nothing, because the listener closes the connections. */
  close(): void {}
}
