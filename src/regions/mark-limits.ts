/**
 * Detects storage that has returned to an earlier time. A region stores an upper limit before it
 * sends or confirms a mark, so no other region can know a higher mark unless the limit was undone.
 */
import { REGION_NAMES, type RegionName } from "./places.ts";

/** The replication progress between two regions. It is sent with each call and each reply. */
export interface PeerMarks {
  /** The mark up to which the sender has the receiver's writes, or -1n if it lacks data. */
  readonly received: bigint;
  /** The highest mark of the sender that the receiver has confirmed. */
  readonly confirmed: bigint;
}

/** Marks as decimal strings. */
export type MarksByRegion = Partial<Record<RegionName, string>>;

export interface StoredLimits {
  /** The limit of the region's own marks. */
  written: string;
  /** Earlier values of `written`, for the regions that have not been compared since. */
  uncompared: MarksByRegion;
  /** The limits of the marks that the region has confirmed. */
  received: MarksByRegion;
}

/** Converts a time or a duration in ms to the unit of marks. */
export const markOfMs = (ms: number): bigint => BigInt(Math.floor(ms)) << 16n;

/** How far a limit runs ahead of its mark, so that most writes need no row for it. */
const WRITTEN_LEAD = markOfMs(1000);
const RECEIVED_LEAD = markOfMs(5000);

export class MarkLimits {
  readonly stored: StoredLimits;
  /** Marks up to this limit may have been sent before a crash, so it is never lowered. */
  readonly #writtenAtStart: bigint;
  /** The marks that were received since the last tighten(). */
  readonly #received = new Map<RegionName, bigint>();

  constructor(stored: StoredLimits) {
    this.stored = stored;
    this.#writtenAtStart = BigInt(stored.written);
  }

  /** Returns the limits of an object that has started, whose storage may have been replaced. */
  static loaded(stored: StoredLimits): MarkLimits {
    // Without this, a write on restored storage would raise the limit and hide the restore.
    for (const region of REGION_NAMES) stored.uncompared[region] ??= stored.written;
    return new MarkLimits(stored);
  }

  /** Returns true if a region knows a mark that this storage has never reached. */
  areExceeded(region: RegionName, marks: PeerMarks): boolean {
    const { written, uncompared, received } = this.stored;
    if (marks.received > BigInt(uncompared[region] ?? written)) return true;
    return marks.confirmed > BigInt(received[region] ?? marks.confirmed);
  }

  // Each of the following methods returns true if the limits must be stored at once.

  /** Records that a region knows of no restore. It may receive newer marks from now on. */
  noteCompared(region: RegionName): boolean {
    const { written, uncompared } = this.stored;
    const limit = uncompared[region] ?? written;
    delete uncompared[region];
    return limit !== written;
  }

  noteWritten(mark: bigint): boolean {
    if (mark <= BigInt(this.stored.written)) return false;
    this.stored.written = String(mark + WRITTEN_LEAD);
    return true;
  }

  noteReceived(origin: RegionName, mark: bigint): boolean {
    this.#received.set(origin, mark);
    if (mark <= BigInt(this.stored.received[origin] ?? -1)) return false;
    this.stored.received[origin] = String(mark + RECEIVED_LEAD);
    return true;
  }

  /** Lowers the limits to the exact marks. */
  tighten(written: bigint): boolean {
    const before = JSON.stringify(this.stored);
    this.stored.written = String(written > this.#writtenAtStart ? written : this.#writtenAtStart);
    for (const [origin, mark] of this.#received) this.stored.received[origin] = String(mark);
    this.#received.clear();
    return JSON.stringify(this.stored) !== before;
  }
}
