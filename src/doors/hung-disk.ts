/** Detects a disk that has stopped completing syncs, without any I/O of its own. */
import type { Logger } from "../base/logger.ts";
import type { PauseDetector } from "../base/pause-detector.ts";
import type { DiskMeter } from "../store/disk/disk-meter.ts";

/**
 * A disk is hung after syncs have been pending for this long, and none has ended. In ms. A disk that
 * needs several seconds is only slow, and is reported if writes wait for it (write-health/).
 */
const HUNG_MS = 8500;
/** A hung disk has recovered when no sync has taken a second for this long, in ms. */
const RECOVERY_MS = 2000;
const SLOW_SYNC_MS = 1000;
/** The part of a gap between two ticks beyond this many ms is a pause of the process. */
const PAUSE_MS = 500;

export class HungDisk {
  isHung = false;
  readonly #log: Logger;
  #endedSyncs = 0;
  #stalledMs = 0;
  #slowAt = 0;

  constructor(log: Logger) {
    this.#log = log;
  }

  /** Must be called on each tick. `now` is in ms of Runtime.monotonic(). */
  sample({ pendingMs, syncs }: DiskMeter, pauses: PauseDetector, now: number): void {
    const passedMs = Math.min(pauses.runningMs(PAUSE_MS), pendingMs);
    const endedSyncs = syncs.cells.reduce((sum, count) => sum + count, 0);
    const isStalled = pendingMs > 0 && endedSyncs === this.#endedSyncs;
    this.#endedSyncs = endedSyncs;
    this.#stalledMs = isStalled ? this.#stalledMs + passedMs : 0;
    if (pendingMs >= SLOW_SYNC_MS) this.#slowAt = now;
    if (!this.isHung && this.#stalledMs >= HUNG_MS) {
      this.isHung = true;
      this.#log.warn(
        "The disk does not respond, so this member's latest writes are not on it. Check the volume and the system log.",
      );
    } else if (this.isHung && now - this.#slowAt >= RECOVERY_MS) {
      this.isHung = false;
      this.#log.info("The disk responds again.");
    }
  }
}
