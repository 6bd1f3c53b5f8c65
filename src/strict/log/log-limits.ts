/**
 * Derives the size limits of the Raft log from the size of the data.
 *
 * The log in memory serves only members that lag. Replaying much more log than there is data costs
 * more than copying a snapshot, so older entries are discarded. The log on disk serves only this
 * member's restart, and is replaced by a snapshot independently of the log in memory. Both
 * are also limited by the run time of their entries, because a short command can be slow.
 */
import { retainedBytesFor } from "../../base/retained-log.ts";
import type { LogIndex, NodeId } from "../../raft/position.ts";

const MIB = 1024 * 1024;
/** The limit while memory is short. Deletions are never refused, so their entries must stay few. */
const SHORT_OF_MEMORY_BYTES = MIB;
/** The log in memory may be this many times larger while a member catches up. */
const CATCH_UP_FACTOR = 3;
/** The log in memory never exceeds this size for the sake of a lagging member. */
export const MAX_LOG_BYTES = 512 * MIB;
/** The log on disk follows the data up to this size, and beyond it only if it may be long. */
const SHORT_LOG_BYTES = 256 * MIB;
/**
 * A long log leaves this multiple of the data free on the disk, for the next snapshot and the writes
 * during it. It also leaves its own size free, because it is copied after a failed sync.
 */
const FREE_SPACE_FACTOR = 2;
/**
 * The approximate memory of an entry's JavaScript objects, in bytes. It counts against the limits of
 * the log, because it exceeds the size of a short command.
 */
export const ENTRY_OBJECT_BYTES = 160;
/** The least run time of the entries at which the log is compacted, in ms. */
const MIN_REPLAY_MS = 2000;
/** That time grows with the data, so that it remains several times the cost of a snapshot. */
const REPLAY_MS_PER_MIB = 20;

export interface LogLimitsParts {
  /** Returns the memory that the keys and values use, in bytes. */
  dataBytes(): number;
  /** Returns --rewrite-min. */
  rewriteMinBytes(): number;
  /** Returns false if a restart, possibly of an earlier release, would read the whole log into memory. */
  mayBeLong(): boolean;
  freeDiskBytes(): number;
  /** Returns true if the process is about to exceed the memory limit of its container. */
  isShortOfMemory?(): boolean;
  /** Returns the memory that the container has for the log, or undefined without such a limit. */
  memoryBytes?(): number | undefined;
  /** Replaces the limits that follow from the data and --rewrite-min. For tests. */
  readonly maxLogBytes: number | undefined;
}

export class LogLimits {
  readonly #parts: LogLimitsParts;
  #catchUpFactor = CATCH_UP_FACTOR;
  /** The match index of each lagging member when it was last offered a snapshot. */
  readonly #offers = new Map<NodeId, LogIndex>();

  constructor(parts: LogLimitsParts) {
    this.#parts = parts;
  }

  /** The size of the log on disk at which a snapshot replaces it. */
  get diskBytes(): number {
    const { dataBytes, rewriteMinBytes, mayBeLong, freeDiskBytes, maxLogBytes } = this.#parts;
    if (maxLogBytes !== undefined) return maxLogBytes;
    const data = dataBytes();
    const short = Math.max(rewriteMinBytes(), Math.min(data, SHORT_LOG_BYTES));
    if (data <= short || !mayBeLong()) return short;
    return Math.max(short, Math.min(data, freeDiskBytes() - FREE_SPACE_FACTOR * data));
  }

  /** The run time of the entries after which the log is compacted, however small it is, in ms. */
  get replayMs(): number {
    return Math.max(MIN_REPLAY_MS, (this.#parts.dataBytes() / MIB) * REPLAY_MS_PER_MIB);
  }

  /** The limit of the log in memory while no member needs older entries. */
  get retainedBytes(): number {
    return this.#parts.isShortOfMemory?.() === true ? SHORT_OF_MEMORY_BYTES : this.#usualBytes;
  }

  get #usualBytes(): number {
    const { dataBytes, maxLogBytes } = this.#parts;
    return maxLogBytes ?? Math.min(retainedBytesFor(dataBytes()), this.#mostBytes / 2);
  }

  get #mostBytes(): number {
    return Math.min(this.#parts.memoryBytes?.() ?? Infinity, MAX_LOG_BYTES);
  }

  /** The limit of the log in memory while a member lags or copies a snapshot. */
  get catchUpBytes(): number {
    return Math.min(this.#usualBytes * this.#catchUpFactor, this.#mostBytes);
  }

  /**
   * Records that the leader offers a snapshot to a member whose log matches up to `matches`. If the
   * member has advanced since the previous offer, the previous snapshot was not enough.
   */
  offered(member: NodeId, matches: LogIndex): void {
    if (matches > (this.#offers.get(member) ?? matches)) this.extend();
    this.#offers.set(member, matches);
  }

  /**
   * Doubles `catchUpBytes`, because the entries after a copied snapshot were discarded too early.
   * Otherwise a member could copy snapshots for as long as the write load lasts.
   */
  extend(): void {
    if (this.catchUpBytes < this.#mostBytes) this.#catchUpFactor *= 2;
  }

  /** Resets `catchUpBytes` once no member needs older entries. */
  caughtUp(): void {
    this.#catchUpFactor = CATCH_UP_FACTOR;
    this.#offers.clear();
  }
}
