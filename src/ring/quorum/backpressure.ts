/**
 * Applies backpressure to links. A link accepts no more requests while too many are unanswered, too
 * much data is queued, or new data would arrive too late. The link stays open. Writes that are not
 * sent are stored as hints. If there is no space for hints, the peer is told the range of stamps
 * that it has missed, and copies those records. The peer need not be fenced, because it never
 * acknowledged them.
 */

import { FRAME_AT } from "../../base/layouts/frames.ts";
import type { Logger } from "../../base/logger.ts";
import type { Runtime } from "../../base/runtime.ts";
import type { Settings } from "../../base/settings/settings.ts";
import { type StampRange, spanOf } from "../../cluster/stamps/stamp-range.ts";
import { FRAME } from "../../link/frame.ts";
import type { LinkSession } from "../../link/link.ts";
import type { EmbeddedStore } from "../../store/embedded-store.ts";
import { LINK, LINK_FLAG } from "../../store/kernel/kernel-ring.ts";

export interface HeldBackParts {
  readonly runtime: Runtime;
  readonly store: EmbeddedStore;
  readonly settings: Settings;
  readonly log: Logger;
  /** Returns the name of a link's member, for log messages. */
  nameOf(link: number): string;
  /** Returns a stamp that is older than everything sent within the last `ageMs` ms. */
  stampBefore(ageMs: number): bigint;
  /**
   * Stores an unsent frame as a hint. Returns false if the member must be notified to copy the
   * records instead.
   */
  keep(link: number, frame: Uint8Array): boolean;
  /**
   * Notifies a peer that it may have missed records with these stamps. Resolves when the peer has
   * confirmed.
   */
  tell(session: LinkSession, range: StampRange): Promise<unknown>;
}

/** The state of one link. */
interface Load {
  /** The Runtime.monotonic() time at which the session opened. */
  openedAt: number;
  /** True if new data would arrive too late to be useful. */
  isBehind: boolean;
  /** True if the link accepts every request. */
  takesAll: boolean;
  /** The Runtime.monotonic() time at which the send queue was last seen empty. */
  emptyAt: number;
  /**
   * The stamps of unsent writes. A range moves from `missed` to `ripening`, and then to `telling`
   * while the peer is being notified.
   */
  missed: StampRange | undefined;
  /**
   * The peer is notified once everything sent to the other members before `at`, a
   * Runtime.monotonic() time, is known to have arrived.
   */
  ripening: { readonly range: StampRange; readonly at: number } | undefined;
  telling: StampRange | undefined;
}

export class HeldBack {
  readonly #parts: HeldBackParts;
  readonly #loads = new Map<number, Load>();

  constructor(parts: HeldBackParts) {
    this.#parts = parts;
  }

  /** Resets the state after a session and its kernel link have opened. */
  opened(link: number): void {
    const openedAt = this.#parts.runtime.monotonic();
    Object.assign(this.#loadOf(link), {
      openedAt,
      isBehind: false,
      takesAll: true,
      emptyAt: openedAt,
    });
  }

  /**
   * Handles a closed session whose kernel link still exists. Unanswered writes may not have
   * arrived. The peer copies from the other members as soon as it reconnects, but they may receive
   * those writes only later, so the peer is notified as well.
   */
  closed({ link, reachedAt }: LinkSession): void {
    const { runtime, store, stampBefore } = this.#parts;
    this.#takeMissed(link);
    const pending = store.memory.words[(store.kernel.linkAddress(link) >>> 2) + LINK.pending]!;
    if (pending === 0) return;
    const sentFor = runtime.monotonic() - Math.max(reachedAt, this.#loadOf(link).openedAt);
    this.lacks(link, stampBefore(sentFor));
  }

  /** Returns true if data sent to a peer would arrive too late to be useful. */
  isBehind(link: number): boolean {
    return this.#loadOf(link).isBehind;
  }

  /**
   * Returns true if a link accepts every request. Otherwise it may still accept those that a quorum
   * needs.
   */
  takesAll(link: number): boolean {
    return this.#loadOf(link).takesAll;
  }

  /**
   * Records that a frame of the host was not sent to a member, as a hint or as a missed stamp.
   * Floors need neither, because STATUS frames carry them.
   */
  miss(link: number, frame: Uint8Array): void {
    if (frame[FRAME_AT.type] === FRAME.read || frame[FRAME_AT.type] === FRAME.floor) return;
    if (this.#parts.keep(link, frame)) return;
    this.lacks(link, stampOf(frame));
  }

  /**
   * Records that a member must copy the records with stamps from `since` up to the newest stamp.
   */
  lacks(link: number, since: bigint): void {
    const load = this.#loadOf(link);
    load.missed = spanOf(load.missed, { since, until: this.#parts.store.newestStamp });
  }

  /** Returns the oldest stamp that a peer has missed and has not yet confirmed knowing about. */
  oldestMissed(link: number): bigint | undefined {
    const { missed, ripening, telling } = this.#loadOf(link);
    return spanOf(missed, ripening?.range, telling)?.since;
  }

  /** Must be called before anything is sent over a link. */
  sending(session: LinkSession): void {
    if (session.bufferedBytes !== 0) return;
    this.#loadOf(session.link).emptyAt = this.#parts.runtime.monotonic();
  }

  /** Decides after a flush whether a link accepts more requests. Returns its LINK_FLAG bits. */
  settle(session: LinkSession): number {
    const { runtime, store, settings } = this.#parts;
    const { link } = session;
    const load = this.#loadOf(link);
    // After a limit is exceeded, the queue must fall to half of it, so that the state does not
    // flap.
    const queued = session.queuedBytes / settings.get("maxLinkQueueBytes");
    const isFull = queued > (load.takesAll ? 1 : 0.5) * FULL_QUEUE;
    const share = load.isBehind ? 0.5 : 1;
    const lateMs = share * settings.get("requestTimeoutMs");
    // If responses are late although the queue was recently empty, the delay is in the other
    // direction.
    // A member that runs a long command is late too, but the requests wait for it.
    const now = runtime.monotonic();
    const isLate =
      session.lagMs > lateMs && now - Math.max(load.emptyAt, session.workedAt) > lateMs;
    this.#setBehind(link, load, isLate || queued > share * LATE_QUEUE);
    const found = (isFull ? LINK_FLAG.full : 0) | (load.isBehind ? LINK_FLAG.behind : 0);
    const flags = store.kernel.linkSettle(link, found);
    load.takesAll = (flags & (LINK_FLAG.full | LINK_FLAG.behind)) === 0;
    this.#takeMissed(link);
    return flags;
  }

  /**
   * Notifies peers of the writes that they have missed, where that is due. `open` lists all
   * sessions.
   */
  tell(open: readonly LinkSession[]): void {
    for (const link of this.#loads.keys()) this.#takeMissed(link);
    const now = this.#parts.runtime.monotonic();
    const reachedAt = Math.min(...open.map((session) => session.reachedAt));
    for (const session of open) this.#tell(session, now, reachedAt);
  }

  #tell(session: LinkSession, now: number, reachedAt: number): void {
    const load = this.#loadOf(session.link);
    if (load.ripening === undefined && load.missed !== undefined) {
      load.ripening = { range: load.missed, at: now };
      load.missed = undefined;
    }
    // The other members must have received the writes first, or the peer would copy too early.
    const isRipe = load.ripening !== undefined && reachedAt > load.ripening.at;
    if (!isRipe || !load.takesAll || load.telling !== undefined) return;
    const { range } = load.ripening!;
    load.ripening = undefined;
    load.telling = range;
    this.#parts.tell(session, range).then(
      () => {
        load.telling = undefined;
      },
      () => {
        load.telling = undefined;
        load.missed = spanOf(load.missed, range);
      },
    );
  }

  #setBehind(link: number, load: Load, isBehind: boolean): void {
    if (isBehind === load.isBehind) return;
    load.isBehind = isBehind;
    const { log } = this.#parts;
    const node = this.#parts.nameOf(link);
    if (isBehind)
      log.warn("Stopped sending requests to a member because they would arrive too late.", {
        node,
      });
    else log.info("Resumed sending requests to a member.", { node });
  }

  /** Takes over the oldest stamp that the kernel has not sent. */
  #takeMissed(link: number): void {
    const { kernel, memory } = this.#parts.store;
    const at = (kernel.linkAddress(link) >>> 2) + LINK.missed;
    const low = memory.words[at]!;
    const high = memory.words[at + 1]!;
    if (low === 0 && high === 0) return;
    memory.words.fill(0, at, at + 2);
    this.lacks(link, (BigInt(high) << 32n) | BigInt(low));
  }

  #loadOf(link: number): Load {
    let load = this.#loads.get(link);
    if (load === undefined) {
      load = {
        openedAt: 0,
        isBehind: false,
        takesAll: true,
        emptyAt: 0,
        missed: undefined,
        ripening: undefined,
        telling: undefined,
      };
      this.#loads.set(link, load);
    }
    return load;
  }
}

/**
 * The fractions of maxLinkQueueBytes at which a link is full and at which it is behind. The rest of
 * the queue is reserved for answers and host requests.
 */
const FULL_QUEUE = 0.5;
const LATE_QUEUE = 0.75;

/** Returns the stamp of a WRITE or BATCH frame. */
function stampOf(frame: Uint8Array): bigint {
  return new DataView(frame.buffer, frame.byteOffset, frame.length).getBigUint64(
    FRAME_AT.stamp,
    true,
  );
}
