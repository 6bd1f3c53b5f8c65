/**
 * The leader's role: replicates the log, advances the commit index, and confirms leadership for
 * reads.
 */
import {
  agreedByTwo,
  agreedIndex,
  type Configuration,
  changed,
  isAgreed,
  isJoint,
  isVoter,
  type Membership,
  membersOf,
  settled,
} from "./configuration.ts";
import { bytesOf, type Entry, sizeOf } from "./entry.ts";
import { isQuorum } from "./invariants.ts";
import type { LeadingMember, Proposed } from "./leading-member.ts";
import { Lease } from "./lease.ts";
import { LARGE_ENTRY_BYTES } from "./limits.ts";
import { COMMIT_NOTICE, type Message } from "./message.ts";
import type { LogIndex, NodeId, Position } from "./position.ts";
import { Progress } from "./progress.ts";
import { type ConfirmedRead, type Reader, Reads } from "./reads.ts";

type Answer = Extract<Message, { type: "appended" | "mismatch" | "alive" }>;

export class Leadership {
  readonly #member: LeadingMember;
  readonly #progress = new Map<NodeId, Progress>();
  readonly #reads: Reads;
  readonly #lease: Lease | undefined;
  /** Reads that arrived before any entry of this term was committed. */
  #early: Reader[] = [];
  /** Reads that a quorum has confirmed, but whose index is not yet known to be committed. */
  #confirmed: ConfirmedRead[] = [];
  #uncommittedBytes = 0;
  #ticks = 0;
  #transferTarget: NodeId | undefined;
  /** Whether there are entries or commits that flush() must send. */
  #hasNews = false;
  /**
   * Whether there are unannounced commits that can wait for the next append. This happens only with
   * leases, where followers learn of commits only from the leader. Idle followers do not count.
   */
  #hasSilentCommits = false;
  /**
   * Whether entries are held back from members that the quorum does not need. See
   * Progress.mayWait(). The second field is for idle followers, and the first for the others.
   */
  #holdsEntries = false;
  #holdsFromIdle = false;
  /** Whether the next flush() sends everything that could be deferred, for the same two kinds. */
  #sendsAll = false;
  #sendsToIdle = false;
  #committedAtTick: LogIndex = 0;

  constructor(member: LeadingMember) {
    this.#member = member;
    this.#reads = new Reads(member.id);
    this.#lease = member.leaseTerms && new Lease(member.leaseTerms);
    this.#followConfiguration();
    this.#append({ index: this.#next(), term: member.term, kind: "empty" });
    if (this.#lease !== undefined) this.#beat();
  }

  /** The target of the leadership transfer in progress, if any. */
  get transferTarget(): NodeId | undefined {
    return this.#transferTarget;
  }

  /**
   * Whether no other member can have become leader yet, and the commit index covers earlier terms.
   */
  get holdsLease(): boolean {
    const { id, log } = this.#member;
    return this.#hasCommitted() && this.#lease?.holds(id, log.configuration) === true;
  }

  get hasDeferred(): boolean {
    return this.#hasSilentCommits || this.#holdsEntries;
  }

  get hasReserve(): boolean {
    const { committed, last } = this.#member.log;
    return this.#holdsFromIdle && committed < last.index;
  }

  /** Makes the next flush() send deferred entries and commits. See Raft.sendDeferred(). */
  sendDeferred(includesIdle: boolean): void {
    if (includesIdle) {
      for (const { isIdle } of this.#progress.values()) this.#sendsToIdle ||= isIdle;
    }
    this.#sendsAll ||= this.hasDeferred;
    this.#hasNews ||= this.#sendsAll || this.#sendsToIdle;
  }

  setIdle(id: NodeId, ticks: number): void {
    const progress = this.#progress.get(id);
    if (progress === undefined || this.#lease === undefined) return;
    // The follower may lack commits that no flag records.
    if (progress.isIdle && ticks === 0) {
      this.#sendsAll = true;
      this.#hasNews = true;
    }
    progress.idleTicks = ticks;
  }

  /** Records that a member is waiting for the current end of the log to be committed. */
  hurry(id: NodeId): void {
    this.#progress.get(id)?.proposed();
    this.#isAwaited(id, this.#member.log.last.index);
  }

  #isAwaited(id: NodeId, index: LogIndex): void {
    const progress = this.#progress.get(id);
    if (progress === undefined || this.#lease === undefined) return;
    progress.awaits = Math.max(progress.awaits, index);
    const isHeld = this.#holdsEntries || this.#holdsFromIdle;
    if (isHeld || progress.told < this.#newsFor(progress, true)) this.#hasNews = true;
  }

  /**
   * Returns true if a responsive member needs entries up to `index`, or is installing a snapshot.
   */
  isLogNeeded(index: LogIndex): boolean {
    return [...this.#progress.values()].some((progress) => progress.needsLog(index));
  }

  /** Returns true if a responsive member needs entries up to `index` to answer its clients. */
  isLogAwaited(index: LogIndex): boolean {
    return [...this.#progress.values()].some((progress) => progress.awaitsLog(index));
  }

  progressOf(id: NodeId): Progress | undefined {
    return this.#progress.get(id);
  }

  /** Appends commands as consecutive entries. Either all or none are appended. */
  propose(commands: readonly Uint8Array[]): Proposed {
    const bytes = commands.reduce((sum, command) => sum + command.length, 0);
    const isFull = this.#uncommittedBytes + bytes > this.#member.limits.maxUncommittedBytes;
    // A proposal larger than the limit is accepted if nothing else is uncommitted.
    if (this.#transferTarget !== undefined || (isFull && this.#uncommittedBytes > 0))
      return { outcome: "busy" };
    const { term } = this.#member;
    const at = { index: this.#next(), term };
    for (const command of commands) {
      this.#append({ index: this.#next(), term, kind: "command", command });
    }
    return { outcome: "appended", at };
  }

  /** Starts a membership change. */
  change(to: Membership): Proposed {
    const { log } = this.#member;
    // Until this leader has committed an entry, other logs may still hold an earlier leader's
    // change.
    if (
      !this.#hasCommitted() ||
      log.configurationIndex > log.committed ||
      isJoint(log.configuration)
    ) {
      return { outcome: "changing" };
    }
    return { outcome: "appended", at: this.#configure(changed(log.configuration, to)) };
  }

  /** Transfers leadership to a voter as soon as that voter has the whole log. */
  transfer(to: NodeId): void {
    const { id, log } = this.#member;
    if (to === id || !isVoter(log.configuration, to)) return;
    this.#transferTarget = to;
    // From now on the target can be elected at any time, regardless of lease promises.
    this.#lease?.end();
    this.#ticks = 0;
    this.#handOver();
    this.#hasNews = true;
  }

  read(reader: Reader): void {
    const { committed, durable } = this.#member.log;
    // Check the lease after reading the index, because the process may have paused in between.
    if (this.holdsLease) {
      this.#confirm({ ...reader, index: committed });
      return;
    }
    // Without leases, a follower may already have committed and answered any entry that this leader
    // has reported as durable.
    const index = this.#lease === undefined ? Math.max(committed, durable) : committed;
    if (!this.#hasCommitted()) this.#early.push(reader);
    else if (this.#reads.add(reader, index)) this.#beat();
    this.#confirmReads();
  }

  received(message: Answer): void {
    const progress = this.#progress.get(message.from);
    if (progress === undefined) return;
    progress.heard();
    switch (message.type) {
      case "appended":
        if (progress.matched(message.matches)) this.#commit();
        if (message.from === this.#transferTarget) this.#handOver();
        break;
      case "mismatch": {
        const { index, term } = message.hint;
        progress.mismatched(message.previous, this.#member.log.latestUpTo(index, term).index);
        break;
      }
      case "alive":
        this.#lease?.answered(message.from, message.round);
        this.#reads.answered(message.from, message.round);
        this.#confirmReads();
        break;
    }
    this.#member.invariant?.(
      progress.matches < progress.next && progress.next <= this.#next(),
      "a follower's match index is below its next index, which is within the log",
      { from: message.from, matches: progress.matches, next: progress.next, end: this.#next() },
    );
    // If the member is missing entries that were sent, only its response to another append shows
    // whether they were lost.
    const mayLack = message.type === "alive" && progress.matches < this.#member.log.last.index;
    this.#sendTo(message.from, progress, mayLack);
  }

  /**
   * Advances time by one tick. Returns false if the leader must step down because no quorum has
   * responded within an election timeout.
   */
  tick(): boolean {
    const { id, log, limits } = this.#member;
    this.#ticks++;
    for (const [other, progress] of this.#progress) {
      if (progress.isIdle) this.setIdle(other, progress.idleTicks - 1);
      progress.pace.tick(log.committed < log.last.index);
      // Nothing was committed since the last tick, so the next commit may need this member.
      if (log.committed === this.#committedAtTick) progress.isSpare = false;
    }
    this.#committedAtTick = log.committed;
    if (this.#ticks % limits.heartbeatTicks === 0) this.#beat();
    if (this.#ticks < limits.electionTicks) return true;
    this.#ticks = 0;
    this.#transferTarget = undefined;
    const isHeard = (voter: NodeId): boolean =>
      voter === id || this.#progress.get(voter)?.isActive === true;
    const leads = isAgreed(log.configuration, isHeard);
    for (const progress of this.#progress.values()) progress.look();
    return leads;
  }

  /** Called when more of the leader's own log has become durable. */
  madeDurable(): void {
    this.#commit();
  }

  /** Called when messages to a member may have been lost. */
  lost(id: NodeId): void {
    this.#progress.get(id)?.lost();
    if (this.hasReserve) this.sendDeferred(true);
  }

  /** Counts a member for the next quorum check. It extends no lease, and confirms no read. */
  noteBusy(id: NodeId): void {
    const progress = this.#progress.get(id);
    if (progress !== undefined) progress.isActive = true;
  }

  snapshotFailed(id: NodeId): void {
    this.#progress.get(id)?.snapshotFailed();
  }

  /** Sends pending entries and commits to the other members. */
  flush(): void {
    if (!this.#hasNews) return;
    this.#hasNews = false;
    this.#holdsEntries = false;
    this.#holdsFromIdle = false;
    // A member whose client is waiting needs the entries in any case. If it gets them first, it
    // usually completes the quorum, so that later entries can be held back from the others.
    for (const [id, progress] of this.#progress) {
      if (progress.awaits > progress.told) this.#sendTo(id, progress);
    }
    for (const [id, progress] of this.#progress) this.#sendTo(id, progress);
    this.#sendsAll = false;
    this.#sendsToIdle = false;
    this.#hasSilentCommits = false;
    if (this.#lease === undefined) return;
    const { committed } = this.#member.log;
    for (const { told, isIdle, isPaused } of this.#progress.values()) {
      if (told < committed && !isIdle && !isPaused) this.#hasSilentCommits = true;
    }
  }

  /**
   * Whether a committed configuration excludes this leader from the voters, so it must step down.
   */
  get isRemoved(): boolean {
    const { id, log } = this.#member;
    return log.configurationIndex <= log.committed && !isVoter(log.configuration, id);
  }

  #hasCommitted(): boolean {
    const { log, term } = this.#member;
    return log.termAt(log.committed) === term;
  }

  #next(): LogIndex {
    return this.#member.log.last.index + 1;
  }

  /** `entry` must have the index #next() and the current term. */
  #append(entry: Entry): Position {
    const { log } = this.#member;
    log.append([entry]);
    this.#uncommittedBytes += sizeOf(entry);
    for (const progress of this.#progress.values()) progress.appended(sizeOf(entry));
    this.#hasNews = true;
    return entry;
  }

  #configure(configuration: Configuration): Position {
    const { term, log, invariant } = this.#member;
    invariant?.(log.configurationIndex <= log.committed, "membership changes one step at a time", {
      previous: log.configurationIndex,
      committed: log.committed,
    });
    const at = this.#append({ index: this.#next(), term, kind: "configuration", configuration });
    this.#followConfiguration();
    return at;
  }

  #followConfiguration(): void {
    const { id, log, limits } = this.#member;
    const others = membersOf(log.configuration).filter((member) => member !== id);
    for (const gone of [...this.#progress.keys()].filter((member) => !others.includes(member))) {
      this.#progress.delete(gone);
    }
    for (const other of others) {
      if (this.#progress.has(other)) continue;
      this.#progress.set(other, new Progress(log.last.index + 1, limits));
    }
  }

  /**
   * Advances the commit index to the highest entry of this term that a quorum holds. Entries of
   * earlier terms are committed only indirectly (Raft paper, 5.4.2).
   */
  #commit(): void {
    const { id, term, log } = this.#member;
    const before = log.committed;
    if (before === log.last.index) return;
    const heldBy = (voter: NodeId): LogIndex =>
      voter === id ? log.durable : (this.#progress.get(voter)?.matches ?? 0);
    const index = agreedIndex(log.configuration, heldBy);
    if (index <= before || log.termAt(index) !== term) return;
    this.#uncommittedBytes = Math.max(0, this.#uncommittedBytes - log.bytesBetween(before, index));
    this.#member.invariant?.(
      isQuorum(log.configuration, (voter) => heldBy(voter) >= index),
      "a quorum holds each committed entry",
      { id, index, configuration: log.configuration },
    );
    log.commit(index);
    if (this.#lease === undefined) this.#hasNews = true;
    for (const progress of this.#progress.values()) {
      if (this.#lease !== undefined && !progress.isIdle) this.#hasSilentCommits = true;
      if (progress.awaits > before) this.#hasNews = true;
      progress.isSpare = progress.matches < index;
    }
    if (isJoint(log.configuration) && log.configurationIndex <= index) {
      this.#configure(settled(log.configuration));
    }
    if (this.#early.length !== 0) for (const reader of this.#early.splice(0)) this.read(reader);
    this.#answerReads();
  }

  /** Sends a member its pending entries. With `always`, sends an append even if it is empty. */
  #sendTo(id: NodeId, progress: Progress, always = false): void {
    const { log, limits, snapshot } = this.#member;
    const { isIdle } = progress;
    const sendsAll = isIdle ? this.#sendsToIdle : this.#sendsAll;
    const isUrgent = always || sendsAll || id === this.#transferTarget;
    if (!isUrgent && progress.mayWait(limits.maxHeldBytes, log.last.index)) {
      if (progress.unsentBytes === 0) return;
      if (isIdle) this.#holdsFromIdle = true;
      else this.#holdsEntries = true;
      return;
    }
    // An empty append follows the large entry, and is rejected if that entry is lost.
    const isCheck = always && progress.isPaused && progress.awaitsLarge;
    while (isCheck || (!progress.isPaused && progress.allowedBytes > 0)) {
      const previous = progress.next - 1;
      const term = log.termAt(previous);
      if (term === undefined) {
        // An offer to an unresponsive member would be lost.
        if (!progress.isActive) return;
        progress.needsSnapshot(snapshot.at.index);
        this.#member.send(id, { type: "snapshot", snapshot });
        return;
      }
      const entries = isCheck ? [] : this.#entriesFor(progress);
      const committed = this.#newsFor(progress, isUrgent);
      const isProbe = progress.state === "probe" && progress.matches < log.last.index;
      const mayWait = (isIdle || this.#hasSilentCommits) && !sendsAll;
      const knows = progress.told >= committed || (mayWait && progress.awaits <= progress.told);
      if (entries.length === 0 && knows && !isProbe && !always) return;
      // Only a probe, or a check for lost messages, needs the response to an empty append.
      const needsResponse = entries.length !== 0 || always || progress.state === "probe";
      const isNotice = !needsResponse && this.#lease !== undefined;
      progress.announced(Math.max(committed, this.#committedBy(id, previous + entries.length)));
      progress.sent(previous + entries.length, bytesOf(entries));
      progress.unsentBytes = progress.next > log.last.index ? 0 : Number.POSITIVE_INFINITY;
      this.#member.send(id, {
        type: "append",
        previous: { index: previous, term },
        entries,
        committed,
        durable: isNotice ? COMMIT_NOTICE : log.durable,
      });
      if (entries.length === 0) return;
    }
  }

  /** Returns the entries of the next append. A probe may be repeated, so it has no large entry. */
  #entriesFor({ next, allowedBytes, state }: Progress): readonly Entry[] {
    const entries = this.#member.log.slice(next, allowedBytes);
    return state === "probe" && bytesOf(entries) > LARGE_ENTRY_BYTES ? [] : entries;
  }

  /**
   * Returns the commit index to announce to a member. With leases this is the leader's applied
   * index, so that the leader can send the results of those entries along with it. A member that is
   * waiting for a commit gets the actual commit index. An idle follower learns of commits in batches.
   */
  #newsFor(progress: Progress, isUrgent: boolean): LogIndex {
    const { awaits, told } = progress;
    const { applied, committed } = this.#member.log;
    if (this.#lease === undefined || awaits > told) return committed;
    return !isUrgent && progress.mayMiss(applied) ? told : Math.max(told, applied);
  }

  /** Returns the index that a follower commits on its own once it holds the log up to `index`. */
  #committedBy(member: NodeId, index: LogIndex): LogIndex {
    const { id, term, log } = this.#member;
    // With leases the leader serves reads at its own commit index, so no follower may be ahead.
    if (this.#lease !== undefined) return 0;
    const holders = { leader: id, leaderHolds: log.durable, member, memberHolds: index };
    const agreed = agreedByTwo(log.configuration, holders);
    return log.termAt(agreed) === term ? agreed : 0;
  }

  /** Sends a heartbeat to every other member. */
  #beat(): void {
    const { log } = this.#member;
    // With leases every heartbeat gets its own round, so that a response identifies its send time.
    this.#lease?.begins(this.#reads.beginRound());
    const known = this.#lease === undefined ? log.committed : log.applied;
    for (const [id, { matches }] of this.#progress) {
      const committed = Math.min(matches, known);
      this.#member.send(id, { type: "heartbeat", committed, round: this.#reads.round });
    }
  }

  #confirmReads(): void {
    const { configuration } = this.#member.log;
    const confirmed = this.#reads.takeConfirmed((has) => isAgreed(configuration, has));
    this.#confirmed.push(...confirmed);
    this.#answerReads();
    if (this.#reads.beginNext()) this.#beat();
  }

  #answerReads(): void {
    const { committed } = this.#member.log;
    const waiting = this.#confirmed;
    if (waiting.length === 0) return;
    this.#confirmed = waiting.filter(({ index }) => index > committed);
    for (const read of waiting) if (read.index <= committed) this.#confirm(read);
  }

  /** Releases a read. If it came from another member, that member is now waiting for the commit. */
  #confirm(read: ConfirmedRead): void {
    this.#member.invariant?.(
      (this.#member.log.termAt(read.index) ?? this.#member.term) === this.#member.term,
      "a read waits for an entry of the leader's term",
      { read, term: this.#member.term },
    );
    if (read.from !== this.#member.id) this.#isAwaited(read.from, read.index);
    this.#member.confirmed(read);
  }

  #handOver(): void {
    const transferTarget = this.#transferTarget!;
    const { configuration, last } = this.#member.log;
    // Another entry follows a joint configuration. Without it, the target would lose the election.
    if (isJoint(configuration)) return;
    if (this.#progress.get(transferTarget)?.matches !== last.index) return;
    this.#member.send(transferTarget, { type: "take-over" });
  }
}
