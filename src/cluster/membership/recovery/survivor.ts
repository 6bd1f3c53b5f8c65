/** A member's own part in a recovery. It reports its state, and takes the steps that it is asked to. */
import type { OwnMember } from "../../../group/own-member.ts";
import type { DocumentMember } from "../document.ts";
import type { DecidingKeeper, TopologyKeeperParts } from "../keeper-parts.ts";
import type { GroupReport, SurvivorReport } from "./reports.ts";

/** Returns Raft groups of this member, with their names for operators. */
export type GroupSource = () => readonly (readonly [name: string, member: OwnMember])[];

export interface SurvivingKeeper extends DecidingKeeper {
  persist(): Promise<void>;
}

export class OwnRecovery {
  readonly #keeper: SurvivingKeeper;
  readonly #parts: TopologyKeeperParts;
  readonly #sources: GroupSource[] = [];
  /** The repair that is running or has succeeded, and the id of its recovery. */
  #repair: { readonly id: string; isDone: boolean } | undefined;

  constructor(keeper: SurvivingKeeper, parts: TopologyKeeperParts) {
    this.#keeper = keeper;
    this.#parts = parts;
  }

  addGroups(source: GroupSource): void {
    this.#sources.push(source);
  }

  get report(): SurvivorReport {
    const { peers, ring } = this.#parts;
    return {
      version: this.#keeper.document.version,
      reaches: peers.open.map(({ member }) => member.index),
      lacksVotes: this.#keeper.decisions.lacksVotes,
      isFenced: ring.isFenced,
      groups: this.#groups.map(([name, own]) => reportOf(name, own)),
    };
  }

  /**
   * Makes this member the only voter of the groups in `leads`, and repairs its ranges. Resolves to
   * true once the repair has finished. Calling it again is harmless.
   */
  async advance(id: string, leads: readonly string[]): Promise<boolean> {
    const { recovery } = this.#keeper.document;
    if (recovery?.id !== id || recovery.forced === undefined) return false;
    // After a crash, a recovered log must never meet the removed members again.
    if (this.#repair?.id !== id) await this.#keeper.persist();
    for (const [name, own] of this.#groups) {
      const planned = recovery.forced.groups.find((group) => group.name === name);
      const { raft } = own;
      if (planned === undefined || raft === undefined || !leads.includes(name)) continue;
      // An entry of a later term shows that the group has had a leader since the plan.
      if (raft.log.last.term <= planned.term) own.recover();
    }
    if (this.#repair?.id !== id) void this.#repairRanges(id);
    return this.#repair?.isDone === true;
  }

  async #repairRanges(id: string): Promise<void> {
    const repair = { id, isDone: false };
    this.#repair = repair;
    repair.isDone = await this.#parts.repairRanges();
    if (!repair.isDone && this.#repair === repair) this.#repair = undefined;
  }

  get #groups(): ReturnType<GroupSource> {
    return this.#sources.flatMap((source) => source());
  }
}

/** Collects the reports of members. Those that are down are `silent`. */
export async function surveyMembers(keeper: DecidingKeeper, members: readonly DocumentMember[]) {
  const reports = (await Promise.all(
    members.map(({ index }) => keeper.ask(index, { type: "recovery-report" })),
  )) as (SurvivorReport | undefined)[];
  return {
    survivors: reports.flatMap((report, at) => (report ? { ...report, member: members[at]! } : [])),
    silent: members.filter((_, at) => reports[at] === undefined),
  };
}

function reportOf(name: string, { raft, failure, unavailableReason }: OwnMember): GroupReport {
  const waitsFor = raft?.leader === undefined ? `${name} has no leader yet` : undefined;
  if (raft === undefined) return { name, failure, waitsFor: unavailableReason ?? waitsFor };
  const { id, term, holdsLog, configuration, log } = raft;
  const last = { index: log.last.index, term: log.last.term };
  return { name, failure, waitsFor, raft: { id, term, holdsLog, configuration, last } };
}
