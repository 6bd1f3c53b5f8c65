// Explains from stamps why a stored key differs from the records of a snapshot.

import { latin1 } from "../base/latin1.ts";
import { STATE_AT } from "../base/layouts/merge-states.ts";
import type { KeyDigest, StoredDigest } from "../digest/key-digest.ts";
import { decodeWrite, view } from "../link/frame.ts";
import type { EmbeddedStore } from "../store/embedded-store.ts";
import { floorOf } from "../store/records.ts";
import { applyFrame } from "../store/replication/apply.ts";
import { recordStamp } from "../store/replication/record-frames.ts";
import { isNewer, type Stamp, stampFrom, timeOf } from "../store/replication/stamp.ts";
import { stateFrames } from "../store/replication/state-frames.ts";
import { isMergeState, writeOf } from "./collection-slices.ts";
import { decodeMark, isMark } from "./marks.ts";
import type { RemovalWatch } from "./removal-watches.ts";
import type { StreamBytes } from "./snapshot.ts";
import { readMarkedFrames } from "./snapshot-body.ts";

export interface Mismatch {
  readonly expected: KeyDigest & { readonly key: Uint8Array };
  /** Undefined if the key is missing. */
  readonly stored: StoredDigest | undefined;
}

/**
 * - superseded, belowFloor: the table has a newer write or a newer flush.
 * - merged: a ring has all that the records have, and other elements or a later expiry.
 * - changed: the key was removed meanwhile, or a replica has not answered. A client must have been active.
 * - lost: the table lacks data of the records, or the stream has none for the key.
 */
export type Cause = "superseded" | "belowFloor" | "merged" | "changed" | "lost";

export interface EvidenceParts {
  storeOf(database: number): EmbeddedStore | undefined;
  /** Fetches what the other replicas have at a key. Resolves to false if one has not answered. */
  refresh(key: Uint8Array, database: number): Promise<boolean>;
  /** The watches of the tables, from before the stream was applied. */
  readonly watches: readonly RemovalWatch[];
}

/** A summary of the stream's records for one key. */
interface Records {
  newest?: Stamp;
  isState?: boolean;
  /** True if merging the records a second time has changed the table. */
  wasLacking?: boolean;
}

/** After this many keys that the other replicas could not explain, they are no longer asked. */
const MAX_FUTILE_REFRESHES = 100;

/** Reads the stream only as far as there are keys to explain. */
export class RecordEvidence {
  readonly #parts: EvidenceParts;
  readonly #batches: AsyncGenerator<readonly Uint8Array[]>;
  #frames: Iterator<Uint8Array> = [].values();
  /** The number of marks with digests that have been read. */
  #marks = 0;
  #futileRefreshes = 0;

  constructor(stream: StreamBytes, parts: EvidenceParts) {
    this.#parts = parts;
    this.#batches = readMarkedFrames(stream);
  }

  /** Explains keys of the mark with digests that has this index. The indexes must increase. */
  async causesOf(index: number, database: number, keys: readonly Mismatch[]): Promise<Cause[]> {
    const store = this.#parts.storeOf(database);
    if (store === undefined) return keys.map(() => "lost");
    const found = new Map<string, Records>(keys.map(({ expected }) => [latin1(expected.key), {}]));
    await this.#readUpTo(index, (frame) => {
      const write = writeOf(frame);
      const records = write?.database === database ? found.get(latin1(write.key)) : undefined;
      if (write === undefined || records === undefined) return;
      const stamp = stampFrom(write.stamp, write.node);
      if (records.newest === undefined || isNewer(stamp, records.newest)) records.newest = stamp;
      if (!store.hasRingKernel || !isMergeState(frame)) return;
      records.isState = true;
      const held = heldStamp(store, database, write.key);
      // After a newer write, the tombstones that would make this merge harmless may be gone.
      if (held === undefined || isNewer(held, stamp)) return;
      if (applyFrame(store, frame) === "applied") records.wasLacking = true;
      store.afterCommand();
    });
    // A strict member replaces its table when it copies the state.
    const watch = this.#parts.watches.find((one) => one.store === store);
    const explain = async (mismatch: Mismatch): Promise<Cause> => {
      const { key } = mismatch.expected;
      const cause = causeOf(store, database, mismatch, found.get(latin1(key))!);
      if (cause !== "absent") return cause;
      await watch?.catchUp();
      if (watch?.has(database, key) === false) return "lost";
      // A ring removes a key only for a newer write, whose tombstone may have been freed since.
      return store.hasRingKernel ? "superseded" : "changed";
    };
    const causes: Cause[] = [];
    for (const key of keys) {
      let cause = await explain(key);
      if (this.#futileRefreshes < MAX_FUTILE_REFRESHES && cause === "lost") {
        const isCurrent = await this.#parts.refresh(key.expected.key, database);
        cause = await explain(key);
        if (cause === "lost" && !isCurrent) cause = "changed";
        else if (cause === "lost") this.#futileRefreshes++;
      }
      causes.push(cause);
    }
    return causes;
  }

  async close(): Promise<void> {
    await this.#batches.return(undefined);
  }

  /** Visits the frames between the mark with this index and the one before it. */
  async #readUpTo(index: number, visit: (frame: Uint8Array) => void): Promise<void> {
    while (this.#marks <= index) {
      const { done, value: frame } = this.#frames.next();
      if (done) {
        const batch = await this.#batches.next();
        if (batch.done) return;
        this.#frames = batch.value.values();
      } else if (isMark(frame)) this.#marks += Number(decodeMark(frame).type === "digests");
      else if (this.#marks === index) visit(frame);
    }
  }
}

/** Returns "absent" if the table has neither the records nor anything newer. */
function causeOf(
  store: EmbeddedStore,
  database: number,
  { expected, stored }: Mismatch,
  { newest, isState, wasLacking }: Records,
): Cause | "absent" {
  if (newest === undefined || wasLacking) return "lost";
  if (!isNewer(newest, floorOf(store, database))) return "belowFloor";
  const held = heldStamp(store, database, expected.key);
  // A quorum read can see a write that this replica does not have yet.
  const isNewerElsewhere = stored !== undefined && stored.stamp > timeOf(newest);
  if (isNewerElsewhere || (held !== undefined && isNewer(held, newest)))
    return isState && stored !== undefined ? "merged" : "superseded";
  if (held === undefined || isNewer(newest, held)) return "absent";
  if (!store.hasRingKernel) return "lost";
  if (isState) return "merged";
  if (hasNewerExpiry(store, database, expected.key, newest)) return "superseded";
  return stored === undefined ? "absent" : "lost";
}

/** In a ring, a change of the expiry has a stamp of its own. */
function hasNewerExpiry(store: EmbeddedStore, database: number, key: Uint8Array, than: Stamp) {
  const [head] = stateFrames(store, database, key, { names: [] }) ?? [];
  if (head === undefined) return false;
  const state = view(decodeWrite(head).value);
  const node = state.getUint16(STATE_AT.expiryNode, true);
  return isNewer(stampFrom(state.getBigUint64(STATE_AT.expiryStamp, true), node), than);
}

function heldStamp(store: EmbeddedStore, database: number, key: Uint8Array): Stamp | undefined {
  const held = recordStamp(store, database, key);
  return held && stampFrom(held.stamp, held.node);
}
