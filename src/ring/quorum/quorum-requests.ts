/**
 * Starts the host's quorum operations, in the kernel where possible and otherwise with frames that
 * the host builds.
 */

import { QUORUM } from "../../base/layouts/ring.ts";
import type { Runtime } from "../../base/runtime.ts";
import type { Settings } from "../../base/settings/settings.ts";
import type { Peers } from "../../cluster/peers/peers.ts";
import type { Member } from "../../cluster/placement/topology.ts";
import type { QuorumOptions, QuorumOutcome } from "../../cluster/ring-api.ts";
import type { Key } from "../../store/database.ts";
import type { EmbeddedStore } from "../../store/embedded-store.ts";
import { NO_SLOT } from "../../store/kernel/kernel-ring.ts";
import type { HeldBack } from "./backpressure.ts";
import { HostQuorums, type Retry } from "./host-quorums.ts";
import type { Outboxes } from "./outboxes.ts";

export interface QuorumRequestsParts {
  readonly runtime: Runtime;
  readonly store: EmbeddedStore;
  readonly settings: Settings;
  readonly peers: Peers;
  readonly heldBack: HeldBack;
  readonly outboxes: Outboxes;
  /** Schedules a flush at the end of this turn of the event loop. */
  touch(): void;
}

export class QuorumRequests {
  readonly #parts: QuorumRequestsParts;
  readonly #quorums: HostQuorums;

  constructor(parts: QuorumRequestsParts) {
    this.#parts = parts;
    this.#quorums = new HostQuorums(parts.store);
  }

  /**
   * Starts RingPort.replicate() or readAround() in the kernel. Returns undefined if the host must
   * do it.
   */
  byKernel(
    operation: "replicate" | "readAround",
    database: number,
    key: Key,
    need: number,
    { among, deadline }: QuorumOptions,
  ): Promise<QuorumOutcome> | undefined {
    // The kernel can ask only the key's own replicas.
    if (among !== undefined) return undefined;
    const { kernel } = this.#parts.store;
    const { tag, outcome } = this.#quorums.open();
    this.#parts.touch();
    const age = this.#ageOf(deadline);
    const begin = (): number =>
      kernel[operation](database, key.pointer, key.length, tag, need, age);
    let begun = begin();
    if (begun === QUORUM.outboxFull) {
      this.#parts.outboxes.flushAll();
      begun = begin();
    }
    if (begun === QUORUM.sent) return outcome;
    this.#quorums.drop(tag);
    return undefined;
  }

  /**
   * Implements RingPort.send(). `frame` may be a function that returns a frame for each member. If
   * `holds` is set, a replica with newer data counts. Frames for members that are down are stored
   * as hints.
   */
  send(
    members: readonly Member[],
    frame: Uint8Array | ((member: Member) => Uint8Array),
    need: number,
    {
      deadline,
      holds = false,
    }: Pick<QuorumOptions, "deadline"> & { readonly holds?: boolean } = {},
  ): Promise<QuorumOutcome> {
    const { store, peers, heldBack, outboxes } = this.#parts;
    const { tag, outcome } = this.#quorums.open();
    this.#parts.touch();
    const age = this.#ageOf(deadline);
    const slot = store.kernel.slotOpen(tag, need, age, holds ? 1 : 0) >>> 0;
    if (slot === NO_SLOT) {
      this.#quorums.drop(tag);
      return Promise.resolve({ ok: false, got: 0, need, stale: false, mayBeHeld: false });
    }
    const frameFor = frame instanceof Uint8Array ? () => frame : frame;
    for (const member of members) {
      if (!peers.isUp(member)) heldBack.miss(member.index, frameFor(member));
    }
    const up = members.filter((member) => peers.isUp(member));
    const isFree = ({ index }: Member): boolean => heldBack.takesAll(index);
    // Links that are over their limit are used only if the quorum needs them.
    const needsAll = up.filter(isFree).length < need;
    for (const member of up) {
      if (needsAll || isFree(member)) outboxes.post(member.index, frameFor(member), slot);
      else heldBack.miss(member.index, frameFor(member));
    }
    store.kernel.slotSeal(slot);
    const { invariant } = this.#parts.runtime;
    if (invariant !== undefined) {
      invariant(new Set(members).size === members.length, "a quorum counts each member once");
      void outcome.then(({ ok, got }) => {
        const counts = { ok, got, need, asked: up.length };
        invariant(got <= up.length, "only members that were asked acknowledge a request", counts);
        invariant(ok === got >= need, "a request succeeds exactly if it has its quorum", counts);
      });
    }
    return outcome;
  }

  /**
   * Resolves the operations that the kernel has decided, and returns the client commands to run
   * again.
   */
  takeEvents(): Retry[] {
    return this.#quorums.takeEvents();
  }

  /**
   * Converts a deadline to the age, in ms, at which the kernel's request timeout expires at that
   * deadline.
   */
  #ageOf(deadline: number | undefined): number {
    if (deadline === undefined) return 0;
    const { runtime, settings } = this.#parts;
    const left = deadline - runtime.monotonic();
    return Math.max(0, Math.floor(settings.get("requestTimeoutMs") - Math.max(0, left)));
  }
}
