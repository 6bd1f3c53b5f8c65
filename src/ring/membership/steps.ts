/**
 * When a change of the topology goes a step further: when all that it concerns are ready for that.
 */
import { besideOf, type Member, type ReplicaSet } from "../placement/topology.ts";
import { neededToWrite } from "../quorum/levels.ts";
import type { DecidingKeeper, TopologyKeeperParts } from "./keeper-parts.ts";

export interface SteppingKeeper extends Omit<DecidingKeeper, "decide" | "ask"> {
  readonly version: number;
  /** Whether any member that is linked may still work with an older version. */
  readonly mayLag: boolean;
  /** Whether this node has done what the present step wants. */
  readonly isReady: boolean;
  /** How long this node has worked with the present document, in ms. */
  readonly presentForMs: number;
  hasVersion(member: Member, version: number): boolean;
}

/** How long a new member may take to start, in ms. */
const STARTING_MS = 60_000;
/**
 * How long the others may take to link with it, in ms: one that does not reach it at all cannot
 * keep it out.
 */
const LINKING_MS = 20_000;
/** How long a member that goes may take to let its clients go, in ms. */
const LEAVING_MS = 60_000;

export class Steps {
  readonly #keeper: SteppingKeeper;
  readonly #parts: TopologyKeeperParts;

  constructor(keeper: SteppingKeeper, parts: TopologyKeeperParts) {
    this.#keeper = keeper;
    this.#parts = parts;
  }

  /** Whether this node is to have the present change go on, and all are ready for that. */
  get isNextDue(): boolean {
    const { ring } = this.#parts;
    const { change } = this.#keeper.document;
    if (change === undefined) return false;
    if (this.leader !== ring.topology.self) return false;
    if (this.#keeper.mayLag) return false;
    if (!this.#areAllHeard && !ring.sets.every((set) => this.#isHeard(set))) return false;
    if (change.step === "waiting") return this.isLinked && this.#othersAreLinked;
    if (change.step === "copying") return this.#concerned.every((member) => this.#isReady(member));
    if (change.step !== "settling") return true;
    // Who goes takes writes until the others send it none any more: each may be needed.
    const isPatient = this.#keeper.presentForMs < LEAVING_MS;
    return !isPatient || this.#going.every((member) => this.#isReady(member));
  }

  /** Who has the change go on, as far as this node knows: the first owner that is up. */
  get leader(): Member | undefined {
    const { peers, ring } = this.#parts;
    return ring.topology.members.find((one) => one.tokens.length > 0 && peers.isUp(one));
  }

  /** Whether this node has a link with each member that comes. */
  get isLinked(): boolean {
    return this.#keeper.document.change?.comes.every((index) => this.#isUp(index)) ?? true;
  }

  /**
   * Whether the others have said the same of themselves. Once writes go to a new member, too, they
   * need it as soon as another member dies.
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

  #isUp(index: number): boolean {
    const { peers, ring } = this.#parts;
    return index === ring.topology.self.index || peers.of(index)?.session !== undefined;
  }

  /** Whether a new member has not started, though it had time enough. */
  get isForsaken(): boolean {
    const { change } = this.#keeper.document;
    if (change?.step !== "waiting") return false;
    return this.#parts.runtime.now() - change.since > (change.patienceMs ?? STARTING_MS);
  }

  /**
   * Whether nobody is missing: then no range need be looked at, of which there are many where
   * members are.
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
   * Whether the present version is that of so many of a range that nobody reaches a quorum who is
   * further behind.
   */
  #isHeard(set: ReplicaSet): boolean {
    const { givenUp = [], goes = [], step } = this.#keeper.document.change ?? {};
    const hasEnded = ({ index }: Member) =>
      step === "settling" && goes.includes(index) && !this.#isUp(index);
    return [set.local, ...set.remote].every((all, i) => {
      const replicas = all.filter(({ index }) => !givenUp.includes(index));
      const beside = besideOf(set, i).filter((member) => !hasEnded(member));
      const heard = [...replicas, ...beside].filter((member) => this.#hasPresent(member));
      return heard.length >= neededToWrite("DC_QUORUM", replicas.length, beside.length);
    });
  }

  /** Members that are to hold more than now, and those that go and are up. */
  get #concerned(): readonly Member[] {
    const { sets } = this.#parts.ring;
    return [...new Set([...sets.flatMap(({ beside = [] }) => beside.flat()), ...this.#going])];
  }

  /** Members that go and are up. */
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
