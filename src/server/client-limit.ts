// Records that a node refuses connections at maxclients, for status, INFO, the metrics and the log.

import type { Logger } from "../base/logger.ts";
import type { Runtime } from "../base/runtime.ts";

/** The limit counts as reached for this long after a refusal, in ms. */
const REPORT_MS = 20_000;
/** The minimum interval between two warnings, in ms. */
const QUIET_MS = 60_000;

export class ClientLimit {
  readonly #parts: { readonly runtime: Pick<Runtime, "monotonic">; readonly log: Logger };
  #refusedAt = Number.NEGATIVE_INFINITY;
  #warnedAt = Number.NEGATIVE_INFINITY;

  constructor(runtime: Pick<Runtime, "monotonic">, log: Logger) {
    this.#parts = { runtime, log };
  }

  get isReached(): boolean {
    return this.#parts.runtime.monotonic() - this.#refusedAt < REPORT_MS;
  }

  noteRefusal(maxclients: number): void {
    const { runtime, log } = this.#parts;
    this.#refusedAt = runtime.monotonic();
    if (this.#refusedAt - this.#warnedAt < QUIET_MS) return;
    this.#warnedAt = this.#refusedAt;
    log.warn(
      "This node has reached maxclients, and refuses new connections. Look for leaked connections with CLIENT LIST, or raise maxclients.",
      { maxclients },
    );
  }
}
