/**
 * One who follows changes. It is told where in the log those are that concern it; where they are
 * many, or it comes with a position, it looks for them itself from there on, until it has read all
 * that there are.
 */
import { isGap } from "./change.ts";
import { type FollowedKeys, Followers } from "./followers.ts";
import type { ChangeCursor, ChangePlace } from "./log.ts";
import type { ChangeFollower, ChangeStreams } from "./streams.ts";

/** Where it begins. */
export interface ReadingStart {
  /** The position that it goes on from; undefined: from now on. */
  readonly from: string | undefined;
  /** Number of the first change from which on all that concern it are in the log. */
  readonly since?: number;
}

/** Places in the log that a reader remembers; from the next one on it looks for itself. */
const MAX_FOUND = 256;

export class ChangeReader implements ChangeFollower {
  readonly followed: readonly FollowedKeys[];
  readonly more: () => void;
  readonly #streams: ChangeStreams;
  readonly #keys = new Followers<ChangeReader>();
  readonly #leave: () => void;
  /** Where changes are that concern it, those that it has read first. */
  #found: ChangePlace[] = [];
  #read = 0;
  /** Behind those, where it looks for itself; undefined: it does not. */
  #cursor: ChangeCursor | undefined;
  /** Whether it has to be told that changes are missing. */
  #isBehind: boolean;

  /** `more`: called when there is more to read. Throws OutOfMemory. */
  constructor(
    streams: ChangeStreams,
    followed: readonly FollowedKeys[],
    { from, since = 0 }: ReadingStart,
    more: () => void,
  ) {
    this.#streams = streams;
    this.followed = followed;
    this.more = more;
    for (const keys of followed) this.#keys.add(this, keys);
    this.#leave = streams.follow(this);
    const cursor = from === undefined ? undefined : streams.cursorAt(from);
    this.#cursor = cursor !== undefined && cursor.next >= since ? cursor : undefined;
    this.#isBehind = from !== undefined && this.#cursor === undefined;
  }

  /** Behind what it has read. */
  get position(): string {
    const { log } = this.#streams;
    const next = this.#found[this.#read] ?? this.#cursor;
    return this.#streams.positionOf(next?.next ?? log.end);
  }

  found(place: ChangePlace): void {
    if (this.#cursor !== undefined || this.#found.at(-1) === place) return;
    if (this.#found.length === MAX_FOUND) this.#cursor = { ...place };
    else this.#found.push(place);
  }

  /**
   * The next change that concerns it, good until more are added; "gap": some are missing here;
   * undefined: there is none yet.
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
    return isGap(frame) ? "gap" : frame;
  }

  #look(): Uint8Array | "gap" | undefined {
    while (this.#cursor !== undefined) {
      const frame = this.#streams.log.read(this.#cursor);
      if (frame === undefined) this.#cursor = undefined;
      else if (isGap(frame)) return "gap";
      else if (this.#keys.find(frame).length !== 0) return frame;
    }
    return undefined;
  }

  #forget(): void {
    this.#found = [];
    this.#read = 0;
  }

  stop(): void {
    this.#leave();
  }
}
