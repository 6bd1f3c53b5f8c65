/**
 * A Raft group on this node. It combines the local Raft member, the replicated state and the
 * requests of local applications.
 *
 *   propose() ──> OwnRequests ──> leader's Raft ──> log ──> AppliedLog on every member
 *                                                           └──> answer, from the local state
 */

import { capitalised } from "../base/capitalised.ts";
import { messageOf } from "../base/errors.ts";
import type { Logger } from "../base/logger.ts";
import type { Runtime } from "../base/runtime.ts";
import { unlessAborted } from "../base/unless-aborted.ts";
import type { Entry, Snapshot } from "../raft/entry.ts";
import { RaftError } from "../raft/error.ts";
import { type LogIndex, type NodeId, type Position, START } from "../raft/position.ts";
import type { Raft } from "../raft/raft.ts";
import type { Persistence } from "../store/persistence.ts";
import { GroupError } from "./error.ts";
import type { GroupLinks } from "./links/links.ts";
import { MemberHost } from "./member-host.ts";
import { nodeOf } from "./membership/member-id.ts";
import type { Management } from "./membership/operator.ts";
import type { MemberLabel, WhoNow } from "./membership/who.ts";
import { type BatchListener, type GroupEvent, GroupEvents } from "./news.ts";
import { OwnMember } from "./own-member.ts";
import type { GroupSettings } from "./own-settings.ts";
import { type Batch, type BatchedCommand, encodeBatch, MAX_BATCH_BYTES } from "./requests/batch.ts";
import { OwnRequests } from "./requests/own-requests.ts";
import { AppliedLog } from "./state/applied-log.ts";
import type { Done, WaitOptions } from "./state/hosted.ts";
import type { MachineKind } from "./state/machine.ts";
import type { GroupState } from "./state/state.ts";
import type { GroupStatus } from "./status/status.ts";
import { DiskRetries } from "./storage/disk-retries.ts";
import { GroupStore } from "./storage/group-store.ts";
import { StateTransfer, type TransferCounts } from "./storage/transfer.ts";

export interface GroupParts {
  readonly name: string;
  /** The name under which the group is persisted. Default: `name`. */
  readonly fullName?: string;
  readonly links: GroupLinks;
  readonly runtime: Runtime;
  readonly log: Logger;
  readonly settings: GroupSettings;
  readonly kinds: readonly MachineKind[];
  readonly who: WhoNow;
  /** See MemberLabel. By default, messages show only the name. */
  readonly labelOf?: MemberLabel | undefined;
  /**
   * Returns the reason why the other members refuse this node, or undefined if no refusal is known.
   */
  readonly refusal?: () => string | undefined;
  /**
   * If undefined, the group is in memory only and survives as long as a majority of its voters
   * does.
   */
  readonly persistence: Persistence | undefined;
}

export class Group {
  readonly #parts: GroupParts;
  readonly #store: GroupStore | undefined;
  readonly #requests: OwnRequests;
  readonly #transfer: StateTransfer;
  /** The local Raft member, which holds the log and manages the voters. */
  readonly own: OwnMember;
  readonly #applied: AppliedLog;
  readonly #news = new GroupEvents();
  #host: MemberHost | undefined;
  /**
   * True once this node has caught up with the group. From then on, it is online whenever there is
   * a leader.
   */
  #hasCaughtUp = false;
  #isClosed = false;

  constructor(parts: GroupParts) {
    const { name, fullName = name, links, runtime, log, settings, persistence, kinds } = parts;
    this.#parts = parts;
    this.#store =
      persistence === undefined
        ? undefined
        : new GroupStore(persistence, fullName, new DiskRetries(runtime));
    this.#transfer = new StateTransfer({
      settings,
      now: () => this.#now,
      send: (to, packet) => this.own.sendAndFlush(to, packet),
      peers: () => this.own.present.slice(1).map(nodeOf),
      hash: (bytes) => links.hash(bytes),
      arrived: (message) => this.#raft?.step(message),
      damaged: (from) =>
        log.error(
          `${from} sent a damaged snapshot part for the group ${name}. This node ignores it and asks another member. Check the memory and the disk of ${from}.`,
        ),
    });
    this.#applied = new AppliedLog({ name, kinds, log, transfer: this.#transfer });
    this.own = this.#newMember();
    const limits = {
      maxBatchBytes: MAX_BATCH_BYTES,
      maxCommandBytes: settings.get("groupMaxCommandBytes"),
      maxWaitingBytes: settings.get("groupMaxWaitingBytes"),
    };
    this.#requests = new OwnRequests(limits, () => sessionOf(runtime.randomBytes(8)));
  }

  #newMember(): OwnMember {
    const { name } = this.#parts;
    const texts = {
      begins: (founders: readonly string[]) =>
        `The group ${name} starts with the voters ${founders.join(", ")}.`,
      foreign: (node: string) =>
        `This node ignores ${node}, which belongs to another group with the name ${name}. Either two clusters were joined, or one of the two nodes has data from another cluster.`,
    };
    return new OwnMember(
      {
        ...this.#parts,
        linkName: name,
        texts,
        store: this.#store,
        states: this.#transfer,
      },
      {
        emptyState: () => this.#applied.emptyState,
        resume: ({ snapshot, parts }) => this.#applied.resume(snapshot.at, parts),
        joined: (raft) => this.#joined(raft),
        append: (batch) => this.#raft?.propose([batch]),
        beginEmpty: (after) => this.#applied.beginEmpty(after),
        isOccupied: () => !this.#hasCaughtUp,
        ticks: () => {
          this.#requests.expire(this.#now);
          this.#transfer.tick();
        },
        ticked: () => this.#requests.considerResending(this.#now),
        touch: () => this.#touch(),
        guard: (task) => this.#guard(task),
        failed: (error) => this.fail(error),
      },
    );
  }

  /** Joins the group. Throws DISK_FAILED and the errors of findGroup(). */
  async start(): Promise<void> {
    await this.own.start();
  }

  async close(): Promise<void> {
    if (this.#isClosed) return;
    this.#isClosed = true;
    this.own.close();
    this.#store?.retries?.stop();
    this.#requests.close();
    this.#news.emit({ type: "closed" });
    await this.#host?.close();
  }

  // ---- API for applications ----

  get name(): string {
    return this.#parts.name;
  }

  /** See Runtime.holdProcess(). */
  get holdProcess(): Runtime["holdProcess"] {
    return this.#parts.runtime.holdProcess;
  }

  get settings(): GroupSettings {
    return this.#parts.settings;
  }

  /** The reason why the other members refuse this node, if they do. */
  get refusal(): string | undefined {
    return this.#parts.refusal?.();
  }

  /** The number of state machines at which this node stops creating new ones. */
  get maxMachines(): number {
    return this.#parts.settings.get("groupMaxCollections");
  }

  get state(): GroupState {
    return this.#applied.state;
  }

  get version(): LogIndex {
    return this.#applied.version;
  }

  get isOnline(): boolean {
    return this.#news.isOnline;
  }

  /**
   * Proposes a command and resolves when it is applied on this node. Rejects with a GroupError or
   * the signal's reason.
   */
  propose(command: BatchedCommand, { signal }: WaitOptions = {}): Promise<Done> {
    if (this.#isClosed) return Promise.reject(closed());
    if (signal?.aborted === true) return Promise.reject(signal.reason);
    const done = this.#requests.propose(command, this.#now, this.#deadline);
    this.#touch();
    return unlessAborted(done, signal);
  }

  /**
   * Resolves when this node has applied every command that was acknowledged before the call.
   * Rejects like propose().
   */
  catchUp({ signal }: WaitOptions = {}): Promise<void> {
    if (this.#isClosed) return Promise.reject(closed());
    if (signal?.aborted === true) return Promise.reject(signal.reason);
    const read = this.#requests.read(this.#deadline);
    this.#touch();
    return unlessAborted(read, signal);
  }

  watch(listener: (event: GroupEvent) => void): () => void {
    return this.#news.watch(listener);
  }

  // ---- API for observers, which use the group through this node ----

  /**
   * Distinguishes this group from an earlier or later group with the same name. Undefined if the
   * group has not started.
   */
  get origin(): string | undefined {
    return this.own.origin;
  }

  /** The position of the last applied entry. */
  get position(): Position {
    return { index: this.version, term: this.#raft?.log.termAt(this.version) ?? START.term };
  }

  /**
   * Returns true if this node has applied the entry at `position`. Returns false if the entry was
   * compacted and its term can no longer be checked.
   */
  hasApplied(position: Position): boolean {
    return position.index <= this.version && this.#raft?.log.holds(position) === true;
  }

  /**
   * Forwards a batch to the leader. The batch may be lost, so the sender must look for it with
   * watchBatches() and resend it.
   */
  forward(batch: Batch): void {
    const { leader } = this.#raft ?? {};
    if (this.#isClosed || leader === undefined) return;
    this.#sendBatch(batch, leader);
    this.#touch();
  }

  watchBatches(listener: BatchListener): () => void {
    return this.#news.watchBatches(listener);
  }

  // ---- API for operators ----

  /** The reason why the group is unavailable, with advice. Undefined if there is a leader. */
  get unavailableReason(): string | undefined {
    return this.own.unavailableReason;
  }

  /** True if this node has any part of the log. */
  get holdsLog(): boolean {
    return this.#raft?.holdsLog === true;
  }

  /** The group's status. Undefined if this node does not know that the group has started. */
  get status(): GroupStatus | undefined {
    return this.own.statusAt(this.version);
  }

  /** Statistics of the snapshots that this node has sent and received. */
  get transferCounts(): Readonly<TransferCounts> {
    return this.#transfer.counts;
  }

  /**
   * Adds or removes a voter, or transfers leadership, and resolves when the change is complete.
   * Rejects like Operator.manage().
   */
  manage(action: Management, node: string): Promise<void> {
    return this.own.manage(action, node);
  }

  /**
   * Makes this node the only voter, after the other voters were lost permanently. See
   * Raft.recover().
   */
  recover(): void {
    this.own.recover();
  }

  // ---- Driving the Raft member ----

  get #raft(): Raft | undefined {
    return this.own.raft;
  }

  #joined(raft: Raft): void {
    const { runtime, settings, links } = this.#parts;
    this.#host = new MemberHost(
      {
        raft,
        runtime,
        store: this.#store,
        diskDelay: this.own.delays.disk,
        send: (message) => {
          if (message.type === "snapshot") this.#transfer.counts.offers++;
          this.own.sendMessage(message);
        },
        partsOf: (taken) => this.#applied.partsOf(taken),
        install: (installed) => this.#install(installed),
        apply: (committed) => this.#apply(committed),
        state: () => this.state.parts(),
        persistedState: ({ at }, parts) => this.#transfer.offer(at, parts),
        answerReads: (reads) => this.#requests.answerReads(reads, this.version),
        flush: () => links.flush(),
        failed: (error) => this.fail(error),
        begin: () => this.#sendRequests(raft),
      },
      settings.get("groupSnapshotEntries"),
    );
    this.#awaitFirstState();
  }

  async #awaitFirstState(): Promise<void> {
    while (!this.#hasCaughtUp && !this.#isClosed) {
      this.#hasCaughtUp = await this.catchUp().then(
        () => true,
        () => false,
      );
    }
    this.#touch();
  }

  /**
   * Schedules the Raft member's pending work and a flush of the links for the end of the event loop
   * turn. Flushes immediately if this node is not a member.
   */
  #touch(): void {
    if (this.#isClosed || this.#host === undefined) this.#parts.links.flush();
    else this.#host.touch();
  }

  /** Sends the accumulated proposals and reads to the leader. Runs at the end of a turn. */
  #sendRequests(raft: Raft): void {
    const { leader } = raft;
    if (this.#news.isNewLeader(leader)) {
      // Proposals that were sent to the previous leader may not be in any log.
      this.#requests.sendAgain();
      this.#news.emitLeader(leader);
    }
    this.#news.noteOnline(leader !== undefined && this.#hasCaughtUp);
    if (leader === undefined) return;
    this.#requests.sendToLeader(raft, this.version, (batch) => this.#sendBatch(batch, leader));
  }

  /**
   * Sends a batch to the leader. Returns false if this node is the leader and its log cannot accept
   * more entries now.
   */
  #sendBatch(batch: Batch, leader: NodeId): boolean {
    const bytes = encodeBatch(batch);
    if (leader === this.#raft?.id) return this.#raft.propose([bytes]).outcome === "appended";
    this.own.send(nodeOf(leader), { type: "propose", batch: bytes });
    return true;
  }

  #apply(entries: readonly Entry[]): void {
    for (const entry of entries) {
      const applied = this.#applied.apply(entry);
      if (applied === undefined) continue;
      this.#requests.applied(applied, this.state, entry, this.#now);
      this.#news.emitBatch(applied, entry);
    }
    this.#requests.appliedAll(this.version);
    this.#news.emit({ type: "applied" });
  }

  #install(snapshot: Snapshot): void {
    this.#applied.install(snapshot);
    this.#requests.restored(this.state, this.version);
    this.#news.emit({ type: "replaced" });
  }

  /**
   * Runs `task`, and leaves the group if it throws a RaftError. A log that has diverged from the
   * other members must not be served.
   */
  #guard(task: () => void): void {
    try {
      task();
    } catch (error) {
      if (!(error instanceof RaftError)) throw error;
      this.fail(error);
    }
  }

  /** Leaves the group permanently and logs the reason. */
  fail(error: unknown): void {
    const reason = messageOf(error);
    this.#parts.log.error(`${capitalised(this.own.fail(error))} (${reason}).`);
    this.close().catch(() => undefined);
  }

  get #now(): number {
    return this.#parts.runtime.monotonic();
  }

  get #deadline(): number {
    return this.#now + this.#parts.settings.get("groupTimeoutMs");
  }
}

const sessionOf = (random: Uint8Array): bigint =>
  new DataView(random.buffer, random.byteOffset).getBigUint64(0);

const closed = (): GroupError =>
  new GroupError("GROUP_CLOSED", "the node has left the group; nothing was done");
