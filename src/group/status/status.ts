/** Builds the status of a Raft group as one of its members sees it. */
import { type Configuration, isVoter, majority, membersOf } from "../../raft/configuration.ts";
import type { LogIndex, NodeId, Term } from "../../raft/position.ts";
import type { Raft } from "../../raft/raft.ts";
import { nodeOf } from "../membership/member-id.ts";

export interface GroupStatus {
  /** The name of this node. */
  readonly self: string;
  readonly role: GroupRole;
  readonly leader: string | undefined;
  readonly term: Term;
  readonly committed: LogIndex;
  readonly applied: LogIndex;
  readonly members: readonly GroupMember[];
  readonly votes: Votes;
  /**
   * False if the roles and votes may be outdated: without a log, a node knows only the first
   * voters.
   */
  readonly knowsVoters: boolean;
}

/**
 * A member is a voter ("votes") or a learner ("learns"). "returns" is a voter that has restarted
 * without its log and regains its vote after catching up.
 */
export type GroupRole = "votes" | "learns" | "returns";

export interface GroupMember {
  readonly node: string;
  readonly role: GroupRole;
  /**
   * The member's match index. Undefined unless this node is the leader and the member has
   * acknowledged an entry.
   */
  readonly matches: LogIndex | undefined;
}

/** The number of voters, and how many of them are connected to this node. */
export interface Votes {
  readonly all: number;
  readonly present: number;
  /** The size of a quorum. With fewer voters, nothing can be committed. */
  readonly needed: number;
}

/** Returns the group's status. `present` lists the member ids of the connected nodes. */
export function statusOf(raft: Raft, applied: LogIndex, present: readonly NodeId[]): GroupStatus {
  const { leader, term, configuration, log } = raft;
  const { voters, outgoing } = configuration;
  // A restarted node has both its old and its new id until it regains its vote. List only the new
  // id.
  const ids = [...membersOf(configuration).filter((id) => !present.includes(id)), ...present];
  const members = ids
    .filter((id, at) => !ids.slice(at + 1).some((later) => isSameNode(id, later)))
    .sort((one, other) => (nodeOf(one) < nodeOf(other) ? -1 : 1));
  return {
    self: nodeOf(raft.id),
    role: roleOf(configuration, raft.id),
    term,
    applied,
    committed: log.committed,
    leader: leader === undefined ? undefined : nodeOf(leader),
    members: members.map((id) => ({
      node: nodeOf(id),
      role: roleOf(configuration, id),
      // Raft initializes the match index to 0, but a log does not start there. See beginning.ts.
      matches: raft.matchOf(id) || undefined,
    })),
    votes: votesAmong(voters),
    knowsVoters: raft.holdsLog,
  };

  /**
   * Counts the voters. In a joint configuration both sets need a quorum, so this reports the set
   * that tolerates fewer failures.
   */
  function votesAmong(ids: readonly NodeId[]): Votes {
    const votes = {
      all: ids.length,
      present: ids.filter((id) => present.includes(id)).length,
      needed: majority(ids.length),
    };
    if (ids === outgoing || outgoing.length === 0) return votes;
    const before = votesAmong(outgoing);
    return before.present - before.needed < votes.present - votes.needed ? before : votes;
  }
}

export function roleOf(configuration: Configuration, id: NodeId): GroupRole {
  const { voters, outgoing } = configuration;
  // Until the configuration change completes, the vote of the node's former id also counts.
  const isAlsoFormer = outgoing.some((voter) => voter !== id && isSameNode(voter, id));
  if (isVoter(configuration, id) && !isAlsoFormer) return "votes";
  return voters.some((voter) => isSameNode(voter, id)) ? "returns" : "learns";
}

const isSameNode = (one: NodeId, other: NodeId): boolean => nodeOf(one) === nodeOf(other);
