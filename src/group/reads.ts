/** Calls that wait until this node is as new as the group was when they came. Those of one turn ask once. */

import type { LogIndex } from "../raft/position.ts";
import type { Raft } from "../raft/raft.ts";
import type { ReadyRead } from "../raft/ready.ts";
import { GroupError } from "./error.ts";

interface Reading {
  readonly resolve: () => void;
  readonly reject: (error: Error) => void;
  /** In ms of Runtime.monotonic(). */
  readonly deadline: number;
  /** Number of the question that it waits for; undefined: it was not asked. */
  asked: number | undefined;
  /** What has to be applied; undefined: no answer has come. */
  index: LogIndex | undefined;
}

export class ReadRequests {
  readonly #waiting = new Set<Reading>();
  #asked = 0;

  /** `deadline`: when it is given up, in ms of Runtime.monotonic(). */
  add(deadline: number): Promise<void> {
    return new Promise((resolve, reject) => {
      const fresh = { asked: undefined, index: undefined };
      this.#waiting.add({ resolve, reject, deadline, ...fresh });
    });
  }

  /** Asks for those that have not asked. */
  ask(raft: Pick<Raft, "readIndex">): void {
    if (this.#waiting.size === 0) return;
    const fresh = [...this.#waiting].filter(({ asked }) => asked === undefined);
    if (fresh.length === 0 || !raft.readIndex(this.#asked + 1)) return;
    this.#asked++;
    for (const reading of fresh) reading.asked = this.#asked;
  }

  /** Questions may be lost: those that have no answer ask again. */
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
          "no leader of the group has confirmed the newest state in time, because a majority of its voters cannot be reached. The state on this node may be older",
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
