// Tracks the writes that are in flight to other members. A command on the same key must not
// overtake such a write, or it would run on the old value.

import { latin1 } from "../../../base/latin1.ts";
import type { Member } from "../../../cluster/placement/topology.ts";
import { decodeBatch, decodeWrite, FRAME, frameHead } from "../../../link/frame.ts";

export class ToldWrites {
  /** For each member and key, the pending response to the most recent write. */
  readonly #owed = new Map<Member, Map<string, Promise<unknown>>>();

  /** Records a WRITE or BATCH frame that is in flight to a member. `answer` must not reject. */
  add(member: Member, frame: Uint8Array, answer: Promise<unknown>): void {
    const owed = this.#owed.get(member) ?? new Map<string, Promise<unknown>>();
    this.#owed.set(member, owed);
    const isBatch = frameHead(frame).type === FRAME.batch;
    const writes = isBatch ? decodeBatch(frame).writes : [frame];
    const names = writes.map((write) => latin1(decodeWrite(write).key));
    for (const name of names) owed.set(name, answer);
    void answer.then(() => {
      for (const name of names) if (owed.get(name) === answer) owed.delete(name);
    });
  }

  /**
   * Returns a promise that resolves when a member's pending writes to `keys` have been answered or
   * have failed. Covers all keys if `keys` is omitted. Returns undefined if no such write is
   * pending.
   */
  answered(member: Member, keys?: readonly Uint8Array[]): Promise<unknown> | undefined {
    const owed = this.#owed.get(member);
    if (owed === undefined || owed.size === 0) return undefined;
    const answers =
      keys === undefined ? [...owed.values()] : keys.flatMap((key) => owed.get(latin1(key)) ?? []);
    return answers.length === 0 ? undefined : Promise.all(answers);
  }
}
