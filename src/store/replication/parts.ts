/**
 * Parts of objects, as replicas tell each other of them where only some elements are asked about.
 */
import { encodeWrite, FRAME_FLAG } from "../../link/frame.ts";
import type { EmbeddedStore } from "../embedded-store.ts";
import { hashAt } from "../objects/hash-records.ts";
import { encodeHashState, type HashState, splitState } from "../objects/hash-state.ts";
import { peekRecord } from "../records.ts";
import { type Effect, effectFrame } from "./effect.ts";
import { nodeOf, timeOf } from "./stamp.ts";

/**
 * What is known here of some fields of the hash at a key, and of the hash as a whole; undefined
 * where there is no hash. It has the stamp of the hash: that of a deletion, which may be all that
 * it tells, is the stamp of a tombstone elsewhere. So hashes with one stamp may hold different
 * fields, and are compared by their digests.
 */
export function partOf(
  store: EmbeddedStore,
  database: number,
  key: Uint8Array,
  elements: Iterable<string>,
): HashState | undefined {
  const entry = peekRecord(store, database, store.place(key));
  return entry === 0 ? undefined : hashAt(store, entry)?.state(elements);
}

/**
 * The WRITE frame that says of a hash that it is there, and when it expires, or that nobody sees
 * it; undefined where something else is at the key. It has no state, which every hash has: so
 * nobody can take it for one and merge it.
 */
export function factsOf(
  store: EmbeddedStore,
  database: number,
  key: Uint8Array,
): Uint8Array | undefined {
  const entry = peekRecord(store, database, store.place(key));
  const hash = entry === 0 ? undefined : hashAt(store, entry);
  if (hash === undefined) return undefined;
  const isSeen = hash.size !== 0;
  return encodeWrite({
    database,
    key,
    stamp: timeOf(hash.newest),
    node: nodeOf(hash.newest),
    flags: FRAME_FLAG.object | (isSeen ? 0 : FRAME_FLAG.tombstone),
    expiry: isSeen ? BigInt(hash.expiry) : 0n,
    value: NO_STATE,
  });
}

const NO_STATE = new Uint8Array(0);

/** From how many fields on comparing hashes is less work than sending all of one. */
export const LONG_FIELDS = 512;

/** How many fields are known of the hash at a key, removed ones too; 0 where there is none. */
export function knownFields(store: EmbeddedStore, database: number, key: Uint8Array): number {
  const entry = peekRecord(store, database, store.place(key));
  return entry === 0 ? 0 : (hashAt(store, entry)?.knownFields ?? 0);
}

/** The WRITE frames of a state: several where it is too large to be told at once. */
export function hashFrames(database: number, key: Uint8Array, state: HashState): Uint8Array[] {
  return splitState(state).map((part) => partFrame(database, key, part));
}

/** The WRITE frame of such a part. */
export function partFrame(database: number, key: Uint8Array, state: HashState): Uint8Array {
  const effect: Effect = {
    kind: "object",
    database,
    key,
    expiry: state.expiry,
    stamp: timeOf(state.newest),
    node: nodeOf(state.newest),
    bytes: encodeHashState(state),
  };
  return effectFrame(effect);
}
