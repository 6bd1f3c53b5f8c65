/** The state that survivors report for a recovery, and what it means for each Raft group. */
import { type Configuration, isAgreed } from "../../../raft/configuration.ts";
import type { NodeId, Position } from "../../../raft/position.ts";
import type { DocumentMember } from "../document.ts";

export interface GroupReport {
  /** The name for operators, such as "group default" or "shard 0". */
  readonly name: string;
  /** The reason why the member has left the group after an error. */
  readonly failure?: string | undefined;
  /** The reason why the member has no leader. Omitted if it has one. */
  readonly waitsFor?: string | undefined;
  /** Omitted if the member does not know that the group has started. */
  readonly raft?: RaftReport | undefined;
}

interface RaftReport {
  readonly id: NodeId;
  readonly term: number;
  readonly holdsLog: boolean;
  readonly last: Position;
  readonly configuration: Configuration;
}

export interface SurvivorReport {
  readonly version: number;
  /** The indexes of the connected members. */
  readonly reaches: readonly number[];
  /** True if the member cannot vote on the topology. */
  readonly lacksVotes: boolean;
  readonly isFenced: boolean;
  readonly groups: readonly GroupReport[];
}

export interface Survivor extends SurvivorReport {
  readonly member: DocumentMember;
}

/** A Raft group, as all survivors together see it. */
export interface SurvivingGroup {
  readonly name: string;
  readonly hasMajority: boolean;
  /** The highest term that a survivor has seen. */
  readonly term: number;
  /** The newest log. Undefined if no survivor has a log. */
  readonly newest: (RaftReport & { readonly member: DocumentMember }) | undefined;
}

/** Returns the groups of the survivors, sorted by name. */
export function groupsOf(survivors: readonly Survivor[]): SurvivingGroup[] {
  const reports = survivors.flatMap(({ member, groups }) =>
    groups.map((group) => ({ member, ...group })),
  );
  return [...new Set(reports.map(({ name }) => name))].sort().map((name) => {
    const logs = reports
      .flatMap(({ member, raft, ...one }) => (one.name === name && raft ? { member, ...raft } : []))
      .sort(byNewest);
    const [first] = logs;
    const survives = (voter: NodeId) => logs.some(({ id }) => id === voter);
    return {
      name,
      hasMajority: first !== undefined && isAgreed(first.configuration, survives),
      term: Math.max(0, ...logs.map(({ term }) => term)),
      newest: first?.holdsLog ? first : undefined,
    };
  });
}

/** Orders the newest log first. Among equal logs, voters come before learners. */
function byNewest(one: RaftReport, other: RaftReport): number {
  const votes = ({ id, configuration }: RaftReport) => Number(configuration.voters.includes(id));
  return (
    other.last.term - one.last.term ||
    other.last.index - one.last.index ||
    votes(other) - votes(one)
  );
}
