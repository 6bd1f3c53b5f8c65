/**
 * Compares this node's wall clock with the clocks of the other members. The result decides whether
 * the clock is trusted after a jump, whether it needs a correction, and whether this node may
 * generate stamps.
 */
import type { Logger } from "../../base/logger.ts";
import type { Settings } from "../../base/settings/settings.ts";
import type { LinkSession } from "../../link/link.ts";
import type { BootClock } from "./boot-clock.ts";
import {
  type GuardedClock,
  MAX_CLOCK_STEP_MS,
  MAX_PRECISE_RTT_MS,
  MIN_CORRECTION_STEP_MS,
} from "./guarded-clock.ts";
import type { Peer, Peers } from "./peers.ts";

/**
 * Returns true if a peer's clock certainly differs from this node's by more than `mostMs`. The
 * measured offset can be wrong by half of the round-trip time.
 */
export function hasDistantClock({ clockOffsetMs, rttMs }: LinkSession, mostMs: number): boolean {
  return rttMs !== undefined && Math.abs(clockOffsetMs) - rttMs / 2 > mostMs;
}

export interface ClockWatchParts {
  readonly clock: GuardedClock;
  readonly settings: Settings;
  readonly log: Logger;
  readonly peers: Peers;
  readonly boot?: Pick<BootClock, "earliestOffsetMs">;
}

export class ClockWatch {
  readonly #parts: ClockWatchParts;
  /** The last session that has measured each member's clock. It may have closed. */
  readonly #measured = new WeakMap<Peer, LinkSession>();
  #reason: string | undefined;

  constructor(parts: ClockWatchParts) {
    this.#parts = parts;
  }

  /** The reason why this node's clock prevents it from coordinating. Undefined if it does not. */
  get reason(): string | undefined {
    return this.#reason;
  }

  /** Compares the clocks. Returns true if `reason` has changed. */
  consider(): boolean {
    const { clock, settings, log, peers } = this.#parts;
    const mostMs = settings.get("maxStampAheadMs");
    const sessions = this.#witnesses(mostMs);
    const near = sessions.filter(({ clockOffsetMs }) => Math.abs(clockOffsetMs) <= mostMs).length;
    const far = sessions.filter((session) => hasDistantClock(session, mostMs)).length;
    // This node counts too. A tie neither confirms a jump nor stops a clock that has not jumped.
    const half = (sessions.length + 1) / 2;
    const isConfirmed = near > 0 && near + 1 > half;
    if (clock.isInDoubt && (isConfirmed || peers.all.length === 0)) {
      log.warn("The clock of this node has jumped, and other members confirm the new time.");
      clock.believe();
    }
    if (!clock.isInDoubt) this.#correct(mostMs);
    return this.#refuse(this.#reasonNow(far > half, mostMs));
  }

  /**
   * Returns the sessions whose clocks count. If a connected member disagrees, members that are down
   * count with their last known clocks, so that a restart does not decide a tie.
   */
  #witnesses(mostMs: number): readonly LinkSession[] {
    const { peers } = this.#parts;
    const connected: LinkSession[] = [];
    for (const peer of peers.open) {
      if (peer.session?.rttMs === undefined) continue;
      connected.push(peer.session);
      this.#measured.set(peer, peer.session);
    }
    if (!connected.some((session) => hasDistantClock(session, mostMs))) return connected;
    return peers.all.flatMap((peer) => this.#measured.get(peer) ?? []);
  }

  /**
   * Follows the median clock of all members if this node's clock is far from it. Expiry times are
   * absolute, so a member that is ahead would otherwise expire the keys of the others early.
   */
  #correct(mostMs: number): void {
    const { boot, clock, log, peers } = this.#parts;
    const before = clock.correctionMs;
    // A member whose clock is unknown is in favour of no change. At the start, it is in favour of the
    // earliest clock, which destroys no key that another member considers live.
    const unknownMs = Math.min(before, boot?.earliestOffsetMs ?? before);
    const offsets = peers.all.map(({ session }) =>
      session?.rttMs !== undefined && session.rttMs <= MAX_PRECISE_RTT_MS
        ? session.clockOffsetMs
        : unknownMs,
    );
    const median = medianNearZero([0, ...offsets]);
    const leastMs = before === 0 ? MAX_CLOCK_STEP_MS : MAX_CLOCK_STEP_MS / 2;
    const wanted = Math.abs(median) > leastMs ? median : 0;
    if (Math.abs(wanted) > mostMs || Math.abs(wanted - before) < MIN_CORRECTION_STEP_MS) return;
    clock.correctBy(wanted);
    if (before !== 0 || clock.correctionMs === 0) return;
    log.warn(
      "The clock of this node differs from that of most members, so the node uses their time. Check the time synchronization of this machine.",
      { aheadMs: -clock.correctionMs },
    );
  }

  #reasonNow(isFar: boolean, mostMs: number): string | undefined {
    if (isFar) {
      return `the clock of this node is more than ${mostMs} ms away from that of most others; correct it`;
    }
    if (!this.#parts.clock.isInDoubt) return undefined;
    return "the clock of this node has jumped, and no other node has confirmed the new time";
  }

  #refuse(reason: string | undefined): boolean {
    if (reason === this.#reason) return false;
    this.#reason = reason;
    if (reason !== undefined) {
      this.#parts.log.error("This node coordinates no requests, because its clock is wrong.", {
        reason,
      });
    }
    return true;
  }
}

/** Returns the median. Of an even number of values, it is the middle value that is nearer to 0. */
function medianNearZero(values: number[]): number {
  values.sort((a, b) => a - b);
  const [low, high] = [values[(values.length - 1) >> 1]!, values[values.length >> 1]!];
  return Math.abs(low) < Math.abs(high) ? low : high;
}
