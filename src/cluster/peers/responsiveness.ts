/**
 * Decides whether a member can be sent writes, well before its link times out. A write that reaches
 * a stopped executor has an unknown outcome, whereas a write that was held back can go to the next
 * executor. A member is therefore in one of three states:
 *
 * - responsive: data has arrived recently, and writes are sent at once.
 * - quiet: a write or a ping is overdue. Further writes are held back until any data arrives.
 * - silent: nothing has arrived for `limitMs`. The writes in flight are abandoned, and the next
 *   replica becomes the executor. If there is no other replica, writes wait until their deadline.
 *
 * A member that answers, but late, is the subject of slow-members.ts.
 */
import type { PauseDetector } from "../../base/pause-detector.ts";
import type { Runtime } from "../../base/runtime.ts";
import type { Settings } from "../../base/settings/settings.ts";
import { beatOf } from "../../link/beat.ts";
import type { Member } from "../placement/member.ts";
import type { MemberResponsiveness } from "../ring-api.ts";
import type { Peers } from "./peers.ts";

/** A member is silent after this fraction of the link timeout. */
const SHARE_OF_LINK_TIMEOUT = 0.6;
/** An idle link carries nothing between two pings, so the limit is at least this many intervals. */
const MIN_PING_INTERVALS = 1.5;
/** A member is quiet if nothing has arrived this long after a write, plus two round trips. In ms. */
const OVERDUE_MS = 20;
/** A member that has sent nothing for this long is pinged before it is sent a write. In ms. */
const IDLE_MS = 250;
/** A member that leaves a write or its ping unanswered for this many ms delays clients. */
const DELAYING_MS = 600;
/** One tick counts as at most this much silence, because this process may have been paused. In ms. */
export const MAX_TICK_MS = 200;

interface MemberState {
  silentMs: number;
  /** True if data has arrived since the last tick. */
  wasHeard: boolean;
  /** The Runtime.monotonic() time of the first write since data last arrived. */
  askedAt: number | undefined;
  isPinged: boolean;
  /** True if data has arrived late after a write, since the last takeWasLate(). */
  wasLate: boolean;
  /** The callbacks of the writes that are held back, and of the writes in flight. */
  readonly held: Set<() => void>;
  readonly inFlight: Set<() => void>;
}

export interface ResponsivenessParts {
  readonly runtime: Pick<Runtime, "after" | "monotonic">;
  readonly pauses: PauseDetector;
  readonly settings: Settings;
  readonly peers: Peers;
}

export class Responsiveness implements MemberResponsiveness {
  readonly limitMs: number;
  readonly #parts: ResponsivenessParts;
  /** The members that have an open session, by link number. */
  readonly #states = new Map<number, MemberState>();

  constructor(parts: ResponsivenessParts) {
    const { settings, peers } = parts;
    const linkTimeoutMs = settings.get("linkTimeoutMs");
    const beat = beatOf({ linkTimeoutMs, pingIntervalMs: settings.get("pingIntervalMs") });
    this.limitMs = Math.max(
      linkTimeoutMs * SHARE_OF_LINK_TIMEOUT,
      beat.ms * beat.perPing * MIN_PING_INTERVALS + MAX_TICK_MS,
    );
    this.#parts = parts;
    peers.onChange(({ kind, member }) => {
      if (kind === "up") this.#states.set(member.index, newState());
      if (kind !== "down") return;
      const state = this.#states.get(member.index);
      this.#states.delete(member.index);
      if (state !== undefined) callAll(state.held);
    });
  }

  isSilent({ index }: Member): boolean {
    return (this.#states.get(index)?.silentMs ?? 0) >= this.limitMs;
  }

  hasDelayed({ index }: Member): boolean {
    const state = this.#states.get(index);
    if (state === undefined) return false;
    const isAsked = state.askedAt !== undefined || state.isPinged;
    return state.silentMs >= (isAsked ? DELAYING_MS : this.limitMs);
  }

  wasBusySince({ index }: Member, time: number): boolean {
    const session = this.#parts.peers.of(index)?.session;
    return session !== undefined && session.keptAliveAt > time;
  }

  hold(member: Member, deadline: number): Promise<void> | undefined {
    const { runtime, peers } = this.#parts;
    const state = this.#states.get(member.index);
    const { session, heardAt = 0 } = peers.of(member.index) ?? {};
    if (state === undefined || session === undefined) return undefined;
    const now = runtime.monotonic();
    const roundTripsMs = 2 * (session.rttMs ?? 0);
    const isOverdue = now - (state.askedAt ?? now) > OVERDUE_MS + roundTripsMs;
    if (!isOverdue && !this.isSilent(member) && now - heardAt <= IDLE_MS) return undefined;
    return new Promise((resolve) => {
      const release = (): void => {
        timer.cancel();
        state.held.delete(release);
        resolve();
      };
      const timer = runtime.after(Math.max(0, Math.ceil(deadline - now)), release);
      state.held.add(release);
      if (state.isPinged) return;
      state.isPinged = true;
      session.ping();
    });
  }

  watch({ index }: Member, abandon: () => void): () => void {
    const state = this.#states.get(index);
    if (state === undefined) return () => {};
    state.askedAt ??= this.#parts.runtime.monotonic();
    state.inFlight.add(abandon);
    return () => state.inFlight.delete(abandon);
  }

  /** Returns true if a write has waited unusually long for a member since the last call. */
  takeWasLate({ index }: Member): boolean {
    const state = this.#states.get(index);
    if (state === undefined) return false;
    const { wasLate } = state;
    state.wasLate = false;
    return wasLate || this.#isLate(state);
  }

  #isLate({ askedAt }: MemberState): boolean {
    return askedAt !== undefined && this.#parts.runtime.monotonic() - askedAt > OVERDUE_MS;
  }

  /** Records that data has arrived on a link. */
  heard(link: number): void {
    const state = this.#states.get(link);
    if (state === undefined) return;
    state.silentMs = 0;
    state.wasHeard = true;
    state.wasLate ||= this.#isLate(state);
    state.askedAt = undefined;
    state.isPinged = false;
    if (state.held.size > 0) callAll(state.held);
  }

  /** Measures the silence of all members. Must be called on each tick of the node. */
  tick(): void {
    const { pauses, peers } = this.#parts;
    const passedMs = pauses.runningMs(MAX_TICK_MS);
    for (const [link, state] of this.#states) {
      if (!state.wasHeard && !peers.of(link)?.session?.isPeerBusy) state.silentMs += passedMs;
      state.wasHeard = false;
      if (state.silentMs < this.limitMs) continue;
      callAll(state.inFlight);
      callAll(state.held);
    }
  }
}

const newState = (): MemberState => ({
  silentMs: 0,
  wasHeard: true,
  askedAt: undefined,
  isPinged: false,
  wasLate: false,
  held: new Set(),
  inFlight: new Set(),
});

function callAll(callbacks: Set<() => void>): void {
  for (const callback of callbacks) callback();
  callbacks.clear();
}
