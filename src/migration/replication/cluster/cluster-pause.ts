// Pauses writes on all primaries of a Redis Cluster during a cut-over.

import { UnsafeCutover } from "../../../backup/migration-errors.ts";
import type { Codec } from "../../../codec/codec.ts";
import type { Source } from "../source-connection.ts";
import { type Pause, type Position, SourcePause } from "../source-pause.ts";
import { type ClusterPrimary, readLayout, sourceFor } from "./layout.ts";

export class ClusterPause implements Pause {
  readonly #primaries: readonly ClusterPrimary[];
  readonly #pauses: readonly SourcePause[];

  private constructor(primaries: readonly ClusterPrimary[], pauses: readonly SourcePause[]) {
    this.#primaries = primaries;
    this.#pauses = pauses;
  }

  /** Connects to the primaries that the migration follows. Rejects with SourceError. */
  static async open(
    seed: Source,
    primaries: readonly ClusterPrimary[],
    codec: Codec,
  ): Promise<ClusterPause> {
    const pauses: SourcePause[] = [];
    const pause = new ClusterPause(primaries, pauses);
    const open = async (primary: ClusterPrimary, at: number) => {
      pauses[at] = await SourcePause.open(sourceFor(seed, primary), codec);
    };
    await all(primaries.map(open)).catch((error: unknown) => {
      pause.close();
      throw error;
    });
    return pause;
  }

  async hold(ms?: number): Promise<Position[]> {
    await this.#checkLayout();
    return (await all(this.#pauses.map((pause) => pause.hold(ms)))).flat();
  }

  async check(): Promise<boolean> {
    await this.#checkLayout();
    await all(this.#pauses.map((pause) => pause.check()));
    // Sentinel does not monitor clusters.
    return true;
  }

  /**
   * Requires that every primary has the layout that was copied. A primary that is cut off does not
   * know that it has been replaced, but those that voted for its replica do.
   */
  async #checkLayout(): Promise<void> {
    const describe = (primaries: readonly ClusterPrimary[]) =>
      primaries.map(({ id, ranges }) => `${id} ${ranges}`).join("\n");
    const layouts = await all(this.#pauses.map(({ connection }) => readLayout(connection)));
    for (const [at, { self, primaries, openSlots }] of layouts.entries()) {
      if (openSlots.length > 0) {
        throw new UnsafeCutover(
          `slot ${openSlots[0]} is being moved between two primaries. Let the resharding finish, or repair it with redis-cli --cluster fix, and then cut over`,
        );
      }
      if (self !== this.#primaries[at]!.id || describe(primaries) !== describe(this.#primaries)) {
        throw new UnsafeCutover(
          "the cluster has moved slots or replaced a primary, and the migration has not caught up with that yet. Cut over again in a few seconds",
        );
      }
    }
  }

  async keys(): Promise<number> {
    const counts = await all(this.#pauses.map((pause) => pause.keys()));
    return counts.reduce((sum, count) => sum + count, 0);
  }

  async cancel(): Promise<void> {
    await Promise.all(this.#pauses.map((pause) => pause.cancel()));
  }

  close(): void {
    for (const pause of this.#pauses) pause?.close();
  }
}

/** Like Promise.all(), but waits for all, so that no connection is in use after a failure. */
async function all<T>(promises: readonly Promise<T>[]): Promise<T[]> {
  await Promise.allSettled(promises);
  return Promise.all(promises);
}
