/**
 * Drives one Raft member. It sends messages, persists entries, installs snapshots and applies
 * commands in the order that Ready requires. While one write is being persisted, further work
 * accumulates for the next Ready.
 */
import type { Runtime } from "../base/runtime.ts";
import type { Entry, Snapshot } from "../raft/entry.ts";
import type { Message } from "../raft/message.ts";
import type { Raft } from "../raft/raft.ts";
import type { Ready, ReadyRead } from "../raft/ready.ts";
import type { DiskDelay } from "./slowness/disk-delay.ts";
import type { GroupStore } from "./storage/group-store.ts";

export interface MemberHostParts {
  readonly raft: Raft;
  /** Undefined if the group is in memory only. */
  readonly store: GroupStore | undefined;
  readonly diskDelay: DiskDelay;
  readonly runtime: Pick<Runtime, "endOfTurn">;
  send(message: Message): void;
  /** Returns the parts of a snapshot that this node has received. */
  partsOf(snapshot: Snapshot): readonly Uint8Array[];
  install(snapshot: Snapshot): void;
  apply(entries: readonly Entry[]): void;
  /** Serializes the current state. */
  state(): Iterable<Uint8Array>;
  /** Called when a new snapshot is available to serve to other members. */
  persistedState(snapshot: Snapshot, parts: () => readonly Uint8Array[]): void;
  answerReads(reads: readonly ReadyRead[]): void;
  /** Sends all queued messages now. */
  flush(): void;
  /** Called on an error after which this node cannot continue in the group. */
  failed(error: unknown): void;
  /**
   * Called before Raft.ready(). It is the last chance to give the Raft member input in this turn.
   */
  begin(): void;
}

/**
 * The number of entries that compaction retains before the snapshot, for followers that lag only
 * slightly. It is capped at the snapshot interval.
 */
const TRAILING_ENTRIES = 1000;

export class MemberHost {
  readonly #parts: MemberHostParts;
  /** The number of entries between two snapshots. */
  readonly #snapshotEntries: number;
  readonly #trailingEntries: number;
  /** The state at the last snapshot index, held until it replaces the log. */
  #marked: MarkedState | undefined;
  #isWriting = false;
  #isScheduled = false;
  #isClosed = false;
  #compacting: Promise<void> | undefined;

  constructor(parts: MemberHostParts, snapshotEntries: number) {
    this.#parts = parts;
    this.#snapshotEntries = snapshotEntries;
    this.#trailingEntries = Math.min(TRAILING_ENTRIES, snapshotEntries);
  }

  /**
   * Schedules run() for the end of the event loop turn. Call it after giving the Raft member any
   * input.
   */
  touch(): void {
    if (this.#isScheduled || this.#isClosed) return;
    this.#isScheduled = true;
    this.#parts.runtime.endOfTurn(() => {
      this.#isScheduled = false;
      this.run();
    });
  }

  run(): void {
    if (!this.#isClosed) this.#parts.begin();
    this.#doWhatIsReady();
    this.#parts.flush();
  }

  #doWhatIsReady(): void {
    const { raft, store, diskDelay } = this.#parts;
    while (!this.#isWriting && !this.#isClosed) {
      const ready = raft.ready();
      if (ready === undefined) return;
      for (const message of ready.messages) this.#parts.send(message);
      // A change of only the commit index is not persisted, because it can be learned again from
      // other members.
      if (store !== undefined && ready.persist?.isOptional === false) {
        this.#isWriting = true;
        diskDelay.begin();
        this.#persist(store, ready).then(
          () => {
            diskDelay.end();
            this.#isWriting = false;
            if (this.#isClosed) return;
            this.#finish(ready);
            this.run();
          },
          (error: unknown) => this.#fail(error),
        );
        return;
      }
      this.#finish(ready);
    }
  }

  /** Stops the host, and resolves when any running compaction has finished. */
  async close(): Promise<void> {
    this.#isClosed = true;
    await this.#compacting;
  }

  async #persist(store: GroupStore, { persist, snapshot }: Ready): Promise<void> {
    if (snapshot === undefined) return store.persist(persist!, undefined);
    await this.#compacting;
    return store.persist(persist!, { snapshot, parts: this.#parts.partsOf(snapshot) });
  }

  #finish(ready: Ready): void {
    const { raft, send, install, answerReads } = this.#parts;
    try {
      for (const message of ready.replies) send(message);
      if (ready.snapshot !== undefined) install(ready.snapshot);
      if (ready.committed.length > 0) this.#apply(ready.committed);
      answerReads(ready.reads);
      raft.advance();
      this.#compact();
    } catch (error) {
      this.#fail(error);
    }
  }

  /**
   * Applies entries, and captures the state at each multiple of the snapshot interval. All members
   * thus take snapshots at the same indexes, however their entries were batched.
   */
  #apply(entries: readonly Entry[]): void {
    const { raft, apply, state } = this.#parts;
    const last = entries.at(-1)!.index;
    const index = last - (last % this.#snapshotEntries);
    const until = index - entries[0]!.index + 1;
    if (until <= 0) {
      apply(entries);
      return;
    }
    apply(entries.slice(0, until));
    const at = { index, term: entries[until - 1]!.term };
    const snapshot = { at, configuration: raft.log.configurationAt(index) };
    this.#marked = { snapshot, parts: listedOnce(state()) };
    if (until < entries.length) apply(entries.slice(until));
  }

  /**
   * Replaces the log with the captured snapshot, once the log is durable up to the snapshot's
   * index.
   */
  #compact(): void {
    const { raft, store } = this.#parts;
    if (this.#marked === undefined || this.#compacting !== undefined) return;
    const { snapshot, parts } = this.#marked;
    const { index } = snapshot.at;
    if (index > raft.log.durable) return;
    this.#marked = undefined;
    // A newer snapshot may have been installed in the meantime.
    if (index <= raft.snapshot.at.index) return;
    const taken = (): void => {
      raft.snapshotTaken(snapshot, this.#trailingEntries);
      this.#parts.persistedState(snapshot, parts);
    };
    if (store === undefined) {
      taken();
      return;
    }
    const from = Math.max(0, index - this.#trailingEntries);
    this.#compacting = store.compact({ snapshot, parts: parts() }, from).then(
      () => {
        this.#compacting = undefined;
        taken();
      },
      (error: unknown) => this.#fail(error),
    );
  }

  #fail(error: unknown): void {
    this.#isClosed = true;
    this.#parts.failed(error);
  }
}

interface MarkedState {
  readonly snapshot: Snapshot;
  readonly parts: () => readonly Uint8Array[];
}

/**
 * Returns a function that collects `items` into an array on its first call and caches the result.
 */
function listedOnce<T>(items: Iterable<T>): () => readonly T[] {
  let list: readonly T[] | undefined;
  return () => {
    list ??= [...items];
    return list;
  };
}
