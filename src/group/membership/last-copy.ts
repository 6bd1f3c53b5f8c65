/**
 * Delays the stop of a member without a disk while the group needs its copy of the log or its vote.
 * Such a member returns as a new member, so a quick rolling restart would otherwise cost the group
 * its majority, and then its data.
 */
import type { Logger } from "../../base/logger.ts";
import type { Runtime } from "../../base/runtime.ts";
import { sleep } from "../../base/sleep.ts";
import { isAgreed, isVoter, membersOf, votersOf } from "../../raft/configuration.ts";
import { isAtLeast, type NodeId } from "../../raft/position.ts";
import type { Raft } from "../../raft/raft.ts";
import { titleOf } from "../status/unavailable-reason.ts";
import type { LogHolders } from "./log-holders.ts";
import { nodeOf } from "./member-id.ts";
import type { StepDownRequest } from "./step-down.ts";
import { haveAllCommitted } from "./stranded-log.ts";
import { isGoing } from "./voters.ts";
import type { WhoNow } from "./who.ts";

type StandingOf = StepDownRequest["standingOf"];

export interface LastCopyRequest extends Pick<StepDownRequest, "timeoutMs" | "standingOf"> {
  /** The part of `timeoutMs` in which a member that is not connected may still appear. */
  readonly absentMs: number;
}

export interface LastCopyParts {
  readonly name: string;
  readonly runtime: Runtime;
  readonly log: Logger;
  readonly who: WhoNow;
  readonly holders: Pick<LogHolders, "reportOf">;
  /** True if a bucket has a backup of the group's data. */
  readonly hasBackup: boolean;
  /** Returns undefined if this node has a disk, or is not in the group. */
  raft(): Raft | undefined;
  /** Returns the member ids of the connected nodes, starting with this node. */
  present(): readonly NodeId[];
}

const POLL_MS = 10;
/** A wait is logged when it has lasted this many ms. */
const LOG_AFTER_MS = 500;
/** The time after a wait in which the other members learn of the last commit, in ms. */
const LINGER_MS = 100;

export class LastCopy {
  readonly #parts: LastCopyParts;
  /** The nodes that have run during this stop. Once gone, they are stopping with this node. */
  readonly #seen = new Set<string>();
  #absentUntil: number | undefined;
  #waits = 0;
  #hasReported = false;

  constructor(parts: LastCopyParts) {
    this.#parts = parts;
  }

  get isWaiting(): boolean {
    return this.#waits > 0;
  }

  /**
   * Resolves when this node may stop, or after the timeout, to true if the group has needed the node.
   * Returns undefined if the node may stop now.
   */
  wait(request: LastCopyRequest): Promise<boolean> | undefined {
    const isFirst = this.#absentUntil === undefined;
    this.#absentUntil ??= this.#parts.runtime.monotonic() + request.absentMs;
    if (this.#raft === undefined || request.timeoutMs <= 0) return undefined;
    const staying = this.#staying(request.standingOf);
    // A node that was stopping earlier may have exited already, and be about to restart.
    for (const id of staying) this.#seen.add(nodeOf(id));
    // Members that stop together must not rely on each other, so their news needs time to cross.
    const mustWait = (isFirst && staying.length > 0) || this.#mustStay(request.standingOf);
    return mustWait ? this.#poll(request) : undefined;
  }

  /** Call when the stop can wait no longer. Logs a warning if the data goes with this node. */
  report(standingOf: StandingOf): void {
    const { name, log, hasBackup } = this.#parts;
    const raft = this.#raft;
    if (raft === undefined || this.#hasReported) return;
    if (this.#staying(standingOf).some((id) => this.#hasCopy(raft, id))) return;
    this.#hasReported = true;
    const fate = hasBackup ? "is now only in the backup" : "is lost";
    log.warn(
      `This node stops with the last copy of ${titleOf(name)}, and has no data directory. The data ${fate}, unless a member that is cut off still has it.`,
    );
  }

  async #poll({ timeoutMs, standingOf }: LastCopyRequest): Promise<boolean> {
    const { name, log, runtime, present } = this.#parts;
    const startedAt = runtime.monotonic();
    const logging = runtime.after(LOG_AFTER_MS, () =>
      log.info(
        `This node has no data directory, and delays its stop until other members can continue ${titleOf(name)} without it.`,
        { timeoutMs },
      ),
    );
    const leftMs = () => startedAt + timeoutMs - runtime.monotonic();
    let wasNeeded = this.#mustStay(standingOf);
    this.#waits++;
    for (let isNeeded = true; isNeeded && leftMs() > 0; wasNeeded ||= isNeeded) {
      await sleep(runtime, POLL_MS);
      for (const id of present()) this.#seen.add(nodeOf(id));
      isNeeded = this.#mustStay(standingOf);
    }
    this.#waits--;
    logging.cancel();
    const hasSuccessors = wasNeeded && this.#staying(standingOf).length > 0;
    if (hasSuccessors && leftMs() > LINGER_MS) await sleep(runtime, LINGER_MS);
    return wasNeeded;
  }

  /** Undefined if this node has no copy, or hands it over by leaving the cluster. */
  get #raft(): Raft | undefined {
    const raft = this.#parts.raft();
    const who = this.#parts.who();
    return raft?.holdsLog !== true || who.isPiloted || isGoing(raft.id, who) ? undefined : raft;
  }

  #mustStay(standingOf: StandingOf): boolean {
    const raft = this.#raft;
    if (raft === undefined) return false;
    const present = this.#parts.present();
    const staying = this.#staying(standingOf);
    if (haveAllCommitted(raft, staying)) return false;
    const hasMajority = isAgreed(raft.configuration, (id) => present.includes(id));
    // Only the member with the newest log can resume the group.
    if (!hasMajority && staying.some((id) => this.#hasNewerLog(raft, id))) return false;
    const isLast = !staying.some((id) => this.#hasCopy(raft, id));
    if (staying.some((id) => isLast || regainsVote(raft, id))) return true;
    const isNeeded = isLast || (hasMajority && isVoter(raft.configuration, raft.id));
    return isNeeded && this.#expectsMember(raft, staying);
  }

  /** Returns true while a member may have restarted, and is not yet known to be running. */
  #expectsMember({ id: self, configuration }: Raft, staying: readonly NodeId[]): boolean {
    const { runtime, who, present } = this.#parts;
    if (runtime.monotonic() >= this.#absentUntil!) return false;
    const others = who().members.filter((name) => name !== nodeOf(self));
    if (staying.length > 0) return others.length > staying.length;
    // A new process can connect before the news arrives that it is no longer stopping.
    const isNew = (id: NodeId) => !membersOf(configuration).includes(id);
    return present().slice(1).some(isNew) || others.some((name) => !this.#seen.has(name));
  }

  #staying(standingOf: StandingOf): readonly NodeId[] {
    const [, ...others] = this.#parts.present();
    return others.filter((id) => standingOf(nodeOf(id)) !== "stopping");
  }

  #hasCopy(raft: Raft, id: NodeId): boolean {
    const { log } = raft;
    if (raft.role === "leader") return (raft.matchOf(id) ?? 0) >= log.committed;
    const report = this.#parts.holders.reportOf(id);
    if (report === undefined) return membersOf(log.configurationAt(log.committed)).includes(id);
    return report.end !== undefined && report.end.index >= log.committed;
  }

  #hasNewerLog({ log }: Raft, id: NodeId): boolean {
    const end = this.#parts.holders.reportOf(id)?.end;
    return end !== undefined && !isAtLeast(log.last, end);
  }
}

/** Returns true for a restarted voter whose former id still has a vote. */
function regainsVote({ log }: Raft, id: NodeId): boolean {
  const voters = votersOf(log.configurationAt(log.committed));
  return voters.some((voter) => voter !== id && nodeOf(voter) === nodeOf(id));
}
