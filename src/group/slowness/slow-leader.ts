/**
 * Chooses the successor of a slow leader. Only the leader starts the transfer, and it gives up its
 * lease first. No follower votes earlier because it considers the leader slow.
 */
import type { Logger } from "../../base/logger.ts";
import type { Runtime } from "../../base/runtime.ts";
import { lagLimitMs, STABLE_MS } from "../../base/slowness.ts";
import type { NodeId, Term } from "../../raft/position.ts";
import type { Raft } from "../../raft/raft.ts";
import { nodeOf } from "../membership/member-id.ts";
import { type Present, possibleLeaders } from "../membership/voters.ts";
import type { WhoNow } from "../membership/who.ts";
import type { VoterDelays } from "./voter-delays.ts";

export interface SlowLeaderParts {
  /** The name of the group in messages. */
  readonly name: string;
  readonly runtime: Pick<Runtime, "monotonic">;
  readonly log: Logger;
  readonly who: WhoNow;
}

/**
 * Raft abandons a transfer after an election timeout, which can be too short for a slow leader. The
 * transfer is therefore repeated for this many round trips. Writes wait meanwhile.
 */
const TRANSFER_ROUND_TRIPS = 3;
/**
 * A slow node leads for at least this long, in ms. A member that has requested its leadership must
 * see the result, because it repeats the request until then.
 */
const MIN_LEADERSHIP_MS = 1000;

export class SlowLeader {
  readonly #parts: SlowLeaderParts;
  readonly #delays: VoterDelays;
  #attempt: { readonly term: Term; readonly to: NodeId; readonly until: number } | undefined;
  #leadership: { readonly term: Term; readonly since: number } | undefined;

  constructor(parts: SlowLeaderParts, delays: VoterDelays) {
    this.#parts = parts;
    this.#delays = delays;
  }

  /** Returns the voter to which this leader should transfer leadership now, if any. */
  successor(raft: Raft, present: readonly Present[]): NodeId | undefined {
    const { name, runtime, log, who } = this.#parts;
    const now = runtime.monotonic();
    if (this.#leadership?.term !== raft.term) this.#leadership = { term: raft.term, since: now };
    if (now - this.#leadership.since < MIN_LEADERSHIP_MS) return undefined;
    const delays = this.#delays;
    const self = nodeOf(raft.id);
    const ownMs = delays.delayOf(self);
    if (ownMs === undefined || !delays.isSlow(self)) return undefined;
    if (this.#attempt?.term === raft.term && now < this.#attempt.until + STABLE_MS) {
      return now < this.#attempt.until ? this.#attempt.to : undefined;
    }
    const [best] = possibleLeaders(raft.configuration, present, raft.log.committed, who())
      .map((id) => ({
        id,
        delayMs: delays.delayOf(nodeOf(id)) ?? Number.POSITIVE_INFINITY,
        roundTripMs: delays.roundTripTo(nodeOf(id)) ?? ownMs,
        wasSlow: Number(delays.isSlow(nodeOf(id))),
      }))
      .filter(({ delayMs }) => ownMs > lagLimitMs(delayMs))
      // The nearest voter is preferred, so that leadership stays in the datacenter.
      .sort((a, b) => a.wasSlow - b.wasSlow || a.roundTripMs - b.roundTripMs);
    if (best === undefined) return undefined;
    const until = now + TRANSFER_ROUND_TRIPS * best.roundTripMs;
    this.#attempt = { term: raft.term, to: best.id, until };
    log.warn(
      `This node transfers Raft leadership to ${nodeOf(best.id)}, because it is much slower than the other voters. Check its network, processor and disk.`,
      { group: name, delayMs: Math.round(ownMs), diskMs: Math.round(delays.disk.ms) },
    );
    return best.id;
  }
}
