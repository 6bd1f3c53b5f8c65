/**
 * FLUSHALL where servers hold the keys: the floor of a ring's database (flush.ts), and what it asks
 * of a server: to let go of all at or below it, a few keys at a time. The server keeps the floor
 * beside the keys, as the stamp of what it does not have. A node hears of floors by STATUS too, so
 * one that was away lets go of what it has when it is back.
 *
 *   REQUEST_KIND.flush   a list of FLOOR frames   answer, when the server has nothing below them any more: empty
 */
import { RingletError } from "../../base/errors.ts";
import { FieldReader, FieldWriter } from "../../base/fields.ts";
import type { Logger } from "../../base/logger.ts";
import { encodeFloor, type FloorFrame } from "../../link/frame.ts";
import type { EmbeddedStore } from "../../store/embedded-store.ts";
import type { StampedStore } from "../../store/redis-server/stamped-store.ts";
import { applyFrame } from "../../store/replication/apply.ts";
import {
  compareStamps,
  nodeOf,
  OLDEST,
  type Stamp,
  stampFrom,
  timeOf,
} from "../../store/replication/stamp.ts";
import type { Member } from "../placement/topology.ts";
import { REQUEST_KIND, type RingPort } from "../ring-api.ts";
import { floorIn } from "../stamps/floors.ts";

export interface ServerFlushParts {
  readonly ring: RingPort;
  readonly store: StampedStore;
  /** Its table is empty; its floors are what this node knows of those of the ring. */
  readonly clock: EmbeddedStore;
  readonly log: Logger;
}

const NOTHING = new Uint8Array(0);

export class ServerFlush {
  readonly #parts: ServerFlushParts;
  /** The floor that the server has nothing below; undefined: it has not been asked. */
  #reached: Stamp | undefined;
  /** What goes on with the server. */
  #going: Promise<void> | undefined;

  constructor(parts: ServerFlushParts) {
    this.#parts = parts;
    parts.ring.onRequest(REQUEST_KIND.flush, async ({ body }) => {
      for (const frame of new FieldReader(body.slice()).list()) applyFrame(parts.clock, frame);
      await this.reach();
      return NOTHING;
    });
  }

  /** Tells another member of floors, and has its server let go of what is below: whether it has. */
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

  /** The server was away: it may have another floor, or none. */
  serverIsBack(): void {
    this.#reached = undefined;
  }

  /** Looks whether the server is to let go of something. */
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
   * Resolves when the server holds nothing at or below the floor that this node knows now. Rejects
   * with RingletError.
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
    // A node that was started again learns it from its server.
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
