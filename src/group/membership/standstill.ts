/**
 * Monitors a group that cannot commit. It logs the reason if the outage lasts, and restarts the
 * group if voters have lost the log (see LostLog and StrandedLog).
 */
import { capitalised } from "../../base/capitalised.ts";
import { isAgreed } from "../../raft/configuration.ts";
import type { NewLog } from "../../raft/elections.ts";
import type { Message } from "../../raft/message.ts";
import { type LogIndex, START } from "../../raft/position.ts";
import type { Raft } from "../../raft/raft.ts";
import { type GroupStatus, statusOf } from "../status/status.ts";
import {
  failureOf,
  type GroupView,
  lacksVoters,
  needsRecovery,
  powerLossOf,
  unavailableReasonOf,
  uncopiedReasonOf,
} from "../status/unavailable-reason.ts";
import type { Founding } from "./founding.ts";
import { LogHolders } from "./log-holders.ts";
import { LostLog, type LostLogParts } from "./lost-log.ts";
import { StrandedLog, type StrandedLogParts } from "./stranded-log.ts";
import type { MemberLabel } from "./who.ts";

export interface StandstillParts extends LostLogParts, StrandedLogParts {
  readonly labelOf: MemberLabel;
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
  readonly #strandedLog: StrandedLog;
  readonly holders: LogHolders;
  /** The monotonic time since which this node leads voters that have not copied its log, in ms. */
  #uncopiedSince: number | undefined;
  /** The monotonic time since which there has been no leader, in ms. */
  #since: number | undefined;
  #loggedReason: string | undefined;
  #hasRaft = false;
  /** The reason why this node has left the group. Undefined if it has not. */
  #failure: string | undefined;

  constructor(parts: StandstillParts) {
    this.#parts = parts;
    this.#lostLog = new LostLog(parts);
    this.#strandedLog = new StrandedLog(parts);
    this.holders = new LogHolders((message) => parts.send(message));
  }

  /** The reason why the group is unavailable, with advice. Undefined if it is available. */
  get unavailableReason(): string | undefined {
    return this.#failure ?? this.#uncopiedReason ?? unavailableReasonOf(this.#view);
  }

  get #uncopiedReason(): string | undefined {
    const since = this.#uncopiedSince;
    const lasts = since !== undefined && this.#parts.monotonic() - since >= LOG_AFTER_MS;
    return lasts ? uncopiedReasonOf(this.#view) : undefined;
  }

  /** The names of the connected members that are known to have a log, the newest log first. */
  get holderNames(): readonly string[] {
    return this.#view.holders;
  }

  /** The reason why this node has left the group after an error. Undefined if it has not. */
  get failure(): string | undefined {
    return this.#failure;
  }

  /** See needsRecovery(). */
  get needsRecovery(): boolean {
    return this.#failure === undefined && needsRecovery(this.#view);
  }

  get powerLoss(): ReturnType<typeof powerLossOf> {
    return powerLossOf(this.#view);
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
      holders: raft === undefined ? [] : this.holders.among(raft, present),
      isConfirmed: raft !== undefined && this.holders.isConfirmed(raft, present),
      othersLackVoters: this.holders.lackVoters,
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

  /** Notes an election message. Returns false if the Raft member must not answer it. */
  heard(message: Message): boolean {
    this.holders.heard(message, this.#parts.monotonic());
    // A log that was set aside can still be used, so this node does not confirm that all is lost.
    const isForEmptyLog = message.type === "ask-vote" && message.last.term === START.term;
    return !isForEmptyLog || this.#parts.hasSetAsideLog?.() !== true;
  }

  /** Call when the Raft member has counted a vote. */
  voted(raft: Raft): void {
    this.#strandedLog.voted(raft);
  }

  /**
   * Call on every tick. Returns the new log for which this node should request votes now, if any.
   */
  tick(): NewLog | undefined {
    const { name, log, founding, monotonic } = this.#parts;
    const raft = this.#parts.raft();
    const isUncopied =
      raft?.role === "leader" && !isAgreed(raft.configuration, (id) => Boolean(raft.matchOf(id)));
    this.#uncopiedSince = isUncopied ? (this.#uncopiedSince ?? monotonic()) : undefined;
    if (raft?.leader !== undefined) {
      this.#lostLog.isFound();
      this.#strandedLog.hasLeader();
      this.holders.clear();
      this.#since = undefined;
      if (this.#uncopiedReason !== undefined) {
        this.#logReason();
        return undefined;
      }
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
    if (lasts >= REPORT_AFTER_MS) this.holders.tick(raft, present, lacksVoters(this.#view), now);
    const mayHaveLog = raft.holdsLog || this.#parts.hasSetAsideLog?.() === true;
    if (!mayHaveLog) return this.#lostLog.consider(raft.configuration, present);
    this.#lostLog.isFound();
    return raft.holdsLog ? this.#strandedLog.consider(raft, present) : undefined;
  }

  /** Logs the reason for the outage, unless it is the same as last time. */
  #logReason(): void {
    const { unavailableReason } = this;
    if (unavailableReason === this.#loggedReason || unavailableReason === undefined) return;
    this.#loggedReason = unavailableReason;
    this.#parts.log.warn(`${capitalised(unavailableReason)}.`);
  }
}
