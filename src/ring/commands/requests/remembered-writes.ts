// Caches the results of the writes that other members forwarded to this node, so that a write that
// is sent again is answered without running twice.

import { outcomeUnknown } from "../ring-error.ts";

/** The maximum total size of the cached replies. */
export const MAX_REMEMBERED_BYTES = 16 * 1024 * 1024;

interface Remembered {
  readonly asker: string;
  readonly counter: bigint;
  readonly expiresAt: number;
  readonly result: Promise<Uint8Array>;
  /** Undefined until the write has succeeded. */
  reply: Uint8Array | undefined;
}

/** The latest replies to a sender's writes, and the highest counter of any other write. */
export interface RecentWrites {
  readonly replies: readonly (readonly [counter: bigint, reply: Uint8Array])[];
  readonly forgotten: bigint;
}

export class RememberedWrites {
  readonly #most: () => number;
  readonly #maxBytes: number;
  readonly #byId = new Map<string, Remembered>();
  /** The evicted writes that are still running, such as long removals. */
  readonly #running = new Map<string, Remembered>();
  /** For each sender, the highest counter of a write that has been evicted. */
  readonly #forgotten = new Map<string, bigint>();
  #bytes = 0;
  /** Yields the oldest results. A new iterator would first pass the slots of all evicted ones. */
  #byAge: Iterator<[string, Remembered]> | undefined;
  /** The result that #byAge has yielded last, unless it has been evicted. */
  #peeked: [string, Remembered] | undefined;

  /**
   * `most` returns the maximum number of cached writes. `maxBytes` limits the size of their
   * replies.
   */
  constructor(most: () => number, maxBytes = MAX_REMEMBERED_BYTES) {
    this.#most = most;
    this.#maxBytes = maxBytes;
  }

  get size(): number {
    return this.#byId.size;
  }

  /**
   * Returns the cached result of a write, or else calls `run`. `asker` identifies the sender's
   * process, whose writes have ascending counters. Rejects as `run` does, or with OUTCOME_UNKNOWN
   * for a retry whose result may have been evicted. expire() may evict it after `expiresAt`.
   */
  once(
    asker: string,
    counter: bigint,
    isRetry: boolean,
    run: () => Promise<Uint8Array>,
    expiresAt = Number.POSITIVE_INFINITY,
  ): Promise<Uint8Array> {
    const id = `${asker}:${counter}`;
    const known = this.#byId.get(id) ?? (isRetry ? this.#running.get(id) : undefined);
    if (known !== undefined) return known.result;
    if (isRetry && counter <= (this.#forgotten.get(asker) ?? -1n)) {
      return Promise.reject(
        outcomeUnknown("it is no longer known whether the write was run before"),
      );
    }
    const result = run();
    const remembered: Remembered = { asker, counter, expiresAt, result, reply: undefined };
    this.#byId.set(id, remembered);
    result.then(
      (reply) => this.#weigh(id, remembered, reply),
      () => {},
    );
    this.#trim();
    return result;
  }

  /** Evicts the oldest results for as long as they have expired. */
  expire(now: number): void {
    while (this.#byId.size > 0 && this.#oldest()[1].expiresAt <= now) this.#evictOldest();
  }

  /** Returns as many of a sender's latest replies as fit into `maxBytes`. */
  recent(asker: string, maxBytes: number): RecentWrites {
    const replies: [bigint, Uint8Array][] = [];
    let forgotten = this.#forgotten.get(asker) ?? -1n;
    let bytes = 0;
    for (const { counter, reply, asker: sender } of [...this.#byId.values()].reverse()) {
      if (sender !== asker) continue;
      bytes += reply?.length ?? 0;
      if (reply !== undefined && bytes <= maxBytes) replies.unshift([counter, reply]);
      else if (counter > forgotten) forgotten = counter;
    }
    return { replies, forgotten };
  }

  /** Adds what recent() has returned in an earlier run of the node. */
  restore(asker: string, { replies, forgotten }: RecentWrites): void {
    this.#forgotten.set(asker, forgotten);
    const expiresAt = Number.POSITIVE_INFINITY;
    for (const [counter, reply] of replies) {
      const result = Promise.resolve(reply);
      this.#byId.set(`${asker}:${counter}`, { asker, counter, expiresAt, result, reply });
      this.#bytes += reply.length;
    }
  }

  #weigh(id: string, remembered: Remembered, reply: Uint8Array): void {
    if (this.#byId.get(id) !== remembered) return;
    remembered.reply = reply;
    this.#bytes += reply.length;
    this.#trim();
  }

  /** Evicts the oldest results until both limits are met. */
  #trim(): void {
    while (this.#byId.size > this.#most() || this.#bytes > this.#maxBytes) this.#evictOldest();
  }

  /** Returns the oldest result with its ID. The cache must not be empty. */
  #oldest(): [string, Remembered] {
    this.#byAge ??= this.#byId.entries();
    this.#peeked ??= this.#byAge.next().value;
    return this.#peeked!;
  }

  #evictOldest(): void {
    const [id, remembered] = this.#oldest();
    const { asker, counter, reply, result } = remembered;
    if (reply === undefined) {
      const forget = () => this.#running.delete(id);
      this.#running.set(id, remembered);
      result.then(forget, forget);
    }
    this.#peeked = undefined;
    this.#byId.delete(id);
    this.#bytes -= reply?.length ?? 0;
    if (counter > (this.#forgotten.get(asker) ?? -1n)) this.#forgotten.set(asker, counter);
  }
}
