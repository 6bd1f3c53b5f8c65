// Chooses the timeouts of S3 requests. A first attempt has a short timeout, so that a lost request
// is repeated within a home's lease. Further attempts get more time, so that a slow store works.
import type { Action } from "./s3-errors.ts";

/** In all methods, `target` identifies the object, or the prefix of a listing. */
export class S3Timeouts {
  /** The timeouts of slow targets, which fast requests for other targets must not shorten. */
  readonly #ofTarget = new Map<string, number>();
  /** Follows the latest reply, so that not every first attempt at a slow store fails. */
  readonly #ofAction = new Map<Action, number>();

  /** Returns the time that a request may take without progress, in ms. */
  of(action: Action, target: string): number {
    const own = this.#ofTarget.get(`${action} ${target}`) ?? FIRST_MS;
    const wanted = Math.max(own, this.#ofAction.get(action) ?? 0);
    return Math.min(wanted, action === "list" ? MAX_LISTING_MS : MAX_MS);
  }

  /** A listing's timeout grows faster, because some stores read the whole folder for it. */
  noteTimeout(action: Action, target: string, timeoutMs: number): void {
    this.#set(`${action} ${target}`, timeoutMs * (action === "list" ? 6 : 2));
  }

  noteReply(action: Action, target: string, waitedMs: number): void {
    this.#ofAction.set(action, 2 * waitedMs);
    this.#set(`${action} ${target}`, 2 * waitedMs);
  }

  #set(key: string, ms: number): void {
    const slow = this.#ofTarget;
    slow.delete(key);
    if (ms > FIRST_MS) slow.set(key, ms);
    if (slow.size > MAX_SLOW_TARGETS) slow.delete(slow.keys().next().value!);
  }
}

const FIRST_MS = 5000;
/** A request that an outage has swallowed delays the recovery by up to this time. */
const MAX_MS = 30_000;
const MAX_LISTING_MS = 120_000;
const MAX_SLOW_TARGETS = 256;
