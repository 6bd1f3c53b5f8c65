/**
 * Carries out an operator's changes to a group: adding and removing voters, and transferring
 * leadership. Any member accepts a request. It resends the request to the leader until its own log
 * shows that the change is complete.
 */
import type { Runtime } from "../../base/runtime.ts";
import { sleep } from "../../base/sleep.ts";
import {
  type Configuration,
  isJoint,
  type Membership,
  majority,
  membersOf,
} from "../../raft/configuration.ts";
import type { NodeId } from "../../raft/position.ts";
import type { Raft } from "../../raft/raft.ts";
import { GroupError } from "../error.ts";
import type { Packet } from "../links/packets.ts";
import { nodeOf } from "./member-id.ts";
import { haveMajority, isGoing, nextVoters, racksOf } from "./voters.ts";
import type { GroupMembership, WhoNow } from "./who.ts";

/**
 * "add" makes a node a voter, and "remove" removes its vote. "lead" makes it the leader, after
 * making it a voter if necessary.
 */
export type Management = Extract<Packet, { type: "manage" }>["action"];

/** How often a request is resent to the leader, in ms. */
const RETRY_MS = 200;
/**
 * How long an impossible request is retried before it fails, in ms. A node may have just started.
 */
const TIMEOUT_MS = 1000;
/** The leader treats a request as new if it was not repeated for this long, in ms. */
const FORGET_MS = 5 * RETRY_MS;
/** Matches the name of a cluster member: datacenter/rack/token. */
const MEMBER_NAME = /^[^/]+\/[^/]+\/[^/]+$/;

export interface OperatorParts {
  readonly runtime: Runtime;
  readonly who: WhoNow;
  /** Returns undefined if this node does not know that the group has started. */
  raft(): Raft | undefined;
  /** Returns the member ids of the connected nodes. */
  present(): readonly NodeId[];
  send(to: string, packet: Packet): void;
  /** Called after the Raft member was given input. */
  touch(): void;
}

type OperatorRequest = Omit<Extract<Packet, { type: "manage" }>, "type">;

export class Operator {
  readonly #parts: OperatorParts;
  /**
   * The leader's latest request, when it was last received, and each node's reply count when it was
   * first received.
   */
  #asked:
    | { readonly request: string; at: number; readonly answers: Map<NodeId, number> }
    | undefined;

  constructor(parts: OperatorParts) {
    this.#parts = parts;
  }

  /**
   * Resolves when the change is complete. Rejects with GROUP_OFFLINE if the group has not started,
   * GROUP_OUTCOME_UNKNOWN after `timeoutMs`, GROUP_NOT_MEMBER, GROUP_READER or GROUP_STANDSTILL.
   */
  async manage(request: OperatorRequest, timeoutMs: number): Promise<void> {
    const { runtime, send, touch } = this.#parts;
    const deadline = runtime.monotonic() + timeoutMs;
    const graceEndsAt = runtime.monotonic() + Math.min(TIMEOUT_MS, timeoutMs);
    if (request.action !== "remove" && this.#parts.who().readers.includes(request.node)) {
      throw new GroupError(
        "GROUP_READER",
        `${request.node} is a read-only member of this group (--group-readers, or the group's readers option); nothing was changed`,
      );
    }
    this.#requireMember(request);
    for (;;) {
      const raft = this.#parts.raft();
      if (raft === undefined) {
        const message = "the group has not started, as far as this node knows; nothing was changed";
        throw new GroupError("GROUP_OFFLINE", message);
      }
      if (isComplete(raft, request)) return;
      const change = this.#changeFor(raft, request);
      if (typeof change === "string" && runtime.monotonic() > graceEndsAt) {
        throw new GroupError("GROUP_STANDSTILL", `${change}; nothing was changed`);
      }
      if (runtime.monotonic() > deadline) {
        const message =
          "the change timed out, but may still complete: check the status of the group. The group needs a leader, and a new voter must be connected";
        throw new GroupError("GROUP_OUTCOME_UNKNOWN", message, "unknown");
      }
      if (raft.role === "leader") this.told(request);
      else if (raft.leader !== undefined) send(nodeOf(raft.leader), { type: "manage", ...request });
      touch();
      await sleep(runtime, RETRY_MS);
    }
  }

  /** Throws GROUP_NOT_MEMBER if a request names no member, so that it could never complete. */
  #requireMember({ action, node }: OperatorRequest): void {
    const configuration = this.#parts.raft()?.configuration;
    if (configuration === undefined) return;
    const names = new Set([...this.#parts.who().members, ...membersOf(configuration).map(nodeOf)]);
    if (names.has(node)) return;
    const meant = [...names].find((name) => name.toLowerCase() === node.trim().toLowerCase());
    // The removal of a former member has succeeded already, and may be repeated.
    if (action === "remove" && meant === undefined && MEMBER_NAME.test(node)) return;
    const [example] = names;
    throw new GroupError(
      "GROUP_NOT_MEMBER",
      `${JSON.stringify(node)} is not a member of this group; nothing was changed. Give a name as shown by ringlet group status, such as ${meant ?? example}`,
    );
  }

  /**
   * Handles a request on the leader. The change is made only after every node that it depends on
   * has replied since the request first arrived.
   */
  told(request: OperatorRequest): void {
    const { action, node } = request;
    const raft = this.#parts.raft();
    if (raft?.role !== "leader") return;
    const earlier = this.#asked;
    const present = this.#heardSince(request, raft);
    const { configuration } = raft;
    const id = idOf(configuration, node);
    if (id === undefined) return;
    if (action === "lead" && this.#isLeaving(id)) return;
    if (action === "lead" && configuration.voters.includes(id)) {
      // Writes wait during a transfer, so it is not repeated for a voter that does not answer.
      if (this.#asked !== earlier || present.includes(id)) raft.transfer(id);
    } else if (action === "remove" && id === raft.id) {
      // Transfer leadership first and let the successor remove this node, so that the group always
      // has a leader.
      const successor = configuration.voters.find(
        (other) => other !== id && present.includes(other),
      );
      if (successor !== undefined) raft.transfer(successor);
    } else {
      const change = this.#changeFor(raft, request, present);
      if (typeof change === "object") raft.change(change);
    }
  }

  /**
   * Returns the nodes that have replied since the request first arrived. An open link is not
   * enough, because the node may have died a moment ago.
   */
  #heardSince({ action, node }: OperatorRequest, raft: Raft): readonly NodeId[] {
    const now = this.#parts.runtime.monotonic();
    const present = this.#parts.present();
    // The reply counts start again in each term.
    const request = `${raft.term} ${action} ${node}`;
    if (this.#asked?.request !== request || now - this.#asked.at > FORGET_MS) {
      this.#asked = { request, at: now, answers: new Map() };
      for (const id of present) this.#asked.answers.set(id, raft.answersOf(id) ?? 0);
    }
    const { answers } = this.#asked;
    this.#asked.at = now;
    return present.filter(
      (id) => id === raft.id || (raft.answersOf(id) ?? 0) > (answers.get(id) ?? 0),
    );
  }

  /**
   * Returns the new membership, a string that explains why the change is impossible, or undefined
   * if no change is needed.
   */
  #changeFor(
    { configuration }: Raft,
    { action, node }: OperatorRequest,
    present: readonly NodeId[] = this.#parts.present(),
  ): Membership | string | undefined {
    const id = idOf(configuration, node);
    if (id === undefined) return undefined;
    if (action === "lead" && this.#isLeaving(id)) return `${node} is leaving the cluster`;
    const votes = configuration.voters.includes(id);
    if (action !== "remove") return votes ? undefined : withVoter(id, configuration, present);
    if (votes) return withoutVoter(id, configuration, present, this.#parts.who());
    // Remove a disconnected learner as well. It is added again when it reconnects.
    const learners = configuration.learners.filter((one) => one !== id || present.includes(id));
    return learners.length === configuration.learners.length
      ? undefined
      : { voters: configuration.voters, learners };
  }

  /** Returns true if a node would give the leadership away as soon as it got it. */
  #isLeaving(id: NodeId): boolean {
    const who = this.#parts.who();
    return who.followsMembers && isGoing(id, who);
  }
}

const idOf = (configuration: Configuration, node: string): NodeId | undefined =>
  membersOf(configuration).findLast((member) => nodeOf(member) === node);

function withVoter(
  id: NodeId,
  { voters, learners }: Configuration,
  present: readonly NodeId[],
): Membership | string {
  const next = [...voters, id];
  if (haveMajority(next, present)) {
    return { voters: next, learners: learners.filter((one) => one !== id) };
  }
  return `${nodeOf(id)} cannot vote yet: ${describeLostQuorum(next, present)}. Start it first`;
}

function withoutVoter(
  id: NodeId,
  { voters, learners }: Configuration,
  present: readonly NodeId[],
  who: GroupMembership,
): Membership | string {
  const node = nodeOf(id);
  const others = voters.filter((one) => one !== id);
  const there = present.filter((one) => one !== id);
  if (others.length === 0) return `the group has no other voter`;
  let next = others;
  // If the group manages its voters automatically, it would restore the vote unless there is a
  // replacement.
  if (who.followsMembers && others.length < who.founders.length) {
    const [successor] = nextVoters(others, there, who);
    if (successor === undefined) return `no other member can replace ${node} as a voter`;
    next = [...others, successor];
    if (racksOf(next) < racksOf(voters)) return `no other member can vote in the rack of ${node}`;
  }
  if (!haveMajority(next, there)) {
    return `${node} must remain a voter: ${describeLostQuorum(next, there)}. Start the other voters first or, if they are permanently lost, use ringlet group recover`;
  }
  const rest = learners.filter((one) => one !== id && !next.includes(one));
  return { voters: next, learners: present.includes(id) ? [...rest, id] : rest };
}

/** Explains that `voters` would not have a quorum. */
function describeLostQuorum(voters: readonly NodeId[], present: readonly NodeId[]): string {
  const there = voters.filter((id) => present.includes(id)).length;
  return `the group would lose its quorum, because ${there} of ${voters.length} voters would be connected, and ${majority(voters.length)} are needed`;
}

function isComplete(
  { configuration, leader, log }: Raft,
  { action, node }: OperatorRequest,
): boolean {
  if (action === "lead") return leader !== undefined && nodeOf(leader) === node;
  if (isJoint(configuration) || log.configurationIndex > log.committed) return false;
  return configuration.voters.some((id) => nodeOf(id) === node) === (action === "add");
}
