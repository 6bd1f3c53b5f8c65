/**
 * Finds reads that do not need the current time although their database has keys with an expiry.
 * Only an entry of the Raft log advances the time, which costs far more than looking up a few keys.
 */
import { latin1 } from "../../base/latin1.ts";
import { type EmbeddedStore, OutOfMemory } from "../../store/embedded-store.ts";
import type { Proposal } from "../log/entry.ts";
import type { StrictMachine } from "../machine/machine.ts";

/** Commands whose reply depends only on the value at their first argument. */
const READS_ONE_KEY: ReadonlySet<string> = new Set(
  `get getrange strlen getbit bitcount bitpos type hget hmget hgetall hkeys hvals hlen hexists hstrlen
  hscan lrange lindex llen lpos smembers sismember smismember scard sscan zscore zmscore zrank zrevrank
  zcard zcount zlexcount zrange zrevrange zrangebyscore zrevrangebyscore zrangebylex zrevrangebylex
  zscan xlen xrange xrevrange geopos geodist geosearch json.get`.split(/\s+/),
);
/** Commands whose reply depends only on the values at all their arguments. */
const READS_ALL_KEYS: ReadonlySet<string> = new Set("mget exists sinter sunion sdiff".split(" "));
/** Checking more requests than this between two entries would cost more than another entry. */
const MAX_CHECKED_BYTES = 64 * 1024;
/** Covers the age of the newest entry when a follower receives it, and the slew of the log's time. */
const MARGIN_MS = 2000;
const [STAR, CR, LF] = [42, 13, 10];

export class DistantExpiry {
  readonly #machine: StrictMachine;
  /** The applied index, and the size of the requests that have been checked at that index. */
  #index = 0;
  #checkedBytes = 0;

  constructor(machine: StrictMachine) {
    this.#machine = machine;
  }

  /**
   * Returns true if a read has the same replies now as at the time of the last applied entry, which
   * is `ageMs` old. Returns false if that is not certain.
   */
  covers(read: Proposal, ageMs: number): boolean {
    const { store, index, isSettled, now } = this.#machine;
    if (store === undefined || !isSettled || read.isTransaction || ageMs > MARGIN_MS) return false;
    if (index !== this.#index) this.#checkedBytes = 0;
    this.#index = index;
    this.#checkedBytes += read.bytes.length;
    if (this.#checkedBytes > MAX_CHECKED_BYTES) return false;
    try {
      return isUnchangedUntil(now + ageMs + MARGIN_MS, store, read);
    } catch (error) {
      if (error instanceof OutOfMemory) return false;
      throw error;
    }
  }
}

/** Returns true if no expiry up to `time` can change the replies to a read. Throws OutOfMemory. */
function isUnchangedUntil(time: number, store: EmbeddedStore, read: Proposal): boolean {
  const { bytes, database } = read;
  const { pointer, length } = store.place(bytes);
  for (let at = 0; at < length;) {
    // Inline commands are not parsed.
    if (bytes[at] !== STAR) return false;
    const name = nameAt(bytes, at);
    const hasManyKeys = READS_ALL_KEYS.has(name);
    if (!hasManyKeys && !READS_ONE_KEY.has(name)) return false;
    const end = store.types.skipUnexpiring(
      database,
      pointer + at,
      pointer + length,
      Number(hasManyKeys),
      time,
    );
    if (end === 0) return false;
    at = (end >>> 0) - pointer;
  }
  return true;
}

/** Returns the lower-case name of the request at `at`, which is a valid array of bulk strings. */
function nameAt(bytes: Uint8Array, at: number): string {
  const start = bytes.indexOf(LF, bytes.indexOf(LF, at) + 1) + 1;
  return latin1(bytes, start, bytes.indexOf(CR, start) - start).toLowerCase();
}
