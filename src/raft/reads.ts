/**
 * Linearizable reads without a log entry (ReadIndex; Ongaro's dissertation, 6.4). A leader may have
 * been replaced without knowing it. The commit index at the arrival of a read is therefore valid
 * only after a quorum has acknowledged a heartbeat that was sent later. One round of heartbeats
 * confirms all reads that arrived before it.
 */
import type { LogIndex, NodeId } from "./position.ts";

/** Identifies a read: the requesting member, and that member's ID for the read. */
export interface Reader {
  readonly from: NodeId;
  readonly id: number;
}

export interface ConfirmedRead extends Reader {
  /** The index that must be applied before the read is served. */
  readonly index: LogIndex;
}

interface WaitingRead extends ConfirmedRead {
  readonly round: number;
}

export class Reads {
  /** The number of the latest heartbeat round. */
  #round = 0;
  #waiting: WaitingRead[] = [];
  readonly #answered: Map<NodeId, number>;

  /** `leader` counts as having acknowledged every round. */
  constructor(leader: NodeId) {
    this.#answered = new Map([[leader, Number.POSITIVE_INFINITY]]);
  }

  /** The round number to put in heartbeats. */
  get round(): number {
    return this.#round;
  }

  /** Starts a new round, whether or not reads are waiting, and returns its number. */
  beginRound(): number {
    return ++this.#round;
  }

  /**
   * Adds a read that must see the log up to `index`. Returns true if heartbeats must be sent now.
   */
  add(reader: Reader, index: LogIndex): boolean {
    // A round in flight was sent too early for this read. The next round starts when it completes.
    const isUnderWay = this.#waiting.some(({ round }) => round <= this.#round);
    this.#waiting.push({ ...reader, index, round: this.#round + 1 });
    if (!isUnderWay) this.#round++;
    return !isUnderWay;
  }

  /** Records a member's response to a heartbeat. */
  answered(from: NodeId, round: number): void {
    this.#answered.set(from, Math.max(round, this.#answered.get(from) ?? 0));
  }

  /** Removes and returns the confirmed reads. `isAgreed` tests whether a quorum satisfies `has`. */
  takeConfirmed(isAgreed: (has: (id: NodeId) => boolean) => boolean): readonly ConfirmedRead[] {
    const confirmed: ConfirmedRead[] = [];
    const rest: WaitingRead[] = [];
    const agreed = new Map<number, boolean>();
    for (const read of this.#waiting) {
      const { round, index, from, id } = read;
      if (!agreed.has(round)) {
        agreed.set(
          round,
          isAgreed((member) => (this.#answered.get(member) ?? 0) >= round),
        );
      }
      if (agreed.get(round) === true) confirmed.push({ from, id, index });
      else rest.push(read);
    }
    this.#waiting = rest;
    return confirmed;
  }

  /** Starts the next round, and returns true, if reads are waiting and no round is in flight. */
  beginNext(): boolean {
    if (this.#waiting.length === 0 || this.#waiting.some(({ round }) => round <= this.#round)) {
      return false;
    }
    this.#round++;
    return true;
  }
}
