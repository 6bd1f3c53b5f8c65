/**
 * Keeps the calls between regions within Cloudflare's limit of 16 nested invocations. A call of an
 * object is one level deeper than the newest event that the object has received, so calls back and
 * forth add up. Each call therefore carries its depth, and a region that is too deep makes its next
 * calls from an alarm, which starts at the first level.
 */
import type { Runtime } from "../base/runtime.ts";

export interface CallDepthParts {
  readonly runtime: Pick<Runtime, "after">;
  /** Sets the object's alarm to the present time. */
  readonly requestAlarm: () => void;
  /** Gives the alarm back to its other uses. */
  readonly releaseAlarm: () => void;
}

/** The depth of a client's request, which has passed through a Worker. */
export const CLIENT_DEPTH = 2;
/** The remaining levels are for the service bindings and objects that a client has passed through. */
const MAX_DEPTH = 10;
/** Cloudflare refuses every call from an object at this level. */
const LAST_LEVEL = 16;
/** If the alarm is later than this, in ms, a call that may be refused is better than no call. */
const ALARM_MS = 2000;
/** The further time that a call at the last level waits, in ms. An alarm can be a minute late. */
const LAST_LEVEL_MS = 60_000;

export class CallDepth {
  readonly #parts: CallDepthParts;
  #depth = CLIENT_DEPTH;
  #waiting: (() => void)[] = [];
  #timer: ReturnType<Runtime["after"]> | undefined;

  constructor(parts: CallDepthParts) {
    this.#parts = parts;
  }

  /** True while calls wait for the alarm, which must not be changed meanwhile. */
  get awaitsAlarm(): boolean {
    return this.#waiting.length > 0;
  }

  /** Records the depth of an incoming request or call. */
  noteEvent(depth: number): void {
    this.#depth = depth;
  }

  /** Records an alarm, and makes the calls that have waited for it. */
  noteAlarm(): void {
    this.#depth = 1;
    if (this.awaitsAlarm) this.#release();
  }

  /** Runs `send`, which must make one call before its first `await`, with the depth of that call. */
  call<T>(send: (depth: number) => Promise<T>): Promise<T> {
    if (this.#depth < MAX_DEPTH) return send(this.#depth + 1);
    if (!this.awaitsAlarm) {
      this.#parts.requestAlarm();
      this.#timer = this.#parts.runtime.after(ALARM_MS, () => this.#noteLateAlarm());
    }
    return new Promise((resolve) => this.#waiting.push(() => resolve(send(this.#depth + 1))));
  }

  /** A release cancels the alarm, so with late alarms each call would be deeper than the last. */
  #noteLateAlarm(): void {
    if (this.#depth < LAST_LEVEL) this.#release();
    else this.#timer = this.#parts.runtime.after(LAST_LEVEL_MS, () => this.#release());
  }

  #release(): void {
    const waiting = this.#waiting;
    this.#waiting = [];
    this.#timer?.cancel();
    this.#parts.releaseAlarm();
    for (const send of waiting) send();
  }
}
