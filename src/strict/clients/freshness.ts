/**
 * Estimates how stale this member's local reads can be. The member periodically requests a read
 * index from the leader. Once it has applied that index, its state is at least as recent as the
 * request.
 */
import type { Runtime } from "../../base/runtime.ts";

export interface FreshnessParts {
  readonly runtime: Pick<Runtime, "monotonic">;
  readonly member: {
    /** Whether local reads up to this moment were linearizable. */
    readonly isLinearizable: boolean;
    catchUpQuietly(timeoutMs: number): Promise<void>;
  };
}

/** The interval between requests and the timeout of a request, in ms. */
const ASK_MS = 250;
const TIMEOUT_MS = 1000;

export class Freshness {
  readonly #parts: FreshnessParts;
  /** The time at which the last successful request was made. */
  #newestAt: number | undefined;
  #askedAt = Number.NEGATIVE_INFINITY;
  #isAsking = false;

  constructor(parts: FreshnessParts) {
    this.#parts = parts;
  }

  /** The maximum staleness in ms. Undefined if this member has never caught up. */
  get ms(): number | undefined {
    const { runtime, member } = this.#parts;
    if (member.isLinearizable) return 0;
    return this.#newestAt && runtime.monotonic() - this.#newestAt;
  }

  /** Must be called several times per second. */
  tick(): void {
    const { runtime, member } = this.#parts;
    const now = runtime.monotonic();
    if (this.#isAsking || now - this.#askedAt < ASK_MS) return;
    this.#askedAt = now;
    this.#isAsking = true;
    member
      .catchUpQuietly(TIMEOUT_MS)
      .then(
        () => {
          this.#newestAt = now;
        },
        () => undefined,
      )
      .finally(() => {
        this.#isAsking = false;
      });
  }
}
