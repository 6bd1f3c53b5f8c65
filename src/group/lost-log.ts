/**
 * A group whose log is lost: the voters have come back without it, so nobody can lead any more, and no other member has any of it. Nothing can
 * be saved then, and the group begins anew. That nobody has it is not guessed: each member says so with its vote (see Raft.beginAnew()).
 */

import type { NewLog } from "../raft/elections.ts";
import type { NodeId } from "../raft/position.ts";
import { beginningAfterLoss } from "./beginning.ts";
import { nodeOf } from "./member-id.ts";
import type { WhoNow } from "./who.ts";

export interface LostLogParts {
  /** This node. */
  readonly self: string;
  readonly who: WhoNow;
  /** In ms of Runtime.monotonic(). */
  monotonic(): number;
  /** In ms since the epoch. */
  now(): number;
}

/** For how long all members are there without a leader before one of them asks for votes, in ms. */
const TIMEOUT_MS = 3000;
/** How much later each of the others does, in ms. */
const TURN_MS = 1000;

export class LostLog {
  readonly #parts: LostLogParts;
  /** When this node asks for votes; undefined: not all are there. */
  #askAt: number | undefined;

  constructor(parts: LostLogParts) {
    this.#parts = parts;
  }

  /** Somebody leads, or this node has something of the log. */
  isFound(): void {
    this.#askAt = undefined;
  }

  /** What this node shall stand for now. `present`: the nodes that are there, as members. To be called every tick while isFound() is not. */
  consider(present: readonly NodeId[]): NewLog | undefined {
    const { self, who, monotonic, now } = this.#parts;
    const { founders, members, isChanging } = who();
    const names = present.map(nodeOf);
    if (isChanging || !members.every((name) => names.includes(name))) {
      this.#askAt = undefined;
      return undefined;
    }
    const turns = [...new Set([...founders, ...members])];
    this.#askAt ??= monotonic() + TIMEOUT_MS + turns.indexOf(self) * TURN_MS;
    if (monotonic() < this.#askAt) return undefined;
    // Again where a vote got lost; never when it is the turn of somebody else.
    this.#askAt += turns.length * TURN_MS;
    const isToVote = (id: NodeId): boolean => founders.includes(nodeOf(id));
    return {
      witnesses: present,
      after: beginningAfterLoss(now()),
      configuration: {
        voters: present.filter(isToVote),
        outgoing: [],
        learners: present.filter((id) => !isToVote(id)),
      },
    };
  }
}
