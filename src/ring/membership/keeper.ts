/**
 * Keeps the topology while the cluster runs: votes on the next document, has the ring work with it
 * when the others do, and has a change go on when all that it concerns are ready for its next step.
 * What it hears of the others, and tells them, goes through messenger.ts.
 *
 * Members work together that are at most one version apart. Whoever is further behind has its
 * session closed, and a new one only when it has heard of the present version: what comes over a
 * session was sent with a topology that this node can answer for.
 */
import type { Member } from "../placement/topology.ts";
import { AwaitedDocument } from "./awaited.ts";
import { Decisions } from "./decisions.ts";
import type { TopologyDocument } from "./document.ts";
import { changeText, firstDocuments, nextStep, withoutChange } from "./edits.ts";
import { Followers } from "./following.ts";
import {
  type ChangeUnderWay,
  type DecidingKeeper,
  type TopologyKeeperParts,
  underWay,
} from "./keeper-parts.ts";
import { MemberRequests } from "./member-requests.ts";
import type { Progress, TopologyMessage } from "./messages.ts";
import { type SpokenForKeeper, TopologyMessenger } from "./messenger.ts";
import type { MovingCopies } from "./moving.ts";
import { keepTopology } from "./persisted.ts";
import { type SteppingKeeper, Steps } from "./steps.ts";
import { waitOf } from "./waits.ts";

/** How long a member that goes may still be needed by the others, in ms. */
const PARTING_MS = 10_000;
/** How often it is looked at whether a change can go on, in ms. */
const LOOK_MS = 100;
/** How often one asks for a decision before it gives up. */
const MAX_BALLOTS = 12;

export class TopologyKeeper implements DecidingKeeper, SteppingKeeper, SpokenForKeeper {
  readonly #parts: TopologyKeeperParts;
  readonly messenger: TopologyMessenger;
  readonly decisions: Decisions;
  readonly #steps: Steps;
  /** What operators and new members want. */
  readonly memberRequests: MemberRequests;
  /** What else counts on members, and has a say before one goes. */
  readonly followers = new Followers();
  #document: TopologyDocument | undefined;
  readonly #first: () => TopologyDocument;
  readonly #awaited: AwaitedDocument;
  #lookAt = 0;
  readonly #listeners = new Set<(document: TopologyDocument) => void>();

  constructor(parts: TopologyKeeperParts) {
    this.#parts = parts;
    this.#document = parts.persisted?.document;
    this.#first = firstDocuments(parts.ring.topology);
    this.#installedAt = parts.runtime.monotonic();
    this.#steps = new Steps(this, parts);
    this.#awaited = new AwaitedDocument({ ...parts, hasVersion: this.hasVersion });
    this.memberRequests = new MemberRequests(this, parts);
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

  get newest(): number {
    // Who is out works with no document any more, whatever others tell of.
    if (this.#isOut) return Number.POSITIVE_INFINITY;
    return Math.max(this.version, this.#awaited.document?.version ?? 0);
  }

  /**
   * Calls `listener` with each new document, once the ring works with it; returns what ends that.
   */
  onChange(listener: (document: TopologyDocument) => void): () => void {
    this.#listeners.add(listener);
    return () => this.#listeners.delete(listener);
  }

  /** Calls `listener` when others have all that this node held for the cluster: it can end. */
  onLeave(listener: () => void): void {
    const look = ({ change, members }: TopologyDocument) => {
      const { index } = this.#parts.ring.topology.self;
      const goes = change?.step === "settling" && change.goes.includes(index);
      if (goes || !members.some((member) => member.index === index)) listener();
    };
    look(this.document);
    this.onChange(look);
  }

  /** The work of every tick. */
  tick(): void {
    const { runtime, foreign } = this.#parts;
    this.take(this.#awaited.document);
    foreign.tick();
    this.messenger.others.forgetGone(this.presentForMs > PARTING_MS);
    this.messenger.tick();
    this.copies.tick();
    if (runtime.monotonic() < this.#lookAt || this.decisions.isBusy) return;
    this.#lookAt = runtime.monotonic() + LOOK_MS;
    // One member has the change go on. It asks for each decision once and looks again: another one
    // may have taken over meanwhile.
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
    // Those who do not know the question have no votes either, and no change begins while they are
    // here.
    this.#lookAt = runtime.monotonic() + (peers.open.length === 0 ? 1000 : 300);
  }

  get leader(): Member | undefined {
    return this.#steps.leader;
  }

  /** What this node says of itself. */
  get progress(): Progress {
    const { isLinked } = this.#steps;
    return {
      version: this.version,
      isReady: this.isReady,
      isClean: this.#parts.foreign.isClean,
      isLinked,
      leftMs: this.copies.leftMs,
      waitsFor: this.followers.waitFor(this.document),
    };
  }

  /**
   * Whether this node has done what the present step wants: it holds all that it is to hold, and
   * counts on nobody who goes.
   */
  get isReady(): boolean {
    const { change } = this.document;
    const goes = change?.goes.includes(this.#parts.ring.topology.self.index) === true;
    if (goes && change!.step === "settling") return this.#hasLetGo;
    return this.copies.isDone && this.followers.haveLetGo(this.document);
  }

  /**
   * This node, which goes, has no clients any more. Resolves when the others send it nothing: until
   * then a write may need it. After some time it resolves all the same.
   */
  async letGo(): Promise<void> {
    const { runtime, peers } = this.#parts;
    this.#hasLetGo = true;
    this.messenger.sayToAll();
    const until = runtime.monotonic() + PARTING_MS;
    while (!this.#isOut && peers.open.length > 0 && runtime.monotonic() < until) {
      await this.#rest(LOOK_MS / 4);
    }
  }
  #hasLetGo = false;
  #isOut = false;
  get isOut(): boolean {
    return this.#isOut;
  }

  /**
   * It works with no newer topology than the one that it was in: in that it has a place, and the
   * ring needs one for itself.
   */
  #leave(document: TopologyDocument): void {
    if (this.#isOut) return;
    this.#isOut = true;
    this.#parts.left();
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

  /** What this node copies for a change. */
  get copies(): MovingCopies {
    return this.#parts.copies();
  }

  /** What is under way, for operators; undefined: nothing is. */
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
      // Who has asked for it finds it under way here.
      while (this.#awaited.isWaiting) await this.#rest(LOOK_MS / 4);
      return decided;
    });
  }

  ask(index: number, message: TopologyMessage): Promise<unknown> {
    return this.messenger.ask(index, message);
  }

  /**
   * Works with a document from now on, if it is newer than the present one; `mayWait`: or as soon
   * as the links are ready for it.
   */
  take(document: TopologyDocument | undefined, mayWait = true): void {
    const { install, log, peers, persistence, ring, runtime } = this.#parts;
    if (document === undefined || document.version <= this.version) return;
    if (!document.members.some(({ index }) => index === ring.topology.self.index)) {
      this.#leave(document);
      return;
    }
    // With the next version, links are closed over which the present one has not come: requests on
    // them would fail.
    if (mayWait && this.#awaited.holds(document, this.version)) return;
    this.#awaited.document = undefined;
    const before = this.document;
    install(document, before);
    this.#document = document;
    this.#installedAt = runtime.monotonic();
    const { change, version } = document;
    const what = change === undefined ? "no change is under way" : changeText(change);
    log.info("Cluster membership changed or is changing.", { version, what });
    if (persistence !== undefined) {
      // Without a disk that takes it, the others tell it again.
      keepTopology(persistence, { document, self: ring.topology.self.index }).catch(() => {});
    }
    this.messenger.replace(document, before);
    for (const { member, session } of peers.open) {
      if (!this.hasVersion(member, version - 1)) session?.close("its topology is too old");
    }
    for (const listener of [...this.#listeners]) listener(document);
  }

  #rest(ms: number): Promise<void> {
    return new Promise((resolve) => this.#parts.runtime.after(ms, resolve));
  }
}
