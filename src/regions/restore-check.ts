/** Asks the other regions whether this region's storage was restored. See mark-limits.ts. */
import { RingletError } from "../base/errors.ts";
import type { Runtime } from "../base/runtime.ts";
import type { Ledger } from "./ledger.ts";
import type { PeerMarks } from "./mark-limits.ts";
import { REGION_NAMES, type RegionName } from "./places.ts";
import { withTimeout } from "./timeout.ts";

export interface RestoreCheckParts {
  readonly self: RegionName;
  readonly regions: readonly RegionName[];
  readonly ledger: Ledger;
  readonly runtime: Pick<Runtime, "after" | "monotonic">;
  /** Calls a region, and passes its marks to compare(). Rejects if either fails. */
  readonly ask: (region: RegionName) => Promise<unknown>;
  /** Called when a restore is found. The node must stop. */
  readonly found: (witness: RegionName) => void;
}

/** How long requests wait for the first answer, and then for the other answers, in ms. */
const FIRST_ANSWER_MS = 2000;
const OTHER_ANSWERS_MS = 300;
/** The minimum interval at which a region is asked again, in ms. */
const REPEAT_MS = 1000;
const MAX_REPEAT_MS = 60_000;

export class RestoreCheck {
  readonly #parts: RestoreCheckParts;
  /** The regions that have not been compared since the object started. */
  readonly #unanswered: Set<RegionName>;
  #answers: Promise<unknown>[] = [];
  #waiting: Promise<void> | undefined;
  #reviewing: Promise<void> | undefined;
  #pauseMs = REPEAT_MS;
  /** Times in ms of Runtime.monotonic(). */
  #askAt = Number.NEGATIVE_INFINITY;
  #reviewAt = Number.NEGATIVE_INFINITY;

  constructor(parts: RestoreCheckParts) {
    const { self, regions, ledger } = parts;
    this.#parts = parts;
    this.#unanswered = new Set(self === ledger.primary ? regions : [ledger.primary]);
    this.#unanswered.delete(self);
  }

  /** True once untilAnswered() has been called. */
  get isAwaited(): boolean {
    return this.#waiting !== undefined;
  }

  /** Asks the regions that have not answered yet, with backoff. It starts no node there. */
  begin(): void {
    const { runtime, ask } = this.#parts;
    if (this.#unanswered.size === 0 || runtime.monotonic() < this.#askAt) return;
    this.#askAt = runtime.monotonic() + this.#pauseMs;
    this.#pauseMs = Math.min(2 * this.#pauseMs, MAX_REPEAT_MS);
    this.#answers = [...this.#unanswered].map(ask);
    void Promise.allSettled(this.#answers);
  }

  /** Waits for the answers, only once and for a limited time, so that a cut-off region still serves. */
  untilAnswered(): Promise<void> {
    const { runtime } = this.#parts;
    const answers = this.#answers;
    this.#waiting ??= withTimeout(runtime, FIRST_ANSWER_MS, Promise.any(answers))
      .then(async () => {
        await withTimeout(runtime, OTHER_ANSWERS_MS, Promise.allSettled(answers));
      })
      .catch(() => {});
    return this.#waiting;
  }

  /**
   * Throws as requireCurrent() does if the marks of a region prove a restore. An empty region, or
   * one that runs release 0.6.0, has no marks.
   */
  compare(region: RegionName, marks: PeerMarks | undefined): void {
    const { ledger, found } = this.#parts;
    if (ledger.compare(region, marks)) return void this.#unanswered.delete(region);
    const isNew = ledger.restoreWitness === undefined;
    ledger.setRestoreWitness(region);
    if (isNew) found(region);
    this.requireCurrent();
  }

  /** Throws RingletError PRIMARY_RESTORED, or REGION_ELSEWHERE in a replica, after a restore. */
  requireCurrent(): void {
    const { self, ledger } = this.#parts;
    const witness = ledger.restoreWitness;
    if (witness === undefined) return;
    const isPrimary = self === ledger.primary;
    throw new RingletError(
      isPrimary ? "PRIMARY_RESTORED" : "REGION_ELSEWHERE",
      `nothing was run: ${describeRestore(self, witness, isPrimary)}`,
    );
  }

  /** Lets a restored primary serve again if every region answers, and none has later writes. */
  async review(): Promise<void> {
    const { self, ledger, runtime, ask } = this.#parts;
    if (runtime.monotonic() < this.#reviewAt) return;
    // The restored storage does not know the regions that have joined since.
    this.#reviewing ??= Promise.all(REGION_NAMES.filter((region) => region !== self).map(ask))
      .then(
        () => ledger.setRestoreWitness(undefined),
        () => {
          this.#reviewAt = runtime.monotonic() + REPEAT_MS;
        },
      )
      .finally(() => {
        this.#reviewing = undefined;
      });
    await this.#reviewing;
  }
}

export function describeRestore(self: RegionName, witness: RegionName, isPrimary: boolean): string {
  const cause = `was restored to an earlier time, and ${witness} has later writes`;
  return isPrimary
    ? `the storage of the primary, ${self}, ${cause}. To keep those writes, undo the restore. To discard them, delete the storage of all other regions, which then copy the primary`
    : `the storage of the region ${self} ${cause}. The region discards its data, including any undelivered writes, and copies the primary. To restore the whole store, restore the primary`;
}
