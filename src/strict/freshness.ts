/**
 * How old reads may be that this member answers by itself. Now and then it asks the leader up to where the log goes: when it has applied that, its state is
 * as new as the question.
 */
import type { Runtime } from "../base/runtime.ts";

export interface FreshnessParts {
  readonly runtime: Pick<Runtime, "monotonic">;
  readonly member: {
    /** Whether what was read here until now was the newest. */
    readonly wasNewest: boolean;
    catchUp(timeoutMs: number): Promise<void>;
  };
}

/** How often it asks, and how long it waits for the answer, in ms. */
const ASK_MS = 250;
const TIMEOUT_MS = 1000;

export class Freshness {
  readonly #parts: FreshnessParts;
  /** When the question was asked that was answered last. */
  #newestAt: number | undefined;
  #askedAt = Number.NEGATIVE_INFINITY;
  #isAsking = false;

  constructor(parts: FreshnessParts) {
    this.#parts = parts;
  }

  /** In ms; undefined: it has never been as new as the others. */
  get ms(): number | undefined {
    const { runtime, member } = this.#parts;
    if (member.wasNewest) return 0;
    return this.#newestAt && runtime.monotonic() - this.#newestAt;
  }

  /** To be called several times a second. */
  tick(): void {
    const { runtime, member } = this.#parts;
    const now = runtime.monotonic();
    if (this.#isAsking || now - this.#askedAt < ASK_MS) return;
    this.#askedAt = now;
    this.#isAsking = true;
    member
      .catchUp(TIMEOUT_MS)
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
