/** Who leads the strict databases, as this member knows it. */
import { callEach } from "../base/call-each.ts";
import { nodeOf } from "../group/member-id.ts";
import type { GroupStatus } from "../group/status.ts";
import type { LogIndex, NodeId } from "../raft/position.ts";
import type { Raft } from "../raft/raft.ts";

/** How long no leader may be known until clients are told at once that there is no majority, in ms: an election takes less. */
const OUTAGE_MS = 2000;

export class KnownLeader {
  readonly #listeners = new Set<() => void>();
  #id: NodeId | undefined;
  /** In ms of Runtime.monotonic(). */
  #since: number;
  #leadsFrom: LogIndex = Number.POSITIVE_INFINITY;

  constructor(now: number) {
    this.#since = now;
  }

  get id(): NodeId | undefined {
    return this.#id;
  }

  get name(): string | undefined {
    return this.#id && nodeOf(this.#id);
  }

  /** Since when it leads, or nobody does, in ms of Runtime.monotonic(). */
  get since(): number {
    return this.#since;
  }

  /** The last entry of others when this member began to lead; Infinity: it never did. */
  get leadsFrom(): LogIndex {
    return this.#leadsFrom;
  }

  /** Names of members, the leader last: it has more to do. */
  behindOthers(members: readonly NodeId[]): readonly string[] {
    const names = members.filter((id) => id !== this.#id).map(nodeOf);
    return names.length === members.length ? names : [...names, this.name!];
  }

  /** Why nobody will lead in a moment; undefined: somebody may, or does. `statusOf`: what the group says of itself. */
  outageReason(now: number, statusOf: () => GroupStatus | undefined): string | undefined {
    if (this.#id !== undefined || now - this.#since < OUTAGE_MS) return undefined;
    const status = statusOf();
    if (status === undefined || status.votes.present >= status.votes.needed) return undefined;
    if (!status.knowsVoters) {
      return "this member has no log of the strict databases, and has not heard from a leader";
    }
    const { all, present, needed } = status.votes;
    return `the strict databases have no majority: ${present} of ${all} voters are connected, ${needed} are needed`;
  }

  /** Calls `listener` when another member leads, or none; returns what ends that. */
  onChange(listener: () => void): () => void {
    this.#listeners.add(listener);
    return () => this.#listeners.delete(listener);
  }

  /** Another member leads than `id` says, or none. `first` is called in front of the listeners. */
  changed({ leader, id, log }: Raft, now: number, first: () => void): void {
    this.#id = leader;
    this.#since = now;
    if (leader === id) this.#leadsFrom = log.last.index;
    first();
    callEach(this.#listeners);
  }
}
