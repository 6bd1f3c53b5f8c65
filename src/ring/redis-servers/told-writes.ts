// What other members are being told about keys: a command on such a key must not overtake that, or
// it would run on what was there before.

import { latin1 } from "../../base/latin1.ts";
import { decodeBatch, decodeWrite, FRAME, frameHead } from "../../link/frame.ts";
import type { Member } from "../placement/topology.ts";

export class ToldWrites {
  /** The last answer that each member owes about a key. */
  readonly #owed = new Map<Member, Map<string, Promise<unknown>>>();

  /** Takes note of a WRITE or BATCH frame on its way to a member; `answer` must not reject. */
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
   * Resolves when a member has answered about some keys, or all if none are named, or cannot;
   * undefined: it owes no answer.
   */
  answered(member: Member, keys?: readonly Uint8Array[]): Promise<unknown> | undefined {
    const owed = this.#owed.get(member);
    if (owed === undefined || owed.size === 0) return undefined;
    const answers =
      keys === undefined ? [...owed.values()] : keys.flatMap((key) => owed.get(latin1(key)) ?? []);
    return answers.length === 0 ? undefined : Promise.all(answers);
  }
}
