// FLUSHALL and FLUSHDB in a ring. Every member is sent a floor, which is a stamp at or below which
// all writes count as deleted.
//
// The floor must be newer than every write that was acknowledged earlier, but this node's clock may
// lag behind that of another coordinator. Because quorums overlap, the node first asks a quorum of
// every range for its newest stamp, and only then creates the floor. Nothing is deleted before that
// point. Concurrent writes may fall on either side of the floor.
//
// REQUEST_KIND.newestStamp has an empty body, and its response is a u64 stamp.

import { RingletError } from "../../base/errors.ts";
import { FieldReader, FieldWriter } from "../../base/fields.ts";
import { besideOf, type Member } from "../../cluster/placement/topology.ts";
import { type ConsistencyLevel, neededToWrite } from "../../cluster/quorum/levels.ts";
import { groupsOf, QuorumFailure, requireReach } from "../../cluster/quorum/quorum.ts";
import { REQUEST_KIND } from "../../cluster/ring-api.ts";
import { NOT_TOLD } from "../../store/kernel/kernel-ring.ts";
import type { Effect } from "../../store/replication/effect.ts";
import type { RingContext } from "../commands/ring-context.ts";
import { notHere } from "../commands/ring-error.ts";
import { framesOf } from "../quorum/replication-frames.ts";

/** The backends that store the members' keys in proxy mode. */
export interface FlushedServers {
  /**
   * Deletes everything below the known floors from this node's backend. Rejects with a
   * RingletError.
   */
  reach(): Promise<void>;
  /** Sends floors to another member. Resolves to true if its backend has been flushed. */
  tell(member: Member, frames: readonly Uint8Array[], leftMs: number): Promise<boolean>;
}

export class Flush {
  readonly #context: RingContext;
  readonly #servers: FlushedServers | undefined;

  constructor(context: RingContext, servers: FlushedServers | undefined) {
    this.#context = context;
    this.#servers = servers;
    context.port.onRequest(REQUEST_KIND.newestStamp, () => {
      if (this.#hasForgotten) throw notHere("the target node has lost its data");
      return new FieldWriter().u64(context.store.newestStamp).done();
    });
  }

  /**
   * Runs `flush`, which flushes this node's own databases, and replicates it to every member that
   * is up. `deadline` is in ms of Runtime.monotonic().
   *
   * Throws QuorumFailure if too few replicas of a range report their newest stamp, in which case
   * nothing is deleted, or if too few acknowledge the floor.
   */
  async run(
    level: ConsistencyLevel,
    deadline: number,
    flush: () => Uint8Array,
  ): Promise<Uint8Array> {
    const { port, embedded } = this.#context;
    const { members, self } = port.topology;
    const isUp = (member: Member) => port.isUp(member);
    for (const set of port.sets) requireReach(set, level, self, isUp);
    const counted = new Set(port.sets.flatMap((set) => groupsOf(set, level).flat()));
    counted.delete(self);
    const learn = (member: Member) => this.#learnFrom(member, deadline);
    await this.#haveEnough(level, [...counted], learn, { own: !this.#hasForgotten, told: false });
    const { result, effects } = embedded.runOnce(flush);
    if (effects.length === 0) return result;
    const tell = (member: Member) =>
      member === self ? this.#reachHere() : this.#tell(member, effects, deadline);
    // The embedded store is already flushed, but a local backend must be awaited like any member.
    const own = this.#servers === undefined;
    const asked = own ? members.filter((member) => member !== self) : members;
    await this.#haveEnough(level, asked, tell, { own, told: true });
    return result;
  }

  /** Deletes everything below the floors from this node's backend. Returns true on success. */
  async #reachHere(): Promise<boolean> {
    try {
      await this.#servers?.reach();
      return true;
    } catch (error) {
      if (error instanceof RingletError) return false;
      throw error;
    }
  }

  get #hasForgotten(): boolean {
    return this.#context.port.forgotten === NOT_TOLD;
  }

  /**
   * Fetches a member's newest stamp and advances the clock, so that new stamps are higher. Returns
   * false if the member did not report a plausible stamp.
   */
  async #learnFrom(member: Member, deadline: number): Promise<boolean> {
    const { port, runtime, store } = this.#context;
    const left = Math.max(1, deadline - runtime.monotonic());
    try {
      const body = await port.request(member, REQUEST_KIND.newestStamp, NOTHING, left);
      return store.kernel.hostObserve(new FieldReader(body).u64()) !== 0;
    } catch (error) {
      if (error instanceof RingletError) return false;
      throw error;
    }
  }

  /** Sends the floors to a member. Returns true if the member acknowledged them. */
  async #tell(member: Member, effects: readonly Effect[], deadline: number): Promise<boolean> {
    const { port, runtime } = this.#context;
    const frames = framesOf(effects, false);
    if (this.#servers !== undefined) {
      return this.#servers.tell(member, frames, Math.max(1, deadline - runtime.monotonic()));
    }
    const sent = frames.map((frame) => port.send([member], frame, 1, { deadline }));
    return (await Promise.all(sent)).every(({ ok }) => ok);
  }

  /**
   * Calls `ask` concurrently for all `members` that are up, and resolves as soon as enough replicas
   * of every range have succeeded for the consistency level. Slower members are not awaited. `own`
   * is true if this node already counts as successful. `told` is true if the request deletes data.
   */
  async #haveEnough(
    level: ConsistencyLevel,
    members: readonly Member[],
    ask: (member: Member) => Promise<boolean>,
    { own, told }: { readonly own: boolean; readonly told: boolean },
  ): Promise<void> {
    const { port } = this.#context;
    const { self } = port.topology;
    const done = new Set<Member>(own ? [self] : []);
    const others = members.filter((member) => port.isUp(member));
    const asking = new Map(
      others.map((member) => {
        const asked = ask(member).then((isDone) => {
          if (isDone) done.add(member);
          return member;
        });
        return [member, asked];
      }),
    );
    for (;;) {
      const failure = this.#missing(level, done, told);
      if (failure === undefined) return;
      if (asking.size === 0) throw failure;
      asking.delete(await Promise.race(asking.values()));
    }
  }

  /**
   * Returns the failure for a range with too few successful replicas, or undefined if there is
   * none.
   */
  #missing(
    level: ConsistencyLevel,
    done: ReadonlySet<Member>,
    told: boolean,
  ): QuorumFailure | undefined {
    for (const set of this.#context.port.sets) {
      for (const [i, replicas] of groupsOf(set, level).entries()) {
        const beside = told ? besideOf(set, i) : [];
        const need = neededToWrite(level, replicas.length, beside.length);
        const all = [...replicas, ...beside];
        const got = all.filter((member) => done.has(member)).length;
        if (got < need) return new QuorumFailure(got, need, all.length, told);
      }
    }
    return undefined;
  }
}

const NOTHING = new Uint8Array(0);
