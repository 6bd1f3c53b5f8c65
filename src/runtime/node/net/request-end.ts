// Signals the end of an HTTP request. An AbortController would cost more than a short command.

import type { EndSignal } from "../../../doors/http-api/plain-http.ts";

export class RequestEnd implements EndSignal {
  aborted = false;
  readonly #listeners: (() => void)[] = [];

  addEventListener(_: "abort", listener: () => void): void {
    this.#listeners.push(listener);
  }

  abort(): void {
    this.aborted = true;
    for (const listener of this.#listeners.splice(0)) listener();
  }
}
