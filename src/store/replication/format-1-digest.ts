/**
 * Computes the digest of a hash that WATCH compares in ring format 1. Members of release 0.9.0 use
 * it, and the kernel's key version would never match it. The computation reads the whole hash, so
 * recent results are cached.
 */
import { fromLatin1 } from "../../base/latin1.ts";
import { decodeWrite } from "../../link/frame.ts";
import type { Table } from "../table.ts";
import { decodeHashState } from "./hash-state.ts";
import { ObjectStateError } from "./object-state-error.ts";
import { type Stamp, stampFrom } from "./stamp.ts";
import { stateFrames } from "./state-frames.ts";

/** The number of digests that are cached. */
const MAX_CACHED = 256;

export class Format1Digests {
  readonly #store: Table;
  /** The digests by the kernel's version of the hash, oldest first. */
  readonly #cached = new Map<bigint, bigint>();

  constructor(store: Table) {
    this.#store = store;
  }

  /**
   * Returns the digest of the hash at a key, including its tombstones. For a collection that format
   * 1 cannot represent, returns the kernel's version. Throws OutOfMemory.
   */
  of(database: number, key: Uint8Array): bigint {
    const store = this.#store;
    const { pointer, length } = store.place(key);
    const version = store.kernel.keyVersion(database, pointer, length, 1);
    let digest = this.#cached.get(version);
    try {
      digest ??= digestOf(stateFrames(store, database, key) ?? []);
    } catch (error) {
      if (!(error instanceof ObjectStateError)) throw error;
      digest = BigInt.asUintN(64, version);
    }
    this.#cached.set(version, digest);
    if (this.#cached.size > MAX_CACHED) this.#cached.delete(this.#cached.keys().next().value!);
    return digest;
  }
}

/** Returns the sum of the hashes of the header and of each field, in two 32-bit lanes. */
function digestOf(frames: readonly Uint8Array[]): bigint {
  let [low, high] = [0, 0];
  const add = (row: readonly Uint8Array[]): void => {
    const [one, other] = hashRow(row);
    low = (low + one) | 0;
    high = (high + other) | 0;
  };
  for (const [index, frame] of frames.entries()) {
    const write = decodeWrite(frame);
    const newest = stampFrom(write.stamp, write.node);
    const state = decodeHashState(write.value, newest, Number(write.expiry));
    if (index === 0) {
      add([
        stampBytes(state.deleted),
        stampBytes(state.expiryStamp),
        fromLatin1(String(state.expiry)),
      ]);
    }
    for (const { field, stamp, value } of state.fields) {
      add([stampBytes(stamp), fromLatin1(field), ...(value === undefined ? [] : [value])]);
    }
  }
  return (BigInt(high >>> 0) << 32n) | BigInt(low >>> 0);
}

const stampBytes = ({ ms, tail }: Stamp): Uint8Array => fromLatin1(`${ms}.${tail}`);

const FNV_PRIME = 0x01000193;
const GOLDEN_PRIME = 0x9e3779b1;

function hashRow(row: readonly Uint8Array[]): [number, number] {
  let one = 0x811c9dc5;
  let other = 0x9e3779b9;
  for (const part of row) {
    one = Math.imul(one ^ part.length, FNV_PRIME);
    other = Math.imul(other ^ part.length, GOLDEN_PRIME);
    for (const byte of part) {
      one = Math.imul(one ^ byte, FNV_PRIME);
      other = Math.imul(other ^ byte, GOLDEN_PRIME);
      other ^= other >>> 15;
    }
  }
  return [mix(one), mix(other)];
}

/** The finalizer of MurmurHash3. */
function mix(hash: number): number {
  let h = Math.imul(hash ^ (hash >>> 16), 0x85ebca6b);
  h = Math.imul(h ^ (h >>> 13), 0xc2b2ae35);
  return h ^ (h >>> 16);
}
