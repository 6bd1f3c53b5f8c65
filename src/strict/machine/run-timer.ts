/**
 * Measures how long commands run on this member's table, without the time that they waited for the
 * log. Each command of the host is timed by itself. The kernel runs consecutive commands in one
 * call, so those are timed together.
 */

import { splitRequests } from "../../engine/split-requests.ts";
import { decodeEntry } from "../log/entry.ts";
import { decodeTransaction } from "../log/transaction.ts";
import { isLuaRequest } from "../scripts/lua-commands.ts";
import type { RunSteps } from "../scripts/script-run.ts";

/** Commands that have run for a long time together. */
export interface SlowRun {
  /** The requests, which are valid only during the call. */
  readonly requests: readonly Uint8Array[];
  readonly ms: number;
  /** False if no client of this member is waiting for the replies. */
  readonly isHeard: boolean;
}

export interface SlowRunLog {
  /** The shortest run time to report, in ms. */
  readonly thresholdMs: number;
  /** Returns the time in ms of Runtime.monotonic(). */
  now(): number;
  add(run: SlowRun): void;
}

const NO_LOG: SlowRunLog = { thresholdMs: Number.POSITIVE_INFINITY, now: () => 0, add: () => {} };
const NOTHING = new Uint8Array(0);

export class RunTimer {
  log = NO_LOG;
  /** Returns false while old entries are replayed, which are not reported. */
  isCurrent = (): boolean => true;
  #requests: Uint8Array = NOTHING;
  #isHeard = false;
  /** The offsets in #requests of the commands that have run since the time #since. */
  #from = 0;
  #to = 0;
  #since = 0;
  /** The last command of the host and its time so far, if it continues after a pause. */
  #paused: SlowRun | undefined;
  /** True if the scripts of the running entry have been reported by waitedForScripts(). */
  #omitsScripts = false;

  /** Starts timing a feed. */
  begin(requests: Uint8Array, isHeard: boolean): void {
    this.#requests = requests;
    this.#isHeard = isHeard;
    this.#from = 0;
    this.#since = this.log.now();
  }

  /** Times the kernel's commands before a command of the host, which `bytesAfter` follow. */
  beforeCommand(bytesAfter: number): void {
    this.#to = this.#requests.length - bytesAfter;
    const ms = this.#lap();
    if (ms >= this.log.thresholdMs) this.#add(this.#split().slice(0, -1), ms);
  }

  /**
   * Times that command. A "paused" command continues in resume(). A "sliced" read continues between
   * other commands, and is reported however short its first slice was.
   */
  afterCommand(state: "done" | "paused" | "sliced"): void {
    const ms = this.#lap();
    if (state === "paused") {
      this.#paused = { requests: this.#split().slice(-1), ms, isHeard: this.#isHeard };
    } else if (state === "sliced" || ms >= this.log.thresholdMs) {
      this.#add(this.#split().slice(-1), ms);
    }
    this.#from = this.#to;
  }

  /** Times the kernel's commands at the end of a feed, which has consumed `consumed` bytes. */
  end(consumed: number): void {
    this.#to = consumed;
    const ms = consumed > this.#from ? this.#lap() : 0;
    if (ms >= this.log.thresholdMs) this.#add(this.#split(), ms);
    this.#requests = NOTHING;
  }

  /** Runs the remaining steps of a command, and times them without the pauses. */
  *resume(steps: RunSteps<Uint8Array>): RunSteps<Uint8Array> {
    const paused = this.#paused;
    if (paused === undefined) return yield* steps;
    this.#paused = undefined;
    const { log } = this;
    try {
      for (let { ms } = paused; ;) {
        const start = log.now();
        const step = steps.next();
        ms += log.now() - start;
        if (step.done === true) {
          if (ms >= log.thresholdMs) this.#report({ ...paused, ms });
          return step.value;
        }
        yield step.value;
      }
    } finally {
      steps.return(NOTHING);
    }
  }

  /**
   * Reports the scripts of an entry, which another member has run while this member waited. Until
   * endScripts(), they are not reported again for the time that their effects take here.
   */
  waitedForScripts(entry: Uint8Array, ms: number): void {
    const decoded = ms < this.log.thresholdMs ? undefined : decodeEntry(entry);
    if (decoded?.kind !== "batch") return;
    const requests = decoded.batch
      .proposals("writes")
      .flatMap(({ isTransaction, bytes }) =>
        isTransaction
          ? decodeTransaction(bytes).commands.map(({ request }) => request)
          : splitRequests(bytes),
      )
      .filter(isLuaRequest);
    this.#report({ requests, ms, isHeard: true });
    this.#omitsScripts = true;
  }

  endScripts(): void {
    this.#omitsScripts = false;
  }

  #report(run: SlowRun): void {
    const requests = run.requests.filter((one) => !(this.#omitsScripts && isLuaRequest(one)));
    if (requests.length !== 0 && this.isCurrent()) this.log.add({ ...run, requests });
  }

  #lap(): number {
    const since = this.#since;
    this.#since = this.log.now();
    return this.#since - since;
  }

  #split(): Uint8Array[] {
    return splitRequests(this.#requests.subarray(this.#from, this.#to));
  }

  #add(requests: readonly Uint8Array[], ms: number): void {
    this.#report({ requests, ms, isHeard: this.#isHeard });
    // The report is not part of the next command.
    this.#since = this.log.now();
  }
}
