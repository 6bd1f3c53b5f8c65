/**
 * Reads the changes of some keys from the change log. Normally ChangeStreams passes it the location
 * of each relevant change. If too many are unread, or if the reader resumes from a position, it
 * scans the log itself until it reaches the end.
 */
import { isGap } from "./change.ts";
import { type FollowedKeys, Followers } from "./followers.ts";
import type { ChangeCursor, ChangePlace } from "./log.ts";
import type { ChangeFollower, ChangeStreams } from "./streams.ts";

/** The position at which a reader starts. */
export interface ReadingStart {
  /** The position to resume from. Undefined starts at the end of the log. */
  readonly from: string | undefined;
  /** The number of the first change from which the log is complete for the followed keys. */
  readonly since?: number;
}

/** The number of locations that a reader stores before it switches to scanning. */
const MAX_FOUND = 256;

export class ChangeReader implements ChangeFollower {
  readonly followed: readonly FollowedKeys[];
  readonly more: () => void;
  readonly #streams: ChangeStreams;
  /** The index for scanning. Created on first use, because most readers never scan. */
  #keys: Followers<ChangeReader> | undefined;
  readonly #leave: () => void;
  /** The locations of relevant changes. The first `#read` of them have been read. */
  #found: ChangePlace[] = [];
  #read = 0;
  /** Where scanning continues after `#found`. Undefined if the reader is not scanning. */
  #cursor: ChangeCursor | undefined;
  /** True if the reader must report a gap next. */
  #isBehind: boolean;
  /** The number after that of the last change that was read. */
  #readUpTo = 0;

  /** `more` is called when there are new changes to read. Throws OutOfMemory. */
  constructor(
    streams: ChangeStreams,
    followed: readonly FollowedKeys[],
    { from, since = 0 }: ReadingStart,
    more: () => void,
  ) {
    this.#streams = streams;
    this.followed = followed;
    this.more = more;
    this.#leave = streams.follow(this);
    const cursor = from === undefined ? undefined : streams.cursorAt(from);
    this.#cursor = cursor !== undefined && cursor.next >= since ? cursor : undefined;
    this.#isBehind = from !== undefined && this.#cursor === undefined;
  }

  /** A position after the last change that was read, and before the next relevant one. */
  get position(): string {
    const { log } = this.#streams;
    const next = this.#found[this.#read] ?? this.#cursor;
    return this.#streams.positionOf(next?.next ?? log.end);
  }

  /** Like `position`, but never after a later change of other keys. */
  get exactPosition(): string {
    return this.#streams.positionOf(this.#readUpTo);
  }

  found(place: ChangePlace): void {
    if (this.#cursor !== undefined || this.#found.at(-1) === place) return;
    if (this.#found.length === MAX_FOUND) this.#cursor = { ...place };
    else this.#found.push(place);
  }

  /**
   * Returns the next relevant change, "gap" if changes are missing at this point, or undefined at
   * the end of the log. The bytes are valid until the log grows.
   */
  next(): Uint8Array | "gap" | undefined {
    const { log } = this.#streams;
    const next = this.#found[this.#read] ?? this.#cursor;
    if (next !== undefined && log.isLost(next)) {
      this.#forget();
      this.#cursor = undefined;
      this.#isBehind = true;
    }
    if (this.#isBehind) {
      this.#isBehind = false;
      return "gap";
    }
    const place = this.#found[this.#read];
    if (place === undefined) return this.#look();
    if (++this.#read === this.#found.length) this.#forget();
    const frame = log.read({ ...place })!;
    this.#readUpTo = place.next + 1;
    return isGap(frame) ? "gap" : frame;
  }

  #look(): Uint8Array | "gap" | undefined {
    while (this.#cursor !== undefined) {
      const frame = this.#streams.log.read(this.#cursor);
      this.#readUpTo = this.#cursor.next;
      if (frame === undefined) this.#cursor = undefined;
      else if (isGap(frame)) return "gap";
      else if (this.#isFollowed(frame)) return frame;
    }
    return undefined;
  }

  #isFollowed(frame: Uint8Array): boolean {
    if (this.#keys === undefined) {
      this.#keys = new Followers();
      for (const keys of this.followed) this.#keys.add(this, keys);
    }
    return this.#keys.find(frame).length !== 0;
  }

  #forget(): void {
    this.#found = [];
    this.#read = 0;
  }

  stop(): void {
    this.#leave();
  }
}
