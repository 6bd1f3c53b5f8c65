/**
 * Tells large entries and long commands apart from failures. Both keep heartbeats and their responses
 * from arriving in time, but the links show that the other member is alive. This only postpones
 * elections, quorum checks and timeouts. Leases and promises not to vote expire as usual.
 */
import type { Runtime } from "../base/runtime.ts";
import type { NodeId } from "../raft/position.ts";
import type { Raft } from "../raft/raft.ts";
import type { GroupLinks } from "./links/links.ts";
import { nodeOf } from "./membership/member-id.ts";

export interface LongWorkParts {
  readonly links: Pick<GroupLinks, "load">;
  readonly runtime: Pick<Runtime, "monotonic">;
}

/** A follower may need this many times as long for an entry as the leader did. */
const FOLLOWER_FACTOR = 3;
/** The data of a large transfer may arrive with gaps of this length, in ms. */
const GAP_MS = 250;
/** Long work distorts the measured round trips for this long after its end, in ms. */
const AFTERMATH_MS = 2000;

export class LongWork {
  readonly #parts: LongWorkParts;
  #tickedAt = Number.NEGATIVE_INFINITY;
  #delayedAt = Number.NEGATIVE_INFINITY;

  constructor(parts: LongWorkParts) {
    this.#parts = parts;
  }

  /** True if long work was delaying this member's requests at the last tick. */
  get isDelaying(): boolean {
    return this.#tickedAt - this.#delayedAt < GAP_MS;
  }

  /** True if the delays of the voters say nothing about their machines and networks now. */
  get isRecent(): boolean {
    return this.#parts.runtime.monotonic() - this.#delayedAt < AFTERMATH_MS;
  }

  /** Must be called before each Raft.tick(). `others` are the other connected members. */
  tick(raft: Raft, others: readonly NodeId[]): void {
    const { links, runtime } = this.#parts;
    const { load } = links;
    const now = runtime.monotonic();
    const since = this.#tickedAt;
    this.#tickedAt = now;
    const leads = raft.role === "leader";
    const { lastLarge, applied } = raft.log;
    let isDelaying = lastLarge > applied;
    if (load !== undefined) {
      const { workedAt, workedMs } = load.own;
      isDelaying ||= workedAt > since;
      // The followers apply the entry after the leader, and may be unable to send keep-alive frames.
      const followersWork = leads && now < workedAt + FOLLOWER_FACTOR * workedMs;
      for (const id of others) {
        const node = nodeOf(id);
        const isBusy = load.busyAt(node) > since;
        if (isBusy || followersWork) raft.noteBusy(id);
        if (leads || id === raft.leader) isDelaying ||= load.isDelaying(node, since);
      }
    }
    if (isDelaying) this.#delayedAt = now;
  }
}
