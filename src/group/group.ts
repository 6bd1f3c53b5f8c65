/**
 * A group on this node: one raft member over the links, its state, and what programs here want of it.
 *
 *   propose() ──> OwnRequests ──> leader's Raft ──> log ──> AppliedLog of every member ──> answer, found in the own state
 */
import { capitalised } from "../base/capitalised.ts";
import type { Logger } from "../base/logger.ts";
import type { Runtime } from "../base/runtime.ts";
import { unlessAborted } from "../base/unless-aborted.ts";
import type { Entry, Snapshot } from "../raft/entry.ts";
import { RaftError } from "../raft/error.ts";
import { type LogIndex, type NodeId, type Position, START } from "../raft/position.ts";
import type { Raft } from "../raft/raft.ts";
import type { Persistence } from "../store/persistence.ts";
import { AppliedLog } from "./applied-log.ts";
import { type Batch, type BatchedCommand, encodeBatch, MAX_BATCH_BYTES } from "./batch.ts";
import { GroupError } from "./error.ts";
import { GroupStore } from "./group-store.ts";
import type { Done, WaitOptions } from "./hosted.ts";
import type { GroupLinks } from "./links.ts";
import type { MachineKind } from "./machine.ts";
import { MemberHost } from "./member-host.ts";
import { nodeOf } from "./member-id.ts";
import { type BatchListener, type GroupEvent, GroupNews } from "./news.ts";
import type { Management } from "./operator.ts";
import { OwnMember } from "./own-member.ts";
import { OwnRequests } from "./own-requests.ts";
import type { GroupSettings } from "./own-settings.ts";
import type { GroupState } from "./state.ts";
import type { GroupStatus } from "./status.ts";
import { StateTransfer, type TransferCounts } from "./transfer.ts";
import type { WhoNow } from "./who.ts";

export interface GroupParts {
  readonly name: string;
  /** Under which it is kept; its name if left out. */
  readonly fullName?: string;
  readonly links: GroupLinks;
  readonly runtime: Runtime;
  readonly log: Logger;
  readonly settings: GroupSettings;
  readonly kinds: readonly MachineKind[];
  readonly who: WhoNow;
  /** Why the other members do not let this node in; undefined: they do, as far as it knows. */
  readonly refusal?: () => string | undefined;
  /** Undefined: the group lives as long as a majority of its voters does. */
  readonly persistence: Persistence | undefined;
}

export class Group {
  readonly #parts: GroupParts;
  readonly #store: GroupStore | undefined;
  readonly #requests: OwnRequests;
  readonly #transfer: StateTransfer;
  /** Looks after the votes, and has the log of the group. */
  readonly own: OwnMember;
  readonly #applied: AppliedLog;
  readonly #news = new GroupNews();
  #host: MemberHost | undefined;
  /** Whether it has been as new as the group once; from then on it is online while there is a leader. */
  #hasCaughtUp = false;
  #isClosed = false;

  constructor(parts: GroupParts) {
    const { name, fullName = name, links, runtime, log, settings, persistence, kinds } = parts;
    this.#parts = parts;
    this.#store = persistence === undefined ? undefined : new GroupStore(persistence, fullName);
    this.#transfer = new StateTransfer({
      settings,
      now: () => this.#now,
      send: (to, packet) => this.own.tell(to, packet),
      peers: () => this.own.present.slice(1).map(nodeOf),
      hash: (bytes) => links.hash(bytes),
      arrived: (message) => this.#raft?.step(message),
      damaged: (from) =>
        log.error(
          `${from} sent a damaged part of the state of the group ${name}. This node ignores it and asks another member. Check the memory and the disk of ${from}.`,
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
        `The group ${name} begins with ${founders.join(", ")}.`,
      foreign: (node: string) =>
        `This node ignores ${node}, which belongs to another group with the name ${name}. Either two clusters were joined, or one of the two nodes has kept data of another cluster.`,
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

  /** Joins the others. Throws RingletError DISK_FAILED, and as findGroup(). */
  async start(): Promise<void> {
    await this.own.start();
  }

  async close(): Promise<void> {
    if (this.#isClosed) return;
    this.#isClosed = true;
    this.own.close();
    this.#requests.close();
    this.#news.tell({ type: "closed" });
    await this.#host?.close();
  }

  // ---- For programs --------------------------------------------------------------------------------------------------

  get name(): string {
    return this.#parts.name;
  }

  get settings(): GroupSettings {
    return this.#parts.settings;
  }

  /** Why the other members do not let this node in. */
  get refusal(): string | undefined {
    return this.#parts.refusal?.();
  }

  /** Machines from which on this node opens no new ones. */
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

  /** Has all members do a command. Rejects with GroupError, or the signal's reason. */
  propose(command: BatchedCommand, { signal }: WaitOptions = {}): Promise<Done> {
    if (this.#isClosed) return Promise.reject(closed());
    if (signal?.aborted === true) return Promise.reject(signal.reason);
    const done = this.#requests.propose(command, this.#now, this.#deadline);
    this.#touch();
    return unlessAborted(done, signal);
  }

  /** Resolves when this node is as new as anything that was answered before. Rejects as propose() does. */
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

  // ---- For programs that reach the group through this node ------------------------------------------------------------

  /** Names this group among all that have its name: one that began anew is another one. Undefined: it has not begun. */
  get origin(): string | undefined {
    return this.own.origin;
  }

  /** Up to where the log is applied here. */
  get position(): Position {
    return { index: this.version, term: this.#raft?.log.termAt(this.version) ?? START.term };
  }

  /** Whether what was applied elsewhere up to there is applied here; false also where that is not known any more. */
  hasApplied(position: Position): boolean {
    return position.index <= this.version && this.#raft?.log.holds(position) === true;
  }

  /** Sends a batch to the leader. It may get lost: who sent it looks for it with watchBatches(), and sends it again. */
  forward(batch: Batch): void {
    const { leader } = this.#raft ?? {};
    if (this.#isClosed || leader === undefined) return;
    this.#sendBatch(batch, leader);
    this.#touch();
  }

  watchBatches(listener: BatchListener): () => void {
    return this.#news.watchBatches(listener);
  }

  // ---- For operators -------------------------------------------------------------------------------------------------

  /** What is missing while the group decides nothing, and what can be done; undefined: it has a leader. */
  get unavailableReason(): string | undefined {
    return this.own.unavailableReason;
  }

  /** Whether this node has anything of the log. */
  get holdsLog(): boolean {
    return this.#raft?.holdsLog === true;
  }

  /** Undefined: the group has not begun, as far as this node knows. */
  get status(): GroupStatus | undefined {
    return this.own.statusAt(this.version);
  }

  /** Of states that went to other nodes, and came from them. */
  get transferCounts(): Readonly<TransferCounts> {
    return this.#transfer.counts;
  }

  /** Has a node vote, or not, or lead; resolves when it is so. Rejects with GroupError GROUP_OFFLINE, GROUP_OUTCOME_UNKNOWN. */
  manage(action: Management, node: string): Promise<void> {
    return this.own.manage(action, node);
  }

  /** The voters that do not answer are lost for good: this node votes alone from now on; see Raft.recover(). */
  recover(): void {
    this.own.recover();
  }

  // ---- What is done --------------------------------------------------------------------------------------------------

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
        begin: () => this.#tellMember(raft),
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

  /** What was told to the member is done, and what was sent leaves, at the end of the turn; at once where it is no member yet. */
  #touch(): void {
    if (this.#isClosed || this.#host === undefined) this.#parts.links.flush();
    else this.#host.touch();
  }

  /** At the end of a turn: what has come together for the leader goes to it. */
  #tellMember(raft: Raft): void {
    const { leader } = raft;
    if (this.#news.isNewLeader(leader)) {
      // What the last one was sent may be in no log.
      this.#requests.sendAgain();
      this.#news.tellLeader(leader);
    }
    this.#news.noteOnline(leader !== undefined && this.#hasCaughtUp);
    if (leader === undefined) return;
    this.#requests.tellLeader(raft, this.version, (batch) => this.#sendBatch(batch, leader));
  }

  /** False: this node leads, and its log takes no more now. */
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
      this.#news.tellBatch(applied, entry);
    }
    this.#requests.appliedAll(this.version);
    this.#news.tell({ type: "applied" });
  }

  #install(snapshot: Snapshot): void {
    this.#applied.install(snapshot);
    this.#requests.restored(this.state, this.version);
    this.#news.tell({ type: "replaced" });
  }

  /** Where its log is not that of the others, what it holds must be taken for nobody's truth. */
  #guard(task: () => void): void {
    try {
      task();
    } catch (error) {
      if (!(error instanceof RaftError)) throw error;
      this.fail(error);
    }
  }

  /** Leaves the group for good, and says why in the log. */
  fail(error: unknown): void {
    const reason = error instanceof Error ? error.message : String(error);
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
