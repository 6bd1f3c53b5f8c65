/**
 * Reports this node's state to its peers: in the hello, and in STATUS frames that are sent
 * periodically and after changes.
 */

import type { Runtime } from "../../base/runtime.ts";
import { sameBytes } from "../../base/same-bytes.ts";
import type { Settings } from "../../base/settings/settings.ts";
import type { FormatSwitch } from "../../cluster/peers/format-switch.ts";
import { type NodeState, stateFromJson, stateToJson } from "../../cluster/peers/node-state.ts";
import type { Peer, Peers } from "../../cluster/peers/peers.ts";
import type { SlowMembers } from "../../cluster/peers/slow-members.ts";
import type { RingPort } from "../../cluster/ring-api.ts";
import { floorsOf } from "../../cluster/stamps/floors.ts";
import { decodeStatus, encodeStatus } from "../../link/host-frame.ts";
import type { LinkSession } from "../../link/link.ts";
import type { EmbeddedStore } from "../../store/embedded-store.ts";
import type { CatchingUp } from "../catch-up/catch-up-driver.ts";
import { oldestOf } from "../catch-up/oldest.ts";
import type { Hints } from "../hints/hints.ts";
import type { HeldBack } from "../quorum/backpressure.ts";
import type { Outboxes } from "../quorum/outboxes.ts";

export interface StatusParts {
  readonly runtime: Pick<Runtime, "monotonic">;
  readonly ring: Pick<
    RingPort,
    "topology" | "epoch" | "runId" | "isFenced" | "refusal" | "isStarting"
  >;
  readonly store: EmbeddedStore;
  readonly peers: Peers;
  readonly slowMembers: Pick<SlowMembers, "votes" | "isBusy">;
  readonly heldBack: HeldBack;
  readonly hints: Hints;
  readonly outboxes: Outboxes;
  readonly catchingUp: Pick<CatchingUp, "startedWith" | "isForgetful" | "lacksUnstored" | "turns">;
  readonly settings: Settings;
  readonly lag: { readonly own: NodeState["lags"] };
  readonly format: Pick<FormatSwitch, "current" | "isPostponed">;
  /** Returns the value of NodeState.trouble. */
  trouble(): NodeState["trouble"];
  /** Returns the value of NodeState.mark. */
  mark(): NodeState["mark"];
  /** Returns the value of NodeState.graves. */
  graves(): Readonly<Record<string, string>>;
}

type ToldToOne = Pick<NodeState, "missed" | "kept" | "brought">;

/**
 * A stamp to report to a member, the session on which it was last reported, and the
 * Runtime.monotonic() time of that report.
 */
interface Brought {
  readonly stamp: bigint;
  told: LinkSession | undefined;
  toldAt: number;
}

export class Status {
  /** The value of NodeState.users. */
  users: number | undefined;
  readonly #parts: StatusParts;
  /** The members that have not yet been notified that frames for them were dropped. */
  readonly #dropped = new Set<number>();
  /**
   * The oldest stamp of the records from other datacenters that each local member may be missing,
   * by member index.
   */
  readonly #brought = new Map<number, Brought>();
  /** The latest frame of each session that has got one since the last call of sayPeriodically(). */
  readonly #recent = new Map<LinkSession, Uint8Array>();

  constructor(parts: StatusParts) {
    this.#parts = parts;
  }

  /** Returns the state for a hello, as an object that can be encoded as JSON. */
  forHello(): Record<string, unknown> {
    const brought = [...this.#brought.values()].map(({ stamp }) => stamp);
    return stateToJson(this.#state({ brought: oldestOf(...brought) }));
  }

  sayToAll(): void {
    for (const peer of this.#parts.peers.open) this.sayTo(peer);
  }

  /**
   * Sends the periodic frames. With `omitsRepeats`, a session gets none if it has got the same state
   * since the last call, as it does with every new mark.
   */
  sayPeriodically(omitsRepeats: boolean): void {
    for (const peer of this.#parts.peers.open) {
      const frame = this.#frameFor(peer);
      const recent = omitsRepeats && peer.session && this.#recent.get(peer.session);
      if (!recent || !sameBytes(frame, recent)) peer.session?.send(frame);
    }
    this.#recent.clear();
  }

  sayTo(peer: Peer): void {
    const frame = this.#frameFor(peer);
    if (peer.session === undefined) return;
    this.#recent.set(peer.session, frame);
    peer.session.send(frame);
  }

  #frameFor(peer: Peer): Uint8Array {
    const { heldBack, hints, outboxes } = this.#parts;
    const { index } = peer.member;
    // Send the queued writes first, so that a peer has every write that the state mentions.
    outboxes.flush(peer);
    const state = this.#state({
      missed: oldestOf(heldBack.oldestMissed(index), hints.oldestOf(index)),
      kept: hints.hintsSince(index),
      brought: this.#broughtFor(peer),
    });
    return encodeStatus(stateToJson(state));
  }

  /**
   * Returns the `brought` stamp to report to a peer. The stamp is reported once per session until
   * the peer is known to have received it.
   */
  #broughtFor({ member, session }: Peer): bigint | undefined {
    const brought = this.#brought.get(member.index);
    if (brought === undefined || session === undefined) return undefined;
    if (brought.told !== session) {
      brought.told = session;
      brought.toldAt = this.#parts.runtime.monotonic();
      return brought.stamp;
    }
    if (session.reachedAt > brought.toldAt) this.#brought.delete(member.index);
    return undefined;
  }

  /** Records that frames for a member were dropped. The next hello reports this. */
  noteDropped(link: number): void {
    this.#dropped.add(link);
  }

  /** Records that a member has received this node's hello. */
  helloHeard(link: number): void {
    this.#dropped.delete(link);
  }

  /**
   * Records that data with stamps from `oldest` on has arrived from another datacenter. The other
   * members of this datacenter may be missing that data too.
   */
  noteBrought(oldest: bigint): void {
    const { members, self } = this.#parts.ring.topology;
    for (const { index, datacenter } of members) {
      if (datacenter !== self.datacenter || index === self.index) continue;
      const stamp = oldestOf(this.#brought.get(index)?.stamp, oldest)!;
      this.#brought.set(index, { stamp, told: undefined, toldAt: 0 });
    }
  }

  /** Returns true until a member is known to have received the stamp from noteBrought(). */
  hasBroughtFor(link: number): boolean {
    return this.#brought.has(link);
  }

  /** Returns this node's state, including the given fields for a specific recipient. */
  #state({ missed, kept, brought }: Partial<ToldToOne>): NodeState {
    const { ring, store, peers, catchingUp } = this.#parts;
    const known: Record<string, string> = {};
    for (const { member, state } of peers.all) {
      if (state !== undefined) known[member.index] = state.epoch;
    }
    return {
      epoch: ring.epoch,
      runId: ring.runId,
      fenced: ring.isFenced,
      forgetful: catchingUp.isForgetful,
      lacksUnstored: catchingUp.lacksUnstored || undefined,
      coordinating: ring.refusal === undefined && !ring.isStarting,
      stamp: store.newestStamp,
      startedWith: catchingUp.startedWith,
      known,
      dropped: [...this.#dropped],
      missed,
      kept,
      brought,
      turn: catchingUp.turns.turn,
      hasBacklog: catchingUp.turns.hasBacklog || undefined,
      floors: floorsOf(store),
      graves: this.#parts.graves(),
      repairSettleMs: this.#parts.settings.get("repairSettleMs"),
      trouble: this.#parts.trouble(),
      format: this.#parts.format.current,
      postponesFormat: this.#parts.format.isPostponed,
      lacksLua: store.scripts === undefined,
      comparesEntries: true,
      holdsRemovals: true,
      bindsDatabases: true,
      users: this.users,
      mark: this.#parts.mark(),
      slow: this.#parts.slowMembers.votes,
      isBusy: this.#parts.slowMembers.isBusy || undefined,
      lags: ring.topology.datacenters.length > 1 ? this.#parts.lag.own : undefined,
    };
  }
}

/** Parses a STATUS frame. Returns undefined if it is invalid. */
export function readStatus(frame: Uint8Array): NodeState | undefined {
  try {
    return stateFromJson(decodeStatus(frame));
  } catch {
    return undefined;
  }
}
