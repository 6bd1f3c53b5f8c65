/**
 * A bucket as the home of a table: the process loads the table from it, and may serve clients only
 * while it is the bucket's one writer.
 */
import { callEach } from "../base/call-each.ts";
import type { Settling } from "../store/disk/held-stream.ts";
import type { WaitingTask } from "../store/disk/waiting.ts";
import type { ArchivedTable, LoadedTable } from "./archived-table.ts";
import { withRepair } from "./ask-for-repair.ts";
import type { Bucket } from "./bucket.ts";
import { damaged, mismatchText, notAHome, unfinishedRestore } from "./errors.ts";
import { manifestName, type RecordHeader, type WriterInfo } from "./format.ts";
import { findHead, findLikelyHead } from "./head.ts";
import type { Loss } from "./log-guard.ts";
import { type Follower, LogReader } from "./log-reader.ts";
import {
  LogWriter,
  type WriterEnd,
  type WriterOptions,
  type WriterStatistics,
} from "./log-writer.ts";
import { withSession } from "./session.ts";
import { type Rank, Takeover, type TakeoverWait, type Term } from "./takeover.ts";

export interface HomeOptions {
  readonly writer: WriterInfo;
  /** Receives the data. It is reset and loaded again if the process falls too far behind. */
  readonly loaded: LoadedTable;
  /**
   * Called once, when the process has become the writer and `loaded` is complete. Returns the same
   * table, which must collect every change from its loaded state on. The writer answers no ask in the
   * meantime, so this should take no more than a few seconds.
   */
  archive(): ArchivedTable | Promise<ArchivedTable>;
  /** Holds all output until the bucket has the changes before it. */
  readonly isSynchronous: boolean;
  /** Undefined keeps the bucket's retention. */
  readonly retentionMs: number | undefined;
  /**
   * Asks a live writer to hand over. Pass this only in a process that has not been the writer
   * before, or two processes could take turns for ever.
   */
  readonly wantsHandover?: boolean | undefined;
  /** Returns true if a former writer asks the writer of `head` to hand over. See Precedence. */
  readonly reclaims?: ((head: RecordHeader) => boolean) | undefined;
  /** While this returns false, the process only follows the log, even after a release. */
  readonly mayTakeOver?: ((head: RecordHeader) => boolean) | undefined;
  /** While this returns true, the writer ignores requests for a handover. */
  readonly refusesHandover?: (() => boolean) | undefined;
  /**
   * While this returns false, the process only follows the log, and takes over after a release. A
   * standby uses it to load before the owner stops.
   */
  readonly mayAsk?: (() => boolean) | undefined;
  readonly rank?: (() => Rank) | undefined;
  /** Sees the last record before each ask and before the start. Throw to refuse the log. */
  readonly check?: ((head: RecordHeader) => void) | undefined;
  /** Called when the data is loaded but the process must wait, and when the writer changes. */
  readonly onWait?: ((wait: TakeoverWait) => void) | undefined;
  readonly signal?: AbortSignal | undefined;
}

/**
 * Loads the table, waits until no other process writes to the bucket, and becomes its writer. An
 * empty bucket and the output of a restore become a home. The store is probed before the first write.
 *
 * Waits while the store is unavailable. Rejects with the signal's reason, an error of `loaded`, or
 * another BUCKET_* error.
 */
export function openHome(bucket: Bucket, options: HomeOptions): Promise<Home> {
  return withSession(bucket, options.signal, async (session) => {
    const { url } = session;
    const mayContinue = (head: RecordHeader) => {
      if (head.role === "backup") throw notAHome(url, head);
      if (head.role === "restore" && head.kind !== "release") throw unfinishedRestore(url, head);
      options.check?.(head);
      return options.mayTakeOver?.(head) ?? true;
    };
    const takeover = new Takeover(session, {
      named: options,
      identity: (last) => ({
        role: "home",
        dataset: last?.dataset ?? session.randomId(),
        writer: options.writer,
        refusesHandover: options.refusesHandover?.() ?? false,
      }),
      mayContinue,
      mayAsk: options.mayAsk,
      rank: options.rank,
      wantsHandover: options.wantsHandover,
      reclaims: options.reclaims,
      onWait: options.onWait,
    });
    const reader = new LogReader(session, options.loaded);
    // A home's own log never stops at a gap.
    const refuseGap = async () => {
      if (reader.gap === undefined) return;
      const head = (await findHead(session)) ?? reader.gap;
      mayContinue(head);
      throw damaged(url, manifestName(head.snapshot), "is missing");
    };
    const follower: Follower = {
      get last() {
        return reader.last;
      },
      poll: () => withRepair(session, () => reader.poll().then(refuseGap)),
      catchUp: () => withRepair(session, () => reader.catchUp().then(refuseGap)),
    };
    await takeover.askEarly(await withRepair(session, () => findLikelyHead(session)));
    const term = await takeover.run(follower);
    if (reader.check?.matches === false) {
      bucket.log.error(
        `${mismatchText(url, reader.check.time)}. The node serves this data. To get the keys back, restore an earlier time into a new prefix. Report the fault.`,
      );
    }
    const table = await options.archive();
    return new Home(bucket, term, { ...options, table, schedule: reader.schedule });
  });
}

/** In every state except "serving", output is held or dropped. */
export type HomeState = "serving" | "no lease" | "closing a gap" | "releasing" | WriterEnd;

/** Writes are refused while the oldest pending change is this old, in ms. */
const MAX_LAG_MS = 10_000;
/**
 * Above this share of the limit on pending changes, output waits for the upload. A bulk load then
 * slows down to the bucket's speed before its writes would be refused.
 */
const BACKLOG_SHARE = 0.25;
/** Output that has been held for this long is given up, in ms. */
const MAX_HOLD_MS = 30_000;
/** Output that is held for the same batch shares a round for this long, in ms. */
const ROUND_MS = 1000;

interface Round {
  readonly number: number;
  /** The batch that the bucket must have. */
  readonly batch: number;
  readonly since: number;
  readonly tasks: Set<WaitingTask>;
}

/**
 * The writer of a home. All output to clients must pass through a HeldStream with this Settling.
 * Once `ended` has resolved, the table is stale, and must be discarded.
 */
export class Home implements Settling {
  readonly #bucket: Bucket;
  readonly #writer: LogWriter;
  #isSynchronous: boolean;
  readonly #listeners = new Set<() => void>();
  readonly #rounds: Round[] = [];
  readonly #storing = new Map<number, { result: Promise<boolean>; settle(is: boolean): void }>();
  #lastRound = 0;
  #reportedState: HomeState = "serving";
  #hasBacklog = false;
  /** True while the caller must refuse writes, because too much is pending or for too long. */
  refusesWrites = false;

  constructor(
    bucket: Bucket,
    term: Term,
    options: HomeOptions & Pick<WriterOptions, "table" | "schedule">,
  ) {
    this.#bucket = bucket;
    this.#isSynchronous = options.isSynchronous;
    const home = this;
    this.#writer = new LogWriter(bucket, term, {
      table: options.table,
      schedule: options.schedule,
      retentionMs: term.retentionMs,
      get isSynchronous() {
        return home.isSynchronous;
      },
      refusesHandover: options.refusesHandover ?? (() => false),
      onStep: () => this.#update(),
    });
  }

  get state(): HomeState {
    const writer = this.#writer;
    if (writer.end !== undefined) return writer.end;
    if (writer.isReleasing) return "releasing";
    if (!writer.hasLease) return "no lease";
    return writer.hasGap ? "closing a gap" : "serving";
  }

  /** True if no other process can have served clients since this one has started. */
  get hasLease(): boolean {
    return this.#writer.hasLease;
  }

  /** The last record that this process has stored. */
  get head(): RecordHeader {
    return this.#writer.head;
  }

  get statistics(): WriterStatistics {
    return this.#writer.statistics;
  }

  get loss(): Loss | undefined {
    return this.#writer.loss;
  }

  get isChecking(): boolean {
    return this.#writer.isChecking;
  }

  /** See LogGuard.check(). */
  check(readMs: number): Promise<boolean> {
    return this.#writer.check(readMs);
  }

  get ended(): Promise<WriterEnd> {
    return this.#writer.ended;
  }

  get isSynchronous(): boolean {
    return this.#isSynchronous;
  }

  /** Switches to the synchronous mode for the rest of the term. */
  makeSynchronous(): void {
    this.#isSynchronous = true;
    this.#writer.wake();
  }

  /** Calls `listener` when `state` or `refusesWrites` has changed. */
  onChange(listener: () => void): void {
    this.#listeners.add(listener);
  }

  get isSettled(): boolean {
    const writer = this.#writer;
    if (writer.isReleasing || !writer.hasLease) return false;
    return !this.#mustStore || (writer.pendingBytes === 0 && !writer.hasGap && !writer.loss);
  }

  /** True if output must wait for the changes before it. */
  get #mustStore(): boolean {
    const writer = this.#writer;
    if (this.#isSynchronous || writer.hasGap) return true;
    // After a pause, a client's write can run before the timer that would have refused it.
    return !this.refusesWrites && (this.#hasBacklog || writer.lagMs >= MAX_LAG_MS);
  }

  flush(): boolean {
    this.#writer.wake();
    return this.isSettled;
  }

  /** `task` is told to give up after 30 s, and when the term ends without the changes. */
  whenSettled(task: WaitingTask): number {
    const now = this.#bucket.runtime.monotonic();
    const batch = this.#isServing && !this.#mustStore ? 0 : this.#batchToAwait();
    let round = this.#rounds.at(-1);
    if (round?.batch !== batch || now - round.since > ROUND_MS) {
      round = { number: ++this.#lastRound, batch, since: now, tasks: new Set() };
      this.#rounds.push(round);
    }
    round.tasks.add(task);
    this.#writer.wake();
    return round.number;
  }

  /** Resolves to true when the bucket has all changes so far, or to false if the term ends first. */
  whenStored(): Promise<boolean> {
    const batch = this.#batchToAwait();
    let waiting = this.#storing.get(batch);
    if (waiting === undefined) {
      let settle!: (isStored: boolean) => void;
      waiting = { result: new Promise((resolve) => (settle = resolve)), settle };
      this.#storing.set(batch, waiting);
    }
    this.#writer.wake();
    return waiting.result;
  }

  /**
   * Call this before a flush. Resolves to a time that restores all transactions so far and nothing
   * later, once the bucket has them, or else to undefined. Inside a transaction or script, pass false to
   * get a time before its start. Without cutSealed(), that is the previous cut, up to a second older.
   */
  markRestorePoint(mayCut = true): Promise<number | undefined> {
    return this.#writer.markRestorePoint(mayCut);
  }

  /**
   * Stores the remaining changes and ends the term. Output that is already held is sent when they are
   * stored, and later output is dropped. This waits for the bucket until close() is called.
   * `hasSuccessor` reserves the bucket for the process with that Rank, and needs an earlier check().
   */
  release(hasSuccessor = false, maxReadMs?: number): Promise<WriterEnd> {
    this.#writer.release(hasSuccessor ? "handed over" : "released", maxReadMs);
    return this.ended;
  }

  /** Ends the term at once, like a crash. */
  close(): void {
    this.#writer.close();
  }

  get #isServing(): boolean {
    return this.#writer.end === undefined && !this.#writer.isReleasing;
  }

  #batchToAwait(): number {
    return this.#isServing ? this.#writer.numberToAwait() : Number.POSITIVE_INFINITY;
  }

  #update(): void {
    const writer = this.#writer;
    const { end, storedNumber } = writer;
    for (const [batch, { settle }] of this.#storing) {
      if (batch > storedNumber && end === undefined) continue;
      this.#storing.delete(batch);
      settle(batch <= storedNumber);
    }

    const { state } = this;
    const share = writer.pendingBytes / this.#bucket.sizes.maxPendingBytes;
    const refusesWrites = writer.lagMs >= MAX_LAG_MS || share >= 1;
    this.#hasBacklog = share >= BACKLOG_SHARE;
    const hasChanged = state !== this.#reportedState || refusesWrites !== this.refusesWrites;
    this.#reportedState = state;
    this.refusesWrites = refusesWrites;
    // The held replies go out before a listener closes their connections.
    this.#endRounds();
    if (hasChanged) callEach(this.#listeners);
  }

  #endRounds(): void {
    const writer = this.#writer;
    const rounds = this.#rounds;
    if (rounds.length === 0) return;
    const now = this.#bucket.runtime.monotonic();
    // Like a lease, a stored release proves that nobody else had taken over before it.
    const isCurrent = writer.hasLease || writer.head.kind === "release";
    const isKept = (round: Round) => isCurrent && round.batch <= writer.storedNumber;
    const waiting = rounds.findIndex(
      (round) => !isKept(round) && writer.end === undefined && now - round.since < MAX_HOLD_MS,
    );
    for (const round of rounds.splice(0, waiting === -1 ? rounds.length : waiting)) {
      callEach(round.tasks, round.number, isKept(round));
    }
  }
}
