/**
 * What this node says of itself: to all in the hello, and to each peer in STATUS frames, once in a
 * while and when it changes.
 */

import type { Runtime } from "../../base/runtime.ts";
import type { Settings } from "../../base/settings/settings.ts";
import { decodeStatus, encodeStatus } from "../../link/host-frame.ts";
import type { LinkSession } from "../../link/link.ts";
import type { EmbeddedStore } from "../../store/embedded-store.ts";
import type { CatchingUp } from "../catch-up/catch-up-driver.ts";
import { oldestOf } from "../catch-up/oldest.ts";
import type { Hints } from "../hints/hints.ts";
import type { FormatSwitch } from "../peers/format-switch.ts";
import { type NodeState, stateFromJson, stateToJson } from "../peers/node-state.ts";
import type { Peer, Peers } from "../peers/peers.ts";
import type { HeldBack } from "../quorum/backpressure.ts";
import type { Outboxes } from "../quorum/outboxes.ts";
import type { RingPort } from "../ring-api.ts";
import { floorsOf } from "../stamps/floors.ts";

export interface StatusParts {
  readonly runtime: Pick<Runtime, "monotonic">;
  readonly ring: Pick<RingPort, "topology" | "epoch" | "runId" | "isFenced" | "refusal">;
  readonly store: EmbeddedStore;
  readonly peers: Peers;
  readonly heldBack: HeldBack;
  readonly hints: Hints;
  readonly outboxes: Outboxes;
  readonly catchingUp: Pick<CatchingUp, "startedWith" | "isForgetful">;
  readonly settings: Settings;
  readonly format: Pick<FormatSwitch, "current" | "isPostponed">;
  /** As NodeState.trouble. */
  trouble(): NodeState["trouble"];
  /** As NodeState.graves. */
  graves(): Readonly<Record<string, string>>;
}

type ToldToOne = Pick<NodeState, "missed" | "kept" | "brought">;

/**
 * Something that a member is to be told, the session in which it was, and when, in ms of
 * Runtime.monotonic().
 */
interface Brought {
  readonly stamp: bigint;
  told: LinkSession | undefined;
  toldAt: number;
}

export class Status {
  readonly #parts: StatusParts;
  /** Members whose frames had to be dropped since they were told so. */
  readonly #dropped = new Set<number>();
  /**
   * The oldest stamp of what came from another datacenter, by the members of this one that may not
   * have heard of it.
   */
  readonly #brought = new Map<number, Brought>();

  constructor(parts: StatusParts) {
    this.#parts = parts;
  }

  /** What a hello says, as JSON can carry it. */
  forHello(): Record<string, unknown> {
    const brought = [...this.#brought.values()].map(({ stamp }) => stamp);
    return stateToJson(this.#state({ brought: oldestOf(...brought) }));
  }

  sayToAll(): void {
    for (const peer of this.#parts.peers.open) this.sayTo(peer);
  }

  sayTo(peer: Peer): void {
    const { heldBack, hints, outboxes } = this.#parts;
    const { index } = peer.member;
    // Behind everything that was minted before: what a peer has heard, it has got.
    outboxes.flush(peer);
    const state = this.#state({
      missed: oldestOf(heldBack.oldestMissed(index), hints.oldestOf(index)),
      kept: hints.hintsSince(index),
      brought: this.#broughtFor(peer),
    });
    peer.session?.send(encodeStatus(stateToJson(state)));
  }

  /**
   * What a peer is to be told now of what was brought: once in a session, and in the next one if
   * the link may have lost it.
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

  /** What was sent to a member had to be dropped: it is told in the next hello. */
  noteDropped(link: number): void {
    this.#dropped.add(link);
  }

  /** A member has heard this node's hello. */
  helloHeard(link: number): void {
    this.#dropped.delete(link);
  }

  /**
   * Records with at least this stamp came from another datacenter: the other members of this one
   * may lack them too.
   */
  noteBrought(oldest: bigint): void {
    const { members, self } = this.#parts.ring.topology;
    for (const { index, datacenter } of members) {
      if (datacenter !== self.datacenter || index === self.index) continue;
      const stamp = oldestOf(this.#brought.get(index)?.stamp, oldest)!;
      this.#brought.set(index, { stamp, told: undefined, toldAt: 0 });
    }
  }

  /** With what is for the one alone that it is told. */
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
      coordinating: ring.refusal === undefined,
      stamp: store.newestStamp,
      startedWith: catchingUp.startedWith,
      known,
      dropped: [...this.#dropped],
      missed,
      kept,
      brought,
      floors: floorsOf(store),
      graves: this.#parts.graves(),
      repairSettleMs: this.#parts.settings.get("repairSettleMs"),
      trouble: this.#parts.trouble(),
      format: this.#parts.format.current,
      postponesFormat: this.#parts.format.isPostponed,
    };
  }
}

/** What a STATUS frame says; undefined when it is none. */
export function readStatus(frame: Uint8Array): NodeState | undefined {
  try {
    return stateFromJson(decodeStatus(frame));
  } catch {
    return undefined;
  }
}
