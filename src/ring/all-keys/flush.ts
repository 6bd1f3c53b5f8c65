// FLUSHALL and FLUSHDB: every member is told a floor, a stamp at and below which everything is
// dead.
//
// The floor must be newer than every write that was acknowledged before: the clock of this node may
// be behind that of another coordinator, and what a quorum acknowledged, each quorum has seen. So a
// quorum of every range is asked for its newest stamp before the floor is minted, and nothing is
// dead before. What is written meanwhile is on either side of it.
//
//   REQUEST_KIND.newestStamp   empty   answer: u64

import { RingletError } from "../../base/errors.ts";
import { FieldReader, FieldWriter } from "../../base/fields.ts";
import { NOT_TOLD } from "../../store/kernel/kernel-ring.ts";
import type { Effect } from "../../store/replication/effect.ts";
import type { RingContext } from "../commands/ring-context.ts";
import { notHere } from "../commands/ring-error.ts";
import { besideOf, type Member } from "../placement/topology.ts";
import { type ConsistencyLevel, neededToWrite } from "../quorum/levels.ts";
import { groupsOf, QuorumFailure, requireReach } from "../quorum/quorum.ts";
import { framesOf } from "../quorum/replication-frames.ts";
import { REQUEST_KIND } from "../ring-api.ts";

/** The servers that hold the keys of the members, where those do not themselves. */
export interface FlushedServers {
  /**
   * Has the server behind this node let go of what is below the floors that it knows. Rejects with
   * RingletError.
   */
  reach(): Promise<void>;
  /** Tells another member of floors: whether its server has let go. */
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
   * Has `flush`, a flush of this node's own databases, hold at every member that is up. `deadline`:
   * in ms of Runtime.monotonic(). Throws QuorumFailure where a range has too few replicas that have
   * told their newest stamp (nothing is gone then), or that have the floor.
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
    // A server takes its time, this node's own table none.
    const own = this.#servers === undefined;
    const asked = own ? members.filter((member) => member !== self) : members;
    await this.#haveEnough(level, asked, tell, { own, told: true });
    return result;
  }

  /** Has the server behind this node let go of what is below the floors: whether it has. */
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
   * Takes note of a member's newest stamp, so that what is minted is newer; false: it has not told
   * one that can be believed.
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

  /** Sends a member the floors; whether it has them. */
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
   * Asks those of `members` that are up, all at once, until so many of every range have done what
   * they were asked as the level needs: who is slow is not waited for then. `own`: this node has;
   * `told`: they were told to let go of something.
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

  /** The failure of a range of which too few are done; undefined: there is none. */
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
