/**
 * Maintains the topology of a running cluster. The keeper votes on the next topology document,
 * installs it together with the other members, and advances a membership change when all affected
 * members are ready for the next step. It communicates through messenger.ts.
 *
 * Members work together only if their topologies are at most one version apart. The session of a
 * member that lags further is closed, and the member gets a new session only after it has learned
 * the current version. Every message on a session was therefore sent under a topology that this
 * node can serve.
 */

import { sleep } from "../../base/sleep.ts";
import type { Member } from "../placement/topology.ts";
import { AwaitedDocument } from "./awaited.ts";
import { Decisions } from "./decisions.ts";
import { holdsVotes, type StoredShard, type TopologyDocument } from "./document.ts";
import { changeText, firstDocuments, nextStep, withoutChange } from "./edits.ts";
import { Followers } from "./following.ts";
import { isSameRing } from "./from-document.ts";
import type { CopyProgress } from "./keeper-parts.ts";
import {
  type ChangeUnderWay,
  type DecidingKeeper,
  type TopologyKeeperParts,
  underWay,
} from "./keeper-parts.ts";
import { LastWrites } from "./last-writes.ts";
import { MemberRequests } from "./member-requests.ts";
import type { Progress, TopologyMessage } from "./messages.ts";
import { type SpokenForKeeper, TopologyMessenger } from "./messenger.ts";
import { keepTopology } from "./persisted.ts";
import { oldestLinkedVersion } from "./recovery/forced-document.ts";
import { Recovery } from "./recovery/recovery.ts";
import { OwnRecovery } from "./recovery/survivor.ts";
import { type SteppingKeeper, Steps } from "./steps.ts";
import { waitOf } from "./waits.ts";

/** How long the other members may still need a leaving member, in milliseconds. */
const PARTING_MS = 10_000;
/** The interval between checks of whether a change can advance, in milliseconds. */
const LOOK_MS = 100;
/** The maximum number of ballots for one decision. */
const MAX_BALLOTS = 12;

export class TopologyKeeper implements DecidingKeeper, SteppingKeeper, SpokenForKeeper {
  readonly #parts: TopologyKeeperParts;
  readonly messenger: TopologyMessenger;
  readonly decisions: Decisions;
  readonly #steps: Steps;
  readonly lastWrites: LastWrites;
  /** Handles requests from operators and joining nodes. */
  readonly memberRequests: MemberRequests;
  readonly recovery: Recovery;
  readonly ownRecovery: OwnRecovery;
  /** Other components that depend on members, and must agree before a member leaves. */
  readonly followers = new Followers();
  #document: TopologyDocument | undefined;
  #first: () => TopologyDocument;
  readonly #awaited: AwaitedDocument;
  #lookAt = 0;
  readonly #listeners = new Set<(document: TopologyDocument) => void>();

  constructor(parts: TopologyKeeperParts) {
    this.#parts = parts;
    this.#document = parts.persisted?.document;
    this.#first = firstDocuments(parts.ring.topology);
    this.#installedAt = parts.runtime.monotonic();
    this.#steps = new Steps(this, parts);
    this.lastWrites = new LastWrites(this, parts);
    this.#awaited = new AwaitedDocument({ ...parts, hasVersion: this.hasVersion });
    this.memberRequests = new MemberRequests(this, parts);
    this.recovery = new Recovery(this, parts);
    this.ownRecovery = new OwnRecovery(this, parts);
    this.decisions = new Decisions({
      ...parts,
      document: () => this.document,
      ask: (index, message) => this.ask(index, message),
      take: (decided) => this.take(decided),
    });
    this.messenger = new TopologyMessenger(this, parts);
  }

  get version(): number {
    return this.#document?.version ?? 0;
  }

  get document(): TopologyDocument {
    return this.#document ?? this.#first();
  }

  /** Adds the strict shards to version 0, from which every member derives the same shards. */
  beginWith(shards: readonly StoredShard[]): void {
    this.#document &&= { ...this.#document, shards };
    this.#first = firstDocuments(this.#parts.ring.topology, shards);
  }

  get newest(): number {
    // A removed node installs no further document, whichever version other members announce.
    if (this.#isOut) return Number.POSITIVE_INFINITY;
    return Math.max(this.version, this.#awaited.document?.version ?? 0);
  }

  /**
   * Calls `listener` with each new document after it has been installed. Returns a function that
   * unsubscribes.
   */
  onChange(listener: (document: TopologyDocument) => void): () => void {
    this.#listeners.add(listener);
    return () => this.#listeners.delete(listener);
  }

  /** True if other members hold all of this node's data, so that it can exit. */
  get mayExit(): boolean {
    const { change } = this.document;
    const { index } = this.#parts.ring.topology.self;
    return this.#isOut || (change?.step === "settling" && change.goes.includes(index));
  }

  /** Calls `listener` when this node may exit. */
  onLeave(listener: () => void): void {
    const look = () => {
      if (this.mayExit) listener();
    };
    look();
    this.onChange(look);
  }

  /** True if no change is running or announced, and nothing remains to be cleaned or recovered. */
  get isIdle(): boolean {
    if (this.#document?.change !== undefined || this.#awaited.document !== undefined) return false;
    return this.#parts.foreign.isClean && !this.decisions.lacksVotes && !this.messenger.awaitsNews;
  }

  /** Runs the periodic work. */
  tick(): void {
    const { runtime, foreign } = this.#parts;
    this.take(this.#awaited.document);
    foreign.tick();
    this.messenger.others.forgetGone(this.presentForMs > PARTING_MS);
    this.lastWrites.tick();
    this.messenger.tick();
    this.copies.tick();
    if (runtime.monotonic() < this.#lookAt || this.decisions.isBusy) return;
    this.#lookAt = runtime.monotonic() + LOOK_MS;
    // One member drives the change. It tries a single ballot for each decision and then checks
    // again, because another member may have taken over.
    if (this.decisions.lacksVotes) void this.#recover();
    else if (this.#steps.isNextDue) this.#go(nextStep);
    else if (this.#steps.isForsaken) this.#go(withoutChange);
  }

  #go(edit: (document: TopologyDocument) => TopologyDocument): void {
    void this.decisions.alone(() => this.decisions.decide(edit(this.document), 1));
  }

  async #recover(): Promise<void> {
    if (await this.decisions.alone(() => this.decisions.recover())) return;
    const { runtime, peers } = this.#parts;
    // Members that do not understand the recovery request have no votes either, and no change
    // starts while they are in the cluster.
    this.#lookAt = runtime.monotonic() + (peers.open.length === 0 ? 1000 : 300);
  }

  get leader(): Member | undefined {
    return this.#steps.leader;
  }

  /** The progress that this node reports to other members. */
  get progress(): Progress {
    const { isLinked } = this.#steps;
    const { wait } = this.lastWrites;
    return {
      version: this.version,
      isReady: this.isReady,
      isClean: this.#parts.foreign.isClean,
      isLinked,
      leftMs: this.copies.leftMs,
      awaitsWrites: wait !== undefined || undefined,
      waitsFor: this.followers.waitFor(this.document) ?? wait?.text,
    };
  }

  /**
   * True if this node has completed the current step: it holds all the data assigned to it, and
   * depends on no leaving member.
   */
  get isReady(): boolean {
    const { change } = this.document;
    const goes = change?.goes.includes(this.#parts.ring.topology.self.index) === true;
    if (goes && change!.step === "settling") return this.#hasLetGo;
    // A leaving member is not ready until it has delivered its last writes.
    if (goes && this.lastWrites.wait !== undefined) return false;
    if (change?.movesVotesLate === true) {
      return holdsVotes(change) ? this.copies.isDone : this.followers.haveLetGo(this.document);
    }
    return this.copies.isDone && this.followers.haveLetGo(this.document);
  }

  /**
   * Announces that this leaving node has no more clients. Resolves when the other members have
   * stopped sending to it, because until then a write may need this node, or after PARTING_MS.
   */
  async letGo(): Promise<void> {
    const { runtime, peers } = this.#parts;
    this.#hasLetGo = true;
    this.messenger.sayToAll();
    const until = runtime.monotonic() + PARTING_MS;
    while (!this.#isOut && peers.open.length > 0 && runtime.monotonic() < until) {
      await sleep(this.#parts.runtime, LOOK_MS / 4);
    }
  }
  #hasLetGo = false;
  #isOut = false;
  #isDeclaredLost = false;
  get isOut(): boolean {
    return this.#isOut;
  }

  /**
   * Marks this node as removed. The node keeps the last topology that included it, because the ring
   * needs a topology in which the local node has a place.
   */
  #leave(document: TopologyDocument): void {
    if (this.#isOut) return;
    this.#isOut = true;
    this.#parts.left();
    if ((document.epoch ?? 0) > (this.document.epoch ?? 0)) {
      // The removed members may be a majority of their own topology, now and after a restart.
      this.#isDeclaredLost = true;
      this.persist().catch(() => {});
      for (const { session } of this.#parts.peers.open)
        session?.close("this node was declared lost");
    }
    for (const listener of [...this.#listeners]) listener(document);
  }

  #installedAt: number;
  get presentForMs(): number {
    return this.#parts.runtime.monotonic() - this.#installedAt;
  }

  readonly hasVersion = (member: Member, version: number): boolean =>
    this.messenger.others.hasVersion(member, version);

  get mayLag(): boolean {
    return this.messenger.others.mayLag(this.version);
  }

  readonly toldBy = (member: Member): Progress | undefined => this.messenger.others.toldBy(member);

  /** The range copies that this node makes for a change. */
  get copies(): CopyProgress {
    return this.#parts.copies();
  }

  /** The status of the current change for operators, or undefined if there is no change. */
  get underWay(): ChangeUnderWay | undefined {
    const { topology } = this.#parts.ring;
    const told = topology.members.map((member) => this.toldBy(member)?.leftMs ?? 0);
    const leftMs = Math.max(this.copies.leftMs ?? 0, ...told);
    return underWay(
      this.document,
      this.copies.records,
      leftMs || undefined,
      waitOf(this, this.#parts),
    );
  }

  decide(next: TopologyDocument): Promise<TopologyDocument | undefined> {
    return this.decisions.alone(async () => {
      const decided = await this.decisions.decide(next, MAX_BALLOTS);
      // Wait for the installation, so that the requester sees the change in progress on this node.
      while (this.#awaited.isWaiting) await sleep(this.#parts.runtime, LOOK_MS / 4);
      return decided;
    });
  }

  ask(index: number, message: TopologyMessage): Promise<unknown> {
    return this.messenger.ask(index, message);
  }

  /**
   * Installs a document if it is newer than the current document. With `mayWait`, the installation
   * may be deferred until the links are ready for it.
   */
  take(document: TopologyDocument | undefined, mayWait = true): void {
    const { install, log, peers, ring, runtime } = this.#parts;
    if (document === undefined || document.version <= this.version) return;
    if (!document.members.some(({ id }) => id === ring.topology.self.id)) {
      this.#leave(document);
      return;
    }
    // Installing the next version closes the links to members that have not reported the current
    // version, and requests on those links would fail.
    if (mayWait && this.#awaited.holds(document, this.version)) return;
    this.#awaited.document = undefined;
    const before = this.document;
    install(document, before);
    this.#document = document;
    this.#installedAt = runtime.monotonic();
    const { change, version } = document;
    const what = change === undefined ? "no change is under way" : changeText(change);
    if (!isSameRing(document, before)) {
      log.info("Cluster membership changed or is changing.", { version, what });
    }
    // If the document cannot be persisted, the other members send it again.
    this.persist().catch(() => {});
    this.messenger.replace(document, before);
    const oldest = oldestLinkedVersion(document, before);
    for (const { member, session } of peers.open) {
      if (!this.hasVersion(member, oldest)) session?.close("its topology is too old");
    }
    for (const listener of [...this.#listeners]) listener(document);
  }

  /** Writes the current document to disk, if there is one. Rejects if Persistence.write() does. */
  async persist(): Promise<void> {
    const { persistence, ring } = this.#parts;
    if (persistence === undefined) return;
    await keepTopology(persistence, {
      document: this.document,
      self: ring.topology.self.index,
      ...(this.#isDeclaredLost && { isDeclaredLost: true }),
    });
  }
}
