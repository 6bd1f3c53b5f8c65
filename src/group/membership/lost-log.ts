/**
 * Restarts a group whose log is lost. If the voters have restarted without the log and no other
 * member has it, no leader can be elected and no data can be saved, so the group starts again
 * empty. The loss is never assumed: every member confirms it with its vote (see
 * Raft.startNewLog()).
 */

import { type Configuration, isAgreed } from "../../raft/configuration.ts";
import type { NewLog } from "../../raft/elections.ts";
import type { NodeId } from "../../raft/position.ts";
import { beginningAfterLoss } from "./beginning.ts";
import { nodeOf } from "./member-id.ts";
import { firstVoters, type GroupMembership, type WhoNow } from "./who.ts";

export interface LostLogParts {
  /** The name of this node. */
  readonly self: string;
  readonly who: WhoNow;
  /** Returns Runtime.monotonic(), in ms. */
  monotonic(): number;
  /** Returns the time in ms since the epoch. */
  now(): number;
}

/**
 * How long all members must be connected without a leader before the first one requests votes, in
 * ms.
 */
const TIMEOUT_MS = 3000;
/** The delay between the turns of two members, in ms. */
const TURN_MS = 1000;

/** Returns true if every member is connected, and no change of the founders is in progress. */
export function areAllPresent(
  { members, isChanging }: GroupMembership,
  present: readonly NodeId[],
): boolean {
  const names = present.map(nodeOf);
  return !isChanging && members.every((name) => names.includes(name));
}

export class LostLog {
  readonly #parts: LostLogParts;
  /** When this node will request votes. Undefined while a member is not connected. */
  #askAt: number | undefined;

  constructor(parts: LostLogParts) {
    this.#parts = parts;
  }

  /** Resets the timer, because there is a leader or this node may have part of the log. */
  isFound(): void {
    this.#askAt = undefined;
  }

  /**
   * Returns the new log for which this node should request votes now, if it is this node's turn.
   * `present` lists the ids of the connected members. Call either this method or isFound() on every
   * tick.
   */
  consider(configuration: Configuration, present: readonly NodeId[]): NewLog | undefined {
    const { self, who, monotonic, now } = this.#parts;
    const { founders, members, isPiloted } = who();
    // A learner would step down at once, and take the new log with it. Under the autopilot, only
    // `bootstrap` decides whether a cluster may start empty.
    if (!founders.includes(self) || isPiloted === true || !areAllPresent(who(), present)) {
      this.#askAt = undefined;
      return undefined;
    }
    const turns = [...new Set([...founders, ...members])];
    this.#askAt ??= monotonic() + TIMEOUT_MS + turns.indexOf(self) * TURN_MS;
    if (monotonic() < this.#askAt) return undefined;
    // Retry in the next round in case a vote is lost, but never during another member's turn.
    this.#askAt += turns.length * TURN_MS;
    // The remaining voters may still be able to elect a leader.
    if (isAgreed(configuration, (id) => present.includes(id))) return undefined;
    const isToVote = (id: NodeId): boolean => firstVoters(who()).includes(nodeOf(id));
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
