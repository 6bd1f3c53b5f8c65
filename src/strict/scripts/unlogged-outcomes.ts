/**
 * Holds the outcome parts that this member has applied or is recording, but has not yet seen in the
 * committed log. The member resubmits them until it sees them, so an outcome outlives the leader
 * that produced it. For the same reason they are included in a copied state.
 */
import type { LogIndex } from "../../raft/position.ts";
import { decodePart, type OutcomePart } from "../log/outcome.ts";

interface Unlogged {
  readonly part: OutcomePart;
  /** The time of the last submission, in ms of Runtime.monotonic(). */
  submittedAt: number;
}

/** How long a part may stay out of the committed log before it is submitted again, in ms. */
const RESUBMIT_MS = 1000;
/** The maximum bytes of parts in one entry, unless a single part is larger. */
const ENTRY_BYTES = 256 * 1024;
const NEVER = Number.NEGATIVE_INFINITY;

export class UnloggedOutcomes {
  /** The parts in log order. */
  #all: Unlogged[] = [];
  /** Bytes of the parts that this member has recorded since it last submitted any. */
  freshBytes = 0;

  get isEmpty(): boolean {
    return this.#all.length === 0;
  }

  /** The index of the oldest entry that has a part here, or Infinity. */
  get firstIndex(): LogIndex {
    return this.#all[0]?.part.at.index ?? Number.POSITIVE_INFINITY;
  }

  /** Adds a part. Omit `submittedAt` if no member has submitted the part yet. */
  add(part: OutcomePart, submittedAt = NEVER): void {
    this.#all.push({ part, submittedAt });
    if (submittedAt === NEVER) this.freshBytes += part.bytes.length;
  }

  /** Returns the first part held for an entry. */
  of(index: LogIndex): OutcomePart | undefined {
    const found = this.#all.find(({ part }) => part.at.index >= index)?.part;
    return found?.at.index === index ? found : undefined;
  }

  /** Returns the parts of the entries in (after, last]. */
  between(after: LogIndex, last: LogIndex): OutcomePart[] {
    const first = this.#all.findLastIndex(({ part }) => part.at.index <= after) + 1;
    const parts = this.#all.slice(first).map(({ part }) => part);
    return parts.filter(({ at }) => at.index <= last);
  }

  /** Drops the parts that no longer have to be submitted. */
  remove(isDone: (part: OutcomePart) => boolean): void {
    this.#all = this.#all.filter(({ part }) => !isDone(part));
  }

  /** Marks all parts for resubmission, because a leader change may have lost them. */
  resubmitAll(): void {
    for (const one of this.#all) one.submittedAt = NEVER;
  }

  /** Passes the parts that are due to `submit`, one entry at a time, until it returns false. */
  submit(now: number, submit: (parts: readonly OutcomePart[]) => boolean): void {
    this.freshBytes = 0;
    const due = this.#all.filter(({ submittedAt }) => now - submittedAt >= RESUBMIT_MS);
    for (let first = 0, end = 0; first < due.length; first = end) {
      for (let bytes = 0; end < due.length && bytes < ENTRY_BYTES; end++) {
        bytes += due[end]!.part.bytes.length;
      }
      const some = due.slice(first, end);
      if (!submit(some.map(({ part }) => part))) return;
      for (const one of some) one.submittedAt = now;
    }
  }

  /** Returns the encoded parts that belong in a copy of the state at index `last`. */
  encode(last: LogIndex): Uint8Array[] {
    return this.between(0, last).map(({ bytes }) => bytes);
  }

  restore(parts: readonly Uint8Array[]): void {
    this.#all = parts.map((bytes) => ({ part: decodePart(bytes), submittedAt: NEVER }));
  }
}
