/**
 * Combines the reports that the replicas of a key make of one change, for client-side caching.
 *
 * The first report invalidates the key. A later report of the same change matters only to a client
 * that has read the key since, and may have got the old value from the replicas that lagged. A read
 * cannot miss the change once it must include a replica that has reported it. Whatever that replica
 * reports afterwards counts as a new change, so equal stamps never hide a different value.
 *
 * Forgetting a change is safe, because its remaining reports then count as new changes.
 */
import { latin1 } from "../../base/latin1.ts";
import { AUX } from "../../base/layouts/frames.ts";
import type { Runtime } from "../../base/runtime.ts";
import { besideOf, type Member, type ReplicaSet } from "../../cluster/placement/topology.ts";
import { neededReplicas } from "../../cluster/quorum/levels.ts";
import type { RingPort } from "../../cluster/ring-api.ts";
import { frameHead, frameKey } from "../../link/frame.ts";
import { kindOfChange, stampCounterOf, stampTimeOf } from "../../store/changes/change.ts";
import { VISIBLE_TO, type Visibility } from "./visibility.ts";

export interface ReportListener {
  /** Invalidates the earlier reads of a key, or of all keys if `key` is undefined. */
  invalidateReads(key: string | undefined, database: number): void;
  /**
   * Announces a change to the clients whose reads are unknown. `isDue` returns true if a client that
   * needs this visibility must be notified now.
   */
  broadcast(
    key: string | undefined,
    isDue: (needed: Visibility) => boolean,
    database: number,
  ): void;
}

export interface ReplicaReportsParts {
  readonly port: Pick<RingPort, "topology" | "sets" | "replicasOf" | "dnode">;
  readonly runtime: Pick<Runtime, "after" | "now" | "monotonic">;
  readonly listener: ReportListener;
  /** Returns true if the member, which may be this node, is expected to report promptly. */
  readonly isReporting: (member: Member) => boolean;
  /**
   * Resolves to true when the member has reported all changes that it has made until now, or to
   * false if it cannot be asked.
   */
  readonly catchUp: (member: Member) => Promise<boolean>;
}

/** The latest change of a key, or the latest flush of a database, that some replica has not reported. */
interface Change {
  /** Undefined for a flush. */
  readonly key: string | undefined;
  readonly database: number;
  /** The time in the stamp, in ms since the epoch. */
  readonly time: number;
  /** Twice the stamp's counter, plus one for an expiry, which has the stamp of the value. */
  readonly step: number;
  readonly sets: readonly ReplicaSet[];
  /**
   * False for a flush, an expiry and an eviction. The key then has no newer stamp, so a quorum read
   * can return the value of any replica that still has it.
   */
  readonly leavesStamp: boolean;
  readonly reporters: Member[];
  /** The Runtime.monotonic() time of the first report. */
  readonly since: number;
  visibility: Visibility;
  /** The visibility that the change is expected to reach soon. Nothing waits for a higher one. */
  expected: Visibility;
  /** True if a read may have missed the change after its first report. */
  isMissed: boolean;
  /** Called whenever `visibility` or `expected` changes. */
  waiters: (() => void)[] | undefined;
}

/** The longest time that a command waits for reports, in ms. */
const MAX_WAIT_MS = 100;
/** A change is no longer expected to reach more replicas after this time, in ms. */
const OVERDUE_MS = 200;
/** A change is forgotten after this time, in ms. A write with an older stamp is a repair. */
const FORGET_MS = 2000;
/** All changes are forgotten when their estimated size exceeds this limit. */
const MAX_BYTES = 8 * 1024 * 1024;
/** The estimated memory of a change apart from its key. */
const CHANGE_BYTES = 300;

export class ReplicaReports {
  readonly #parts: ReplicaReportsParts;
  /** The changes by key, with the oldest first. */
  readonly #keys = new Map<string, Change>();
  /** The flushes by database. */
  readonly #flushes = new Map<number, Change>();
  /** The changes that have not reached their expected visibility, with the oldest first. */
  readonly #spreading = new Set<Change>();
  #bytes = 0;

  constructor(parts: ReplicaReportsParts) {
    this.#parts = parts;
  }

  /** False if untilVisible() has nothing to wait for. */
  get isSpreading(): boolean {
    return this.#spreading.size !== 0;
  }

  /** Processes a frame from the change log of a member, which may be this node. */
  report(frame: Uint8Array, member: Member): void {
    const { port, runtime, listener, isReporting } = this.#parts;
    const { aux, database } = frameHead(frame);
    const kind = kindOfChange(frame);
    const time = stampTimeOf(frame);
    const step = 2 * stampCounterOf(frame) + (kind === "expired" ? 1 : 0);
    const name = kind === "flushed" ? undefined : frameKey(frame);
    const key = name && latin1(name);
    const sets = name === undefined ? port.sets : [port.replicasOf(name)];
    const isOwner = sets.some(
      (set) => set.local.includes(member) || besideOf(set).includes(member),
    );
    // The log also has the changes that were fetched for change streams, which were reported already.
    if (!isOwner && key !== undefined && member === port.topology.self) return;
    const known = key === undefined ? this.#flushes.get(database) : this.#keys.get(key);
    const isDropped = kind === "deleted" && (aux === AUX.gone || aux === AUX.evicted);
    const order = known?.database === database ? time - known.time || step - known.step : 1;
    if (known !== undefined && order <= 0 && !isDropped && !known.reporters.includes(member)) {
      if (known.isMissed) listener.invalidateReads(key, database);
      if (order === 0) this.#count(known, member);
      // The newer change may never reach this replica, which then returns the older change.
      else
        listener.broadcast(
          key,
          (needed) => known.visibility < needed && needed > known.expected,
          database,
        );
      return;
    }
    if (known !== undefined) this.#forget(known);
    if (this.#bytes > MAX_BYTES) this.clear();
    // The other replicas do not report an eviction, and have reported a repaired write long ago.
    const isOld = kind !== "expired" && time < runtime.now() - FORGET_MS;
    const isAlone = isOld || !isOwner || isDropped;
    const leavesStamp = !isDropped && (kind === "set" || kind === "deleted");
    const change: Change = {
      key,
      database,
      time,
      step,
      sets,
      leavesStamp,
      reporters: [],
      since: runtime.monotonic(),
      visibility: VISIBLE_TO.none,
      expected: isAlone ? VISIBLE_TO.none : this.#visibility(sets, isReporting, leavesStamp),
      isMissed: false,
      waiters: undefined,
    };
    if (key === undefined) this.#flushes.set(database, change);
    else this.#keys.set(key, change);
    this.#bytes += bytesOf(change);
    this.#spreading.add(change);
    listener.invalidateReads(key, database);
    this.#count(change, member);
  }

  /** Records that a client is about to read a key, and will cache the value. */
  beforeRead(key: string, needed: Visibility): void {
    if (this.#flushes.size === 0 && !this.#keys.has(key)) return;
    for (const change of this.#changesOf([key])) change.isMissed ||= change.visibility < needed;
  }

  /**
   * Returns a promise if reported changes of these keys are about to reach a visibility. It resolves
   * to true when they have or are overdue, and to false after MAX_WAIT_MS.
   */
  untilVisible(
    keys: readonly string[] | ((key: string) => boolean),
    needed: Visibility,
  ): Promise<boolean> | undefined {
    const changes =
      typeof keys === "function"
        ? [...this.#spreading].filter(({ key }) => key === undefined || keys(key))
        : this.#changesOf(keys);
    // Each replica removes an expired key in its own time.
    const awaited = changes.filter((change) => isAwaited(change, needed) && !isExpiry(change));
    if (awaited.length === 0) return undefined;
    const left = new Set(awaited);
    return this.#inTime((done) => {
      for (const change of awaited) {
        change.waiters ??= [];
        change.waiters.push(() => {
          if (!isAwaited(change, needed) && left.delete(change) && left.size === 0) done(true);
        });
      }
    });
  }

  /**
   * Resolves to true when a write to these keys that has been acknowledged at a quorum has been
   * reported, if it has changed anything. With `allReads`, any acknowledged write is covered.
   * Resolves to false if that is not known within MAX_WAIT_MS.
   */
  untilReported(keys: readonly Uint8Array[], needed: Visibility): Promise<boolean> {
    const { port, isReporting, catchUp } = this.#parts;
    const sets = [...new Set(keys.map((key) => port.replicasOf(key)))];
    if (this.#visibility(sets, isReporting) < needed) return Promise.resolve(false);
    const asked = new Set(sets.flatMap(({ local }) => local.filter(isReporting)));
    const answered = new Set<Member>();
    return this.#inTime((done) => {
      for (const member of asked) {
        void catchUp(member).then((hasAnswered) => {
          if (hasAnswered) answered.add(member);
          asked.delete(member);
          if (this.#visibility(sets, (replica) => answered.has(replica)) >= needed) done(true);
          else if (asked.size === 0) done(false);
        });
      }
    });
  }

  /** Stops waiting for overdue reports, and forgets old changes. */
  tick(): void {
    const now = this.#parts.runtime.monotonic();
    for (const change of this.#spreading) {
      if (now - change.since < OVERDUE_MS) break;
      this.#giveUp(change);
    }
    for (const change of this.#keys.values()) {
      if (now - change.since < FORGET_MS) break;
      this.#forget(change);
    }
    for (const change of this.#flushes.values()) {
      if (now - change.since >= FORGET_MS) this.#forget(change);
    }
  }

  /** Forgets all changes. Call it when the replicas change, or when one may have lost its data. */
  clear(): void {
    for (const change of [...this.#keys.values(), ...this.#flushes.values()]) this.#forget(change);
  }

  /** Counts a member's report of a change. */
  #count(change: Change, member: Member): void {
    const { reporters, visibility: before } = change;
    reporters.push(member);
    const after = this.#visibility(
      change.sets,
      (replica) => reporters.includes(replica),
      change.leavesStamp,
    );
    change.visibility = after;
    // A client that needs more than is expected gets every report, because any may be the last.
    const isDue = (needed: Visibility) => before < needed && !isAwaited(change, needed);
    this.#parts.listener.broadcast(change.key, isDue, change.database);
    if (after >= change.expected) this.#spreading.delete(change);
    for (const waiter of change.waiters ?? []) waiter();
    if (after === VISIBLE_TO.allReads) this.#forget(change);
  }

  /** Notifies the clients and resumes the commands that are waiting for more reports of a change. */
  #giveUp(change: Change): void {
    if (!this.#spreading.delete(change)) return;
    this.#parts.listener.broadcast(
      change.key,
      (needed) => isAwaited(change, needed),
      change.database,
    );
    change.expected = VISIBLE_TO.none;
    for (const waiter of change.waiters ?? []) waiter();
    change.waiters = undefined;
  }

  #forget(change: Change): void {
    this.#giveUp(change);
    if (change.key === undefined) this.#flushes.delete(change.database);
    else this.#keys.delete(change.key);
    this.#bytes -= bytesOf(change);
  }

  /** Returns the known changes of these keys, including flushes. */
  #changesOf(keys: readonly string[]): Change[] {
    return [...this.#flushes.values(), ...keys.flatMap((key) => this.#keys.get(key) ?? [])];
  }

  /** Returns the reads that include a replica for which `has` is true, in each of the sets. */
  #visibility(
    sets: readonly ReplicaSet[],
    has: (replica: Member) => boolean,
    acceptsQuorum = true,
  ): Visibility {
    let visibility: Visibility = VISIBLE_TO.allReads;
    for (const set of sets) {
      const { local } = set;
      // Reads of a moving range can go to other members, and Dynomite nodes have other rules.
      let isIrregular = besideOf(set).length !== 0;
      let lacking = 0;
      for (const member of local) {
        if (this.#parts.port.dnode(member)) isIrregular = true;
        if (!has(member)) lacking++;
      }
      const asked = acceptsQuorum ? neededReplicas("DC_QUORUM", local.length) : 1;
      if (isIrregular || lacking >= asked) return VISIBLE_TO.none;
      if (lacking !== 0) visibility = VISIBLE_TO.quorumReads;
    }
    return visibility;
  }

  /** Resolves to the first value that is passed to `done`, or to false after MAX_WAIT_MS. */
  #inTime(start: (done: (result: boolean) => void) => void): Promise<boolean> {
    return new Promise((resolve) => {
      const timer = this.#parts.runtime.after(MAX_WAIT_MS, () => resolve(false));
      start((result) => {
        timer.cancel();
        resolve(result);
      });
    });
  }
}

const isAwaited = ({ visibility, expected }: Change, needed: Visibility): boolean =>
  visibility < needed && needed <= expected;

const isExpiry = ({ step }: Change): boolean => step % 2 === 1;

const bytesOf = ({ key }: Change): number => CHANGE_BYTES + (key?.length ?? 0);
