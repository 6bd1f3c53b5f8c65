/**
 * What makes every command be done once, however often it is in the log (Ongaro's dissertation, 6.3). Part of the state that members
 * agree on. The commands of a session are done in the order of their numbers: behind one that got lost, all are passed over until the
 * node sends them again.
 */
import { type FieldReader, FieldWriter } from "../base/fields.ts";
import type { LogIndex } from "../raft/position.ts";

interface DedupEntry {
  /** Number of the next command. */
  next: number;
  /** Answers that the node may not have seen, the oldest first; the last one is that of the command before `next`. */
  answers: Uint8Array[];
  usedAt: LogIndex;
}

/** What is to be done with a command. */
export type Turn =
  | "now"
  /** It has been done. */
  | "done"
  /** One before it is missing. */
  | "early"
  /** Whether it has been done is not known any more. */
  | "forgotten";

export class DedupTable {
  readonly #max: number;
  /** The one that was used longest ago comes first. */
  #sessions = new Map<bigint, DedupEntry>();
  /** The last of them, where that is known. */
  #newest: DedupEntry | undefined;
  /** Where the last one was used that is forgotten. */
  #forgottenAt: LogIndex = 0;

  /** `max`: sessions that are remembered; the same on all members. */
  constructor(max: number) {
    this.#max = max;
  }

  /** A batch of a session comes at `index`; `since`, `floor`: see Batch. False: the session may be one that is forgotten. */
  meet(id: bigint, since: LogIndex, floor: number, index: LogIndex): boolean {
    let session = this.#sessions.get(id);
    if (session === undefined) {
      // One that began before the last one was used that is forgotten may be among those.
      if (since < this.#forgottenAt) return false;
      session = { next: 1, answers: [], usedAt: index };
    }
    if (session !== this.#newest) {
      this.#sessions.delete(id);
      this.#sessions.set(id, session);
      this.#newest = session;
    }
    session.usedAt = index;
    session.next = Math.max(session.next, floor);
    const answersFrom = session.next - session.answers.length;
    if (floor > answersFrom) session.answers.splice(0, floor - answersFrom);
    if (this.#sessions.size > this.#max) this.#forgetOldest();
    return true;
  }

  turnOf(id: bigint, number: number): Turn {
    const session = this.#sessions.get(id);
    if (session === undefined) return "forgotten";
    if (number === session.next) return "now";
    return number < session.next ? "done" : "early";
  }

  /** The command whose turn it was is done. */
  done(id: bigint, answer: Uint8Array): void {
    const session = this.#sessions.get(id)!;
    session.next++;
    session.answers.push(answer);
  }

  /** Of a command that was done; undefined: it was not, or its node has seen the answer. */
  answerOf(id: bigint, number: number): Uint8Array | undefined {
    const session = this.#sessions.get(id);
    return session?.answers[number - (session.next - session.answers.length)];
  }

  encode(): Uint8Array {
    const writer = new FieldWriter().integer(this.#forgottenAt).u32(this.#sessions.size);
    for (const [id, { next, answers, usedAt }] of this.#sessions) {
      writer.u64(id).integer(next).integer(usedAt).list(answers);
    }
    return writer.done();
  }

  static decode(reader: FieldReader, max: number): DedupTable {
    const sessions = new DedupTable(max);
    sessions.#forgottenAt = reader.integer();
    for (let left = reader.u32(); left > 0; left--) {
      const id = reader.u64();
      const session = { next: reader.integer(), usedAt: reader.integer(), answers: reader.list() };
      sessions.#sessions.set(id, session);
    }
    return sessions;
  }

  #forgetOldest(): void {
    for (const [id, { usedAt }] of this.#sessions) {
      if (this.#sessions.size <= this.#max) return;
      this.#sessions.delete(id);
      this.#forgottenAt = usedAt;
    }
  }
}
