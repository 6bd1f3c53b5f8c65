/**
 * One member of a Raft group. See Ongaro and Ousterhout, "In search of an understandable consensus
 * algorithm", and Ongaro's dissertation for pre-vote, quorum checks, reads, membership changes and
 * leadership transfer.
 *
 * The member has no socket, clock, disk or source of randomness. Messages and ticks go in, and the
 * resulting work comes out as a Ready. ready.ts explains the order in which the host must do it.
 *
 *     messages, ticks ──> Elections ──> Leadership (on the leader) ────┐
 *                             └──────> takeFromLeader() (follower) ────┴──> Log ──> Outbox ──> Ready
 *
 * This file holds the interface for the host, and the logic that spans several of these parts.
 */
import type { Invariant } from "../base/invariant.ts";
import { agreedByTwo, type Configuration, type Membership, membersOf } from "./configuration.ts";
import { Elections, type NewLog } from "./elections.ts";
import type { Entry, Snapshot } from "./entry.ts";
import { RaftError } from "./error.ts";
import { type LeaderMessage, takeFromLeader } from "./following.ts";
import { RaftInvariants } from "./invariants.ts";
import { Leadership } from "./leadership.ts";
import type { Proposed } from "./leading-member.ts";
import type { LeaseTerms } from "./lease.ts";
import { DEFAULT_RAFT_LIMITS, type RaftLimits } from "./limits.ts";
import { type DurableMark, type EntryMemory, Log } from "./log.ts";
import { addressed, COMMIT_NOTICE, type Message, type MessageBody } from "./message.ts";
import { Outbox } from "./outbox.ts";
import { type LogIndex, type NodeId, START, type Term } from "./position.ts";
import type { ConfirmedRead } from "./reads.ts";
import type { HardState, Ready } from "./ready.ts";

export interface RaftOptions {
  readonly id: NodeId;
  /**
   * Seeds the randomized election timeout. Use a different number for each member and each start.
   */
  readonly seed: number;
  readonly limits?: Partial<RaftLimits>;
  /** The last persisted state. */
  readonly state: HardState;
  /** The start of the log. A new group starts at START, with its founders as the configuration. */
  readonly snapshot: Snapshot;
  /** The entries after the snapshot. */
  readonly entries: readonly Entry[];
  /** Whether nothing is persisted. A member that restarts must then rejoin with a new ID. */
  readonly isVolatile?: boolean;
  /**
   * Enables lease reads, and must be the same on all members. By default a quorum confirms each
   * read.
   */
  readonly lease?: LeaseTerms | undefined;
  /** Storage for the commands in the log. See Log. */
  readonly memory?: EntryMemory | undefined;
  /** See Runtime.invariant. */
  readonly invariant?: Invariant | undefined;
}

export class Raft {
  readonly id: NodeId;
  readonly log: Log;
  readonly limits: RaftLimits;
  readonly leaseTerms: LeaseTerms | undefined;
  readonly invariant: Invariant | undefined;
  readonly #invariants: RaftInvariants | undefined;
  readonly #elections: Elections;
  readonly #outbox: Outbox;
  #snapshot: Snapshot;

  constructor(options: RaftOptions) {
    const { id, seed, limits, state, snapshot, entries, isVolatile, lease, memory } = options;
    this.id = id;
    this.leaseTerms = lease;
    this.invariant = options.invariant;
    this.limits = { ...DEFAULT_RAFT_LIMITS, ...limits };
    this.#snapshot = snapshot;
    this.log = new Log(snapshot, entries, state.committed, isVolatile, memory);
    const member = {
      id,
      seed,
      lease,
      limits: this.limits,
      log: this.log,
      invariant: this.invariant,
      send: (to: NodeId, body: MessageBody) => this.send(to, body),
      reply: (message: Message) => this.#outbox.reply(message),
      elected: (newLog: NewLog | undefined) => this.#lead(newLog),
    };
    this.#elections = new Elections(member, state);
    this.#outbox = new Outbox(this.log, this.limits.maxAppliedBytes, this.#state());
    this.#invariants = this.invariant && new RaftInvariants(this.invariant, this);
  }

  get term(): Term {
    return this.#elections.term;
  }

  /** The candidate that this member voted for in the current term. */
  get vote(): NodeId | undefined {
    return this.#elections.vote;
  }

  get role(): "follower" | "candidate" | "leader" {
    return this.#elections.role.is;
  }

  /** The leader of the current term, if this member knows it. */
  get leader(): NodeId | undefined {
    return this.#elections.leader;
  }

  get configuration(): Configuration {
    return this.log.configuration;
  }

  /**
   * Whether this member is the leader and holds a valid lease. If so, a read of its committed state
   * that was made before this check is linearizable.
   */
  get holdsLease(): boolean {
    return this.#leadership()?.holdsLease === true;
  }

  /** Whether a leadership transfer is in progress. */
  get isHandingOver(): boolean {
    return this.#leadership()?.transferTarget !== undefined;
  }

  /** Whether the log has ever received an entry or a snapshot. */
  get holdsLog(): boolean {
    return this.log.last.term !== START.term;
  }

  /** The latest snapshot that other members can copy from this member. */
  get snapshot(): Snapshot {
    return this.#snapshot;
  }

  /**
   * Returns a member's match index. Undefined if this member is not the leader or `id` is unknown.
   */
  matchOf(id: NodeId): LogIndex | undefined {
    const leadership = this.#leadership();
    return leadership && id === this.id ? this.log.durable : leadership?.progressOf(id)?.matches;
  }

  /**
   * Returns how often a member has responded to this leader, which shows whether it is still alive.
   * Undefined in the same cases as matchOf().
   */
  answersOf = (id: NodeId): number | undefined => this.#leadership()?.progressOf(id)?.answers;

  /** See Leadership.isLogNeeded(). Returns false if this member is not the leader. */
  isLogNeeded = (index: LogIndex): boolean => this.#leadership()?.isLogNeeded(index) === true;

  /** See Leadership.isLogAwaited(). Returns false if this member is not the leader. */
  isLogAwaited = (index: LogIndex): boolean => this.#leadership()?.isLogAwaited(index) === true;

  // ---- Input ----

  /** Advances time by one tick. */
  tick(): void {
    const leadership = this.#leadership();
    if (leadership === undefined) this.#elections.tick();
    // A leader without a quorum may be partitioned. It steps down, so that clients do not wait here
    // while another leader makes progress.
    else if (!leadership.tick()) this.#elections.follow(this.term, undefined);
  }

  /** Starts a pre-vote now, unless this member leads or has promised not to vote. */
  campaign(): void {
    this.#elections.campaign();
  }

  /** Appends all of the commands to the log, or none. Only the leader accepts proposals. */
  propose(commands: readonly Uint8Array[]): Proposed {
    return this.#asLeader((leadership) => leadership.propose(commands));
  }

  /**
   * Starts a membership change. It is complete when `configuration` equals `to` and is committed.
   */
  change(to: Membership): Proposed {
    return this.#asLeader((leadership) => leadership.change(to));
  }

  /**
   * Whether this leader is deferring commits or entries until more entries follow or sendDeferred()
   * is called. Under load more entries follow at once, so deferring saves messages. Commits are
   * deferred only with leases, and entries only if `maxHeldBytes` is above 0. Idle followers do not
   * count, because heartbeats bring them up to date.
   */
  get hasDeferred(): boolean {
    return this.#leadership()?.hasDeferred === true;
  }

  /** Whether uncommitted entries are held back from an idle follower, which could commit them. */
  get hasReserve(): boolean {
    return this.#leadership()?.hasReserve === true;
  }

  /**
   * Sends deferred entries and commits. The host calls this when the members that were sent the
   * entries do not respond, and without `includesIdle` when no entry has followed for a while.
   */
  sendDeferred(includesIdle = true): void {
    this.#leadership()?.sendDeferred(includesIdle);
  }

  /**
   * Reports that for the next `ticks` nobody waits for a follower to apply entries, unless hurry() or
   * a read says so. The follower then learns of commits in batches. 0 ends that state. Needs leases.
   */
  setIdle(id: NodeId, ticks: number): void {
    this.#leadership()?.setIdle(id, ticks);
  }

  /** Makes the leader notify a member as soon as the current end of the log is committed. */
  hurry(id: NodeId): void {
    this.#leadership()?.hurry(id);
  }

  /**
   * Starts a leadership transfer to another voter. Returns false if this member is not the leader.
   */
  transfer(to: NodeId): boolean {
    this.#leadership()?.transfer(to);
    return this.#leadership() !== undefined;
  }

  /**
   * Makes this member the only voter, after an operator has declared a majority permanently lost.
   * Committed entries that this member does not have are lost. If the other voters are in fact
   * still running, the group splits in two.
   */
  recover(): void {
    if (this.role === "leader") return;
    // Start a new term: no leader may continue in a term in which this member edits its own log.
    this.#elections.follow(this.term + 1, undefined);
    const { configuration, last } = this.log;
    const learners = membersOf(configuration).filter((member) => member !== this.id);
    // A configuration takes effect when appended, so this member's own vote is now a quorum.
    const alone = { voters: [this.id], outgoing: [], learners };
    const at = { index: last.index + 1, term: this.term };
    this.log.append([{ ...at, kind: "configuration", configuration: alone }]);
    this.#elections.stand(false);
  }

  /**
   * Campaigns for a new log, and needs the vote of every witness. A witness that grants its vote has
   * no newer log, and rejects entries of earlier terms from then on. A unanimous vote therefore
   * proves that this member has all that is left of the old log, which may be nothing.
   */
  startNewLog(newLog: NewLog): void {
    if (this.leader !== undefined || this.holdsLog !== (newLog.after === undefined)) return;
    this.#elections.standFor(newLog);
  }

  /**
   * Requests the index that must be applied before a read is linearizable (ReadIndex). The result
   * appears in Ready.reads, unless a message is lost or the leader changes. Returns false, and
   * sends nothing, if no leader is known.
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

  /**
   * Reports that the link to a member is down, so messages to it may have been lost. If that member
   * was the leader, an election starts soon.
   */
  lost(id: NodeId): void {
    this.#leadership()?.lost(id);
    this.#elections.lost(id);
  }

  /**
   * Reports that a member has shown since the last tick that it is alive, but that long work or a
   * long transfer delays its messages. This postpones an election or a failed quorum check.
   */
  noteBusy(id: NodeId): void {
    this.#leadership()?.noteBusy(id);
    this.#elections.noteBusy(id);
  }

  /**
   * Registers a snapshot of applied state that other members can copy, and compacts the log. The
   * log retains `trailing` entries before the snapshot, so that a member that lags only slightly
   * does not need the whole snapshot.
   */
  snapshotTaken(snapshot: Snapshot, trailing: number): void {
    if (snapshot.at.index <= this.#snapshot.at.index) return;
    this.#snapshot = snapshot;
    // Retain entries that are not durable here, because this member may need them after a restart.
    this.log.compact(Math.min(snapshot.at.index - trailing, this.log.durable));
  }

  /** Reports that a member failed to install the snapshot that it was offered. */
  snapshotFailed(id: NodeId): void {
    this.#leadership()?.snapshotFailed(id);
  }

  /** Processes a message from another member. */
  step(message: Message): void {
    this.#handle(message);
    this.#invariants?.changed(message);
  }

  #handle(message: Message): void {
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
        // The response may have committed this member's removal.
        this.#considerRemoval();
        return;
      case "ask-vote":
        elections.answerVote(message);
        return;
      case "vote":
        elections.countVote(message);
        return;
      case "take-over":
        // Skip the pre-vote. The other members would reject it, because they still hear the leader.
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

  // ---- Output ----

  /**
   * Returns the pending work. Undefined if there is none, or if the previous Ready is unfinished.
   */
  ready(): Ready | undefined {
    if (this.#outbox.isHandling) return undefined;
    // Everything proposed since the last call is batched into one message per member.
    this.#leadership()?.flush();
    const ready = this.#outbox.take(this.#state());
    this.#invariants?.changed();
    if (ready !== undefined) this.#invariants?.handingOut(ready);
    return ready;
  }

  /**
   * Reports that the last Ready has been processed. Pass false if `persist` has been written but
   * not synced, and call durable() after the sync.
   */
  advance(isDurable = true): void {
    this.#outbox.done();
    if (isDurable) this.log.madeDurable();
    this.#isDurableFurther();
  }

  /**
   * Reports that the log is durable up to `mark`. Because syncs complete in the background, a
   * leader need not wait for its own disk once a quorum of followers has synced.
   */
  durable(mark: DurableMark): void {
    this.log.durableUpTo(mark);
    this.#isDurableFurther();
  }

  #isDurableFurther(): void {
    const leadership = this.#leadership();
    if (leadership === undefined) this.#commitWithLeader();
    else {
      leadership.madeDurable();
      this.#considerRemoval();
    }
    this.#invariants?.changed();
  }

  /** Queues a message with the current term. Used by Elections and Leadership. */
  send(to: NodeId, body: MessageBody): void {
    const message = addressed(body, this.id, to, this.term);
    this.#invariants?.sending(message);
    this.#outbox.send(message);
  }

  /** Releases a confirmed read to the member that requested it. Used by Leadership. */
  confirmed({ from, id, index }: ConfirmedRead): void {
    if (from === this.id) this.#outbox.answer({ id, index });
    else this.send(from, { type: "read", id, index });
  }

  // ---- Leading and following ----

  /** Returns undefined if this member is not the leader. */
  #leadership(): Leadership | undefined {
    const { role } = this.#elections;
    return role.is === "leader" ? role.leadership : undefined;
  }

  #lead(newLog: NewLog | undefined): Leadership {
    if (newLog?.after !== undefined) {
      // The old log is lost. The new log starts after it, with an empty state.
      const at = { index: newLog.after, term: this.term };
      this.#snapshot = { at, configuration: newLog.configuration };
      this.#outbox.install(this.#snapshot);
      this.log.restore(this.#snapshot);
    } else if (newLog !== undefined) {
      const at = { index: this.log.last.index + 1, term: this.term };
      this.log.append([{ ...at, kind: "configuration", configuration: newLog.configuration }]);
    }
    return new Leadership(this);
  }

  #hearLeader(message: LeaderMessage): void {
    const { from } = message;
    // Each member votes once per term, so two leaders mean that a member has forgotten its vote. No
    // safety guarantee holds after that.
    if (this.role === "leader") {
      throw new RaftError(
        "RAFT_TWO_LEADERS",
        `${from} and ${this.id} are both leaders in term ${this.term}`,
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
    if (answer.type !== "appended" || !this.#isCommitNotice(message)) this.send(from, answer);
  }

  #isCommitNotice(message: LeaderMessage): boolean {
    if (this.leaseTerms === undefined || message.type !== "append") return false;
    return message.entries.length === 0 && message.durable === COMMIT_NOTICE;
  }

  /**
   * Commits entries on a follower if the follower and the leader together form a quorum. This saves
   * waiting for the leader to announce the commit.
   */
  #commitWithLeader(): void {
    // With leases the leader serves reads at its own commit index, so no follower may be ahead.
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
    // Entries of this term came from the leader, so both logs match up to this index.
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

  /** Steps down if this leader's removal from the voters has been committed. */
  #considerRemoval(): void {
    const leadership = this.#leadership();
    if (leadership?.isRemoved !== true) return;
    // Announce the commit first, or the other members would keep contacting this member.
    leadership.flush();
    this.#elections.follow(this.term, undefined);
  }
}
