/**
 * Leader election: one member's term, vote and role, and the transitions between roles.
 *
 *               election timeout               pre-vote won            vote won
 *     follower ──────────────────> pre-candidate ────────> candidate ──────────> leader
 *        ^ ────── leader of this term seen, newer term seen, or quorum lost ───────┘
 */
import type { Invariant } from "../base/invariant.ts";
import { type Configuration, isVoter, tally, tallyAll, votersOf } from "./configuration.ts";
import { ElectionTimer } from "./election-timer.ts";
import { isQuorum } from "./invariants.ts";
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

/** Describes the log with which a group continues after too many voters have lost theirs. */
export interface NewLog {
  /** All members that might still have part of the old log. */
  readonly witnesses: readonly NodeId[];
  /**
   * The index after which an empty log starts. It is beyond every index of the old log. Undefined if
   * the group continues with the candidate's log.
   */
  readonly after: LogIndex | undefined;
  readonly configuration: Configuration;
}

/** The parts of a Raft member that Elections uses. */
export interface ElectingMember {
  readonly id: NodeId;
  readonly log: Log;
  readonly limits: RaftLimits;
  readonly invariant: Invariant | undefined;
  /** Undefined if leases are disabled. */
  readonly lease: LeaseTerms | undefined;
  /** The seed of the randomized election timeout. It can be any number. */
  readonly seed: number;
  /** Sends a message with the member's current term. */
  send(to: NodeId, body: MessageBody): void;
  /** Sends a message that carries its own term, after the state that it depends on is durable. */
  reply(message: Message): void;
  /** Makes the member the leader. `newLog` is set if the election was for replacing a lost log. */
  elected(newLog: NewLog | undefined): Leadership;
}

type Role =
  | {
      readonly is: "follower";
      readonly leader: NodeId | undefined;
      /** The index up to which the leader has reported its own log as durable. */
      leaderHolds: LogIndex;
    }
  | {
      readonly is: "candidate";
      readonly isPre: boolean;
      readonly votes: Map<NodeId, boolean>;
      /** The log that the candidate will start if the election is for replacing a lost log. */
      readonly newLog: NewLog | undefined;
    }
  | { readonly is: "leader"; readonly leadership: Leadership };

export class Elections {
  readonly #member: ElectingMember;
  readonly #promise: VotePromise;
  readonly #timer: ElectionTimer;
  #term: Term;
  #vote: NodeId | undefined;
  /** The latest term whose leader is known to have stepped down. */
  #endedTerm: Term | undefined;
  #role: Role = { is: "follower", leader: undefined, leaderHolds: 0 };

  /** `state` is the last persisted state. */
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

  /** The candidate that this member voted for in the current term. */
  get vote(): NodeId | undefined {
    return this.#vote;
  }

  get role(): Role {
    return this.#role;
  }

  /** The leader of the current term, if this member knows it. */
  get leader(): NodeId | undefined {
    if (this.#role.is === "leader") return this.#member.id;
    return this.#role.is === "follower" ? this.#role.leader : undefined;
  }

  // ---- Campaigning ----

  /** Advances time by one tick. Called only while this member is not the leader. */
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

  /** Starts a pre-vote now, unless this member leads or has promised not to vote. */
  campaign(): void {
    if (this.#role.is !== "leader" && !this.#promise.holds) this.stand(true);
  }

  /**
   * Starts an election, or a pre-vote if `isPre` is set. `isForced` marks a leadership transfer.
   */
  stand(isPre: boolean, isForced = false): void {
    this.#timer.rest();
    const { id, log } = this.#member;
    if (isVoter(log.configuration, id)) this.#ask(isPre, undefined, isForced);
  }

  /** Starts an election to replace a lost log. Every witness must grant its vote. */
  standFor(newLog: NewLog): void {
    this.#ask(true, newLog);
  }

  #ask(isPre: boolean, newLog: NewLog | undefined, isForced = false): void {
    const { id, log } = this.#member;
    const { configuration, last } = log;
    if (!isPre) {
      this.#term++;
      this.#vote = id;
    }
    const role = { is: "candidate", isPre, votes: new Map([[id, true]]), newLog } as const;
    this.#role = role;
    const term = isPre ? this.#term + 1 : this.#term;
    const body = { type: "ask-vote", isPre, last, isForced } as const;
    for (const to of newLog?.witnesses ?? votersOf(configuration)) {
      if (to !== id) this.#member.reply({ ...body, from: id, to, term });
    }
    this.#considerVotes(role);
  }

  /**
   * Repeats the pre-vote request to voters that have not answered. Their lease promise may have
   * just expired, and asking again avoids waiting for another election timeout.
   */
  #askAgain(): void {
    const role = this.#role;
    if (role.is !== "candidate" || !role.isPre || role.newLog !== undefined) return;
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

  #considerVotes({ isPre, votes, newLog }: Extract<Role, { is: "candidate" }>): void {
    const result =
      newLog === undefined
        ? tally(this.#member.log.configuration, votes)
        : tallyAll(newLog.witnesses, votes);
    if (result === "lost") this.follow(this.#term, undefined);
    if (result !== "won") return;
    this.#member.invariant?.(
      newLog?.witnesses.every((id) => votes.get(id)) ??
        isQuorum(this.#member.log.configuration, (id) => votes.get(id) === true),
      "an election is won with a quorum, or with all witnesses of a lost log",
      { id: this.#member.id, term: this.#term, votes: [...votes] },
    );
    if (isPre && newLog === undefined) this.stand(false);
    else if (isPre) this.#ask(false, newLog);
    else this.#role = { is: "leader", leadership: this.#member.elected(newLog) };
  }

  // ---- Following ----

  follow(term: Term, leader: NodeId | undefined): void {
    if (term > this.#term) {
      this.#term = term;
      this.#vote = undefined;
    }
    this.#role = { is: "follower", leader, leaderHolds: 0 };
    this.#timer.rest();
  }

  /** Records a message from the leader of the current term. */
  heardLeader(id: NodeId): void {
    if (this.leader !== id) this.follow(this.#term, id);
    this.#timer.heard();
    this.#promise.renew();
  }

  /** Postpones the election if `id` is the leader, whose heartbeats are delayed. */
  noteBusy(id: NodeId): void {
    if (this.#role.is !== "follower" || this.#role.leader !== id) return;
    if (this.#endedTerm === this.#term) return;
    this.#timer.heard();
    // The leader gets no responses either, because it cannot know that its data is still arriving.
    this.#member.send(id, { type: "alive", round: 0 });
  }

  /** Handles the loss of the link to a member. If it was the leader, an election starts soon. */
  lost(id: NodeId): void {
    if (this.#role.is !== "follower" || this.#role.leader !== id) return;
    this.#role = { is: "follower", leader: undefined, leaderHolds: 0 };
    this.#timer.hurry();
  }

  /**
   * Handles a message with a newer term, and returns true if the caller should process it further.
   * This member then has that term. Pre-vote requests and grants never change the term.
   */
  meetsNewerTerm(message: Message): boolean {
    const { type, term, from } = message;
    if (type === "ask-vote") {
      if (from === this.leader) this.#endedTerm = this.#term;
      // A member that still hears a leader does not help to depose it.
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

  /**
   * Sends the current term in reply to a stale message, whose sender might otherwise wait forever.
   */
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

  // ---- Voting ----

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
    // A granted pre-vote carries the term that the candidate asked for.
    if (isPre && isGranted) reply({ ...answer, from: id, to: from, term });
    else send(from, answer);
    // The leader holds entries back from some members. Such a member cannot win, so this member
    // stands in its place, and does not wait for its own timeout.
    const isBetter = isPre && term > this.#term && !isAtLeast(last, log.last);
    if (isBetter && this.#member.lease !== undefined && this.#role.is === "follower")
      this.#timeOut();
  }

  /**
   * Breaks the tie between two simultaneous pre-votes. If both succeeded, the vote would be split.
   */
  #outranks(other: NodeId, last: Position): boolean {
    const { is } = this.#role;
    if (is !== "candidate" || !this.#role.isPre || !this.#timer.hasJustBegun) return false;
    const { id, log } = this.#member;
    return isAtLeast(log.last, last) && id < other;
  }
}
