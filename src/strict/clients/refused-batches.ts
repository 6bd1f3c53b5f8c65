/**
 * The batches that the leader's log has refused because of a large entry. They wait here in the order
 * of their arrival. Their senders would otherwise have to send them again, and a large batch might
 * never find the log empty enough.
 */
import { LARGE_ENTRY_BYTES } from "../../raft/limits.ts";
import type { NodeId } from "../../raft/position.ts";
import type { Raft } from "../../raft/raft.ts";

/** The limit for the waiting batches. The senders of further batches send them again. */
const MAX_WAITING_BYTES = 256 * 1024 * 1024;

/** Appends a batch to the log. Returns false if the log refuses it. */
type Append = (raft: Raft, batch: Uint8Array) => boolean;

export class RefusedBatches {
  readonly #append: Append;
  #waiting: { readonly batch: Uint8Array; readonly from: NodeId }[] = [];
  #bytes = 0;

  constructor(append: Append) {
    this.#append = append;
  }

  get isEmpty(): boolean {
    return this.#waiting.length === 0;
  }

  /** Appends a batch, now or after the waiting batches. Returns false if the batch is dropped. */
  offer(raft: Raft, batch: Uint8Array, from: NodeId): boolean {
    if (this.isEmpty) {
      if (this.#appendFrom(raft, batch, from)) return true;
      const { log, role } = raft;
      const isLarge = batch.length > LARGE_ENTRY_BYTES || log.lastLarge > log.committed;
      if (role !== "leader" || !isLarge) return false;
    } else if (this.#bytes + batch.length > MAX_WAITING_BYTES) return false;
    this.#waiting.push({ batch: batch.slice(), from });
    this.#bytes += batch.length;
    return true;
  }

  /** Appends the waiting batches for which the log has space now. */
  retry(raft: Raft): void {
    while (!this.isEmpty) {
      const { batch, from } = this.#waiting[0]!;
      if (!this.#appendFrom(raft, batch, from)) return;
      this.#waiting.shift();
      this.#bytes -= batch.length;
    }
  }

  /** Drops all batches, because their senders send them to the new leader. */
  clear(): void {
    this.#waiting = [];
    this.#bytes = 0;
  }

  #appendFrom(raft: Raft, batch: Uint8Array, from: NodeId): boolean {
    if (!this.#append(raft, batch)) return false;
    // The sender is waiting for the commit, so notify it without delay.
    if (from !== raft.id) raft.hurry(from);
    return true;
  }
}
