/**
 * Monitors a group that has no leader. It logs the reason if the outage lasts, and restarts the
 * group if every member has lost the log.
 */
import { capitalised } from "../../base/capitalised.ts";
import type { Logger } from "../../base/logger.ts";
import type { NewLog } from "../../raft/elections.ts";
import type { Message } from "../../raft/message.ts";
import type { LogIndex } from "../../raft/position.ts";
import type { Raft } from "../../raft/raft.ts";
import { type GroupStatus, statusOf } from "../status/status.ts";
import {
  failureOf,
  type GroupView,
  lacksVoters,
  needsRecovery,
  unavailableReasonOf,
} from "../status/unavailable-reason.ts";
import type { Founding } from "./founding.ts";
import { LogHolders } from "./log-holders.ts";
import { LostLog, type LostLogParts } from "./lost-log.ts";
import { nodeOf } from "./member-id.ts";
import type { MemberLabel } from "./who.ts";

export interface StandstillParts extends LostLogParts {
  readonly name: string;
  readonly labelOf: MemberLabel;
  readonly log: Logger;
  readonly founding: Founding;
  /** Returns undefined if this node does not know that the group has started. */
  raft(): Raft | undefined;
  send(message: Message): void;
  /** See GroupView.hasSetAsideLog. */
  hasSetAsideLog?(): boolean | undefined;
}

/**
 * The time without a leader after which members report the end of their logs, in ms. It is longer
 * than a normal election.
 */
const REPORT_AFTER_MS = 2000;
/** The time without a leader after which the reason is logged, in ms. */
const LOG_AFTER_MS = 3000;

export class Standstill {
  readonly #parts: StandstillParts;
  readonly #lostLog: LostLog;
  readonly #holders: LogHolders;
  /** The monotonic time since which there has been no leader, in ms. */
  #since: number | undefined;
  #loggedReason: string | undefined;
  #hasRaft = false;
  /** The reason why this node has left the group. Undefined if it has not. */
  #failure: string | undefined;

  constructor(parts: StandstillParts) {
    this.#parts = parts;
    this.#lostLog = new LostLog(parts);
    this.#holders = new LogHolders((message) => parts.send(message));
  }

  /** The reason why the group is unavailable, with advice. Undefined if there is a leader. */
  get unavailableReason(): string | undefined {
    return this.#failure ?? unavailableReasonOf(this.#view);
  }

  /** The reason why this node has left the group after an error. Undefined if it has not. */
  get failure(): string | undefined {
    return this.#failure;
  }

  /** See needsRecovery(). */
  get needsRecovery(): boolean {
    return this.#failure === undefined && needsRecovery(this.#view);
  }

  get #view(): GroupView {
    const { name, labelOf, who, founding } = this.#parts;
    const raft = this.#parts.raft();
    const { present, presentNames } = founding;
    return {
      name,
      labelOf,
      awaited: founding.missing,
      present: presentNames,
      absent: who().members.filter((member) => !presentNames.includes(member)),
      status: raft && statusOf(raft, raft.log.applied, present),
      holders: raft === undefined ? [] : this.#holders.among(raft, present),
      isConfirmed: raft !== undefined && this.#holders.isConfirmed(raft, present),
      othersLackVoters: this.#holders.lackVoters,
      hasSetAsideLog: this.#parts.hasSetAsideLog?.(),
      abstaining: [...founding.abstaining],
      followsMembers: who().followsMembers,
      isPiloted: who().isPiloted,
      hasDiskFailure: who().hasDiskFailure,
    };
  }

  /**
   * Returns the group's status, or undefined if the group has not started on this node. `applied`
   * is this node's last applied index.
   */
  statusAt(applied: LogIndex): GroupStatus | undefined {
    const raft = this.#parts.raft();
    const status = raft && statusOf(raft, applied, this.#parts.founding.present);
    if (status === undefined || this.#failure === undefined) return status;
    const members = status.members.map((member) => ({ ...member, matches: undefined }));
    return { ...status, members, leader: undefined, knowsVoters: false };
  }

  /** Records that this node has left the group after an error. Returns the text for operators. */
  fail(error: unknown, mayRejoin = false): string {
    this.#failure ??= failureOf(this.#parts.name, error, mayRejoin);
    return this.#failure;
  }

  forgetFailure(): void {
    this.#failure = undefined;
  }

  heard(message: Message): void {
    this.#holders.heard(message, this.#parts.monotonic());
  }

  /**
   * Call on every tick. Returns the new log for which this node should request votes now, if any.
   */
  tick(): NewLog | undefined {
    const { name, log, founding, monotonic } = this.#parts;
    const raft = this.#parts.raft();
    if (raft?.leader !== undefined) {
      this.#lostLog.isFound();
      this.#holders.clear();
      this.#since = undefined;
      if (this.#loggedReason !== undefined) log.info(`The group ${name} has a leader.`);
      this.#loggedReason = undefined;
      return undefined;
    }
    const now = monotonic();
    // The leader needs time to reach a member that has just found the group.
    if (raft !== undefined && !this.#hasRaft) this.#since = now;
    this.#hasRaft = raft !== undefined;
    this.#since ??= now;
    const lasts = now - this.#since;
    if (lasts >= LOG_AFTER_MS) this.#logReason();
    if (raft === undefined) return undefined;
    const { present } = founding;
    if (lasts >= REPORT_AFTER_MS) this.#holders.tick(raft, present, lacksVoters(this.#view), now);
    if (!raft.holdsLog) return this.#lostLog.consider(present);
    this.#lostLog.isFound();
    return undefined;
  }

  /**
   * Gives the vote back to the other of two voters, if it has restarted without its log. Two voters
   * commit no entry without each other, so this member has every committed entry. Call on every tick.
   */
  replacePartner(): void {
    const { name, log, who, founding, labelOf } = this.#parts;
    const raft = this.#parts.raft();
    if (raft === undefined || raft.leader !== undefined) return;
    const { voters, outgoing } = raft.configuration;
    if (voters.length !== 2 || outgoing.length > 0 || !voters.includes(raft.id)) return;
    const former = voters.find((id) => id !== raft.id)!;
    const returned = founding.idOf(nodeOf(former));
    if (returned === undefined || returned === former) return;
    // This member's directory may be an old copy, whose voters have changed since.
    const isWhole = who().members.every((member) => founding.presentNames.includes(member));
    if (!isWhole || !this.#holders.isNewest(raft, founding.present)) return;
    log.warn(
      `${labelOf(nodeOf(former))} has restarted without the log of the group ${name}. It regains its vote, and copies the data from this member.`,
    );
    raft.recover([raft.id, returned]);
  }

  /** Logs the reason for the outage, unless it is the same as last time. */
  #logReason(): void {
    const { unavailableReason } = this;
    if (unavailableReason === this.#loggedReason || unavailableReason === undefined) return;
    this.#loggedReason = unavailableReason;
    this.#parts.log.warn(`${capitalised(unavailableReason)}.`);
  }
}
