/**
 * Decides whether the Pub/Sub frames for a member take the direct link, or go through a third member.
 * A third member is used while the link is down or slow, and probes through that member return in
 * time. No probe is sent while the link is sound.
 */
import type { LinkSession } from "../../link/link.ts";

/** A link or a route is too slow if a round trip takes this long, in ms. */
export const SLOW_MS = 1000;
/** The interval between probes, and between the signs of life on a route in use. In ms. */
export const PROBE_MS = 400;
/** A route is given up after this long without an acknowledgement, in ms. */
export const ROUTE_TIMEOUT_MS = 2000;
/** The link is used again after it has been sound for this long. Each relapse doubles it. In ms. */
const MIN_SOUND_MS = 2000;
const MAX_SOUND_MS = 64_000;

export class Route {
  /** The index of the member that relays the frames. Undefined if they take the link. */
  via: number | undefined;
  /** Since when the link has been sound. Undefined while it is not. */
  #soundSince: number | undefined;
  /** When the last echo arrived that has not been confirmed by a second one. */
  #echoedAt: number | undefined;
  #acknowledgedAt = 0;
  #probedAt = Number.NEGATIVE_INFINITY;
  #returnedAt = Number.NEGATIVE_INFINITY;
  #soundMs = MIN_SOUND_MS;

  /** Updates `via` from the state of the link. Returns true if a probe or a sign of life is due. */
  tick(session: LinkSession | undefined, now: number): boolean {
    if (isSound(session)) {
      this.#soundSince ??= now;
      this.#echoedAt = undefined;
      if (this.via === undefined) return false;
      if (session!.reachedAt > this.#soundSince + this.#soundMs) {
        this.#returnedAt = now;
        this.via = undefined;
        return false;
      }
    } else {
      this.#soundSince = undefined;
      // The delay may be that of a pause which has ended.
      session?.measure();
    }
    if (now - this.#acknowledgedAt > ROUTE_TIMEOUT_MS) this.via = undefined;
    if (now - this.#probedAt < PROBE_MS) return false;
    this.#probedAt = now;
    return true;
  }

  /**
   * Records the echo of a probe. Two rounds of probes must succeed, because a member that starts or
   * ends a pause may answer through a third member just before it answers on the link.
   */
  echoed(via: number, sentAt: number, session: LinkSession | undefined, now: number): void {
    if (this.via !== undefined || now - sentAt >= SLOW_MS || isSound(session)) return;
    if (this.#echoedAt === undefined || now - this.#echoedAt > ROUTE_TIMEOUT_MS) {
      this.#echoedAt = now;
    } else if (sentAt > this.#echoedAt) {
      const isRelapse = now - this.#returnedAt < MAX_SOUND_MS;
      this.#soundMs = isRelapse ? Math.min(2 * this.#soundMs, MAX_SOUND_MS) : MIN_SOUND_MS;
      this.#echoedAt = undefined;
      this.#acknowledgedAt = now;
      this.via = via;
    }
  }

  acknowledged(now: number): void {
    this.#acknowledgedAt = now;
  }
}

/** A member that has announced a long command has no delay, and is not slow. */
export const isSound = (session: LinkSession | undefined): boolean =>
  session !== undefined && (session.delayMs ?? 0) < SLOW_MS;
