/**
 * Finds out which members have no leader, and which of them has the newest log: recovery there
 * loses the least. A member without a leader reports where its log ends in a pre-vote request,
 * which changes no state and which every release understands. A member that has a leader stays
 * silent.
 */
import type { Message } from "../../raft/message.ts";
import { isAtLeast, type NodeId, type Position, START } from "../../raft/position.ts";
import type { Raft } from "../../raft/raft.ts";
import { nodeOf } from "./member-id.ts";

/** How often a member reports the end of its log, in ms. */
const REPORT_MS = 1000;
/** How long a report is valid, in ms. */
const VALID_MS = 3 * REPORT_MS;

interface Report {
  /**
   * The end of the member's log. Undefined if it has no log, or none newer than this member's log.
   */
  readonly end: Position | undefined;
  readonly at: number;
}

export class LogHolders {
  readonly #send: (message: Message) => void;
  readonly #reports = new Map<NodeId, Report>();
  /** When a member last reported that it reaches all members, but no majority of the voters. */
  #lackedVotersAt: number | undefined;
  #reportedAt = Number.NEGATIVE_INFINITY;

  constructor(send: (message: Message) => void) {
    this.#send = send;
  }

  /**
   * Call on every tick while there is no leader. `present` lists the ids of the connected members.
   * `lacksVoters` is true if this member knows that even all members together have no majority.
   */
  tick(
    { id, term, log }: Raft,
    present: readonly NodeId[],
    lacksVoters: boolean,
    now: number,
  ): void {
    if (now - (this.#lackedVotersAt ?? now) > VALID_MS) this.#lackedVotersAt = undefined;
    for (const [member, { at }] of this.#reports) {
      if (now - at > VALID_MS) this.#reports.delete(member);
    }
    if (now - this.#reportedAt < REPORT_MS) return;
    this.#reportedAt = now;
    const body = {
      type: "ask-vote",
      isPre: true,
      isForced: false,
      last: log.last,
      lacksVoters,
    } as const;
    for (const to of present) if (to !== id) this.#send({ ...body, from: id, to, term: term + 1 });
  }

  /** Discards all reports, because there is a leader. */
  clear(): void {
    this.#reports.clear();
    this.#lackedVotersAt = undefined;
  }

  /** True if a member that knows the voters has reported that they have no majority. */
  get lackVoters(): boolean {
    return this.#lackedVotersAt !== undefined;
  }

  /** Handles an election message that is addressed to this node's current or former member id. */
  heard(message: Message, at: number): void {
    const { from } = message;
    if (message.type === "ask-vote") {
      const { last, lacksVoters } = message;
      if (lacksVoters) this.#lackedVotersAt = at;
      this.#reports.set(from, { end: last.term === START.term ? undefined : last, at });
    } else if (message.type === "vote" && message.isGranted) {
      // A member that grants a vote has no leader, and no log newer than this member's log.
      this.#reports.set(from, { end: this.#reports.get(from)?.end, at });
    }
  }

  /** Returns undefined if a member has not reported the end of its log lately. */
  reportOf(id: NodeId): Pick<Report, "end"> | undefined {
    return this.#reports.get(id);
  }

  /** Returns true if all other connected members have reported that they have no leader. */
  isConfirmed({ id }: Raft, present: readonly NodeId[]): boolean {
    return present.every((member) => member === id || this.#reports.has(member));
  }

  /** Returns the names of the connected members that have a log, the newest log first. */
  among({ id, log, holdsLog }: Raft, present: readonly NodeId[]): readonly string[] {
    const own = holdsLog ? log.last : undefined;
    return present
      .flatMap((member) => {
        const end = member === id ? own : this.#reports.get(member)?.end;
        return end === undefined ? [] : [{ name: nodeOf(member), end }];
      })
      .sort((one, other) => {
        // Break ties by name, so that all members recommend the same node.
        if (!isAtLeast(one.end, other.end)) return 1;
        return isAtLeast(other.end, one.end) && other.name < one.name ? 1 : -1;
      })
      .map(({ name }) => name);
  }
}
