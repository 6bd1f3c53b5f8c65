/**
 * Does what the raft member of strict databases asks for: sends, keeps and applies, in the order that Ready states. While something is being made
 * durable, more comes together for the next time. It also keeps the log short.
 */
import type { Runtime, Timer } from "../base/runtime.ts";
import type { LogCounters } from "../engine/group-view.ts";
import { type Entry, type Snapshot, sizeOf } from "../raft/entry.ts";
import type { DurableMark } from "../raft/log.ts";
import type { Message } from "../raft/message.ts";
import type { LogIndex, Term } from "../raft/position.ts";
import type { Raft } from "../raft/raft.ts";
import type { Ready, ReadyRead } from "../raft/ready.ts";
import { OutOfMemory } from "../store/embedded-store.ts";
import type { BatchScheduler } from "./batch-scheduler.ts";
import type { StrictStore } from "./disk/strict-store.ts";
import type { StrictMachine } from "./machine.ts";
import type { StatePart } from "./moving-state.ts";

export interface LogHostParts {
  readonly raft: Raft;
  readonly machine: StrictMachine;
  /** Undefined: nothing outlives the process. */
  readonly store: StrictStore | undefined;
  readonly runtime: Pick<Runtime, "after" | "endOfTurn" | "monotonic" | "nextTurn">;
  /** Bytes of the log from which on it is shortened, to half. */
  readonly maxLogBytes: number | undefined;
  readonly scheduler: BatchScheduler;
  send(message: Message): void;
  /** What was sent shall leave now. */
  flush(): void;
  /** The member has nothing more to send, to keep or to apply now. */
  settled(): void;
  /** Called before the member is asked what is to be done: the last moment to tell it something in this turn. */
  begin(): void;
  /** Called for each committed entry, in order, before it is applied. */
  committed(entry: Entry): void;
  /** Returns false if the entry cannot be finished now. It is offered again after each touch(). */
  apply(entry: Entry): boolean;
  /** All that can be applied now is. */
  applied(): void;
  answerReads(reads: readonly ReadyRead[]): void;
  /** The state that has come for a snapshot takes the place of the one here. */
  install(snapshot: Snapshot): void;
  /** Runs what may end the membership by an error. */
  guard(task: () => void): void;
  failed(error: unknown): void;
}

/** How long nothing may follow a commit until the others are told of it, in ms; and under a crowd, where such gaps come by chance. */
const SILENT_MS = 2;
const BUSY_SILENT_MS = 6;
/** How often that may pass under load, until they are told anyway. */
const MOST_SILENCES = 4;
/** Of a raft member with this host, which sees to it that what is held back follows. */
export const LIMITS = { maxHeldBytes: 192 * 1024 };
/** See LogHostParts. */
const MAX_LOG_BYTES = 64 * 1024 * 1024;
/** Bytes of the log of a member with a disk, after which it writes its state there. */
const STATE_AFTER_BYTES = 256 * 1024 * 1024;
/** Bytes that the log may grow by for a member that is behind, or copies a state: else it would need another one when it has that. */
const SPARE_BYTES = 192 * 1024 * 1024;
/** How long a state that came to nothing is not written again, in ms. */
const RETRY_MS = 10_000;

/** Messages that wait until what they promise is durable. */
interface Waiting {
  readonly replies: readonly Message[];
  readonly mark: DurableMark;
  readonly term: Term;
}

/** Whether a message promises nothing but that its sender is in its term. */
const isFree = ({ type }: Message): boolean =>
  type === "alive" || type === "ask-read" || type === "read";

export class LogHost {
  readonly #parts: LogHostParts;
  readonly #maxLogBytes: number;
  /** Committed entries, of which those from #next on are not applied. */
  #queue: Entry[] = [];
  #next = 0;
  #isWriting = false;
  /** What was written and is not synced. */
  #waiting: Waiting[] = [];
  #isSyncing = false;
  #syncedTerm: Term;
  /** Until when no state is written. */
  #notBefore = Number.NEGATIVE_INFINITY;
  readonly #schedule: () => void;
  #isClosed = false;
  #telling: Timer | undefined;
  /** Bytes of applied entries that are in the log. */
  #logBytes = 0;
  #shortenedAt: number | undefined;
  #compacting: Promise<void> | undefined;

  constructor(parts: LogHostParts) {
    this.#parts = parts;
    const { raft, store, maxLogBytes } = parts;
    this.#schedule = parts.scheduler.scheduling(parts.runtime, this.#runGuarded);
    this.#syncedTerm = raft.term;
    this.#maxLogBytes = maxLogBytes ?? (store === undefined ? MAX_LOG_BYTES : STATE_AFTER_BYTES);
  }

  /** What the state here stands for; undefined: a newer one has come for the log, and is about to take its place. */
  get position(): Snapshot | undefined {
    const { machine, raft } = this.#parts;
    const { index } = machine;
    const term = raft.log.termAt(index);
    if (term === undefined) return undefined;
    return { at: { index, term }, configuration: raft.log.configurationAt(index) };
  }

  /** Whether a committed entry is waiting to be applied. */
  get isBehind(): boolean {
    return this.#next < this.#queue.length;
  }

  get term(): Term {
    return this.#parts.raft.term;
  }

  get counters(): LogCounters {
    const { raft, runtime } = this.#parts;
    return {
      entries: raft.log.last.index - raft.log.start.index,
      bytes: this.#logBytes,
      shortenedMs: this.#shortenedAt && runtime.monotonic() - this.#shortenedAt,
    };
  }

  /** Something was told to the member: what comes of it is done at the end of the turn. */
  touch(): void {
    if (!this.#isClosed) this.#schedule();
  }

  /** The same before anything else that has come in this turn. */
  touchNow(): void {
    Promise.resolve().then(this.#runGuarded);
  }

  readonly #runGuarded = (): void => this.#parts.guard(() => this.#run());

  /** Nothing is held back from the others. */
  tellAll(): void {
    this.#parts.raft.tellAll();
    this.touch();
  }

  /** Resolves when nothing is being written. */
  async close(): Promise<void> {
    this.#isClosed = true;
    this.#telling?.cancel();
    this.#parts.machine.wake();
    await this.#compacting;
  }

  #run(): void {
    if (this.#isClosed) return;
    const { raft, begin, flush } = this.#parts;
    begin();
    this.#doWhatIsReady();
    this.#applyAll();
    // What has waited for a batch that is done now.
    begin();
    this.#doWhatIsReady();
    if (this.#telling === undefined && raft.hasUntold) this.#tellLater();
    flush();
  }

  /** What the others are not told at once, they are told when no entries follow, when nothing is committed without them, and now and then. */
  #tellLater(times = 1): void {
    const { raft, runtime, scheduler } = this.#parts;
    const { log } = raft;
    const [last, committed] = [log.last.index, log.committed];
    this.#telling = runtime.after(scheduler.isBusy ? BUSY_SILENT_MS : SILENT_MS, () => {
      this.#telling = undefined;
      if (log.last.index === last || log.committed === committed || times === MOST_SILENCES) {
        this.tellAll();
      } else if (raft.hasUntold) this.#tellLater(times + 1);
    });
  }

  #doWhatIsReady(): void {
    const { raft, store } = this.#parts;
    while (!this.#isWriting && !this.#isClosed) {
      const ready = raft.ready();
      if (ready === undefined) {
        this.#parts.settled();
        return;
      }
      for (const message of ready.messages) this.#parts.send(message);
      if (ready.snapshot !== undefined) {
        if (store === undefined) this.#takeOver(ready, ready.snapshot);
        else this.#keepState(store, ready, ready.snapshot);
        continue;
      }
      if (store === undefined) {
        for (const message of ready.replies) this.#parts.send(message);
        raft.advance();
      } else this.#keep(store, ready);
      // The others go on meanwhile. Nothing is read here before all is applied that they hear to be committed.
      if (ready.committed.length !== 0) this.#parts.flush();
      this.#applyLater(ready.committed);
      this.#parts.answerReads(ready.reads);
    }
  }

  /** Writes what is to be kept. What promises nothing of it leaves at once, all else when it is as durable as --fsync wants. */
  #keep(store: StrictStore, { persist, replies }: Ready): void {
    const { raft, send } = this.#parts;
    // The commit index alone is learnt again from the others.
    const isToSync = persist?.isOptional === false && store.append(persist);
    const mark = raft.log.beginDurable();
    if (isToSync || this.#isSyncing) {
      const mayLeave = (message: Message) => isFree(message) && message.term <= this.#syncedTerm;
      for (const message of replies) if (mayLeave(message)) send(message);
      const rest = replies.filter((message) => !mayLeave(message));
      this.#waiting.push({ replies: rest, mark, term: raft.term });
      raft.advance(false);
      if (!this.#isSyncing) this.#syncRounds(store);
      return;
    }
    for (const message of replies) send(message);
    raft.advance(false);
    raft.durable(mark);
  }

  /** One sync after the other, each for all that was written during the one before. */
  async #syncRounds(store: StrictStore): Promise<void> {
    const { raft, send, guard, failed } = this.#parts;
    this.#isSyncing = true;
    try {
      while (this.#waiting.length !== 0 && !this.#isClosed) {
        const round = this.#waiting;
        this.#waiting = [];
        await store.sync();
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

  /** A state that has come takes the place of the log, here and on the disk. */
  #keepState(store: StrictStore, ready: Ready, snapshot: Snapshot): void {
    const { machine, guard, failed } = this.#parts;
    this.#isWriting = true;
    const keep = async (): Promise<void> => {
      await this.#compacting;
      this.#install(snapshot);
      await store.replace(ready.persist!, { snapshot, parts: machine.parts() });
    };
    keep().then(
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

  /** The state that `install` puts here takes the place of one that was wrong: the log behind it is applied again. */
  repair({ at }: Snapshot, install: () => void): void {
    const { log } = this.#parts.raft;
    install();
    this.#clearQueue();
    // The state on the disk comes from the wrong one.
    if (this.#parts.store !== undefined) this.#logBytes = this.#maxLogBytes;
    this.#applyLater(log.slice(at.index + 1, Number.POSITIVE_INFINITY, log.applied));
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
    this.#clearQueue();
    this.#parts.install(snapshot);
  }

  #clearQueue(): void {
    this.#queue = [];
    this.#next = 0;
  }

  #applyLater(entries: readonly Entry[]): void {
    for (const entry of entries) {
      this.#queue.push(entry);
      this.#parts.committed(entry);
    }
    this.#applyAll();
  }

  #applyAll(): void {
    const { machine } = this.#parts;
    while (this.isBehind) {
      const entry = this.#queue[this.#next]!;
      // A state that was taken over may stand for more than was handed out.
      if (entry.index > machine.index) {
        if (!this.#parts.apply(entry)) break;
        this.#logBytes += sizeOf(entry);
      }
      this.#next++;
    }
    if (this.#next * 2 > this.#queue.length) {
      this.#queue = this.#queue.slice(this.#next);
      this.#next = 0;
    }
    this.#parts.applied();
  }

  /** Lets go of what all have applied, once that is long. */
  shorten(): void {
    const { raft, runtime, store, failed } = this.#parts;
    if (this.#compacting !== undefined || this.#isWriting) return;
    if (this.#logBytes < this.#maxLogBytes) return;
    const snapshot = this.position;
    if (snapshot === undefined) return;
    const { index } = snapshot.at;
    if (index > raft.log.durable || index <= raft.snapshot.at.index) return;
    const isLong = this.#logBytes >= this.#maxLogBytes + SPARE_BYTES;
    if (!isLong && raft.isLogNeeded(this.#middle(index))) return;
    if (store === undefined) {
      this.#isKept(snapshot);
      return;
    }
    if (runtime.monotonic() < this.#notBefore) return;
    this.#compacting = this.#writeState(store, index)
      .catch((error: unknown) => {
        if (!(error instanceof OutOfMemory)) failed(error);
        return undefined;
      })
      .then((persisted) => {
        this.#compacting = undefined;
        if (persisted === undefined) this.#notBefore = runtime.monotonic() + RETRY_MS;
        else this.#isKept(persisted);
      });
  }

  /** Writes the state to the disk while entries are applied; resolves to what was written, if it is whole. */
  async #writeState(store: StrictStore, from: LogIndex): Promise<Snapshot | undefined> {
    const { machine } = this.#parts;
    const state = machine.moving();
    if (state === undefined) return undefined;
    // A state of another member that waits to be written takes the place of this one.
    const isInVain = () => this.#isClosed || this.#isWriting;
    function* parts(): Generator<StatePart> {
      for (const part of state!.parts()) {
        if (isInVain()) return;
        yield part;
      }
    }
    try {
      return await store.compact({
        from,
        parts: parts(),
        delay: () => (machine.isSettled || isInVain() ? undefined : machine.nextChance()),
        end: () => {
          const snapshot = isInVain() ? undefined : this.position;
          const last = snapshot && state.end();
          return last && { parts: last, snapshot };
        },
      });
    } finally {
      state.close();
    }
  }

  /** A state is kept: half of the log before it may go. */
  #isKept(snapshot: Snapshot): void {
    const { raft, runtime } = this.#parts;
    this.#logBytes = Math.ceil(this.#logBytes / 2);
    this.#shortenedAt = runtime.monotonic();
    const { index } = snapshot.at;
    raft.snapshotTaken(snapshot, index - this.#middle(index));
  }

  /** Up to where the log may go when a state stands for everything up to `index`. */
  #middle(index: LogIndex): LogIndex {
    return Math.ceil((index + this.#parts.raft.log.start.index) / 2);
  }
}
