/**
 * A long hash of a replicated store on its way to another key, in steps: the target is there at
 * once, when all has been copied, and only where nobody has written to either key meanwhile.
 * Replicas that hold the same source make the same target of it.
 */
import type { EmbeddedStore } from "../embedded-store.ts";
import { hashAt, installHash } from "../objects/hash-records.ts";
import { StampedHashObject } from "../objects/stamped-hash.ts";
import { floorOf, peekRecord, stampOfRecord } from "../records.ts";
import { applyFrame } from "./apply.ts";
import { effectFrame } from "./effect.ts";
import { isNewer, nodeOf, type Stamp, timeOf } from "./stamp.ts";
import { hasChanged, versionOf } from "./versions.ts";

export interface PlacedHash {
  readonly database: number;
  readonly key: Uint8Array;
}

/** What is to be copied. */
export interface HashMove {
  readonly from: PlacedHash;
  readonly to: PlacedHash;
  /** Whether the source is gone then (RENAME). */
  readonly removes: boolean;
}

/** Fields that one step copies. */
const STEP_FIELDS = 250;

export class HashCopy {
  readonly move: HashMove;
  /** That of the write: newer than all that is at both keys. */
  readonly stamp: Stamp;
  readonly #store: EmbeddedStore;
  /** That of the source. */
  digest: bigint | undefined;
  /** How many fields the source has. */
  fields = 0;
  /** Whether the target is there. */
  isDone = false;

  /** `digest`: that of the source elsewhere, without which nothing is copied. */
  constructor(store: EmbeddedStore, move: HashMove, stamp: Stamp, digest?: bigint) {
    this.#store = store;
    this.move = move;
    this.stamp = stamp;
    this.digest = digest;
  }

  *steps(): Generator<undefined, void, void> {
    const { from, to } = this.move;
    const source = this.#hashAt(from);
    const digest = source?.digest();
    if (source === undefined || (this.digest ?? digest) !== digest) return;
    this.digest = digest;
    this.fields = source.size;
    if (!this.#isNewest()) return;
    const [sourceBefore, targetBefore] = [this.#versionOf(from), this.#versionOf(to)];
    if (!this.#store.makeRoom(source.bytes)) return;
    const { stamp } = this;
    const { hashLimits, now } = this.#store;
    const copy = new StampedHashObject();
    const { expiry } = source;
    const nothing = { newest: stamp, deleted: stamp, expiry, expiryStamp: stamp, fields: [] };
    copy.merge(nothing, now, hashLimits);
    const items = source.capture();
    try {
      for (let at = 0; at < items.size; ) {
        for (const end = Math.min(items.size, at + STEP_FIELDS * 2); at < end; at += 2) {
          const value = items.at(at + 1);
          const own = typeof value === "string" ? value : value.slice();
          copy.add(items.at(at) as string, own, stamp, hashLimits);
        }
        items.needOnlyFrom(at);
        yield;
      }
    } finally {
      source.release(items);
    }
    const isAsItWas =
      !hasChanged(sourceBefore, this.#versionOf(from)) &&
      !hasChanged(targetBefore, this.#versionOf(to));
    if (isAsItWas) this.#end(copy);
  }

  #end(copy: StampedHashObject): void {
    const store = this.#store;
    const { from, to, removes } = this.move;
    if (installHash(store, to.database, store.place(to.key), copy) === 0) return;
    this.isDone = true;
    if (!removes) return;
    const [stamp, node] = [timeOf(this.stamp), nodeOf(this.stamp)];
    const gone = { kind: "tombstone", ...from, stamp, node, expiry: 0, bytes: NOTHING } as const;
    applyFrame(store, effectFrame(gone));
  }

  #hashAt({ database, key }: PlacedHash): StampedHashObject | undefined {
    const store = this.#store;
    const entry = peekRecord(store, database, store.place(key));
    const hash = entry === 0 ? undefined : hashAt(store, entry);
    return hash?.size ? hash : undefined;
  }

  /** Whether what is at the target is older. */
  #isNewest(): boolean {
    const store = this.#store;
    const { database, key } = this.move.to;
    if (!isNewer(this.stamp, floorOf(store, database))) return false;
    const entry = peekRecord(store, database, store.place(key));
    const held =
      entry === 0 ? undefined : (hashAt(store, entry)?.newest ?? stampOfRecord(store, entry));
    return held === undefined || isNewer(this.stamp, held);
  }

  #versionOf({ database, key }: PlacedHash): string {
    return versionOf(this.#store, database, this.#store.place(key));
  }
}

const NOTHING = new Uint8Array(0);
