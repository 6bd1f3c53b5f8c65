/**
 * Collects a member's pending work until the host asks for the next Ready. Only one Ready is
 * outstanding at a time, so each Ready can assume that the previous one has been persisted.
 */
import type { Snapshot } from "./entry.ts";
import { RaftError } from "./error.ts";
import type { Log } from "./log.ts";
import { isOfLeader, type Message } from "./message.ts";
import { type HardState, persistOf, type Ready, type ReadyRead } from "./ready.ts";

export class Outbox {
  readonly #log: Log;
  /** The maximum bytes of committed entries in one Ready. */
  readonly #maxAppliedBytes: number;
  #messages: Message[] = [];
  #replies: Message[] = [];
  #reads: ReadyRead[] = [];
  /** A restored snapshot that has not been included in a Ready yet. */
  #restored: Snapshot | undefined;
  /** The last state given to the host to persist. An unchanged state is not persisted again. */
  #persisted: HardState;
  #isHandling = false;

  constructor(log: Log, maxAppliedBytes: number, persisted: HardState) {
    this.#log = log;
    this.#maxAppliedBytes = maxAppliedBytes;
    this.#persisted = persisted;
  }

  /** Whether the host is still processing a Ready. */
  get isHandling(): boolean {
    return this.#isHandling;
  }

  /**
   * Queues a message of the current term. A leader's messages are sent before persisting, because
   * they promise nothing about its own disk: a quorum of followers may store an entry first. Every
   * other message, such as a vote, depends on persisted state and is sent afterwards.
   */
  send(message: Message): void {
    if (isOfLeader(message) || message.type === "take-over") this.#messages.push(message);
    else this.#replies.push(message);
  }

  /** Queues a message to be sent after all current state has been persisted. */
  reply(message: Message): void {
    this.#replies.push(message);
  }

  /** Queues a local read, which can be served once its index has been applied. */
  answer(read: ReadyRead): void {
    this.#reads.push(read);
  }

  /** Queues a snapshot that replaces the state machine's state. */
  install(snapshot: Snapshot): void {
    this.#restored = snapshot;
  }

  /** Returns the next Ready, or undefined if there is nothing to do. */
  take(state: HardState): Ready | undefined {
    const log = this.#log;
    const snapshot = this.#restored;
    const { term, vote, committed } = this.#persisted;
    const isSame = state.term === term && state.vote === vote && state.committed === committed;
    const queued = this.#messages.length + this.#replies.length + this.#reads.length;
    if (isSame && queued === 0 && snapshot === undefined && !log.hasPending) return undefined;
    const entries = log.takeUnwritten();
    const ready: Ready = {
      messages: this.#messages,
      persist: persistOf(this.#persisted, { state, entries, snapshot }),
      replies: this.#replies,
      snapshot,
      committed: log.takeCommitted(this.#maxAppliedBytes),
      reads: this.#reads,
    };
    this.#messages = [];
    this.#replies = [];
    this.#reads = [];
    this.#restored = undefined;
    this.#persisted = state;
    this.#isHandling = true;
    return ready;
  }

  /** Completes the outstanding Ready. Throws RaftError RAFT_NOT_READY if there is none. */
  done(): void {
    if (!this.#isHandling) throw new RaftError("RAFT_NOT_READY", "advance() without a Ready");
    this.#isHandling = false;
  }
}
