/**
 * Tracks pending linearizable reads. Each waits until this node has applied the commit index from
 * the time of the call. All reads of one event loop turn share one ReadIndex request.
 */

import type { LogIndex } from "../../raft/position.ts";
import type { Raft } from "../../raft/raft.ts";
import type { ReadyRead } from "../../raft/ready.ts";
import { GroupError } from "../error.ts";

interface Reading {
  readonly resolve: () => void;
  readonly reject: (error: Error) => void;
  /** The monotonic time at which the read times out, in ms. */
  readonly deadline: number;
  /** The id of the read's ReadIndex request. Undefined if none was sent. */
  asked: number | undefined;
  /** The index that must be applied. Undefined until the leader replies. */
  index: LogIndex | undefined;
}

export class ReadRequests {
  readonly #waiting = new Set<Reading>();
  #asked = 0;

  /** Adds a read, which times out at the monotonic time `deadline`, in ms. */
  add(deadline: number): Promise<void> {
    return new Promise((resolve, reject) => {
      this.#waiting.add({ resolve, reject, deadline, asked: undefined, index: undefined });
    });
  }

  /** Sends one ReadIndex request for all reads that do not have one. */
  ask(raft: Pick<Raft, "readIndex">): void {
    if (this.#waiting.size === 0) return;
    const id = this.#asked + 1;
    for (const reading of this.#waiting) {
      if (reading.asked !== undefined) continue;
      if (this.#asked !== id && !raft.readIndex(id)) return;
      this.#asked = id;
      reading.asked = id;
    }
  }

  /** Marks unanswered reads for a new request, because requests may be lost. */
  askAgain(): void {
    for (const reading of this.#waiting) {
      if (reading.index === undefined) reading.asked = undefined;
    }
  }

  answered(reads: readonly ReadyRead[]): void {
    for (const { id, index } of reads) {
      for (const reading of this.#waiting) if (reading.asked === id) reading.index = index;
    }
  }

  applied(version: LogIndex): void {
    if (this.#waiting.size === 0) return;
    for (const reading of this.#waiting) {
      if (reading.index === undefined || reading.index > version) continue;
      this.#waiting.delete(reading);
      reading.resolve();
    }
  }

  expire(now: number): void {
    for (const reading of this.#waiting) {
      if (reading.deadline > now) continue;
      this.#waiting.delete(reading);
      reading.reject(
        new GroupError(
          "GROUP_OFFLINE",
          "timed out waiting for a leader to confirm the read: a majority of the group's voters cannot be reached. The data on this node may be stale",
        ),
      );
    }
  }

  close(): void {
    for (const { reject } of this.#waiting) {
      reject(new GroupError("GROUP_CLOSED", "the node has left the group"));
    }
    this.#waiting.clear();
  }
}
