/**
 * Keeps a directory locked although its lock sockets are deleted, for example by a script that
 * removes "stale" locks. The guard creates the sockets again. If another node was faster, the guard
 * reports that this node must not change the directory.
 */
import { messageOf, RingletError } from "../../../base/errors.ts";
import type { Logger } from "../../../base/logger.ts";
import { clearInterval, performance, type RealTimer, setInterval } from "../real-time.ts";
import type { DirectoryLock } from "./directory-lock.ts";

export interface GuardedDirectory {
  readonly place: string;
  /** Returns true if the path no longer leads to the directory that was locked. */
  isReplaced(): boolean;
  /** Returns true if another node has stored data in the directory since it was locked. */
  hasForeignWrites(): boolean;
}

const CHECK_MS = 100;
/** How long a write may rely on the last check. Another node needs longer to open the directory. */
const TRUST_MS = 5;

export class LockGuard {
  /** The result of the latest check(). */
  isContested = false;
  readonly #lock: DirectoryLock;
  readonly #directory: GuardedDirectory;
  readonly #log: Logger;
  readonly #timer: RealTimer;
  #checkedAt = performance.now();
  /** True if another node may have had the lock since the last check. */
  #wasUnlocked = false;
  /** True once another node has written. The data of this node is then outdated for good. */
  #isTakenOver = false;
  /** The number of consecutive ticks that have found a socket missing. */
  #incompleteTicks = 0;
  #renewing: Promise<void> | undefined;
  #hasReportedFailure = false;

  constructor(lock: DirectoryLock, directory: GuardedDirectory, log: Logger) {
    this.#lock = lock;
    this.#directory = directory;
    this.#log = log;
    this.#timer = setInterval(() => this.#tick(), CHECK_MS).unref();
  }

  /** Returns true if another node holds the lock, is taking it, or has written to the directory. */
  check(): boolean {
    if (this.#isTakenOver) return true;
    this.#checkedAt = performance.now();
    try {
      const isHeld = this.#lock.isHeld();
      if (isHeld && !this.#wasUnlocked) return false;
      if (this.#directory.isReplaced()) return this.isContested;
      this.#isTakenOver = this.#directory.hasForeignWrites();
      this.isContested = this.#isTakenOver || (!isHeld && this.#lock.hasRival());
      this.#wasUnlocked = !isHeld;
    } catch {
      // An error, such as a lack of file descriptors, says nothing about other nodes.
    }
    return this.isContested;
  }

  /** Like check(), but cheap enough for every write. It checks again after a pause of the process. */
  checkIfDue(): boolean {
    return performance.now() - this.#checkedAt < TRUST_MS ? this.isContested : this.check();
  }

  /** Stops the checks, and releases the lock. */
  async release(): Promise<void> {
    clearInterval(this.#timer);
    await this.#renewing;
    await this.#lock.release();
  }

  #tick(): void {
    this.check();
    if (this.#isTakenOver) clearInterval(this.#timer);
    else {
      this.#renewing ??= this.#renewIfDue().finally(() => {
        this.#renewing = undefined;
      });
    }
  }

  async #renewIfDue(): Promise<void> {
    const folder = this.#directory.place;
    try {
      const isIncomplete = !this.#lock.isComplete() && !this.#directory.isReplaced();
      this.#incompleteTicks = isIncomplete ? this.#incompleteTicks + 1 : 0;
      // Wait for a second tick: a socket that is recreated at once would make `rm -r` fail.
      if (this.#incompleteTicks < 2 || !(await this.#lock.renew())) return;
      this.#hasReportedFailure = false;
      if (this.check()) return;
      this.#log.warn(
        "The lock sockets of the data directory were deleted, and the node has created them again. Do not delete them: a stale socket never prevents a start.",
        { folder },
      );
    } catch (error) {
      const isInUse = error instanceof RingletError && error.code === "DATA_IN_USE";
      if (isInUse || this.#hasReportedFailure) return;
      this.#hasReportedFailure = true;
      this.#log.warn(
        "The lock sockets of the data directory cannot be checked or created again. The node keeps trying, and refuses writes if another node opens the directory.",
        { folder, reason: messageOf(error) },
      );
    }
  }
}
