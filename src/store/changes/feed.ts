/**
 * The feed of a table's changes, shared by the disk, change streams, RDB saves and the bucket. The
 * kernel collects the changes as frames (assembly/kernel/disk/changes.ts).
 */
import type { Table } from "../table.ts";

/** A consumer of the feed other than the disk. */
export interface FeedListener {
  /** Schedules `task` to run when the current work has finished. */
  readonly later: (task: () => void) => void;
  /** Receives frames of changes. The bytes are valid only during the call. */
  readonly changed: (frames: Uint8Array) => void;
  /** Reports that some changes were dropped for lack of memory. */
  readonly missed: () => void;
  /** Receives the frames that change device records or search definitions. */
  readonly recorded?: (frame: Uint8Array) => void;
  /**
   * Receives the frames of a large value, right after changed() has reported it without elements. The
   * listener may retain them.
   */
  readonly sliced?: (frames: readonly Uint8Array[]) => void;
  /** Called before commands, at most once per millisecond, if all changes have been reported. */
  readonly upToDate?: () => void;
  /** Called between two commands, if the second is a script, which may hold the changes. */
  readonly beforeScript?: () => void;
  /** Called before the first command of a transaction on a standalone node, or of a Raft entry. */
  readonly beforeTransaction?: () => void;
  /** The position in the change log after the last change, if changes are logged. */
  readonly position?: string | undefined;
}

/** The changes that the disk had not taken yet when a script began. */
export interface EarlierChanges {
  /** Their length, at the start of the collected frames. */
  readonly bytes: number;
  readonly isComplete: boolean;
  /** The newest stamp at that time, if the kernel has left a value out of the frames. */
  readonly stamp: bigint | undefined;
}

export class ChangeFeed {
  readonly #store: Pick<Table, "kernel" | "memory">;
  #listeners: readonly FeedListener[] = [];
  /** The listener for change streams. */
  #follower: FeedListener | undefined;
  /** True while a disk consumes the collected frames. */
  #isKept = false;
  /** True if a change was dropped since the disk's last entry. */
  #isShort = false;
  /** The number of collected bytes that the listeners have received or must not receive. */
  #told = 0;
  #isExpected = false;
  #isHeld = false;
  readonly #onRelease: (() => void)[] = [];
  readonly #awaitingRelease: (() => void)[] = [];
  /** Valid while a script holds the changes. The disk clears it when it has written them. */
  earlier: EarlierChanges | undefined;
  /** Called before changes leave the kernel, after which they cannot be undone. */
  beforeGather: (() => void) | undefined;

  constructor(store: Pick<Table, "kernel" | "memory">) {
    this.#store = store;
  }

  /** Starts collecting all changes for a disk. Returns false if there is not enough memory. */
  keep(): boolean {
    if (this.#listeners.length === 0) this.#isKept = this.#store.kernel.changesBegin() !== 0;
    else {
      this.gather();
      this.forget();
      this.#isKept = true;
    }
    return this.#isKept;
  }

  /** Stops collecting changes for a disk. */
  release(): void {
    if (!this.#isKept) return;
    if (this.#listeners.length !== 0) this.gather();
    this.#isKept = false;
    this.forget();
    if (this.#listeners.length === 0) this.#store.kernel.changesEnd();
  }

  /**
   * Replaces the listener for change streams. Undefined removes it. Returns false if there is not
   * enough memory.
   */
  follow(listener: FeedListener | undefined): boolean {
    if (this.#follower !== undefined) this.remove(this.#follower);
    this.#follower = listener;
    return listener === undefined || this.add(listener);
  }

  /** Adds a listener for all changes from now on. Returns false if there is not enough memory. */
  add(listener: FeedListener): boolean {
    if (this.#isCollecting) this.gather();
    else if (this.#store.kernel.changesBegin() === 0) return false;
    else this.#told = 0;
    this.#listeners = [...this.#listeners, listener];
    return true;
  }

  remove(listener: FeedListener): void {
    if (!this.#listeners.includes(listener)) return;
    this.#listeners = this.#listeners.filter((other) => other !== listener);
    if (!this.#isCollecting) this.#store.kernel.changesEnd();
  }

  get hasListeners(): boolean {
    return this.#listeners.length !== 0;
  }

  get #isCollecting(): boolean {
    return this.#isKept || this.#listeners.length !== 0;
  }

  /**
   * True while an atomic change that spans several event loop turns is in progress. Nothing is
   * reported until it ends, and only the `earlier` changes are written to disk.
   */
  get isHeld(): boolean {
    return this.#isHeld;
  }

  hold(isHeld: boolean): void {
    this.#isHeld = isHeld;
    if (isHeld) return;
    for (const listener of this.#onRelease) listener();
    for (const resolve of this.#awaitingRelease.splice(0)) resolve();
    this.expect();
  }

  /** Calls `listener` when the changes that were held back may be reported and written. */
  onRelease(listener: () => void): void {
    this.#onRelease.push(listener);
  }

  /** Resolves after the next release. The changes may be held again by then. */
  released(): Promise<void> {
    return new Promise((resolve) => void this.#awaitingRelease.push(resolve));
  }

  /** Separates the changes so far from those of the script that is about to run. */
  beforeScript(): void {
    const { kernel } = this.#store;
    for (const listener of this.#listeners) listener.beforeScript?.();
    this.earlier = undefined;
    if (!this.#isKept || kernel.changesWait() === 0) return;
    this.gather();
    const isFilled = kernel.changesLeftOut() === -1;
    const stamp = isFilled ? undefined : BigInt.asUintN(64, kernel.lastStampSeen());
    this.earlier = { bytes: this.#told, isComplete: this.isComplete, stamp };
  }

  /** See FeedListener.upToDate. */
  timeAdvanced(): void {
    if (this.#listeners.length === 0 || this.#store.kernel.changesWait() !== 0) return;
    for (const listener of this.#listeners) listener.upToDate?.();
  }

  /** See FeedListener.beforeTransaction. */
  beforeTransaction(): void {
    for (const listener of this.#listeners) listener.beforeTransaction?.();
  }

  /**
   * False if the listeners have received all changes. Without a disk, the check never grows the
   * kernel's memory, so the caller may hold a view of it.
   */
  get hasUnreported(): boolean {
    const { kernel } = this.#store;
    if (kernel.changesWait() === 0) return false;
    return !this.#isKept || kernel.changesGather() >>> 0 > this.#told;
  }

  /** Announces that a command is about to run. Its changes are reported when it has finished. */
  expect(): void {
    if (this.#listeners.length === 0 || this.#isExpected) return;
    this.#isExpected = true;
    this.#listeners[0]!.later(() => {
      this.#isExpected = false;
      this.report();
    });
  }

  /** Passes the pending changes to the listeners now, unless they are held. */
  report(): void {
    if (this.#listeners.length === 0 || this.#isHeld) return;
    this.gather();
    if (!this.#isKept) this.forget();
  }

  /**
   * Turns all pending changes into frames and passes them to the listeners. The frames remain
   * available to the disk until taken().
   */
  gather(): void {
    const { kernel, memory } = this.#store;
    if (this.#isCollecting) this.beforeGather?.();
    const length = kernel.changesGather() >>> 0;
    const isShort = kernel.changesLost() !== 0;
    this.#isShort ||= isShort;
    const from = this.#told;
    this.#told = length;
    if (this.#listeners.length === 0 || (length === from && !isShort)) return;
    const frames = kernel.changesFrames() >>> 0;
    for (const listener of this.#listeners) {
      if (length > from) listener.changed(memory.bytes.subarray(frames + from, frames + length));
      if (isShort) listener.missed();
    }
  }

  /** Returns the position of change streams that the table has reached, if it is known. */
  position(): string | undefined {
    if (this.#follower === undefined || this.#isHeld) return undefined;
    this.gather();
    return this.#follower.position;
  }

  /** Passes the pending changes to the listeners now, followed by a gap. */
  reportGap(): void {
    if (this.#listeners.length === 0) return;
    this.gather();
    for (const listener of this.#listeners) listener.missed();
  }

  /**
   * Appends a frame that only the disk receives. `end` is the rest of the frame, as a view of the
   * kernel's memory.
   */
  put(frame: Uint8Array, end?: Uint8Array): void {
    const { kernel, memory } = this.#store;
    // The view is empty once the memory has grown.
    const [from, length] = [end?.byteOffset ?? 0, end?.length ?? 0];
    this.gather();
    const room = kernel.changesRoom(frame.length + length) >>> 0;
    if (room === 0) {
      // The listeners have missed nothing.
      kernel.changesLost();
      this.#isShort = true;
      return;
    }
    memory.bytes.set(frame, room);
    memory.bytes.copyWithin(room + frame.length, from, from + length);
    this.#told += frame.length + length;
  }

  /**
   * Like record(), and appends the frame to the disk entry that has the changes of the running
   * command. Unlike put(), it does not call FeedListener.changed(), which must skip the frame later.
   */
  putWithChanges(frame: Uint8Array): void {
    this.record(frame);
    if (!this.#isKept) return;
    const { kernel, memory } = this.#store;
    kernel.changesGather();
    const room = kernel.changesRoom(frame.length) >>> 0;
    if (room === 0) this.#isShort = true;
    else memory.bytes.set(frame, room);
  }

  /** Passes a host frame to FeedListener.recorded. */
  record(frame: Uint8Array): void {
    for (const listener of this.#listeners) listener.recorded?.(frame);
  }

  /** True while a disk consumes the changes. */
  get isKept(): boolean {
    return this.#isKept;
  }

  /** True if a disk or a listener needs the elements of the collections that are written. */
  get needsElements(): boolean {
    return this.#isKept || this.#listeners.some(({ sliced }) => sliced !== undefined);
  }

  /** Passes frames to FeedListener.sliced. */
  reportSlices(frames: readonly Uint8Array[]): void {
    for (const listener of this.#listeners) listener.sliced?.(frames);
  }

  /** False if a change is missing from the collected frames for lack of memory. */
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
    this.earlier = undefined;
    const isWhole = !this.#isShort;
    this.#isShort = false;
    return isWhole;
  }
}
