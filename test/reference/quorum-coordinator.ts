/**
 * A reference model of the consistency rules: a pure state machine for one request on one key,
 * which takes replica answers and returns decisions. The kernel implements the same rules with
 * outboxes and slots, and a differential test compares the two.
 */

import { type ConsistencyLevel, neededReplicas } from "../../src/cluster/quorum/levels.ts";
import { compareStamps, OLDEST, type Stamp } from "../../src/store/replication/stamp.ts";

/** A configured replica, as the coordinator sees it when the request begins. */
export interface Replica {
  readonly id: number;
  readonly isUp: boolean;
  /**
   * True if the replica is up and not known to be fenced. The coordinator always knows its own
   * state.
   */
  readonly isReadable: boolean;
}

export interface CoordinatedRequest {
  /**
   * "effect" is the result of a command that depends on the old value and ran on this node at
   * DC_ONE.
   */
  readonly kind: "read" | "blind" | "effect";
  readonly level: ConsistencyLevel;
  /** The replicas by datacenter, the coordinator's own first, each in the key's fixed order. */
  readonly datacenters: readonly (readonly Replica[])[];
  /** The coordinator's ID, if it is one of the replicas. */
  readonly self: number | undefined;
  /**
   * True if the coordinator has lost its memory and may have acknowledged writes that it no longer
   * knows. Above DC_ONE, it then does not count as holding this write as the newest.
   */
  readonly hasForgotten?: boolean;
  /**
   * For a write, its stamp. For a read, the stamp of the coordinator's record, or OLDEST if it has
   * none.
   */
  readonly stamp: Stamp;
}

/**
 * A replica's answer to a read or a write. A write is a client write or a repair, and `stamp` is
 * the stamp that it carried.
 */
export type ReplicaAnswer =
  | { readonly to: "read"; readonly says: "equal" | "older" }
  | { readonly to: "read"; readonly says: "newer"; readonly stamp: Stamp }
  | { readonly to: "write"; readonly says: "acknowledged"; readonly stamp: Stamp }
  | {
      readonly to: "write";
      readonly says: "stale";
      readonly stamp: Stamp;
      readonly held: Stamp;
    }
  | { readonly to: "read"; readonly says: "failed" }
  | { readonly to: "write"; readonly says: "failed"; readonly stamp: Stamp };

/** An action for the coordinator. Decisions must be carried out in order. */
export type Decision =
  /** Ask a replica whether it holds something newer than `stamp`. */
  | { readonly do: "read"; readonly from: number; readonly stamp: Stamp }
  /**
   * Send the record with this stamp to a replica. With `spread`, the replica forwards it to its
   * whole datacenter.
   */
  | {
      readonly do: "write";
      readonly to: number;
      readonly stamp: Stamp;
      readonly spread: boolean;
    }
  /** Store the newer record on the coordinator, which is itself a replica. */
  | { readonly do: "adopt"; readonly stamp: Stamp }
  /** Generate a stamp newer than `after`, and continue with restamped(). */
  | { readonly do: "restamp"; readonly after: Stamp }
  /** Reply to the client. A read returns the record with this stamp, or nothing for OLDEST. */
  | { readonly do: "reply"; readonly stamp: Stamp }
  /** Reply with an error. `unknown` means that the write may have been applied. */
  | {
      readonly do: "fail";
      readonly got: number;
      readonly need: number;
      readonly of: number;
      readonly unknown: boolean;
    };

/** The replicas of one datacenter that count toward the consistency level. */
interface Group {
  readonly replicas: readonly Replica[];
  readonly need: number;
}

/**
 * Coordinates one request on one key.
 *
 * - N comes from the topology. Liveness only decides which replicas are asked. If too few are up,
 *   the request fails before anything is sent.
 * - Each replica enforces its own fence, and refuses reads while it is fenced. The coordinator's
 *   view of fences may be stale, so it only decides which replica is asked first when one answer is
 *   enough.
 * - An acknowledgement means "I hold exactly this stamp". A replica that holds a newer version
 *   reports that, and is never counted.
 * - A replica that has lost its memory applies incoming writes, but acknowledges none at or below
 *   the newest write that it may have acknowledged before. It answers such a write with "stale", or
 *   with "failed" until it has learned that bound.
 * - A stale blind write gets a new stamp and is sent again. A write that depends on the old value
 *   (an effect) does not. Above DC_ONE, effects are not requests of this kind, because the newest
 *   version in a quorum is read before the command runs (executor.ts).
 * - A read returns the newest version among the answers, and repairs replicas with older versions.
 *   At the safe levels, the reply waits until a quorum holds that version.
 */
export class Coordination {
  readonly #request: CoordinatedRequest;
  readonly #groups: readonly Group[];
  readonly #isSafe: boolean;
  /** For a write, the stamp that is being sent. For a read, the newest stamp seen. */
  #stamp: Stamp;
  /** The replicas that are known to hold #stamp. */
  readonly #holders = new Set<number>();
  /** For reads, the replicas that have reported their version, including the coordinator. */
  readonly #heard = new Set<number>();
  /** The replicas with an unanswered read, and those with an unanswered write of #stamp. */
  readonly #asked = new Set<number>();
  readonly #sent = new Set<number>();
  /** The replicas whose link was lost. */
  readonly #lost = new Set<number>();
  /** For a read that needs one answer, the replicas that were already asked. */
  readonly #tried = new Set<number>();
  #wroteSomething = false;
  #isOver = false;

  constructor(request: CoordinatedRequest) {
    const { level, datacenters } = request;
    this.#request = request;
    this.#stamp = request.stamp;
    const counted = level === "DC_EACH_SAFE_QUORUM" ? datacenters : datacenters.slice(0, 1);
    this.#groups = counted.map((replicas) => ({
      replicas,
      need: neededReplicas(level, replicas.length),
    }));
    this.#isSafe = level === "DC_SAFE_QUORUM" || level === "DC_EACH_SAFE_QUORUM";
  }

  /**
   * True once the client has its reply. Later answers still trigger repairs if the coordinator
   * holds the record.
   */
  get isOver(): boolean {
    return this.#isOver;
  }

  /** Begins the request. */
  start(): Decision[] {
    for (const { replicas, need } of this.#groups) {
      const usable = replicas.filter((replica) => this.#isUsable(replica));
      if (usable.length >= need) continue;
      const own = usable.some(({ id }) => id === this.#request.self) ? 1 : 0;
      return this.#fail(own, need, replicas.length, false);
    }
    return this.#request.kind === "read" ? this.#startRead() : this.#startWrite();
  }

  /** Handles an answer from a replica. */
  answered(from: number, answer: ReplicaAnswer): Decision[] {
    if (answer.to === "read") return this.#readAnswered(from, answer);
    // An answer for an abandoned stamp says nothing about the current stamp.
    if (compareStamps(answer.stamp, this.#stamp) !== 0 || !this.#sent.delete(from)) return [];
    switch (answer.says) {
      case "acknowledged":
        this.#holders.add(from);
        return this.#decide();
      case "stale":
        return this.#stale(from, answer.held);
      case "failed":
        return this.#decide();
    }
  }

  /** Handles the loss of a replica's link. Its pending reads and writes will get no answer. */
  lost(replica: number): Decision[] {
    this.#lost.add(replica);
    const wasAsked = this.#asked.delete(replica);
    const wasSent = this.#sent.delete(replica);
    return wasAsked || wasSent ? this.#decide() : [];
  }

  /** Continues with the stamp that "restamp" asked for, which is newer than all known stamps. */
  restamped(stamp: Stamp): Decision[] {
    if (this.#isOver) return [];
    this.#stamp = stamp;
    return this.#startWrite();
  }

  /** Handles the timeout of the request. */
  deadlinePassed(): Decision[] {
    if (this.#isOver) return [];
    return this.#failNow();
  }

  #isUsable({ id, isUp, isReadable }: Replica): boolean {
    const { kind, self, level, hasForgotten } = this.#request;
    if (id !== self) return isUp;
    if (kind === "read") return isReadable;
    return level === "DC_ONE" || !hasForgotten;
  }

  /** Whether the coordinator counts as a replica of this request. */
  #selfCounts(): boolean {
    const { self, datacenters } = this.#request;
    return datacenters[0]!.some((replica) => replica.id === self && this.#isUsable(replica));
  }

  #startWrite(): Decision[] {
    const { self, datacenters } = this.#request;
    this.#holders.clear();
    this.#sent.clear();
    if (self !== undefined && this.#selfCounts()) this.#holders.add(self);
    const decisions: Decision[] = [];
    for (const [index, replicas] of datacenters.entries()) {
      // A datacenter that does not count toward the level gets one copy, which its receiver
      // forwards.
      const spread = index > 0 && this.#groups.length === 1;
      for (const { id, isUp } of replicas) {
        if (id === self || !isUp || this.#lost.has(id)) continue;
        if (!spread) this.#sent.add(id);
        decisions.push({ do: "write", to: id, stamp: this.#stamp, spread });
        if (spread) break;
      }
    }
    this.#wroteSomething ||= decisions.length !== 0 || self !== undefined;
    return [...decisions, ...this.#decide()];
  }

  #startRead(): Decision[] {
    const { self, level } = this.#request;
    if (this.#selfCounts()) {
      this.#heard.add(self!);
      this.#holders.add(self!);
      if (level === "DC_ONE") return this.#decide();
    }
    return level === "DC_ONE" ? this.#askNext() : [...this.#askAll(), ...this.#decide()];
  }

  #askAll(): Decision[] {
    const { self, stamp } = this.#request;
    const decisions: Decision[] = [];
    for (const { replicas } of this.#groups) {
      for (const { id, isUp } of replicas) {
        if (id === self || !isUp) continue;
        this.#asked.add(id);
        decisions.push({ do: "read", from: id, stamp });
      }
    }
    return decisions;
  }

  /**
   * Asks the next replica for a read that needs one answer. The read fails if no replica is left.
   */
  #askNext(): Decision[] {
    const { self, stamp } = this.#request;
    const left = this.#groups[0]!.replicas.filter(
      ({ id, isUp }) => isUp && id !== self && !this.#tried.has(id) && !this.#lost.has(id),
    );
    const next = left.find(({ isReadable }) => isReadable) ?? left[0];
    if (next === undefined) return this.#failNow();
    this.#tried.add(next.id);
    this.#asked.add(next.id);
    return [{ do: "read", from: next.id, stamp }];
  }

  #readAnswered(from: number, answer: ReplicaAnswer & { readonly to: "read" }): Decision[] {
    if (!this.#asked.delete(from)) return [];
    if (answer.says === "failed") return this.#decide();
    if (this.#isOver && this.#request.self === undefined) return [];
    this.#heard.add(from);
    const held = this.#heldBy(answer);
    const order = held === "less" ? -1 : compareStamps(held, this.#stamp);
    if (order > 0) return [...this.#learn(from, held as Stamp), ...this.#decide()];
    if (order === 0) this.#holders.add(from);
    const isOnItsWay = this.#sent.has(from) || this.#holders.has(from);
    const repairs = order < 0 && !isOnItsWay ? this.#repair([from]) : [];
    return [...repairs, ...this.#decide()];
  }

  /**
   * Returns the stamp that a replica holds according to its answer, or "less" if it is older than
   * the requested stamp.
   */
  #heldBy(answer: ReplicaAnswer & { readonly to: "read" }): Stamp | "less" {
    if (answer.says === "newer") return answer.stamp;
    return answer.says === "equal" ? this.#request.stamp : "less";
  }

  /**
   * Handles a newer version: the coordinator adopts it and sends it to the replicas that do not
   * have it.
   */
  #learn(from: number, stamp: Stamp): Decision[] {
    const { self } = this.#request;
    const decisions: Decision[] = [];
    this.#stamp = stamp;
    this.#holders.clear();
    this.#sent.clear();
    this.#holders.add(from);
    if (self !== undefined) {
      this.#holders.add(self);
      decisions.push({ do: "adopt", stamp });
    }
    // A coordinator that is a replica forwards the version to all others. Otherwise it repairs only
    // the replicas that reported an older one.
    const behind = self === undefined ? [...this.#heard] : this.#everybodyUp();
    return [...decisions, ...this.#repair(behind.filter((id) => id !== from && id !== self))];
  }

  #everybodyUp(): number[] {
    const replicas = this.#groups.flatMap((group) => group.replicas);
    return replicas.filter(({ id, isUp }) => isUp && !this.#lost.has(id)).map(({ id }) => id);
  }

  #repair(replicas: readonly number[]): Decision[] {
    if (compareStamps(this.#stamp, OLDEST) === 0) return [];
    for (const id of replicas) this.#sent.add(id);
    return replicas.map((to) => ({ do: "write", to, stamp: this.#stamp, spread: false }));
  }

  #stale(from: number, held: Stamp): Decision[] {
    if (this.#isOver) return [];
    switch (this.#request.kind) {
      case "blind":
        this.#sent.clear();
        return [{ do: "restamp", after: held }];
      case "effect":
        return this.#decide();
      case "read":
        // A write happened after the read began. A replica that holds it cannot fall behind the
        // version to be returned.
        this.#holders.add(from);
        return this.#decide();
    }
  }

  /** Replies if enough answers have arrived, or fails if they never can. */
  #decide(): Decision[] {
    if (this.#isOver) return [];
    if (this.#groups.every((group) => this.#isReached(group))) {
      this.#isOver = true;
      return [{ do: "reply", stamp: this.#stamp }];
    }
    if (this.#groups.every((group) => this.#isReachable(group))) return [];
    const readsOne = this.#request.kind === "read" && this.#request.level === "DC_ONE";
    return readsOne ? this.#askNext() : this.#failNow();
  }

  #isReached({ replicas, need }: Group): boolean {
    const count = (ids: ReadonlySet<number>) => replicas.filter(({ id }) => ids.has(id)).length;
    if (this.#request.kind !== "read") return count(this.#holders) >= need;
    if (count(this.#heard) < need) return false;
    const nothingIsThere = compareStamps(this.#stamp, OLDEST) === 0;
    return !this.#isSafe || nothingIsThere || count(this.#holders) >= need;
  }

  /** Returns true if the pending answers can still reach the required count. */
  #isReachable({ replicas, need }: Group): boolean {
    const count = (may: (id: number) => boolean) => replicas.filter(({ id }) => may(id)).length;
    const mayBeHeard = (id: number) => this.#heard.has(id) || this.#asked.has(id);
    const mayHold = (id: number) =>
      this.#holders.has(id) || this.#asked.has(id) || this.#sent.has(id);
    if (this.#request.kind !== "read") return count(mayHold) >= need;
    // A replica that refused a read can still store a write, but that does not count as a read
    // answer.
    return count(mayBeHeard) >= need && (!this.#isSafe || count(mayHold) >= need);
  }

  /** Fails with the counts of the datacenter that is missing the most answers. */
  #failNow(): Decision[] {
    const certain = this.#request.kind === "read" && !this.#isSafe ? this.#heard : this.#holders;
    const short = this.#groups
      .map(({ replicas, need }) => ({
        got: replicas.filter(({ id }) => certain.has(id)).length,
        need,
        of: replicas.length,
      }))
      .sort((one, other) => one.got - one.need - (other.got - other.need))[0]!;
    return this.#fail(short.got, short.need, short.of, this.#wroteSomething);
  }

  #fail(got: number, need: number, of: number, unknown: boolean): Decision[] {
    this.#isOver = true;
    return [{ do: "fail", got, need, of, unknown }];
  }
}
