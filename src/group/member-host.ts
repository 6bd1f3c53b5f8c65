/**
 * Does what one raft member asks for: sends, keeps, installs and applies, in the order that Ready states. While something is being made
 * durable, more comes together for the next time.
 */
import type { Runtime } from "../base/runtime.ts";
import type { Entry, Snapshot } from "../raft/entry.ts";
import type { Message } from "../raft/message.ts";
import type { Raft } from "../raft/raft.ts";
import type { Ready, ReadyRead } from "../raft/ready.ts";
import type { GroupStore } from "./group-store.ts";

export interface MemberHostParts {
  readonly raft: Raft;
  /** Undefined: nothing outlives the process. */
  readonly store: GroupStore | undefined;
  readonly runtime: Pick<Runtime, "endOfTurn">;
  send(message: Message): void;
  /** The parts of a state that was taken over, which lie here. */
  partsOf(snapshot: Snapshot): readonly Uint8Array[];
  install(snapshot: Snapshot): void;
  apply(entries: readonly Entry[]): void;
  /** The state as it is now. */
  state(): Iterable<Uint8Array>;
  /** The state at a position lies here for others. */
  persistedState(snapshot: Snapshot, parts: () => readonly Uint8Array[]): void;
  answerReads(reads: readonly ReadyRead[]): void;
  /** What was sent shall leave now. */
  flush(): void;
  /** Nothing can be done in the group any more. */
  failed(error: unknown): void;
  /** Called before the member is asked what is to be done: the last moment to tell it something in this turn. */
  begin(): void;
}

/** Entries that stay in the log before the state that stands for them, for members that lack only a little; no more than lie between two states. */
const TRAILING_ENTRIES = 1000;

export class MemberHost {
  readonly #parts: MemberHostParts;
  /** Entries after which a state takes the place of the log. */
  readonly #snapshotEntries: number;
  readonly #trailingEntries: number;
  /** The state at the last place where all members take it, until it has the place of the log. */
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

  /** Something was told to the member: what comes of it is done at the end of the turn. */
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
    const { raft, store } = this.#parts;
    while (!this.#isWriting && !this.#isClosed) {
      const ready = raft.ready();
      if (ready === undefined) return;
      for (const message of ready.messages) this.#parts.send(message);
      // The commit index alone is learnt again from the others.
      if (store !== undefined && ready.persist?.isOptional === false) {
        this.#isWriting = true;
        this.#persist(store, ready).then(
          () => {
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

  /** Resolves when nothing is being written. */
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

  /** Applies entries, and takes the state at every so many of them: where the others take it, whatever came to them together. */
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

  /** Puts the state that was taken in the place of the log, once that is durable up to there. */
  #compact(): void {
    const { raft, store } = this.#parts;
    if (this.#marked === undefined || this.#compacting !== undefined) return;
    const { snapshot, parts } = this.#marked;
    const { index } = snapshot.at;
    if (index > raft.log.durable) return;
    this.#marked = undefined;
    // A later one may have been taken over meanwhile.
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

/** The items, listed when they are asked for, once. */
function listedOnce<T>(items: Iterable<T>): () => readonly T[] {
  let list: readonly T[] | undefined;
  return () => {
    list ??= [...items];
    return list;
  };
}
