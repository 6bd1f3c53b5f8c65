/**
 * Decides when a membership change can advance to its next step, which requires all affected
 * members to be ready.
 */
import { besideOf, type Member, type ReplicaSet } from "../placement/topology.ts";
import { isMajority, neededToWrite } from "../quorum/levels.ts";
import { votingStepOf } from "./document.ts";
import type { DecidingKeeper, TopologyKeeperParts } from "./keeper-parts.ts";
import type { LastWrites } from "./last-writes.ts";
import { repairingIn } from "./rack-changes.ts";

export interface SteppingKeeper extends Omit<DecidingKeeper, "decide" | "ask"> {
  readonly version: number;
  /** True if any connected member may still be using an older version. */
  readonly mayLag: boolean;
  /** True if this node has finished its work for the current step. */
  readonly isReady: boolean;
  readonly lastWrites: Pick<LastWrites, "wait">;
  /** How long this node has been using the current document, in ms. */
  readonly presentForMs: number;
  hasVersion(member: Member, version: number): boolean;
}

/** The default time that a joining member has to start, in ms. */
const STARTING_MS = 60_000;
/**
 * How long the other members may take to connect to a joining member, in ms. The limit prevents a
 * member that cannot reach it from blocking the change.
 */
const LINKING_MS = 20_000;
/** How long a leaving member may take to drain its clients, in ms. */
const LEAVING_MS = 60_000;

export class Steps {
  readonly #keeper: SteppingKeeper;
  readonly #parts: TopologyKeeperParts;

  constructor(keeper: SteppingKeeper, parts: TopologyKeeperParts) {
    this.#keeper = keeper;
    this.#parts = parts;
  }

  /** True if this node is the leader and all members are ready for the next step. */
  get isNextDue(): boolean {
    const { ring } = this.#parts;
    const { change } = this.#keeper.document;
    if (change === undefined) return false;
    if (this.leader !== ring.topology.self) return false;
    if (this.#keeper.mayLag) return false;
    if (!this.#areAllHeard && !ring.sets.every((set) => this.#isHeard(set))) return false;
    if (change.step === "waiting") return this.isLinked && this.#othersAreLinked;
    if (this.#awaitsWrites) return false;
    if (change.step === "copying") return this.#concerned.every((member) => this.#isReady(member));
    if (change.step === votingStepOf(change) && change.goes.length > 0) {
      return ring.topology.members.every((one) => !this.#isUp(one.index) || this.#isReady(one));
    }
    if (change.step !== "settling") return true;
    // A leaving member accepts writes until the others stop sending them, because any write may
    // need its acknowledgement.
    const isPatient = this.#keeper.presentForMs < LEAVING_MS;
    return !isPatient || this.#going.every((member) => this.#isReady(member));
  }

  /** The member that advances changes, as this node sees it: the first token owner that is up. */
  get leader(): Member | undefined {
    const { peers, ring } = this.#parts;
    return ring.topology.members.find((one) => one.tokens.length > 0 && peers.isUp(one));
  }

  /** True if this node has a link to every joining member. */
  get isLinked(): boolean {
    return this.#keeper.document.change?.comes.every((index) => this.#isUp(index)) ?? true;
  }

  /**
   * True if all other connected members have reported links to the joining members. Once writes
   * also go to a joining member, they need its acknowledgement as soon as another member fails.
   */
  get #othersAreLinked(): boolean {
    const { peers, runtime } = this.#parts;
    const { change } = this.#keeper.document;
    if (runtime.now() - (change?.since ?? 0) > LINKING_MS) return true;
    const members = new Set(this.#parts.ring.topology.members);
    return peers.open.every(
      ({ member }) => !members.has(member) || this.#keeper.toldBy(member)?.isLinked === true,
    );
  }

  /** True while any connected member delivers or awaits the writes of a leaving member. */
  get #awaitsWrites(): boolean {
    return (
      this.#keeper.lastWrites.wait !== undefined ||
      this.#parts.peers.open.some(({ member }) => this.#keeper.toldBy(member)?.awaitsWrites)
    );
  }

  #isUp(index: number): boolean {
    const { peers, ring } = this.#parts;
    return index === ring.topology.self.index || peers.of(index)?.session !== undefined;
  }

  /** True if the change has timed out while waiting for a joining member to start. */
  get isForsaken(): boolean {
    const { change } = this.#keeper.document;
    if (change?.step !== "waiting") return false;
    return this.#parts.runtime.now() - change.since > (change.patienceMs ?? STARTING_MS);
  }

  /**
   * True if all members have the current version. This avoids checking each range, and a large
   * cluster has many ranges.
   */
  get #areAllHeard(): boolean {
    return this.#parts.ring.topology.members.every((member) => this.#hasPresent(member));
  }

  #hasPresent(member: Member): boolean {
    const { ring, peers } = this.#parts;
    if (member === ring.topology.self) return !ring.isFenced;
    const isWhole = peers.of(member.index)?.state?.fenced === false;
    return isWhole && this.#keeper.hasVersion(member, this.#keeper.version);
  }

  /**
   * Returns true if enough replicas of a range have the current version that members with older
   * versions cannot form a quorum.
   */
  #isHeard(set: ReplicaSet): boolean {
    const { givenUp = [], goes = [], step } = this.#keeper.document.change ?? {};
    const hasEnded = ({ index }: Member) =>
      givenUp.includes(index) ||
      (step === "settling" && goes.includes(index) && !this.#isUp(index));
    return [set.local, ...set.remote].every((all, i) => {
      const replicas = all.filter(({ index }) => !givenUp.includes(index));
      const beside = besideOf(set, i).filter((member) => !hasEnded(member));
      const heard = [...replicas, ...beside].filter((member) => this.#hasPresent(member));
      return (
        heard.length >= neededToWrite("DC_QUORUM", replicas.length, beside.length) ||
        this.#hasBothMajorities(replicas, besideOf(set, i))
      );
    });
  }

  /**
   * Returns true if the new owners of a range serve reads, and majorities of both the new and the
   * former owners have the current version. Such a change cannot be cancelled, so it must complete
   * even if a member and its replacement are both down.
   */
  #hasBothMajorities(owners: readonly Member[], replaced: readonly Member[]): boolean {
    const { step, comes, racks } = this.#keeper.document.change!;
    if (step !== "reading" && step !== "settling") return false;
    // The racks do not identify the former owners if a member has changed its rack.
    if (racks !== undefined) return false;
    const unchanged = owners.filter(
      ({ index, rack }) => !comes.includes(index) && replaced.every((one) => one.rack !== rack),
    );
    return [owners, [...unchanged, ...replaced]].every((all) =>
      isMajority(all.filter((member) => this.#hasPresent(member)).length, all.length),
    );
  }

  /** The members that gain or repair ranges, and the leaving members that are up. */
  get #concerned(): readonly Member[] {
    const { sets, topology } = this.#parts.ring;
    const gaining = sets.flatMap(({ beside = [] }) => beside.flat());
    const repairing = repairingIn(this.#keeper.document).map(
      ({ index }) => topology.memberAt(index)!,
    );
    return [...new Set([...gaining, ...repairing, ...this.#going])];
  }

  /** The leaving members that are up. */
  get #going(): readonly Member[] {
    const { memberAt } = this.#parts.ring.topology;
    const goes = this.#keeper.document.change?.goes ?? [];
    return goes.filter((index) => this.#isUp(index)).map((index) => memberAt(index)!);
  }

  #isReady(member: Member): boolean {
    if (member === this.#parts.ring.topology.self) return this.#keeper.isReady;
    const told = this.#keeper.toldBy(member);
    return told?.isReady === true && told.version === this.#keeper.version;
  }
}
