/**
 * Loads certificate files when they have changed, and warns of certificates that need renewal. It
 * polls, because change events miss network file systems and the symbolic links that Kubernetes
 * swaps.
 */
import { type Stats, statSync } from "node:fs";
import { stat } from "node:fs/promises";
import { messageOf } from "../../../base/errors.ts";
import type { Logger } from "../../../base/logger.ts";
import { type CertificateStatus, validityText } from "../../../server/certificate-status.ts";
import { clearTimeout, performance, type RealTimer, setTimeout } from "../real-time.ts";
import { warnVisibly } from "../visible-warning.ts";

const POLL_MS = 1000;
/** Refused files are tried again, because the cause may be the clock or a passing I/O error. */
const RETRY_MS = 10_000;
const REMINDER_MS = 86_400_000;
/** The version of a pipe or device, which cannot be read a second time. */
const NO_FILE = "no file";

export interface RenewalParts {
  readonly paths: readonly string[];
  readonly log: Logger;
  /** Activates the files. Returns false if they are already in use, and throws if they are unusable. */
  renew(): boolean;
  status(): readonly CertificateStatus[];
}

export class Renewal {
  readonly #parts: RenewalParts;
  /** The versions of the files when they were last read, and at the last poll. */
  #read: string;
  #seen: string;
  #failure: { readonly reason: string; readonly retryAt: number } | undefined;
  /** The last warning about each setting. */
  readonly #warnings = new Map<string, { readonly text: string; readonly repeatAt: number }>();
  #timer: RealTimer | undefined;

  /** Call it before the files are first read, so that no change is missed. */
  constructor(parts: RenewalParts) {
    this.#parts = parts;
    this.#read = parts.paths.map(versionNow).join();
    this.#seen = this.#read;
  }

  start(): void {
    // A standby may have read the files long before it opens a listener.
    this.#loadIfDue(this.#parts.paths.map(versionNow).join());
    this.#schedule();
  }

  stop(): void {
    clearTimeout(this.#timer);
    this.#timer = undefined;
  }

  #schedule(): void {
    this.#warnOfDates();
    this.#timer = setTimeout(() => void this.#poll(), POLL_MS).unref();
  }

  async #poll(): Promise<void> {
    const timer = this.#timer;
    const each = this.#parts.paths.map((path) => stat(path).then(versionOf, messageOf));
    const versions = (await Promise.all(each)).join();
    if (timer !== this.#timer) return;
    // Files that have changed since the last poll may be only partly written.
    if (versions === this.#seen) this.#loadIfDue(versions);
    this.#seen = versions;
    this.#schedule();
  }

  #loadIfDue(versions: string): void {
    const { log, paths, renew } = this.#parts;
    const now = performance.now();
    const isRetry = this.#failure !== undefined && now >= this.#failure.retryAt;
    if ((versions === this.#read && !isRetry) || versions.includes(NO_FILE)) return;
    this.#read = versions;
    try {
      if (renew() || this.#failure !== undefined) {
        log.info("The certificate files have changed; new connections use them.", {
          file: paths[0]!,
        });
      }
      this.#failure = undefined;
    } catch (error) {
      const reason = messageOf(error);
      if (reason !== this.#failure?.reason) {
        this.#warn(
          `The changed certificate files cannot be used, so the node keeps the previous certificates until the files are corrected: ${reason}.`,
        );
      }
      this.#failure = { reason, retryAt: now + RETRY_MS };
    }
  }

  #warnOfDates(): void {
    const now = performance.now();
    for (const certificate of this.#parts.status()) {
      const { setting, state } = certificate;
      if (state === "valid") continue;
      const advice =
        state === "expiring"
          ? "Renew it before then."
          : "New connections that verify it fail. Renew it, or correct the clock.";
      const text = `The certificate in --${setting} ${validityText(certificate)}. ${advice}`;
      const last = this.#warnings.get(setting);
      if (text === last?.text && now < last.repeatAt) continue;
      this.#warnings.set(setting, { text, repeatAt: now + REMINDER_MS });
      this.#warn(text);
    }
  }

  #warn(message: string): void {
    warnVisibly(this.#parts.log, "RINGLET_CERTIFICATE", message);
  }
}

function versionNow(path: string): string {
  try {
    return versionOf(statSync(path));
  } catch (error) {
    return messageOf(error);
  }
}

function versionOf(stats: Stats): string {
  if (!stats.isFile() && !stats.isDirectory()) return NO_FILE;
  return `${stats.ino} ${stats.size} ${stats.mtimeMs} ${stats.ctimeMs}`;
}
