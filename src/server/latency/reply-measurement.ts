// Measures the duration and size of a reply, which may be produced later and in parts.

import type { Runtime } from "../../base/runtime.ts";

export abstract class ReplyMeasurement {
  /** The time spent producing the reply. It excludes waiting for the client to read a part. */
  ms = 0;
  replyBytes = 0;
  /** The start of the time that `ms` does not include yet, on the monotonic clock. */
  protected since = 0;
  readonly #runtime: Pick<Runtime, "monotonic">;

  constructor(runtime: Pick<Runtime, "monotonic">) {
    this.#runtime = runtime;
  }

  /** Starts timing the next part of the reply. */
  resume(): void {
    this.since = this.#runtime.monotonic();
  }

  /** Counts the time up to now, and a part of the reply. */
  replied(bytes: number): void {
    const now = this.#runtime.monotonic();
    this.ms += now - this.since;
    this.since = now;
    this.replyBytes += bytes;
  }

  /** Records the measurement. The object must not be used afterwards. */
  abstract finish(): void;
}
