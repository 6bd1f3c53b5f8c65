/**
 * Delays the commands that need a newer log version while a member starts. A member learns the
 * version only when it has applied its log.
 */
import { LATEST_LOG_VERSION } from "../../base/log-version.ts";
import type { Runtime } from "../../base/runtime.ts";
import type { Settings } from "../../base/settings/settings.ts";
import { sleep } from "../../base/sleep.ts";
import type { CommandRow } from "../../engine/command-table.ts";

export interface VersionWaitParts {
  readonly member: { readonly isVersionPending: boolean };
  readonly machine: { readonly logVersion: number };
  readonly runtime: Runtime;
  readonly settings: Settings;
}

const POLL_MS = 10;

export class VersionWait {
  readonly #parts: VersionWaitParts;
  #waiting: Promise<void> | undefined;
  #hasWaited = false;

  constructor(parts: VersionWaitParts) {
    this.#parts = parts;
  }

  /** Returns a promise if the command must wait. A member waits once, for the request timeout at most. */
  of(rowOf: () => CommandRow | undefined): Promise<void> | undefined {
    const { machine, member } = this.#parts;
    if (this.#hasWaited || machine.logVersion === LATEST_LOG_VERSION) return undefined;
    const needed = rowOf()?.facts.logVersion ?? 0;
    if (needed <= machine.logVersion || !member.isVersionPending) return undefined;
    this.#waiting ??= this.#wait();
    return this.#waiting;
  }

  async #wait(): Promise<void> {
    const { member, runtime, settings } = this.#parts;
    const deadline = runtime.monotonic() + settings.get("requestTimeoutMs");
    while (member.isVersionPending && runtime.monotonic() < deadline) {
      await sleep(runtime, POLL_MS);
    }
    this.#hasWaited = true;
  }
}
