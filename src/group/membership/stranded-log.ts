/**
 * Resumes a group whose log still exists, although too many voters have restarted without it. The
 * member with the newest log is elected by all members (see Raft.startNewLog()), and gives the
 * restarted voters their votes back. That happens without an operator in three cases:
 *
 * - No acknowledged write can be missing, as in a group of two voters.
 * - This node is stopping and has no disk, so that the log would be lost with it.
 * - All voters have restarted without disks, and this one had just copied the log. A moment earlier,
 *   the group would have restarted empty.
 */
import { capitalised } from "../../base/capitalised.ts";
import type { Logger } from "../../base/logger.ts";
import {
  type Configuration,
  isAgreed,
  isVoter,
  majority,
  votersOf,
} from "../../raft/configuration.ts";
import type { NewLog } from "../../raft/elections.ts";
import type { NodeId } from "../../raft/position.ts";
import type { Raft } from "../../raft/raft.ts";
import { titleOf } from "../status/unavailable-reason.ts";
import { areAllPresent } from "./lost-log.ts";
import { nodeOf } from "./member-id.ts";
import type { WhoNow } from "./who.ts";

export interface StrandedLogParts {
  readonly name: string;
  /** The name of this node. */
  readonly self: string;
  readonly who: WhoNow;
  readonly log: Logger;
  readonly hasDisk: boolean;
  /** Returns Runtime.monotonic(), in ms. */
  monotonic(): number;
  /** Returns true while this node delays its stop for the sake of the log. */
  isLogAtStake(): boolean;
}

/** The first member requests votes at this interval, in ms, and each later one less often. */
const RETRY_MS = 250;

/** Returns true if every quorum includes one of `ids`, so that they have all committed entries. */
export function haveAllCommitted({ log }: Raft, ids: readonly NodeId[]): boolean {
  return [log.configuration, log.configurationAt(log.committed)]
    .flatMap(({ voters, outgoing }) => [voters, outgoing])
    .every((voters) => voters.filter((id) => !ids.includes(id)).length < majority(voters.length));
}

export class StrandedLog {
  readonly #parts: StrandedLogParts;
  #askAt: number | undefined;
  /** The latest request for votes. */
  #asked: { readonly configuration: Configuration; readonly isComplete: boolean } | undefined;

  constructor(parts: StrandedLogParts) {
    this.#parts = parts;
  }

  /** Resets the timer, because there is a leader. */
  hasLeader(): void {
    this.#askAt = undefined;
  }

  /** Call after each vote. Logs it if this node has resumed the group. */
  voted({ configuration }: Raft): void {
    const { name, log } = this.#parts;
    const asked = this.#asked;
    if (asked?.configuration !== configuration) return;
    this.#asked = undefined;
    const text = `${capitalised(titleOf(name))} had no majority, because voters have restarted without the Raft log. All members continue with the log of this node`;
    if (asked.isComplete) log.info(`${text}, which has every acknowledged write.`);
    else {
      log.warn(
        `${text}, which is the newest, and is only in memory. Writes that only the restarted voters had are lost.`,
      );
    }
  }

  /**
   * Call on every tick while this node has a log and no leader. Returns the log for which it should
   * request votes now, if any. `present` lists the ids of the connected members.
   */
  consider(raft: Raft, present: readonly NodeId[]): NewLog | undefined {
    const { self, who, hasDisk, monotonic, isLogAtStake } = this.#parts;
    const isComplete = haveAllCommitted(raft, present) || isOneOfTwo(raft);
    const mayLose = isLogAtStake() || (!hasDisk && haveAllRestarted(raft, present));
    const isWanted = (isComplete || mayLose) && isStranded(raft, present);
    if (!isWanted || !areAllPresent(who(), present)) {
      this.#askAt = undefined;
      return undefined;
    }
    const intervalMs = RETRY_MS * (1 + Math.max(0, who().members.indexOf(self)));
    this.#askAt ??= monotonic() + intervalMs;
    if (monotonic() < this.#askAt) return undefined;
    this.#askAt = monotonic() + intervalMs;
    const names = raft.configuration.voters.map(nodeOf);
    const former = present.filter((id) => names.includes(nodeOf(id)));
    const voters = former.length > 0 ? former : [raft.id];
    const learners = present.filter((id) => !voters.includes(id));
    const configuration = { voters, outgoing: [], learners };
    this.#asked = { configuration, isComplete };
    return { witnesses: present, after: undefined, configuration };
  }
}

/**
 * Returns true for a voter of a pair. It has every committed entry, even if it has not heard that the
 * entry which made it a voter is committed.
 */
function isOneOfTwo({ id, log }: Raft): boolean {
  const { configuration } = log;
  const isPair = votersOf(configuration).length === 2 && configuration.voters.length === 2;
  const wasLarger = votersOf(log.configurationAt(log.committed)).length > 2;
  return isPair && !wasLarger && isVoter(configuration, id);
}

/** Returns true if this member is a restarted voter, and no voter has kept running. */
function haveAllRestarted({ id, log }: Raft, present: readonly NodeId[]): boolean {
  const voters = votersOf(log.configurationAt(log.committed));
  const hasRestarted = voters.some((voter) => nodeOf(voter) === nodeOf(id));
  return hasRestarted && !voters.some((voter) => present.includes(voter));
}

/** Returns true if the connected members cannot elect a leader in the usual way. */
function isStranded({ id, log }: Raft, present: readonly NodeId[]): boolean {
  // A learner that has resumed the group may lose the leadership before a voter has its entry.
  const known = isVoter(log.configuration, id) ? log.last.index : log.committed;
  return !isAgreed(log.configurationAt(known), (member) => present.includes(member));
}
