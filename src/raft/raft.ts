/**
 * One member of a group that agrees on a log (Ongaro and Ousterhout, "In search of an understandable consensus algorithm"; Ongaro's
 * dissertation for pre-votes, quorum checks, reads, changes of members and transfers). It holds no socket, clock, disk or random
 * source: messages and ticks go in, and what is to be done comes out as a Ready. What its host must do in which order, and why, stands
 * there.
 *
 *     messages, ticks ──> Elections ──> Leadership, where this member leads ──┐
 *                             └──────> takeFromLeader(), where another does ──┴──> Log ──> Outbox ──> Ready
 *
 * This file is what the host sees of all that, and what concerns more than one part of it.
 */
import {
  agreedByTwo,
  type Configuration,
  isAgreed,
  type Membership,
  membersOf,
} from "./configuration.ts";
import { Elections, type NewLog } from "./elections.ts";
import type { Entry, Snapshot } from "./entry.ts";
import { RaftError } from "./error.ts";
import { type LeaderMessage, takeFromLeader } from "./following.ts";
import { Leadership } from "./leadership.ts";
import type { Proposed } from "./leading-member.ts";
import type { LeaseTerms } from "./lease.ts";
import { DEFAULT_RAFT_LIMITS, type RaftLimits } from "./limits.ts";
import { type DurableMark, type EntryMemory, Log } from "./log.ts";
import { addressed, type Message, type MessageBody } from "./message.ts";
import { Outbox } from "./outbox.ts";
import { type LogIndex, type NodeId, START, type Term } from "./position.ts";
import type { ConfirmedRead } from "./reads.ts";
import type { HardState, Ready } from "./ready.ts";

export interface RaftOptions {
  readonly id: NodeId;
  /** Makes members stand for election at different times; any number, another one for each member and start. */
  readonly seed: number;
  readonly limits?: Partial<RaftLimits>;
  /** As it was persisted last. */
  readonly state: HardState;
  /** Where the log begins; a new group begins at START, with the configuration of its founders. */
  readonly snapshot: Snapshot;
  /** The log behind it. */
  readonly entries: readonly Entry[];
  /** Nothing is kept: who ends comes back as another member, with another id. */
  readonly isVolatile?: boolean;
  /** Has leaders answer reads under a lease; the same on all members. Left out: each read is confirmed by a majority. */
  readonly lease?: LeaseTerms | undefined;
  /** See Log. */
  readonly memory?: EntryMemory | undefined;
}

export class Raft {
  readonly id: NodeId;
  readonly log: Log;
  readonly limits: RaftLimits;
  readonly leaseTerms: LeaseTerms | undefined;
  readonly #elections: Elections;
  readonly #outbox: Outbox;
  #snapshot: Snapshot;

  constructor(options: RaftOptions) {
    const { id, seed, limits, state, snapshot, entries, isVolatile, lease, memory } = options;
    this.id = id;
    this.leaseTerms = lease;
    this.limits = { ...DEFAULT_RAFT_LIMITS, ...limits };
    this.#snapshot = snapshot;
    this.log = new Log(snapshot, entries, state.committed, isVolatile, memory);
    const member = {
      id,
      seed,
      lease,
      limits: this.limits,
      log: this.log,
      send: (to: NodeId, body: MessageBody) => this.send(to, body),
      reply: (message: Message) => this.#outbox.reply(message),
      elected: (anew: NewLog | undefined) => this.#lead(anew),
    };
    this.#elections = new Elections(member, state);
    this.#outbox = new Outbox(this.log, this.limits.maxAppliedBytes, this.#state());
  }

  get term(): Term {
    return this.#elections.term;
  }

  get role(): "follower" | "candidate" | "leader" {
    return this.#elections.role.is;
  }

  /** Who leads in this term, as far as this member knows. */
  get leader(): NodeId | undefined {
    return this.#elections.leader;
  }

  get configuration(): Configuration {
    return this.log.configuration;
  }

  /** Whether it leads, and nobody else can have led until now: what was read before, of all that is committed here, was the newest. */
  get holdsLease(): boolean {
    return this.#leadership()?.holdsLease === true;
  }

  /** Whether it gives the lead to another voter now. */
  get isHandingOver(): boolean {
    return this.#leadership()?.heir !== undefined;
  }

  /** Whether there is anything in its log. */
  get holdsLog(): boolean {
    return this.log.last.term !== START.term;
  }

  /** The newest state that lies here for others to take over. */
  get snapshot(): Snapshot {
    return this.#snapshot;
  }

  /** Of a leader: up to where a member holds its log; undefined on others, and for who is no member. */
  matchOf(id: NodeId): LogIndex | undefined {
    const leadership = this.#leadership();
    return leadership && id === this.id ? this.log.durable : leadership?.progressOf(id)?.matches;
  }

  /** Of a leader: how often a member has answered it, which tells whether it still does; undefined as for matchOf(). */
  answersOf = (id: NodeId): number | undefined => this.#leadership()?.progressOf(id)?.answers;

  /** Of a leader: see Leadership. */
  isLogNeeded = (index: LogIndex): boolean => this.#leadership()?.isLogNeeded(index) === true;

  // ---- What goes in --------------------------------------------------------------------------------------------------

  /** Time has gone on by a tick. */
  tick(): void {
    const leadership = this.#leadership();
    if (leadership === undefined) this.#elections.tick();
    // Who hears no majority any more is perhaps cut off. Clients shall not wait at it for what another leader does by now.
    else if (!leadership.tick()) this.#elections.follow(this.term, undefined);
  }

  /** Stands for election now, if the others have no leader, and this member has promised nothing. */
  campaign(): void {
    this.#elections.campaign();
  }

  /** Appends commands to the log, all or none; only a leader does. */
  propose(commands: readonly Uint8Array[]): Proposed {
    return this.#asLeader((leadership) => leadership.propose(commands));
  }

  /** Begins to change who the members are; over when Raft.configuration is the wanted one and committed. */
  change(to: Membership): Proposed {
    return this.#asLeader((leadership) => leadership.change(to));
  }

  /**
   * Of a leader with a lease: whether others learn of commits, or get entries, only when more follow or tellAll() is called. Under load they follow
   * at once, and fewer messages are sent.
   */
  get hasUntold(): boolean {
    return this.#leadership()?.hasUntold === true;
  }

  /** Nothing has followed for a while, or the members that are asked do not answer: all are told all. */
  tellAll(): void {
    this.#leadership()?.tellAll();
  }

  /** Of a leader: a member waits for the commit of what is in the log now, and is told of it at once. */
  hurry(id: NodeId): void {
    this.#leadership()?.hurry(id);
  }

  /** Has another voter lead; whether this member could begin that. */
  transfer(to: NodeId): boolean {
    this.#leadership()?.transfer(to);
    return this.#leadership() !== undefined;
  }

  /**
   * An operator says that a majority of the voters is lost for good: this member decides alone from now on, with the log that it has.
   * What it lacks of what was committed is lost; and where the others are not lost, there are two groups.
   */
  recover(): void {
    if (this.role === "leader") return;
    // Nobody may go on as the leader of a term in which this member changes the log by itself.
    this.#elections.follow(this.term + 1, undefined);
    const { configuration, last } = this.log;
    const learners = membersOf(configuration).filter((member) => member !== this.id);
    // A configuration counts as soon as it is in the log, so this member's own vote is a majority from here on.
    const alone = { voters: [this.id], outgoing: [], learners };
    const at = { index: last.index + 1, term: this.term };
    this.log.append([{ ...at, kind: "configuration", configuration: alone }]);
    this.#elections.stand(false);
  }

  /**
   * Stands for election before all witnesses, with a log that has nothing in it. Who votes for that has nothing either, and takes nothing of an
   * earlier term any more. So where all do, the log that there was is nowhere, and this member begins another one.
   */
  beginAnew(anew: NewLog): void {
    // Those that are left of the voters may still elect one of them.
    const isAlive = isAgreed(this.configuration, (id) => anew.witnesses.includes(id));
    if (this.leader !== undefined || this.holdsLog || isAlive) return;
    this.#elections.standFor(anew);
  }

  /**
   * Asks up to where the log must be applied so that a read is as new as all that was answered before it. The answer is among the reads
   * of a Ready; it may get lost with a message or a leader. False: no leader is known, and nothing was asked.
   */
  readIndex(id: number): boolean {
    const leadership = this.#leadership();
    if (leadership !== undefined) {
      leadership.read({ from: this.id, id });
      return true;
    }
    const { leader } = this;
    if (leader === undefined) return false;
    this.send(leader, { type: "ask-read", id });
    return true;
  }

  /** The way to a member is gone; what was sent to it may be lost. Where it was the leader, somebody else may lead soon. */
  lost(id: NodeId): void {
    this.#leadership()?.lost(id);
    this.#elections.lost(id);
  }

  /**
   * A state that stands for everything up to its position, which has been applied, lies here for others. The log keeps `trailing` entries before it:
   * a member that is a little behind gets those, and not the whole state.
   */
  snapshotTaken(snapshot: Snapshot, trailing: number): void {
    if (snapshot.at.index <= this.#snapshot.at.index) return;
    this.#snapshot = snapshot;
    // What is not durable here may be asked for again, by this member itself when it starts.
    this.log.compact(Math.min(snapshot.at.index - trailing, this.log.durable));
  }

  /** A member could not take over the state that it was sent. */
  snapshotFailed(id: NodeId): void {
    this.#leadership()?.snapshotFailed(id);
  }

  /** A message of another member. */
  step(message: Message): void {
    const elections = this.#elections;
    if (message.term > elections.term && !elections.meetsNewerTerm(message)) return;
    if (message.term < elections.term) {
      elections.answerOlderTerm(message);
      return;
    }
    switch (message.type) {
      case "append":
      case "heartbeat":
      case "snapshot":
        this.#hearLeader(message);
        return;
      case "appended":
      case "mismatch":
      case "alive":
        this.#leadership()?.received(message);
        // The answer may have committed that this member goes.
        this.#considerRemoval();
        return;
      case "ask-vote":
        elections.answerVote(message);
        return;
      case "vote":
        elections.countVote(message);
        return;
      case "take-over":
        // No pre-vote: the leader has asked for it, and all others would say that they hear one.
        if (this.role === "follower") elections.stand(false, true);
        return;
      case "ask-read":
        this.#leadership()?.read(message);
        return;
      case "read":
        this.#outbox.answer({ id: message.id, index: message.index });
        return;
    }
  }

  // ---- What comes out ------------------------------------------------------------------------------------------------

  /** What is to be done now; undefined: nothing, or the last one is not done. */
  ready(): Ready | undefined {
    if (this.#outbox.isHandling) return undefined;
    // All that came in since the last time leaves in one message for each member.
    this.#leadership()?.flush();
    return this.#outbox.take(this.#state());
  }

  /** All that the last Ready asked for is done. `isDurable`: false where its `persist` is only written, and durable() follows. */
  advance(isDurable = true): void {
    this.#outbox.done();
    if (isDurable) this.log.madeDurable();
    this.#isDurableFurther();
  }

  /** What was written until a mark of the log is durable. So a leader need not wait for its own disk where others have synced. */
  durable(mark: DurableMark): void {
    this.log.durableUpTo(mark);
    this.#isDurableFurther();
  }

  #isDurableFurther(): void {
    this.#commitWithLeader();
    this.#leadership()?.madeDurable();
    this.#considerRemoval();
  }

  /** For the roles of this member: sends a message when that is safe. */
  send(to: NodeId, body: MessageBody): void {
    this.#outbox.send(addressed(body, this.id, to, this.term));
  }

  /** For the leader that this member is: a read may be answered. */
  confirmed({ from, id, index }: ConfirmedRead): void {
    if (from === this.id) this.#outbox.answer({ id, index });
    else this.send(from, { type: "read", id, index });
  }

  // ---- Leading and following -----------------------------------------------------------------------------------------

  /** Undefined: another member leads, or none does. */
  #leadership(): Leadership | undefined {
    const { role } = this.#elections;
    return role.is === "leader" ? role.leadership : undefined;
  }

  #lead(anew: NewLog | undefined): Leadership {
    if (anew !== undefined) {
      // The log that there was is lost: this one begins behind it, with an empty state.
      const at = { index: anew.after, term: this.term };
      this.#snapshot = { at, configuration: anew.configuration };
      this.#outbox.install(this.#snapshot);
      this.log.restore(this.#snapshot);
    }
    return new Leadership(this);
  }

  #hearLeader(message: LeaderMessage): void {
    const { from } = message;
    // Each member votes once in a term, so two majorities would share a member that has forgotten its vote. Nothing can be trusted then.
    if (this.role === "leader") {
      throw new RaftError(
        "RAFT_TWO_LEADERS",
        `${from} and ${this.id} both lead in term ${this.term}`,
      );
    }
    this.#elections.heardLeader(from);
    const { answer, restored } = takeFromLeader(this.log, message);
    if (restored !== undefined) {
      this.#outbox.install(restored);
      this.#snapshot = restored;
    }
    const { role } = this.#elections;
    if (message.type === "append" && role.is === "follower") role.leaderHolds = message.durable;
    this.#commitWithLeader();
    this.send(from, answer);
  }

  /** Commits what a majority holds already when this member and its leader do: that needs no answer, and no word of the leader. */
  #commitWithLeader(): void {
    // A leader with a lease answers from what it has committed itself, so nobody may be ahead of it.
    if (this.leaseTerms !== undefined) return;
    const { role, term } = this.#elections;
    if (role.is !== "follower" || role.leader === undefined) return;
    const { configuration, durable } = this.log;
    const index = agreedByTwo(configuration, {
      leader: role.leader,
      leaderHolds: role.leaderHolds,
      member: this.id,
      memberHolds: durable,
    });
    // Entries of this term are the leader's own, so both hold the same.
    if (this.log.termAt(index) === term) this.log.commit(index);
  }

  #state(): HardState {
    const { term, vote } = this.#elections;
    return { term, vote, committed: this.log.committed };
  }

  #asLeader(propose: (leadership: Leadership) => Proposed): Proposed {
    const leadership = this.#leadership();
    if (leadership !== undefined) return propose(leadership);
    return { outcome: "not-leader", leader: this.leader };
  }

  /** A leader that is no member any more has told the others so, and ends. */
  #considerRemoval(): void {
    const leadership = this.#leadership();
    if (leadership?.isRemoved !== true) return;
    // The others must hear that its removal is committed, or they would go on asking it.
    leadership.flush();
    this.#elections.follow(this.term, undefined);
  }
}
