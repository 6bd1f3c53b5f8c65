/** How a group is, as one of its nodes knows it. */
import { isVoter, majority, membersOf } from "../raft/configuration.ts";
import type { LogIndex, NodeId, Term } from "../raft/position.ts";
import type { Raft } from "../raft/raft.ts";
import { nodeOf } from "./member-id.ts";

export interface GroupStatus {
  /** This node. */
  readonly self: string;
  readonly role: GroupRole;
  readonly leader: string | undefined;
  readonly term: Term;
  readonly committed: LogIndex;
  readonly applied: LogIndex;
  readonly members: readonly GroupMember[];
  readonly votes: Votes;
  /** False if the roles and votes may be outdated: without a log, a node knows only the first voters. */
  readonly knowsVoters: boolean;
}

/** "returns": it has come back without its log, which had a vote, and votes again when it has caught up. */
export type GroupRole = "votes" | "learns" | "returns";

export interface GroupMember {
  readonly node: string;
  readonly role: GroupRole;
  /** Up to where it holds the log, as the leader knows. Undefined on other members, and until the member has confirmed an entry to this leader. */
  readonly matches: LogIndex | undefined;
}

/** Votes of the group, of nodes that this one reaches. */
export interface Votes {
  readonly all: number;
  readonly present: number;
  /** So many are a majority: with fewer, nothing is done. */
  readonly needed: number;
}

/** `present`: the nodes that are there, as members. */
export function statusOf(raft: Raft, applied: LogIndex, present: readonly NodeId[]): GroupStatus {
  const { leader, term, configuration, log } = raft;
  const { voters, outgoing } = configuration;
  // A node that has come back is there beside the member that it was, until it has the vote of that one.
  const ids = [...membersOf(configuration).filter((id) => !present.includes(id)), ...present];
  const members = ids
    .filter((id, at) => !ids.slice(at + 1).some((later) => isSameNode(id, later)))
    .sort((one, other) => (nodeOf(one) < nodeOf(other) ? -1 : 1));
  return {
    self: nodeOf(raft.id),
    role: roleOf(raft.id),
    term,
    applied,
    committed: log.committed,
    leader: leader === undefined ? undefined : nodeOf(leader),
    members: members.map((id) => ({
      node: nodeOf(id),
      role: roleOf(id),
      // Raft starts at 0, but a log does not: see beginning.ts.
      matches: raft.matchOf(id) || undefined,
    })),
    votes: votesAmong(voters),
    knowsVoters: raft.holdsLog,
  };

  /** While voters change, those before have to agree as well: those count that can lose fewer. */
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

  function roleOf(id: NodeId): GroupRole {
    // Until the change is over, it is the vote of the member that the node was before that counts as well.
    const isAlsoFormer = outgoing.some((voter) => voter !== id && isSameNode(voter, id));
    if (isVoter(configuration, id) && !isAlsoFormer) return "votes";
    return voters.some((voter) => isSameNode(voter, id)) ? "returns" : "learns";
  }
}

const isSameNode = (one: NodeId, other: NodeId): boolean => nodeOf(one) === nodeOf(other);
