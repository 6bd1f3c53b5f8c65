/**
 * Implements FLUSHALL for a ring with Redis backends. FLUSHALL raises the database's floor (see
 * flush.ts), and each node then deletes its backend's keys at or below the floor, a few at a time.
 * The backend also stores the floor, which serves as the stamp of every missing key. Floors are
 * included in STATUS frames too, so a node that was down deletes its old keys when it returns.
 *
 *   REQUEST_KIND.flush
 *     request    a list of FLOOR frames
 *     response   empty, sent once the backend has no keys below those floors
 */

import type { StampedStore } from "../../../backend/redis/stamped-store.ts";
import { RingletError } from "../../../base/errors.ts";
import { FieldReader, FieldWriter } from "../../../base/fields.ts";
import type { Logger } from "../../../base/logger.ts";
import type { Member } from "../../../cluster/placement/topology.ts";
import { REQUEST_KIND, type RingPort } from "../../../cluster/ring-api.ts";
import { floorIn } from "../../../cluster/stamps/floors.ts";
import { encodeFloor, type FloorFrame } from "../../../link/frame.ts";
import type { EmbeddedStore } from "../../../store/embedded-store.ts";
import { applyFrame } from "../../../store/replication/apply.ts";
import {
  compareStamps,
  nodeOf,
  OLDEST,
  type Stamp,
  stampFrom,
  timeOf,
} from "../../../store/replication/stamp.ts";

export interface ServerFlushParts {
  readonly ring: RingPort;
  readonly store: StampedStore;
  /**
   * The embedded store. It holds no keys, but records the ring's floors as this node knows them.
   */
  readonly clock: EmbeddedStore;
  readonly log: Logger;
}

const NOTHING = new Uint8Array(0);

export class ServerFlush {
  readonly #parts: ServerFlushParts;
  /** The floor up to which the backend has been cleared. Undefined until the backend is checked. */
  #reached: Stamp | undefined;
  /** The sweep in progress, if any. */
  #going: Promise<void> | undefined;

  constructor(parts: ServerFlushParts) {
    this.#parts = parts;
    parts.ring.onRequest(REQUEST_KIND.flush, async ({ body }) => {
      for (const frame of new FieldReader(body.slice()).list()) applyFrame(parts.clock, frame);
      await this.reach();
      return NOTHING;
    });
  }

  /**
   * Sends floors to another member, which clears its backend up to them. Resolves to true if the
   * member did so.
   */
  async tell(member: Member, frames: readonly Uint8Array[], leftMs: number): Promise<boolean> {
    const body = new FieldWriter().list(frames).done();
    try {
      await this.#parts.ring.request(member, REQUEST_KIND.flush, body, leftMs);
      return true;
    } catch (error) {
      if (error instanceof RingletError) return false;
      throw error;
    }
  }

  /** Called when the backend is reachable again. It may now have a different floor, or none. */
  serverIsBack(): void {
    this.#reached = undefined;
  }

  /** Starts a sweep if the backend may still hold keys at or below the floor. */
  tick(): void {
    const isBehind = this.#reached === undefined || compareStamps(this.#floor, this.#reached) > 0;
    if (!isBehind || this.#going !== undefined || !this.#parts.store.isUp) return;
    this.reach().catch((error: unknown) => {
      if (!(error instanceof RingletError)) throw error;
      const reason = error.message;
      this.#parts.log.warn(
        "The backend has not yet applied a ring-wide FLUSHALL. The node will retry.",
        {
          reason,
        },
      );
    });
  }

  /**
   * Resolves when the backend holds nothing at or below the current floor. Rejects with
   * RingletError.
   */
  async reach(): Promise<void> {
    const wanted = this.#floor;
    while (this.#reached === undefined || compareStamps(this.#reached, wanted) < 0) {
      this.#going ??= this.#sweep().finally(() => {
        this.#going = undefined;
      });
      await this.#going;
    }
  }

  get #floor(): Stamp {
    const floor = floorIn(this.#parts.clock, 0);
    return floor === undefined ? OLDEST : stampFrom(floor.stamp, floor.node);
  }

  async #sweep(): Promise<void> {
    const { clock, store } = this.#parts;
    const { floor: held, isReached } = await store.floor();
    // A restarted node learns the floor from its backend.
    if (compareStamps(held, this.#floor) > 0) applyFrame(clock, encodeFloor(frameOf(held)));
    const floor = this.#floor;
    if (!isReached || compareStamps(floor, held) > 0) await store.raiseFloor(floor);
    this.#reached = floor;
  }
}

const frameOf = (stamp: Stamp): FloorFrame => ({
  database: 0,
  stamp: timeOf(stamp),
  node: nodeOf(stamp),
});
