// How many servers of a ring hold what was written: WAIT.
//
//   REQUEST_KIND.stamps   a list of keys   answer: of each the u64 stamp and u32 node of what the server holds, 0 for nothing

import { RingletError } from "../../base/errors.ts";
import { FieldReader, FieldWriter } from "../../base/fields.ts";
import type { Runtime } from "../../base/runtime.ts";
import type { StampedStore } from "../../store/redis-server/stamped-store.ts";
import {
  compareStamps,
  NEWEST,
  nodeOf,
  OLDEST,
  type Stamp,
  stampFrom,
  timeOf,
} from "../../store/replication/stamp.ts";
import type { Member, ReplicaSet } from "../placement/topology.ts";
import { REQUEST_KIND, type RingPort } from "../ring-api.ts";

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
   * The replicas beside one that hold the newest of each of these keys, in all datacenters, at the
   * key with the fewest. Without keys: those that can be reached. `deadline`: in ms of
   * Runtime.monotonic(); who has not answered by then does not count.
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

  /** Nothing of one that does not answer. */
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
