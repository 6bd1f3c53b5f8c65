/**
 * Decides when a starting member may destroy expired data. A machine can boot with a wrong clock, and
 * repair cannot undo an early expiry, because the tombstone has the stamp of the live key.
 *
 * | The member | Keys that have expired by its clock |
 * |---|---|
 * | takes part in no requests yet | stay live |
 * | serves clients, but reaches no other rack | are hidden, and stay in memory |
 * | takes part in requests, and another rack agrees with its clock | are destroyed from then on |
 */
import type { Runtime } from "../../base/runtime.ts";
import type { Settings } from "../../base/settings/settings.ts";
import type { LinkSession } from "../../link/link.ts";
import type { EmbeddedStore } from "../../store/embedded-store.ts";
import type { Member, Topology } from "../placement/topology.ts";
import { type GuardedClock, MAX_CLOCK_STEP_MS, MAX_PRECISE_RTT_MS } from "./guarded-clock.ts";
import type { Peer, Peers } from "./peers.ts";

export interface BootClockParts {
  readonly clock: GuardedClock;
  readonly ring: { readonly topology: Topology };
  readonly runtime: Pick<Runtime, "monotonic">;
  readonly settings: Settings;
  /** The loaded store. Its expiry is off if the clock needs a confirmation. */
  readonly store: EmbeddedStore;
  readonly peers: Peers;
}

/** Returns true if any member could confirm this node's clock. A sole replica has no such member. */
export function hasWitnesses({ members, self }: Topology): boolean {
  return members.some((member) => isWitness(member, self));
}

export class BootClock {
  /** The start of this node by the confirmed clock, in ms since the epoch, or 0 if that is unknown. */
  startedAt = 0;
  readonly #parts: BootClockParts;
  /** The Runtime.monotonic() time of the start. */
  readonly #createdAt: number;
  readonly #loadedStamp: bigint;
  #isConfirmed: boolean;
  /** The latest time by which keys have been hidden, in ms since the epoch. */
  #hiddenUpTo = 0;

  constructor(parts: BootClockParts) {
    this.#parts = parts;
    this.#createdAt = parts.runtime.monotonic();
    this.#loadedStamp = parts.store.newestStamp;
    this.#isConfirmed = !parts.store.isExpiryOff;
  }

  get isConfirmed(): boolean {
    return this.#isConfirmed;
  }

  /** The fields for this node's hello. */
  get facts(): { readonly clockCorrectionMs?: number } {
    const { correctionMs } = this.#parts.clock;
    return correctionMs === 0 ? {} : { clockCorrectionMs: correctionMs };
  }

  /** True while a hello suggests that this node is ahead, and no ping has measured by how much. */
  get isComparing(): boolean {
    return this.#witnesses.some(({ session }) => awaitsPing(session!));
  }

  /**
   * The earliest time that a connected witness uses, minus this node's wall clock, in ms. Infinity if
   * none has been measured, and after the confirmation.
   */
  get earliestOffsetMs(): number {
    const offsets = this.#witnesses.flatMap(({ session }) => {
      if (session?.rttMs === undefined || session.rttMs > MAX_PRECISE_RTT_MS) return [];
      const { clockCorrectionMs } = session.peer.state;
      return session.clockOffsetMs + (Number(clockCorrectionMs) || 0);
    });
    return Math.min(...offsets);
  }

  /** Call when a session has opened, before its first frame is read. */
  opened(session: LinkSession): void {
    if (this.#isConfirmed || !this.#agrees(session)) return;
    // If the wall clock has been set since the start, nothing speaks for the time before.
    const { clock, store } = this.#parts;
    if (clock.isInDoubt) {
      clock.believe();
      store.setNow(clock.now());
    }
    if (awaitsPing(session)) session.measure();
  }

  /** Updates the store's rule for expiry. `isServing` is true if this node may serve its clients. */
  consider(isServing: boolean): void {
    if (this.#isConfirmed) return;
    const { clock, runtime, store } = this.#parts;
    if (this.#mayTrust(isServing)) {
      this.#isConfirmed = true;
      this.startedAt = clock.now() - (runtime.monotonic() - this.#createdAt);
      // The store may still have the time from before a correction.
      if (store.now > clock.now()) store.setNow(clock.now());
      store.kernel.retainExpired(0n);
      store.suspendExpiry(false);
      // Search indexes have dropped the keys that were hidden by mistake.
      if (this.#hiddenUpTo > clock.now()) store.search?.indexes.rebuild();
    } else if (isServing) {
      this.#hiddenUpTo = Math.max(this.#hiddenUpTo, clock.now());
      // Later writes get their expiry from this clock, so their memory can be freed.
      store.kernel.retainExpired(this.#loadedStamp + 1n);
      store.suspendExpiry(false);
    }
  }

  #mayTrust(isServing: boolean): boolean {
    const { clock, peers, ring } = this.#parts;
    // Links to Dynomite nodes do not compare clocks.
    if (!hasWitnesses(ring.topology) || (isServing && peers.someAreOfC)) return true;
    if (clock.isInDoubt || this.isComparing) return false;
    // A member that serves has met a majority of its datacenter. Two wrong clocks in five have not.
    return this.#witnesses.some(({ state }) => isServing || state?.coordinating === true);
  }

  /** The connected members that can confirm the clock. Empty after the confirmation. */
  get #witnesses(): readonly Peer[] {
    if (this.#isConfirmed) return [];
    const { peers, ring } = this.#parts;
    return peers.open.filter(
      ({ member, session }) => isWitness(member, ring.topology.self) && this.#agrees(session!),
    );
  }

  #agrees({ clockOffsetMs }: LinkSession): boolean {
    return Math.abs(clockOffsetMs) <= this.#parts.settings.get("maxStampAheadMs");
  }
}

/** Members of one rack may share a machine and its clock, as they do with --members. */
function isWitness(member: Member, self: Member): boolean {
  return member.rack !== self.rack || member.datacenter !== self.datacenter;
}

/** A hello may have been delayed, so only a ping can show that the peer's clock is behind. */
function awaitsPing({ rttMs, clockOffsetMs }: LinkSession): boolean {
  return rttMs === undefined && clockOffsetMs < -MAX_CLOCK_STEP_MS;
}
