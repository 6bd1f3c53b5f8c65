/**
 * The host of the Raft member of the strict databases. It sends, persists and applies in the order
 * that Ready requires, and compacts the log. Writes that arrive during one sync are batched into
 * the next.
 */
import { inNextTurn } from "../../base/next-turn.ts";
import type { Runtime, Timer } from "../../base/runtime.ts";
import type { LogCounters } from "../../engine/group-view.ts";
import type { LinkLoad } from "../../group/links/links.ts";
import type { DiskDelay } from "../../group/slowness/disk-delay.ts";
import { bytesOf, type Entry, type Snapshot, sizeOf } from "../../raft/entry.ts";
import { LARGE_ENTRY_BYTES } from "../../raft/limits.ts";
import type { DurableMark } from "../../raft/log.ts";
import type { Message } from "../../raft/message.ts";
import type { LogIndex, Term } from "../../raft/position.ts";
import type { Raft } from "../../raft/raft.ts";
import type { Ready, ReadyRead } from "../../raft/ready.ts";
import { isDiskError } from "../../store/disk/damage.ts";
import { OutOfMemory } from "../../store/embedded-store.ts";
import type { BatchScheduler } from "../clients/batch-scheduler.ts";
import type { StoredEntries } from "../disk/stored-entries.ts";
import type { StrictStore } from "../disk/strict-store.ts";
import { SLICE_MS } from "../machine/entry-slices.ts";
import type { StrictMachine } from "../machine/machine.ts";
import type { StatePart } from "../transfer/moving-state.ts";
import { ApplyQueue } from "./apply-queue.ts";
import { ENTRY_OBJECT_BYTES, type LogLimits, MAX_LOG_BYTES } from "./log-limits.ts";

export interface LogHostParts {
  readonly raft: Raft;
  readonly machine: StrictMachine;
  /** Undefined if nothing is persisted. */
  readonly store: StrictStore | undefined;
  /** The entries between the machine's state and the start of the Raft log, after a restart. */
  readonly stored: StoredEntries | undefined;
  readonly diskDelay: DiskDelay;
  readonly runtime: Pick<Runtime, "after" | "endOfTurn" | "monotonic" | "nextTurn">;
  readonly limits: LogLimits;
  readonly scheduler: BatchScheduler;
  send(message: Message): void;
  /** Sends the buffered messages now. */
  flush(): void;
  readonly load: LinkLoad | undefined;
  /** Called when the Raft member has nothing more to send, persist or apply. */
  settled(): void;
  /** Called before Raft.ready(). This is the last chance to pass input to Raft in this turn. */
  begin(): void;
  /** Called for each committed entry, in order, before it is applied. */
  committed(entry: Entry): void;
  /** Returns false if the entry cannot be finished now. It is offered again after each touch(). */
  apply(entry: Entry): boolean;
  /** Returns true if the entry that apply() has refused needs later entries. */
  needsLaterEntries(): boolean;
  /** Returns the total run time of all entries so far, in ms. */
  workMs(): number;
  /** Called when all entries that can be applied now have been applied. */
  applied(): void;
  answerReads(reads: readonly ReadyRead[]): void;
  /** Replaces the local state with the state that has arrived for a snapshot. */
  install(snapshot: Snapshot): void;
  /** Returns true while a state is copied for repair(), which needs the entries after that state. */
  isRepairing(): boolean;
  /** Runs a task. If the task throws, this member leaves the group. */
  guard(task: () => void): void;
  failed(error: unknown): void;
}

/**
 * How long the leader waits for more entries before it announces a commit, in ms. The wait is
 * longer with many clients, where short gaps occur by chance.
 */
const SILENT_MS = 2;
const BUSY_SILENT_MS = 6;
/** The same wait if only idle followers lack entries. It then only detects a stalled commit. */
const STALL_MS = 5;
/** The number of such waits after which deferred entries and commits are sent even under load. */
const MOST_SILENCES = 4;
/**
 * The Raft limits for this host. Holding entries back is safe because the host calls
 * sendDeferred().
 */
export const LIMITS = { maxHeldBytes: 192 * 1024 };
/** The log in memory is trimmed to this fraction of its limit, so that not every tick trims it. */
const TRIMMED_FRACTION = 7 / 8;
/** The delay before retrying a snapshot that was cancelled or failed, in ms. */
const RETRY_MS = 10_000;

/** Replies that wait until the state that they acknowledge is durable. */
interface Waiting {
  readonly replies: readonly Message[];
  readonly mark: DurableMark;
  readonly term: Term;
}

/** Returns true if a message depends on no persisted state other than the sender's term. */
const isFree = ({ type }: Message): boolean =>
  type === "alive" || type === "ask-read" || type === "read";

const isLarge = (entry: Entry | undefined): boolean =>
  entry !== undefined && sizeOf(entry) > LARGE_ENTRY_BYTES;

export class LogHost {
  readonly #parts: LogHostParts;
  readonly #queue: ApplyQueue;
  #isWriting = false;
  /** Writes that have not been synced yet, with their replies. */
  #waiting: Waiting[] = [];
  #isSyncing = false;
  #syncedTerm: Term;
  /** No snapshot is written before this time. */
  #notBefore = Number.NEGATIVE_INFINITY;
  readonly #schedule: () => void;
  #isClosed = false;
  #announceTimer: Timer | undefined;
  /** The index of the snapshot on disk, and the size of the entries applied after it. */
  #savedIndex: LogIndex;
  #unsavedBytes = 0;
  /** The last index at which a second snapshot was written. */
  #repeatedIndex: LogIndex | undefined;
  /** The value of workMs() when the snapshot on disk was finished. */
  #savedWorkMs = 0;
  /**
   * The applied index and workMs() are noted whenever the run time has grown by its limit. Replaying
   * from the previous such index, #slowUntil, takes longer than copying a snapshot.
   */
  #noted = { index: 0, workMs: 0 };
  #slowUntil: LogIndex = 0;
  /** The last entry that was read from the disk at the start. */
  readonly #loadedIndex: LogIndex;
  #isResting = false;
  #shortenedAt: number | undefined;
  #compacting: Promise<void> | undefined;
  #written: Promise<void> | undefined;

  constructor(parts: LogHostParts) {
    this.#parts = parts;
    const { raft } = parts;
    this.#schedule = parts.scheduler.scheduling(parts.runtime, this.#runGuarded);
    this.#syncedTerm = raft.term;
    this.#queue = new ApplyQueue(parts.committed);
    this.#queue.reset(parts.stored);
    this.#savedIndex = parts.machine.index;
    this.#loadedIndex = raft.log.last.index;
  }

  /**
   * The snapshot metadata of the local state. Undefined if a newer snapshot is about to replace it,
   * or if a replay from the disk has not reached the Raft log yet.
   */
  get position(): Snapshot | undefined {
    return this.#snapshotAt(this.#parts.machine.index);
  }

  /** Whether the log on disk has reached its limit. */
  get isSnapshotDue(): boolean {
    const { store, limits, workMs } = this.#parts;
    if (store === undefined) return false;
    return (
      this.#unsavedBytes >= limits.diskBytes || workMs() - this.#savedWorkMs >= limits.replayMs
    );
  }

  /** Whether applying is paused to let the event loop run. */
  get isResting(): boolean {
    return this.#isResting;
  }

  /** Applies no further entries in this turn of the event loop. */
  rest(): void {
    if (this.#isResting) return;
    this.#isResting = true;
    inNextTurn(this.#parts.runtime, () => {
      this.#isResting = false;
      this.#runGuarded();
    });
  }

  /** Whether a committed entry is waiting to be applied. */
  get isBehind(): boolean {
    return !this.#queue.isEmpty;
  }

  /** Whether entries from before the restart have yet to be read from the disk. */
  get isReadingDisk(): boolean {
    return this.#queue.isOnDisk;
  }

  /**
   * Whether the Raft log must take no more entries for now. Nothing can be discarded from it during
   * a replay from the disk. The leader sends the entries again, or offers a snapshot.
   */
  get isFull(): boolean {
    if (!this.isReadingDisk) return false;
    const { bytes, start, last } = this.#parts.raft.log;
    const objectsBytes = (last.index - start.index) * ENTRY_OBJECT_BYTES;
    return bytes + objectsBytes > this.#parts.limits.catchUpBytes;
  }

  get term(): Term {
    return this.#parts.raft.term;
  }

  get counters(): LogCounters {
    const { raft, runtime } = this.#parts;
    return {
      entries: raft.log.last.index - raft.log.start.index,
      bytes: this.#appliedBytes,
      shortenedMs: this.#shortenedAt && runtime.monotonic() - this.#shortenedAt,
    };
  }

  /** Schedules processing of the Raft member's pending work for the end of this turn. */
  touch(): void {
    if (!this.#isClosed) this.#schedule();
  }

  /** Like touch(), but runs before any other event of this turn. */
  touchNow(): void {
    Promise.resolve().then(this.#runGuarded);
  }

  readonly #runGuarded = (): void => this.#parts.guard(this.#run);

  /** See Raft.sendDeferred(). */
  sendDeferred(includesIdle: boolean): void {
    this.#parts.raft.sendDeferred(includesIdle);
    this.touch();
  }

  /** Stops the host. Resolves when any compaction in progress has ended. */
  async close(): Promise<void> {
    this.#isClosed = true;
    this.#announceTimer?.cancel();
    this.#parts.machine.wake();
    await this.#compacting;
  }

  /** Resolves when no snapshot from another member is being written. */
  async idle(): Promise<void> {
    await this.#written;
  }

  readonly #run = (): void => {
    if (this.#isClosed) return;
    const { machine, begin, flush } = this.#parts;
    const appliedBefore = machine.index;
    begin();
    this.#doWhatIsReady();
    if (this.isBehind) this.#applyAll();
    // Applying can release requests that were waiting for a batch, and propose a script's outcome.
    if (machine.index !== appliedBefore || this.isBehind) {
      begin();
      this.#doWhatIsReady();
    }
    this.#parts.applied();
    if (this.#announceTimer === undefined) this.#announceLater();
    flush();
  };

  /**
   * Sends deferred entries and commits when no new entries follow, when the commit index stalls, or
   * after MOST_SILENCES waits. Only a stall involves idle followers.
   */
  #announceLater(times = 1): void {
    const { raft, runtime, scheduler } = this.#parts;
    const { log, hasDeferred } = raft;
    if (!hasDeferred && !raft.hasReserve) return;
    const { committed } = log;
    const last = log.last.index;
    const ms = scheduler.isBusy ? BUSY_SILENT_MS : hasDeferred ? SILENT_MS : STALL_MS;
    this.#announceTimer = runtime.after(ms, () => {
      this.#announceTimer = undefined;
      const isStalled = log.committed === committed && committed < last;
      const isDue =
        log.last.index === last || log.committed === committed || times >= MOST_SILENCES;
      if (isStalled || (isDue && raft.hasDeferred)) this.sendDeferred(isStalled);
      else this.#announceLater(times + 1);
    });
  }

  #doWhatIsReady(): void {
    const { raft, store, load } = this.#parts;
    while (!this.#isWriting && !this.#isClosed) {
      const ready = raft.ready();
      if (ready === undefined) {
        this.#parts.settled();
        return;
      }
      for (const message of ready.messages) {
        if (message.type === "append" && isLarge(message.entries[0]))
          load?.beforeCopy(bytesOf(message.entries));
        this.#parts.send(message);
      }
      // The record is copied, checksummed and written.
      if (store !== undefined && ready.persist?.entries.some(isLarge) === true)
        load?.beforeCopy(2 * bytesOf(ready.persist.entries));
      if (ready.snapshot !== undefined) {
        if (store === undefined) this.#takeOver(ready, ready.snapshot);
        else this.#persistSnapshot(store, ready, ready.snapshot);
        continue;
      }
      if (store === undefined) {
        for (const message of ready.replies) this.#parts.send(message);
        raft.advance();
      } else this.#persistReady(store, ready);
      // Flush first, so that the other members work while this one applies. No local read can run
      // before the announced commits have been applied here.
      if (ready.committed.length !== 0) {
        this.#parts.flush();
        this.#applyLater(ready.committed);
      }
      if (ready.reads.length !== 0) this.#parts.answerReads(ready.reads);
    }
  }

  /**
   * Persists a Ready. Replies that do not depend on it are sent at once, and the others when it is
   * as durable as --fsync requires.
   */
  #persistReady(store: StrictStore, { persist, replies }: Ready): void {
    const { raft, send } = this.#parts;
    // A change of only the commit index is not written, because the leader announces it again.
    const isToSync = persist?.isOptional === false && store.append(persist, this.#replayable());
    if (isToSync || this.#isSyncing) {
      const mark = raft.log.beginDurable();
      const mayLeave = (message: Message) => isFree(message) && message.term <= this.#syncedTerm;
      for (const message of replies) if (mayLeave(message)) send(message);
      const rest = replies.filter((message) => !mayLeave(message));
      this.#waiting.push({ replies: rest, mark, term: raft.term });
      raft.advance(false);
      if (!this.#isSyncing) this.#syncRounds(store);
      return;
    }
    for (const message of replies) send(message);
    raft.advance();
  }

  /** The index up to which all entries are applied, and the outcomes of their scripts committed. */
  #replayable(): LogIndex {
    const { index, unlogged } = this.#parts.machine;
    return Math.min(index, unlogged.firstIndex - 1);
  }

  /**
   * Group commit: syncs repeatedly, and each sync covers all writes made during the previous sync.
   */
  async #syncRounds(store: StrictStore): Promise<void> {
    const { raft, send, guard, failed, diskDelay } = this.#parts;
    this.#isSyncing = true;
    try {
      while (this.#waiting.length !== 0 && !this.#isClosed) {
        const round = this.#waiting;
        this.#waiting = [];
        diskDelay.begin();
        await store.sync();
        diskDelay.end();
        if (this.#isClosed) return;
        guard(() => {
          for (const { replies, mark, term } of round) {
            this.#syncedTerm = Math.max(this.#syncedTerm, term);
            for (const message of replies) send(message);
            raft.durable(mark);
          }
          this.#run();
        });
      }
    } catch (error) {
      failed(error);
    } finally {
      this.#isSyncing = false;
    }
  }

  /** Installs a received snapshot in place of the log, in memory and on disk. */
  #persistSnapshot(store: StrictStore, ready: Ready, snapshot: Snapshot): void {
    const { machine, guard, failed } = this.#parts;
    this.#isWriting = true;
    const write = async (): Promise<void> => {
      await this.#compacting;
      this.#install(snapshot);
      this.#saved(snapshot.at.index);
      const parts = { [Symbol.iterator]: () => this.#announced(machine.parts()) };
      await store.replace(ready.persist!, { snapshot, parts });
    };
    this.#written = write().then(
      () => {
        this.#isWriting = false;
        guard(() => {
          if (this.#isClosed) return;
          this.#finish(ready);
          this.#run();
        });
      },
      (error: unknown) => failed(error),
    );
  }

  /**
   * Replaces a wrong state by calling `install`, and applies the log after the snapshot again.
   * `stored` has the entries between that snapshot and the start of the Raft log.
   */
  repair({ at }: Snapshot, install: () => void, stored?: StoredEntries): void {
    const { log } = this.#parts.raft;
    install();
    this.#queue.reset(stored);
    // The snapshot on disk derives from the wrong state, so force a new snapshot.
    this.#unsavedBytes = Number.POSITIVE_INFINITY;
    const after = Math.max(at.index, log.start.index);
    this.#applyLater(log.slice(after + 1, Number.POSITIVE_INFINITY, log.applied));
  }

  #takeOver(ready: Ready, snapshot: Snapshot): void {
    this.#install(snapshot);
    this.#finish(ready);
  }

  #finish(ready: Ready): void {
    const { raft, send, answerReads } = this.#parts;
    for (const message of ready.replies) send(message);
    this.#applyLater(ready.committed);
    answerReads(ready.reads);
    raft.advance();
  }

  #install(snapshot: Snapshot): void {
    this.#queue.reset();
    this.#parts.install(snapshot);
  }

  #applyLater(entries: readonly Entry[]): void {
    this.#queue.add(entries);
    this.#applyAll();
  }

  #applyAll(areLinksClear = false): void {
    const { machine, workMs } = this.#parts;
    const sliceEnd = workMs() + SLICE_MS;
    while (this.isBehind) {
      if (workMs() >= sliceEnd && !this.#isFarBehind) this.rest();
      if (this.#isResting) break;
      const entry = this.#queue.first;
      if (entry === undefined) {
        this.#readPiece();
        this.rest();
        break;
      }
      // An installed snapshot may already cover this entry.
      if (entry.index > machine.index) {
        if (!areLinksClear && this.#waitsForLinks(entry)) break;
        if (machine.isSettled) this.#parts.load?.beforeCopy(sizeOf(entry));
        if (!this.#parts.apply(entry)) {
          if (!this.isReadingDisk || !this.#parts.needsLaterEntries()) break;
          this.#readPiece();
          continue;
        }
        this.#unsavedBytes += sizeOf(entry) + ENTRY_OBJECT_BYTES;
      }
      this.#queue.removeFirst();
    }
    this.#parts.applied();
  }

  /** Reads more entries from the disk. If the disk fails, applying rests until it works again. */
  #readPiece(): void {
    const { store, failed } = this.#parts;
    try {
      this.#queue.readPiece();
    } catch (error) {
      if (!isDiskError(error)) throw error;
      this.#isResting = true;
      const retry = async () => (this.#isClosed ? undefined : this.#queue.readPiece());
      store!.retries.run(retry).then(() => {
        this.#isResting = false;
        this.rest();
      }, failed);
    }
  }

  /** Returns true if applying must wait until the links can carry keep-alive frames. */
  #waitsForLinks(entry: Entry): boolean {
    const { load, machine } = this.#parts;
    if (load === undefined || !machine.isSettled) return false;
    this.#isResting = load.clearFor(this.#applyOnClearLinks, isLarge(entry));
    return this.#isResting;
  }

  readonly #applyOnClearLinks = (): void => {
    this.#isResting = false;
    if (this.#isClosed) return;
    this.#parts.guard(() => {
      this.#applyAll(true);
      this.#run();
    });
  };

  /** Whether so many received entries await applying that more would exceed the log's limit. */
  get #isFarBehind(): boolean {
    const { raft, limits, machine } = this.#parts;
    if (this.isReadingDisk) return false;
    const { log } = raft;
    const after = Math.max(machine.index, log.start.index, this.#loadedIndex);
    return after < log.last.index && log.bytesBetween(after, log.last.index) > limits.catchUpBytes;
  }

  /** Compacts the log in memory and the log on disk, if they have reached their limits. */
  shorten(): void {
    if (this.#isWriting || this.position === undefined) return;
    this.#trimMemory();
    const { store } = this.#parts;
    if (store !== undefined && this.isSnapshotDue) this.#compactDisk(store);
    this.freeDiskSpace();
  }

  /** Compacts the log on disk before it has reached its limit, if the free space requires that. */
  freeDiskSpace(): void {
    const { store } = this.#parts;
    if (store?.space.isTight !== true || this.#isWriting || this.#compacting !== undefined) return;
    if (store.space.needsSnapshot && this.position !== undefined) this.#compactDisk(store, true);
  }

  /**
   * Discards the oldest entries from memory. This needs no snapshot on disk: the log files still
   * have the entries, and other members copy the live state.
   */
  #trimMemory(): void {
    const { raft, limits, isRepairing, store, runtime } = this.#parts;
    const slow = this.#slowIndex();
    let index = this.#trimIndex(limits.retainedBytes);
    if (slow > (index ?? raft.log.start.index)) index = slow;
    if (index === undefined) return;
    if (raft.isLogNeeded(index) || isRepairing()) index = this.#trimIndex(limits.catchUpBytes);
    else limits.caughtUp();
    // A snapshot has no replies for the clients that are waiting at the lagging member.
    if (index !== undefined && raft.isLogAwaited(index)) index = this.#trimIndex(MAX_LOG_BYTES);
    if (index === undefined) return;
    raft.snapshotTaken(this.#snapshotAt(index)!, 0);
    if (store === undefined) this.#shortenedAt = runtime.monotonic();
  }

  /** Returns the last index that can be discarded because of the run time of the later entries. */
  #slowIndex(): LogIndex {
    const { raft, machine, limits, workMs } = this.#parts;
    if (workMs() - this.#noted.workMs >= limits.replayMs) {
      this.#slowUntil = this.#noted.index;
      this.#noted = { index: machine.index, workMs: workMs() };
    }
    return Math.min(this.#slowUntil, machine.index, raft.log.durable);
  }

  /**
   * Returns the last index to discard, or undefined if the applied entries fit in `limitBytes` or
   * none of them can be discarded yet.
   */
  #trimIndex(limitBytes: number): LogIndex | undefined {
    const { raft, machine } = this.#parts;
    const { log } = raft;
    const start = log.start.index;
    let bytes = this.#appliedBytes + (machine.index - start) * ENTRY_OBJECT_BYTES;
    if (bytes <= limitBytes) return undefined;
    const last = Math.min(machine.index, log.durable);
    let index = start;
    for (; index < last && bytes > limitBytes * TRIMMED_FRACTION; index++) {
      bytes -= log.bytesBetween(index, index + 1) + ENTRY_OBJECT_BYTES;
    }
    return index === start ? undefined : index;
  }

  /** The size of the applied entries that are still in memory. */
  get #appliedBytes(): number {
    const { raft, machine } = this.#parts;
    const { log } = raft;
    return log.bytes - log.bytesBetween(Math.max(machine.index, log.start.index), log.last.index);
  }

  #snapshotAt(index: LogIndex): Snapshot | undefined {
    const { log } = this.#parts.raft;
    const term = log.termAt(index);
    if (term === undefined) return undefined;
    return { at: { index, term }, configuration: log.configurationAt(index) };
  }

  /** Starts writing a snapshot, which replaces the log files that it covers. */
  #compactDisk(store: StrictStore, isForSpace = false): void {
    const { machine, runtime, failed } = this.#parts;
    if (this.#compacting !== undefined || runtime.monotonic() < this.#notBefore) return;
    // After a repair the state can be older than the snapshot on disk, whose log files are gone.
    if (machine.index < this.#savedIndex) return;
    // A second snapshot of the same state drops the writes that were made during the first one.
    // It is repeated only after a failure.
    const isRepeat = machine.index === this.#savedIndex;
    const mayRepeat = isForSpace && this.#repeatedIndex !== machine.index;
    if (isRepeat && !mayRepeat && store.space.failedSnapshots === 0) return;
    // The state has one reader at a time. Try again at the next tick.
    if (machine.isMoving) return;
    if (isRepeat) this.#repeatedIndex = machine.index;
    this.#compacting = this.#writeState(store)
      .catch((error: unknown) => {
        if (error instanceof OutOfMemory) store.snapshotFailed(error);
        else failed(error);
        return undefined;
      })
      .then((persisted) => {
        this.#compacting = undefined;
        if (persisted !== undefined) this.#shortenedAt = runtime.monotonic();
        else {
          // A snapshot remains due, even if this one failed after its last part.
          this.#unsavedBytes = Number.POSITIVE_INFINITY;
          this.#notBefore = runtime.monotonic() + RETRY_MS;
        }
      });
  }

  /**
   * Writes a snapshot while entries continue to be applied. Resolves to undefined if it is
   * cancelled.
   */
  async #writeState(store: StrictStore): Promise<Snapshot | undefined> {
    const { machine } = this.#parts;
    const state = machine.moving();
    if (state === undefined) return undefined;
    // A pending snapshot from another member supersedes this snapshot.
    const isCancelled = () => this.#isClosed || this.#isWriting;
    function* parts(): Generator<StatePart> {
      for (const part of state!.parts()) {
        if (isCancelled()) return;
        yield part;
      }
    }
    try {
      return await store.compact({
        parts: this.#announced(parts()),
        delay: () => (machine.isSettled || isCancelled() ? undefined : machine.nextChance()),
        end: () => {
          const snapshot = isCancelled() ? undefined : this.position;
          const last = snapshot && state.end();
          if (snapshot === undefined || last === undefined) return undefined;
          this.#saved(snapshot.at.index);
          this.#parts.load?.beforeCopy(2 * last.reduce((sum, part) => sum + part.bytes.length, 0));
          return { parts: last, snapshot };
        },
      });
    } finally {
      state.close();
    }
  }

  /** Yields the parts of a snapshot, each of which the caller copies and writes to the disk at once. */
  *#announced<Part extends StatePart | Uint8Array>(parts: Iterable<Part>): Generator<Part> {
    for (const part of parts) {
      const one: StatePart | Uint8Array = part;
      this.#parts.load?.beforeCopy(2 * (one instanceof Uint8Array ? one : one.bytes).length);
      yield part;
    }
  }

  /** Records that the snapshot on disk covers all applied entries, up to `index`. */
  #saved(index: LogIndex): void {
    this.#savedIndex = index;
    this.#unsavedBytes = 0;
    this.#savedWorkMs = this.#parts.workMs();
    this.#notBefore = Number.NEGATIVE_INFINITY;
  }
}
