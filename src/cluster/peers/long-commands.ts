/**
 * Keeps a member that runs a long command from being taken for dead, and keeps the requests that wait
 * for it from timing out.
 *
 * A command such as RESTORE of a million elements blocks the event loop for seconds, so no timer
 * fires and no ping is answered. The kernel and the host's long loops therefore report progress,
 * and this class sends keep-alive frames from within those reports. A frozen process reports
 * nothing, and is detected as quickly as an idle one. Only a copy of many megabytes cannot report
 * progress, so its likely duration is announced in advance.
 */
import type { Runtime } from "../../base/runtime.ts";
import type { Settings } from "../../base/settings/settings.ts";
import type { LinkHub } from "../../link/hub.ts";
import type { KeepAlive } from "../../link/link.ts";
import type { Peers } from "./peers.ts";

export interface LongCommandsParts {
  readonly runtime: Pick<Runtime, "monotonic">;
  readonly settings: Pick<Settings, "get">;
  readonly peers: Pick<Peers, "workedAt">;
  readonly hub: Pick<LinkHub, "keepAlive">;
}

/** The longest interval between keep-alive frames, in ms. */
const MAX_INTERVAL_MS = 50;
/** A command that has worked for this long delays requests enough to extend their deadlines. In ms. */
const LONG_MS = 250;
/** A longer gap between two reports may mean that the process was not running. In ms. */
const MAX_STEP_MS = 20;
/** Work that blocks the event loop for longer than this is treated as a hang, in ms. */
const MAX_WORK_MS = 120_000;
/** The longest silence that is announced, in ms. A command announces it on TLS links. */
const MAX_SILENCE_MS = 10_000;
/** The least time that is announced for copying one byte into new memory or to a file, in ms. */
export const COPY_MS_PER_BYTE = 15e-6;
export const LONG_COPY_BYTES = 1024 * 1024;
/** After a gap between two reports, as in a garbage collection, a longer one is announced. */
const GAP = { factor: 3, maxMs: 1000 } as const;
/** After a slower copy, twice its time per byte is announced for this long, in ms. */
const SLOW_COPY_MS = 60_000;
/** On a TLS link, the first frame must cover all copies of the turn. */
const TLS_COPIES = 10;
const MIN_TLS_COPY_MS = 1000;
/** Long commands postpone a deadline by at most this many ms. */
export const MAX_EXTENSION_MS = 60_000;

/** A run of synchronous work. Times are in ms of Runtime.monotonic(). */
interface Work {
  readonly startedAt: number;
  reportedAt: number;
  /** The time for which the process has certainly been running. */
  ranMs: number;
  /** True if the work is a script of a ring, which has its own time limits. */
  isScript: boolean;
  /** The size of the copy that began at the last report, or 0. */
  copyBytes: number;
  /** The end of the announced silence. */
  silentUntil: number;
  /** The longest time between two reports. */
  gapMs: number;
}

export class LongCommands {
  /** When this member was last in the middle of a long command, in ms of Runtime.monotonic(). */
  workedAt = Number.NEGATIVE_INFINITY;
  /** The duration of that command, in ms. */
  workedMs = 0;
  readonly #parts: LongCommandsParts;
  readonly #intervalMs: number;
  #work: Work | undefined;
  #sentAt = Number.NEGATIVE_INFINITY;
  #slowCopy = { msPerByte: 0, at: Number.NEGATIVE_INFINITY };
  readonly #end = (): void => {
    if (this.#work!.copyBytes !== 0) this.#note(this.#parts.runtime.monotonic());
    this.#work = undefined;
  };

  constructor(parts: LongCommandsParts) {
    this.#parts = parts;
    this.#intervalMs = Math.min(MAX_INTERVAL_MS, parts.settings.get("groupHeartbeatMs"));
  }

  /** Implements Progress.report(). It can be called in the middle of a call into the kernel. */
  readonly progress = (copyBytes = 0): void => {
    const now = this.#parts.runtime.monotonic();
    const work = this.#note(now);
    const blockedMs = now - work.startedAt;
    if (work.isScript || blockedMs > MAX_WORK_MS) return;
    if (copyBytes > LONG_COPY_BYTES) this.#announceCopy(work, copyBytes, now);
    else if (work.ranMs >= LONG_MS) this.commandRuns(blockedMs);
    else if (blockedMs >= this.#intervalMs) this.#sendIfDue(MAX_SILENCE_MS, "earlyCommand");
  };

  /** Reports that a long command has blocked the event loop for `blockedMs`, and is not finished. */
  commandRuns(blockedMs: number): void {
    this.workedAt = this.#parts.runtime.monotonic();
    this.workedMs = blockedMs;
    this.#sendIfDue(MAX_SILENCE_MS, "longCommand");
  }

  /** Reports that a script may block the event loop for another `busyMs`. */
  scriptRuns(busyMs: number): void {
    this.#note(this.#parts.runtime.monotonic()).isScript = true;
    this.#sendIfDue(busyMs, "script");
  }

  /**
   * Returns the time at which a request expires, in ms of Runtime.monotonic(). That is later than
   * its `deadline` if a long command has delayed it, on this member or on another one.
   */
  readonly extended = (deadline: number): number => {
    const { peers, settings } = this.#parts;
    const workedAt = Math.max(this.workedAt, peers.workedAt);
    const renewed = workedAt + settings.get("requestTimeoutMs");
    return Math.max(deadline, Math.min(renewed, deadline + MAX_EXTENSION_MS));
  };

  /** Records a report, and returns the work that it belongs to. */
  #note(now: number): Work {
    if (this.#work === undefined) {
      this.#work = {
        startedAt: now,
        reportedAt: now,
        ranMs: 0,
        isScript: false,
        copyBytes: 0,
        silentUntil: 0,
        gapMs: 0,
      };
      Promise.resolve().then(this.#end);
    }
    const work = this.#work;
    const stepMs = now - work.reportedAt;
    work.ranMs += Math.min(stepMs, MAX_STEP_MS);
    work.reportedAt = now;
    work.gapMs = Math.max(work.gapMs, stepMs);
    if (work.copyBytes !== 0) {
      const msPerByte = stepMs / work.copyBytes;
      if (stepMs >= LONG_MS) {
        this.workedAt = now;
        this.workedMs = now - work.startedAt;
        if (msPerByte > this.#slowMsPerByte(now)) this.#slowCopy = { msPerByte, at: now };
      }
      work.copyBytes = 0;
    }
    return work;
  }

  #slowMsPerByte(now: number): number {
    return now - this.#slowCopy.at < SLOW_COPY_MS ? this.#slowCopy.msPerByte : 0;
  }

  /** Sends a frame even if one has just been sent, because any data in between ends an announcement. */
  #announceCopy(work: Work, bytes: number, now: number): void {
    const msPerByte = Math.max(COPY_MS_PER_BYTE, 2 * this.#slowMsPerByte(now));
    const ms = Math.min(bytes * msPerByte, MAX_SILENCE_MS);
    work.copyBytes = bytes;
    work.silentUntil = Math.max(work.silentUntil, now + ms);
    const turnMs = Math.min(Math.max(TLS_COPIES * ms, MIN_TLS_COPY_MS), MAX_SILENCE_MS);
    this.#send(now, turnMs, ms >= LONG_MS ? "longCommand" : "earlyCommand");
  }

  #sendIfDue(turnMs: number, cause: KeepAlive["cause"]): void {
    const now = this.#parts.runtime.monotonic();
    if (now - this.#sentAt >= this.#intervalMs / 2) this.#send(now, turnMs, cause);
  }

  #send(now: number, turnMs: number, cause: KeepAlive["cause"]): void {
    this.#sentAt = now;
    const { silentUntil = 0, gapMs = 0 } = this.#work ?? {};
    const silentMs = Math.max(silentUntil - now, Math.min(GAP.factor * gapMs, GAP.maxMs));
    this.#parts.hub.keepAlive({ cause, silentMs, turnMs });
  }
}
