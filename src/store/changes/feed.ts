/**
 * What changes in a table, told once for all who need it: the disk that keeps it, and those who
 * follow changes. The kernel gathers it, as frames (assembly/kernel/disk/changes.ts).
 */
import type { Table } from "../table.ts";

/** Who follows. */
export interface FeedListener {
  /** Calls `task` when what runs now is done. */
  readonly later: (task: () => void) => void;
  /** Frames of what has changed, which are there until this returns. */
  readonly changed: (frames: Uint8Array) => void;
  /** There was no memory for some of what has changed. */
  readonly missed: () => void;
}

export class ChangeFeed {
  readonly #store: Pick<Table, "kernel" | "memory">;
  #listener: FeedListener | undefined;
  /** Whether a disk takes what is gathered. */
  #isKept = false;
  /** Whether the disk lacks something. */
  #isShort = false;
  /** Bytes of what is gathered that the listener knows, or that are none of its business. */
  #told = 0;
  #isExpected = false;
  #isHeld = false;
  readonly #onRelease: (() => void)[] = [];

  constructor(store: Pick<Table, "kernel" | "memory">) {
    this.#store = store;
  }

  /** Has all changes from now on gathered for a disk. False: there is no memory. */
  keep(): boolean {
    if (this.#listener === undefined) this.#isKept = this.#store.kernel.changesBegin() !== 0;
    else {
      this.gather();
      this.forget();
      this.#isKept = true;
    }
    return this.#isKept;
  }

  /** No disk takes them any more. */
  release(): void {
    if (!this.#isKept) return;
    if (this.#listener !== undefined) this.gather();
    this.#isKept = false;
    this.forget();
    if (this.#listener === undefined) this.#store.kernel.changesEnd();
  }

  /**
   * Tells `listener` all changes from now on, instead of who was told them; undefined: nobody.
   * False: there is no memory.
   */
  follow(listener: FeedListener | undefined): boolean {
    const { kernel } = this.#store;
    if (this.#isKept) this.gather();
    this.#listener = listener;
    if (this.#isKept) return true;
    this.#told = 0;
    if (listener !== undefined) return kernel.changesBegin() !== 0;
    kernel.changesEnd();
    return true;
  }

  /**
   * Whether something has begun that is one change together: nothing is told, or written, before it
   * is over.
   */
  get isHeld(): boolean {
    return this.#isHeld;
  }

  hold(isHeld: boolean): void {
    this.#isHeld = isHeld;
    if (isHeld) return;
    for (const listener of this.#onRelease) listener();
    this.expect();
  }

  /** Calls `listener` when what was held back may be told and written. */
  onRelease(listener: () => void): void {
    this.#onRelease.push(listener);
  }

  /** Something is about to run: what it changes is told when it is done. */
  expect(): void {
    if (this.#listener === undefined || this.#isExpected) return;
    this.#isExpected = true;
    this.#listener.later(() => {
      this.#isExpected = false;
      if (this.#listener === undefined || this.#isHeld) return;
      this.gather();
      if (!this.#isKept) this.forget();
    });
  }

  /** Makes frames of all that has changed, and tells them. They are the disk's until taken(). */
  gather(): void {
    const { kernel, memory } = this.#store;
    const length = kernel.changesGather() >>> 0;
    const isShort = kernel.changesLost() !== 0;
    this.#isShort ||= isShort;
    const from = this.#told;
    this.#told = length;
    if (this.#listener === undefined) return;
    const frames = kernel.changesFrames() >>> 0;
    if (length > from)
      this.#listener.changed(memory.bytes.subarray(frames + from, frames + length));
    if (isShort) this.#listener.missed();
  }

  /** Puts a frame for the disk behind the others. */
  put(frame: Uint8Array): void {
    const { kernel, memory } = this.#store;
    this.gather();
    const room = kernel.changesRoom(frame.length) >>> 0;
    if (room === 0) {
      this.#isShort = true;
      return;
    }
    memory.bytes.set(frame, room);
    this.#told += frame.length;
  }

  /** Whether the gathered frames have every change. False: there was no memory for some. */
  get isComplete(): boolean {
    return !this.#isShort;
  }

  /** Discards the gathered frames, after the disk has written them as an entry. */
  taken(): void {
    this.#store.kernel.changesTaken();
    this.#begin();
  }

  /** Discards the gathered frames without an entry. Returns whether they were complete. */
  forget(): boolean {
    this.#store.kernel.changesForget();
    return this.#begin();
  }

  #begin(): boolean {
    this.#told = 0;
    const isWhole = !this.#isShort;
    this.#isShort = false;
    return isWhole;
  }
}
