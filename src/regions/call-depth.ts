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
/** If the alarm is later than this, in ms, a call that may be refused is better than no call. */
const ALARM_MS = 2000;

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
      this.#timer = this.#parts.runtime.after(ALARM_MS, () => this.#release());
    }
    return new Promise((resolve) => this.#waiting.push(() => resolve(send(this.#depth + 1))));
  }

  #release(): void {
    const waiting = this.#waiting;
    this.#waiting = [];
    this.#timer?.cancel();
    this.#parts.releaseAlarm();
    for (const send of waiting) send();
  }
}
