/**
 * The writer's lease, and the reads of `ask` that renew it.
 *
 * A successor writes a new ask, and starts only if the log does not grow for TAKEOVER_MS. So the
 * writer is safe for LEASE_MS from the moment at which it sent either of these:
 *
 * - A record that was then stored. An earlier asker sees the log grow, and a later one must wait.
 * - A read that returned an ask which a record has already answered.
 */

import { realNowOf } from "../base/application-time.ts";
import { areEqualBytes } from "../base/compare-bytes.ts";
import type { Runtime } from "../base/runtime.ts";
import type { Bucket } from "./bucket.ts";
import { ASK, type Ask } from "./format.ts";
import { openAsk } from "./head.ts";
import { Session } from "./session.ts";

export const LEASE_MS = 10_000;
/** Longer than the lease, so that the clocks of two machines may run at different rates. */
export const TAKEOVER_MS = 11_000;
export const RENEWAL_MS = 1000;

/** A reading of both clocks. Suspension can stop the monotonic one, and the other can be set. */
export interface Instant {
  readonly monotonic: number;
  readonly wall: number;
}

export const instantOf = (runtime: Runtime): Instant => ({
  monotonic: runtime.monotonic(),
  wall: realNowOf(runtime),
});

export const isWithinLease = (runtime: Runtime, { monotonic, wall }: Instant): boolean =>
  runtime.monotonic() - monotonic < LEASE_MS && Math.abs(realNowOf(runtime) - wall) < LEASE_MS;

export type ChangedAsk = Ask | "missing" | "unreadable";

export class Lease {
  readonly #bucket: Bucket;
  readonly #onRead: (ask?: ChangedAsk) => void;
  /** The reads in flight, oldest first. They overlap, so that one slow read costs no lease. */
  readonly #reads = new Set<Session>();
  #since: Instant;
  #answered: Uint8Array;
  #latest: Uint8Array;
  #latestSentAt = Number.NEGATIVE_INFINITY;

  /**
   * `answered` was read before the start record was sent at `since`. `onRead` is called after each
   * read, and receives the ask if it is new. A missing ask renews nothing.
   */
  constructor(
    bucket: Bucket,
    answered: Uint8Array,
    since: Instant,
    onRead: (ask?: ChangedAsk) => void,
  ) {
    this.#bucket = bucket;
    this.#answered = this.#latest = answered;
    this.#since = since;
    this.#onRead = onRead;
  }

  get isValid(): boolean {
    return isWithinLease(this.#bucket.runtime, this.#since);
  }

  get needsAnswer(): boolean {
    return this.#latest !== this.#answered;
  }

  /** Call this before a record is sent, and the returned function once the record is stored. */
  beginRecord(): () => void {
    const sent = instantOf(this.#bucket.runtime);
    const answering = this.#latest;
    return () => {
      this.#answered = answering;
      this.#extend(sent);
    };
  }

  /** Reads the ask. The writer calls this every RENEWAL_MS. */
  async renew(): Promise<void> {
    const bucket = this.#bucket;
    const [oldest] = this.#reads;
    if (this.#reads.size >= LEASE_MS / RENEWAL_MS) oldest!.cancel();
    const session = new Session(bucket, "temporary errors");
    const sent = instantOf(bucket.runtime);
    let found: Uint8Array | undefined;
    this.#reads.add(session);
    try {
      found = await session.attempt((options) => bucket.store.get(ASK, options));
    } catch (error) {
      if (!session.isCancelled && !this.isValid) bucket.warnOfRetries(error);
      return;
    } finally {
      this.#reads.delete(session);
    }
    if (found === undefined) return this.#onRead("missing");
    if (areEqualBytes(found, this.#answered)) this.#extend(sent);
    if (sent.monotonic < this.#latestSentAt) return this.#onRead();
    this.#latestSentAt = sent.monotonic;
    if (areEqualBytes(found, this.#latest)) return this.#onRead();
    const ask = await openAsk(session, found);
    this.#latest = found;
    this.#onRead(ask ?? "unreadable");
  }

  close(): void {
    for (const read of this.#reads) read.cancel();
  }

  #extend(sent: Instant): void {
    if (sent.monotonic >= this.#since.monotonic) this.#since = sent;
  }
}
