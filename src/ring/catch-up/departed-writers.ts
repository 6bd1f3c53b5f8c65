/**
 * Copies the last writes of members that have left the cluster while they were disconnected.
 *
 * A node copies a peer's writes once after their link has closed. If only that link has failed, the
 * peer keeps writing to the other replicas, and stores hints for this node. Those hints are lost when
 * the peer is removed, so this node must fetch the writes from the other replicas again.
 */

import type { Peers } from "../../cluster/peers/peers.ts";
import type { Member } from "../../cluster/placement/topology.ts";
import type { RingPort } from "../../cluster/ring-api.ts";
import { LATEST_STAMP } from "../../store/kernel/kernel-ring.ts";
import type { CatchUp } from "./catch-up.ts";

export interface DepartedWritersParts {
  readonly ring: Pick<RingPort, "topology">;
  readonly peers: Peers;
  readonly catchUp: CatchUp;
  /** Returns an upper bound on the timestamps of all writes so far, allowing for clock skew. */
  stampAfterNow(): bigint;
}

export class DepartedWriters {
  readonly #parts: DepartedWritersParts;
  #members: readonly Member[];
  /**
   * For each dead or stopped member, an upper bound on the timestamps of its writes. It keeps the
   * copy small if the member is removed long after it has failed.
   */
  readonly #lastStamps = new WeakMap<Member, bigint>();

  constructor(parts: DepartedWritersParts) {
    this.#parts = parts;
    this.#members = parts.ring.topology.members;
    parts.peers.onChange(({ kind, member }) => {
      if (kind === "dead" || kind === "left") this.#lastStamps.set(member, parts.stampAfterNow());
      else if (kind === "alive" || kind === "up") this.#lastStamps.delete(member);
    });
  }

  /** Schedules the copies for the members that a new topology no longer has. */
  update(): void {
    const { ring, catchUp } = this.#parts;
    const staying = new Set(ring.topology.members);
    for (const member of this.#members) {
      if (staying.has(member)) continue;
      catchUp.copyLostAgain(member.index, this.#lastStamps.get(member) ?? LATEST_STAMP);
    }
    this.#members = ring.topology.members;
  }
}
