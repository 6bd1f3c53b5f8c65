/**
 * Keeps a directory locked although its lock sockets are deleted, for example by a script that
 * removes "stale" locks. The guard creates the sockets again, at the latest before the next change
 * of a file. If that fails, or another node was faster, this node must not change the directory.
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
/** How long a write waits before it creates a socket, which would make a running `rm -r` fail. */
const REMOVAL_MS = 5;
/** How often a write creates the socket, which may be deleted again at once. */
const MAX_ATTEMPTS = 3;

export class LockGuard {
  /** The result of the latest check() or secure(). */
  isContested = false;
  readonly #lock: DirectoryLock;
  readonly #directory: GuardedDirectory;
  readonly #log: Logger;
  readonly #timer: RealTimer;
  /** When the node was last seen to hold the lock. */
  #heldAt = performance.now();
  /** True once the lock has been lost. Another node may then have the files open, so no check is skipped. */
  #hasLostLock = false;
  /** True if secure() could not create the socket. Only the timer tries again. */
  #cannotLock = false;
  /** True if secure() has created the socket, which has not been logged yet. */
  #hasRenewed = false;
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

  /**
   * Returns true if another node holds the lock, is taking it, or has written to the directory, or if
   * the lock cannot be taken again.
   */
  check(): boolean {
    if (this.#isTakenOver) return true;
    try {
      const now = performance.now();
      const isHeld = this.#lock.isHeld();
      if (isHeld) this.#heldAt = now;
      if (isHeld && !this.#wasUnlocked) return false;
      this.#wasUnlocked = true;
      if (this.#directory.isReplaced()) return this.isContested;
      this.#hasLostLock = true;
      this.#isTakenOver = this.#directory.hasForeignWrites();
      if (isHeld) this.#cannotLock = false;
      this.isContested =
        this.#isTakenOver || this.#cannotLock || (!isHeld && this.#lock.hasRival());
      this.#wasUnlocked = !isHeld;
    } catch {
      // An error, such as a lack of file descriptors, says nothing about other nodes.
    }
    return this.isContested;
  }

  /** Returns true if the node holds the lock, which this method takes again if necessary. */
  secure(): boolean {
    for (let attempt = 0; !this.check(); attempt++) {
      if (!this.#wasUnlocked) return true;
      if (this.#directory.isReplaced()) return false;
      if (attempt === 0) Atomics.wait(new Int32Array(new SharedArrayBuffer(4)), 0, 0, REMOVAL_MS);
      else if (attempt <= MAX_ATTEMPTS) this.#renewAtOnce();
      else {
        this.#cannotLock = true;
        this.isContested = true;
      }
    }
    return false;
  }

  /** Like secure(), but cheap enough for every write. It checks again after a pause of the process. */
  secureIfDue(): boolean {
    const isTrusted = !this.#hasLostLock && !this.#wasUnlocked;
    return (isTrusted && performance.now() - this.#heldAt < TRUST_MS) || this.secure();
  }

  #renewAtOnce(): void {
    try {
      if (this.#lock.isHeld()) return;
      this.#lock.renewAtOnce();
      this.#hasRenewed = true;
    } catch {
      // The timer tries again, and logs the reason.
    }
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
      const needsRenewal = this.#hasRenewed || !this.#lock.isHeld();
      const isIncomplete = needsRenewal && !this.#directory.isReplaced();
      this.#incompleteTicks = isIncomplete ? this.#incompleteTicks + 1 : 0;
      // Wait for a second tick: a socket that is recreated at once would make `rm -r` fail.
      if (this.#incompleteTicks < 2 || !(await this.#lock.renew())) return;
      this.#hasReportedFailure = false;
      this.#hasRenewed = false;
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
        "The lock sockets of the data directory cannot be checked or created again. The node keeps trying, and refuses writes while it does not hold the lock.",
        { folder, reason: messageOf(error) },
      );
    }
  }
}
