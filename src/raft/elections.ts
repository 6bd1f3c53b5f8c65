/**
 * Who leads, as one member knows it: its term, its vote and its role, and the elections that change them.
 *
 *               no word of a leader           a majority would vote          a majority votes
 *     follower ────────────────────> candidate (pre-vote) ────> candidate ────────────────────> leader
 *        ^ ────────── a leader of this term, or a newer term, or nobody listens any more ──────────┘
 */
import { type Configuration, isVoter, tally, tallyAll, votersOf } from "./configuration.ts";
import { ElectionTimer } from "./election-timer.ts";
import type { Leadership } from "./leadership.ts";
import { type LeaseTerms, VotePromise } from "./lease.ts";
import type { RaftLimits } from "./limits.ts";
import type { Log } from "./log.ts";
import { isOfLeader, type Message, type MessageBody } from "./message.ts";
import {
  isAtLeast,
  type LogIndex,
  type NodeId,
  type Position,
  START,
  type Term,
} from "./position.ts";
import type { HardState } from "./ready.ts";

/** A log that begins where the one before it is lost. */
export interface NewLog {
  /** All that may have something of the one before it. */
  readonly witnesses: readonly NodeId[];
  /** Where it begins: behind all that there was. */
  readonly after: LogIndex;
  readonly configuration: Configuration;
}

/** What elections need of the member whose they are. */
export interface ElectingMember {
  readonly id: NodeId;
  readonly log: Log;
  readonly limits: RaftLimits;
  /** Undefined: there are no leases. */
  readonly lease: LeaseTerms | undefined;
  /** Any number. */
  readonly seed: number;
  /** Sends a message of the member's term. */
  send(to: NodeId, body: MessageBody): void;
  /** Sends a message that may be of another term, once all that it promises is durable. */
  reply(message: Message): void;
  /** The member leads from now on; `anew`: it has found the log lost, and begins this one. */
  elected(anew: NewLog | undefined): Leadership;
}

type Role =
  | {
      readonly is: "follower";
      readonly leader: NodeId | undefined;
      /** Up to where the leader holds its log for good, as it has said. */
      leaderHolds: LogIndex;
    }
  | {
      readonly is: "candidate";
      readonly isPre: boolean;
      readonly votes: Map<NodeId, boolean>;
      /** What it would begin, where the log that there was is lost. */
      readonly anew: NewLog | undefined;
    }
  | { readonly is: "leader"; readonly leadership: Leadership };

export class Elections {
  readonly #member: ElectingMember;
  readonly #promise: VotePromise;
  readonly #timer: ElectionTimer;
  #term: Term;
  #vote: NodeId | undefined;
  #role: Role = { is: "follower", leader: undefined, leaderHolds: 0 };

  /** `state`: as it was persisted last. */
  constructor(member: ElectingMember, state: HardState) {
    this.#member = member;
    this.#promise = new VotePromise(member.lease);
    if (state.term !== START.term) this.#promise.renew();
    this.#timer = new ElectionTimer(member.limits, member.seed);
    this.#term = state.term;
    this.#vote = state.vote;
  }

  get term(): Term {
    return this.#term;
  }

  /** Whom this member has voted for in its term. */
  get vote(): NodeId | undefined {
    return this.#vote;
  }

  get role(): Role {
    return this.#role;
  }

  /** Who leads in this term, as far as this member knows. */
  get leader(): NodeId | undefined {
    if (this.#role.is === "leader") return this.#member.id;
    return this.#role.is === "follower" ? this.#role.leader : undefined;
  }

  // ---- Standing for election -----------------------------------------------------------------------------------------

  /** Time has gone on by a tick, and this member does not lead. */
  tick(): void {
    if (this.#timer.tick()) this.#timeOut();
    else if (this.#member.lease !== undefined) this.#askAgain();
  }

  /**
   * Handles the election timeout. A learner does not stand for election, but it forgets a silent
   * leader too: a leader that steps down notifies nobody, and there may be no successor.
   */
  #timeOut(): void {
    const { id, log } = this.#member;
    if (isVoter(log.configuration, id) || this.leader === undefined) this.campaign();
    else this.follow(this.#term, undefined);
  }

  /** Stands for election now, if the others have no leader, and this member has promised nothing. */
  campaign(): void {
    if (this.#role.is !== "leader" && !this.#promise.holds) this.stand(true);
  }

  /** Stands for election, or finds out first whether it could win; `isForced`: the leader wants it. */
  stand(isPre: boolean, isForced = false): void {
    this.#timer.rest();
    const { id, log } = this.#member;
    if (isVoter(log.configuration, id)) this.#ask(isPre, undefined, isForced);
  }

  /** Stands for election before all witnesses of a log that is lost. */
  standFor(anew: NewLog): void {
    this.#ask(true, anew);
  }

  #ask(isPre: boolean, anew: NewLog | undefined, isForced = false): void {
    const { id, log } = this.#member;
    const { configuration, last } = log;
    if (!isPre) {
      this.#term++;
      this.#vote = id;
    }
    const role = { is: "candidate", isPre, votes: new Map([[id, true]]), anew } as const;
    this.#role = role;
    const term = isPre ? this.#term + 1 : this.#term;
    const body = { type: "ask-vote", isPre, last, isForced } as const;
    for (const to of anew?.witnesses ?? votersOf(configuration)) {
      if (to !== id) this.#member.reply({ ...body, from: id, to, term });
    }
    this.#considerVotes(role);
  }

  /** Others may have promised something until a moment ago: they are asked again before the next election would begin. */
  #askAgain(): void {
    const role = this.#role;
    if (role.is !== "candidate" || !role.isPre || role.anew !== undefined) return;
    const { id, log } = this.#member;
    const { configuration, last } = log;
    const body = { type: "ask-vote", isPre: true, last, isForced: false } as const;
    for (const to of votersOf(configuration)) {
      if (role.votes.has(to)) continue;
      this.#member.reply({ ...body, from: id, to, term: this.#term + 1 });
    }
  }

  countVote({ from, isPre, isGranted }: Extract<Message, { type: "vote" }>): void {
    if (this.#role.is !== "candidate" || this.#role.isPre !== isPre) return;
    this.#role.votes.set(from, isGranted);
    this.#considerVotes(this.#role);
  }

  #considerVotes({ isPre, votes, anew }: Extract<Role, { is: "candidate" }>): void {
    const result =
      anew === undefined
        ? tally(this.#member.log.configuration, votes)
        : tallyAll(anew.witnesses, votes);
    if (result === "lost") this.follow(this.#term, undefined);
    if (result !== "won") return;
    if (isPre && anew === undefined) this.stand(false);
    else if (isPre) this.#ask(false, anew);
    else this.#role = { is: "leader", leadership: this.#member.elected(anew) };
  }

  // ---- Following -----------------------------------------------------------------------------------------------------

  follow(term: Term, leader: NodeId | undefined): void {
    if (term > this.#term) {
      this.#term = term;
      this.#vote = undefined;
    }
    this.#role = { is: "follower", leader, leaderHolds: 0 };
    this.#timer.rest();
  }

  /** The leader of this term has sent something. */
  heardLeader(id: NodeId): void {
    if (this.leader !== id) this.follow(this.#term, id);
    this.#timer.heard();
    this.#promise.renew();
  }

  /** The way to a member is gone. Where it was the leader, somebody else may lead soon. */
  lost(id: NodeId): void {
    if (this.#role.is !== "follower" || this.#role.leader !== id) return;
    this.#role = { is: "follower", leader: undefined, leaderHolds: 0 };
    this.#timer.hurry();
  }

  /** Whether a message of a newer term is to be dealt with; this member is of that term then, unless it is only asked what it would do. */
  meetsNewerTerm(message: Message): boolean {
    const { type, term, from } = message;
    if (type === "ask-vote") {
      // Who hears a leader does not help to depose it.
      if (!message.isForced && (this.#hearsLeader() || this.#promise.holds)) return false;
      if (message.isPre) {
        this.answerVote(message);
        return false;
      }
    }
    if (type === "vote" && message.isPre && message.isGranted) {
      this.countVote(message);
      return false;
    }
    this.follow(term, isOfLeader(message) ? from : undefined);
    return true;
  }

  /** Who sends from an older term is told the newer one: it might wait for an answer for ever. */
  answerOlderTerm(message: Message): void {
    const { send } = this.#member;
    if (isOfLeader(message)) send(message.from, { type: "alive", round: 0 });
    if (message.type === "ask-vote") {
      send(message.from, { type: "vote", isPre: message.isPre, isGranted: false });
    }
  }

  #hearsLeader(): boolean {
    return this.leader !== undefined && this.#timer.isFresh;
  }

  // ---- Voting --------------------------------------------------------------------------------------------------------

  answerVote(message: Extract<Message, { type: "ask-vote" }>): void {
    const { from, term, isPre, last, isForced } = message;
    if (!isForced && this.#promise.holds) return;
    const { id, log, send, reply } = this.#member;
    const isFree = isPre
      ? term > this.#term && !this.#outranks(from, last)
      : this.#vote === from || (this.#vote === undefined && this.leader === undefined);
    const isGranted = isFree && isAtLeast(last, log.last);
    if (isGranted && !isPre) {
      this.#vote = from;
      this.#timer.rest();
    }
    const answer = { type: "vote", isPre, isGranted } as const;
    // What it would do, it says of the term that was asked for.
    if (isPre && isGranted) reply({ ...answer, from: id, to: from, term });
    else send(from, answer);
  }

  /** Where two find out at once whether they could win, one of them stands: both would take each other's votes. */
  #outranks(other: NodeId, last: Position): boolean {
    const { is } = this.#role;
    if (is !== "candidate" || !this.#role.isPre || !this.#timer.hasJustBegun) return false;
    const { id, log } = this.#member;
    return isAtLeast(log.last, last) && id < other;
  }
}
