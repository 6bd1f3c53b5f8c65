/** Implements `collection.when`, which waits for a collection to reach a given state. */
import type { WaitOptions } from "../group/state/hosted.ts";
import type { Version } from "../group/state/version.ts";
import { optionsOf, WAIT } from "./call-options.ts";
import { ClosedError } from "./collection-error.ts";
import type { Waits } from "./waits.ts";

/** The current status of a collection. */
export interface Progress {
  readonly isOnline: boolean;
  readonly version: Version;
}

/**
 * Waits for conditions on a collection. All methods reject with COLLECTION_ABORTED if their signal is
 * aborted, and with COLLECTION_CLOSED if the collection is closed.
 */
export class When<V> {
  readonly #waits: Waits;
  readonly #progress: Progress;
  readonly #watched: () => V;

  constructor(waits: Waits, progress: Progress, watched: () => V) {
    this.#waits = waits;
    this.#progress = progress;
    this.#watched = watched;
  }

  /** Waits until the group has a leader and this node has completed its initial catch-up. */
  online(options: WaitOptions = {}): Promise<void> {
    return this.#until(() => this.#progress.isOnline, options);
  }

  /** Waits until the collection is offline, which happens when this node loses the leader. */
  offline(options: WaitOptions = {}): Promise<void> {
    return this.#until(() => !this.#progress.isOnline, options);
  }

  /** Waits until local reads include the change with this version and all earlier changes. */
  reaches(version: Version, options: WaitOptions = {}): Promise<void> {
    return this.#until(() => this.#progress.version >= version, options);
  }

  /**
   * Waits until `isWanted` accepts the contents, and returns them. The predicate runs again after
   * each change, but may skip intermediate states.
   */
  async is(isWanted: (current: V) => unknown, options: WaitOptions = {}): Promise<V> {
    let current = this.#watched();
    await this.#until(() => Boolean(isWanted((current = this.#watched()))), options);
    return current;
  }

  async #until(isMet: () => boolean, options: WaitOptions): Promise<void> {
    optionsOf(WAIT, options);
    if ((await this.#waits.until(isMet, options)) === "closed") throw new ClosedError("none");
  }
}
