// Implements WAIT for a ring with Redis backends, by counting the backends that hold a write.
//
//   REQUEST_KIND.stamps
//     request    a list of keys
//     response   for each key, the u64 stamp and u32 node of the backend's record, or 0 if none

import type { StampedStore } from "../../../backend/redis/stamped-store.ts";
import { RingletError } from "../../../base/errors.ts";
import { FieldReader, FieldWriter } from "../../../base/fields.ts";
import type { Runtime } from "../../../base/runtime.ts";
import type { Member, ReplicaSet } from "../../../cluster/placement/topology.ts";
import { REQUEST_KIND, type RingPort } from "../../../cluster/ring-api.ts";
import {
  compareStamps,
  NEWEST,
  nodeOf,
  OLDEST,
  type Stamp,
  stampFrom,
  timeOf,
} from "../../../store/replication/stamp.ts";

export interface ServerHoldersParts {
  readonly ring: RingPort;
  readonly store: StampedStore;
  readonly runtime: Runtime;
}

export class ServerHolders {
  readonly #parts: ServerHoldersParts;

  constructor(parts: ServerHoldersParts) {
    this.#parts = parts;
    parts.ring.onRequest(REQUEST_KIND.stamps, async ({ body }) => {
      const stamps = await this.#stampsHere(new FieldReader(body.slice()).list());
      const writer = new FieldWriter();
      for (const stamp of stamps) writer.u64(timeOf(stamp)).u32(nodeOf(stamp));
      return writer.done();
    });
  }

  /**
   * Counts the replicas, in all datacenters, that hold the newest version of each key. Returns the
   * lowest count minus one, because WAIT reports additional copies. Without keys, counts reachable
   * replicas instead. Members that have not responded by `deadline`, in ms of Runtime.monotonic(),
   * are not counted.
   */
  async count(keys: readonly Uint8Array[], deadline: number): Promise<number> {
    const { ring } = this.#parts;
    if (keys.length === 0) {
      const reached = ring.sets.map((set) => membersOf(set).filter((one) => ring.isUp(one)).length);
      return Math.max(0, Math.min(...reached) - 1);
    }
    const asked = new Map<Member, Uint8Array[]>();
    for (const key of keys) {
      for (const member of membersOf(ring.replicasOf(key))) {
        const ofMember = asked.get(member);
        if (ofMember === undefined) asked.set(member, [key]);
        else ofMember.push(key);
      }
    }
    const held = new Map<Uint8Array, Stamp[]>(keys.map((key) => [key, []]));
    const answers = [...asked].map(async ([member, wanted]) => {
      const stamps = await this.#stampsOf(member, wanted, deadline);
      for (const [i, stamp] of stamps.entries()) held.get(wanted[i]!)?.push(stamp);
    });
    await Promise.all(answers);
    const counts = [...held.values()].map((stamps) => {
      const newest = stamps.reduce(
        (one, other) => (compareStamps(one, other) < 0 ? other : one),
        OLDEST,
      );
      return stamps.filter((stamp) => compareStamps(stamp, newest) === 0).length;
    });
    return Math.max(0, Math.min(...counts) - 1);
  }

  /** Returns a member's stamps for `keys`, or an empty list if the member does not respond. */
  async #stampsOf(
    member: Member,
    keys: readonly Uint8Array[],
    deadline: number,
  ): Promise<readonly Stamp[]> {
    const { ring, runtime } = this.#parts;
    try {
      if (member === ring.topology.self) return await this.#stampsHere(keys);
      if (!ring.isUp(member) || ring.dnode(member) !== undefined) return [];
      const body = new FieldWriter().list(keys).done();
      const left = Math.max(1, deadline - runtime.monotonic());
      const answer = new FieldReader(await ring.request(member, REQUEST_KIND.stamps, body, left));
      return keys.map(() => stampFrom(answer.u64(), answer.u32()));
    } catch (error) {
      if (error instanceof RingletError) return [];
      throw error;
    }
  }

  #stampsHere(keys: readonly Uint8Array[]): Promise<readonly Stamp[]> {
    return Promise.all(keys.map(async (key) => (await this.#parts.store.read(key, NEWEST)).stamp));
  }
}

const membersOf = ({ local, remote }: ReplicaSet): Member[] => [...local, ...remote.flat()];
