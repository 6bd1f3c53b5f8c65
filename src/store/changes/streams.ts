/**
 * Distributes a member's changes to their followers. Changes are logged while there are followers
 * and for some time afterwards, so that a follower that lost its connection can resume. A position
 * consists of the log's random run ID and the number of a change.
 */
import { toHex } from "../../base/hex.ts";
import type { Runtime, Timer } from "../../base/runtime.ts";
import { frameLength } from "../../link/frame.ts";
import type { EmbeddedStore } from "../embedded-store.ts";
import type { FieldEvent } from "../field-events.ts";
import { GAP, isChange, withoutState } from "./change.ts";
import type { FeedListener } from "./feed.ts";
import { type FollowedKeys, Followers } from "./followers.ts";
import { type ChangeCursor, ChangeLog, type ChangePlace } from "./log.ts";

export interface ChangeStreamsParts {
  /** Undefined if there is no table yet. See moveTo(). */
  readonly store: EmbeddedStore | undefined;
  readonly runtime: Pick<Runtime, "every" | "endOfTurn" | "randomBytes">;
  /** Returns the size limit of the change log, in bytes. */
  readonly maxBytes: () => number;
}

/** How long changes are still logged after the last follower has left, in ms. */
export const LINGER_MS = 60_000;
const RUN_BYTES = 8;
const POSITION = /^([0-9a-f]{16})-(\d{1,15})$/;

/** Returns true if a position is at or after another position of the same log. */
export function hasReached(position: string, other: string): boolean {
  const [, run, number] = POSITION.exec(position) ?? [];
  const [, otherRun, otherNumber] = POSITION.exec(other) ?? [];
  return run === otherRun && Number(number) >= Number(otherNumber);
}

/** A follower of changes. See ChangeReader. */
export interface ChangeFollower {
  readonly followed: readonly FollowedKeys[];
  /**
   * Called when a relevant change is added to the log at `place`. May be called twice for one
   * change.
   */
  found(place: ChangePlace): void;
  /** Called when the changes passed to found() can be read. */
  more(): void;
}

/** Receives all changes at once, and so needs no log. It must not call the kernel. */
export type ChangeObserver = Pick<FeedListener, "changed" | "missed">;

export class ChangeStreams implements FeedListener {
  readonly #parts: ChangeStreamsParts;
  #store: EmbeddedStore | undefined;
  readonly #all = new Set<ChangeFollower>();
  readonly #followers = new Followers<ChangeFollower>();
  #observers: readonly ChangeObserver[] = [];
  #log: ChangeLog;
  #run = "";
  #onFieldEvent: ((event: FieldEvent) => void) | undefined;
  #lingering: Timer | undefined;

  constructor(parts: ChangeStreamsParts) {
    this.#parts = parts;
    this.#store = parts.store;
    this.#log = new ChangeLog(parts.maxBytes);
  }

  get followers(): number {
    return this.#all.size;
  }

  /** The size of the change log, in bytes. */
  get bytes(): number {
    return this.#log.bytes;
  }

  get log(): ChangeLog {
    return this.#log;
  }

  /**
   * Notifies `follower` of relevant changes from now on. Returns a function that stops that. Throws
   * OutOfMemory.
   */
  follow(follower: ChangeFollower): () => void {
    this.#lingering?.cancel();
    this.#lingering = undefined;
    if (this.#run === "") this.#begin();
    this.#all.add(follower);
    for (const keys of follower.followed) this.#followers.add(follower, keys);
    return () => this.#leave(follower);
  }

  /** Like follow(), but passes the frames of the feed to `observer` without logging them. */
  observe(observer: ChangeObserver): () => void {
    this.#listen();
    this.#observers = [...this.#observers, observer];
    return () => {
      this.#observers = this.#observers.filter((other) => other !== observer);
      if (!this.isListening) this.#store?.changes.follow(undefined);
    };
  }

  get isListening(): boolean {
    return this.#run !== "" || this.#observers.length !== 0;
  }

  get #isOnlyObserved(): boolean {
    return this.#run === "" && this.#observers.length !== 0;
  }

  #listen(): void {
    const store = this.#store;
    if (!this.isListening && store?.changes.follow(this) === false) throw store.outOfMemory();
  }

  #leave(follower: ChangeFollower): void {
    if (!this.#all.delete(follower)) return;
    for (const keys of follower.followed) this.#followers.remove(follower, keys);
    if (this.#all.size !== 0) return;
    // A periodic timer, because those do not keep a Durable Object from hibernating.
    this.#lingering = this.#parts.runtime.every(LINGER_MS, () => this.#end());
  }

  /**
   * Returns the position before the change with this number. Valid only while there are followers.
   */
  positionOf(number: number): string {
    return `${this.#run}-${number}`;
  }

  /**
   * Returns a cursor at a position, or undefined if the changes since then are no longer stored.
   * Valid only while there are followers.
   */
  cursorAt(position: string): ChangeCursor | undefined {
    const [, run, number] = POSITION.exec(position) ?? [];
    return run === this.#run ? this.#log.from(Number(number)) : undefined;
  }

  /** Logs the table's pending changes now, instead of at the end of the event loop turn. */
  catchUp(): void {
    if (this.#run !== "" && this.#store?.changes.isHeld === false) this.#store.changes.gather();
  }

  /** Switches to a table that replaces the current one. Followers get a gap. */
  moveTo(store: EmbeddedStore): void {
    this.#store = store;
    store.fieldEvents.listen(this.#onFieldEvent);
    if (!this.isListening) return;
    store.changes.follow(this);
    this.missed();
  }

  /** Sets the listener for expired hash fields, of this table and of those that replace it. */
  onFieldEvent(listener: ((event: FieldEvent) => void) | undefined): void {
    this.#onFieldEvent = listener;
    this.#store?.fieldEvents.listen(listener);
  }

  close(): void {
    this.#lingering?.cancel();
    this.#all.clear();
  }

  #begin(): void {
    this.#listen();
    this.#run = toHex(this.#parts.runtime.randomBytes(RUN_BYTES));
  }

  #end(): void {
    this.#lingering?.cancel();
    this.#lingering = undefined;
    this.#run = "";
    if (!this.isListening) this.#store?.changes.follow(undefined);
    this.#log = new ChangeLog(this.#parts.maxBytes);
  }

  // The FeedListener methods follow.

  get position(): string | undefined {
    return this.#run === "" ? undefined : this.positionOf(this.#log.end);
  }

  later(task: () => void): void {
    this.#parts.runtime.endOfTurn(task);
  }

  changed(all: Uint8Array): void {
    const frames = this.#store?.foreign?.ownFrames(all) ?? all;
    for (const observer of this.#observers) observer.changed(frames);
    if (this.#isOnlyObserved) return;
    const concerned = new Set<ChangeFollower>();
    for (let at = 0; at < frames.length;) {
      const frame = frames.subarray(at, at + frameLength(frames, at));
      at += frame.length;
      if (!isChange(frame)) continue;
      const change = this.#store?.replicated ? withoutState(frame, this.#store.now) : frame;
      this.#add(change, this.#followers.find(change), concerned);
    }
    for (const follower of concerned) follower.more();
  }

  missed(): void {
    for (const observer of this.#observers) observer.missed();
    if (this.#isOnlyObserved) return;
    const concerned = new Set<ChangeFollower>();
    this.#add(GAP, [...this.#all], concerned);
    for (const follower of concerned) follower.more();
  }

  #add(
    frame: Uint8Array,
    followers: readonly ChangeFollower[],
    concerned: Set<ChangeFollower>,
  ): void {
    if (followers.length !== 0) {
      const place = this.#log.atEnd();
      for (const follower of followers) {
        concerned.add(follower);
        follower.found(place);
      }
    }
    this.#log.add(frame);
  }
}
