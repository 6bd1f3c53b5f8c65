// The auxiliary fields in which an RDB file has the digests of its keys. Servers skip them. The
// format is described in src/backup/README.md.

import { GrowingBytes } from "../../base/growing-bytes.ts";
import { fromLatin1, latin1 } from "../../base/latin1.ts";
import { DIGEST_TAG } from "../../base/layouts/digests.ts";
import { concat } from "../../codec/concat.ts";
import { ElementHash } from "../../digest/element-hash.ts";

export const DIGEST_FIELD = {
  /** Precedes all keys. */
  format: "ringlet-digest-format",
  /** Follows some keys, and has their number and their seals. */
  list: "ringlet-digests",
  /** Precedes a list, and has the NameParity of its keys. */
  names: "ringlet-name-parity",
  /** Follows all keys, and has the number of keys that the export has read. */
  total: "ringlet-key-count",
} as const;
export const DIGEST_FORMAT = "1";

/** Matches the errors of other servers, of clusters before their format switch, and of ACL rules. */
export const NO_DIGESTS = /^(ERR (unknown command|.*(ring format|log version))|NOPERM )/;

export const SEAL_BYTES = 8;
/** The seal of a key whose source has no digests. */
export const NO_SEAL = 0n;
/** A list is written when it has this many keys. */
const LIST_KEYS = 4096;

/** Returns one number for everything that a file must preserve of a key. rdb.wasm computes the same. */
export function sealOf(database: number, key: Uint8Array, expiry: bigint, digest: bigint): bigint {
  const hash = new ElementHash().begin(DIGEST_TAG.seal).integer(database).bytes(key);
  hash.bigInteger(expiry).bigInteger(digest).end();
  return hash.sum;
}

/** The totals of the digest fields of a file. */
export class StatedDigests {
  /** True if the file has digests in a known format. */
  isPresent = false;
  /** The number of keys in all lists, including expired keys, and of those without a digest. */
  listed = 0;
  unsealed = 0;
  /** The number of keys that the export has read. */
  total = Number.NaN;
  #sum = 0n;

  /** Takes any auxiliary field. Returns its seals if it is a list. */
  add(name: string, value: Uint8Array): SealList | undefined {
    if (name === DIGEST_FIELD.format) this.isPresent ||= latin1(value) === DIGEST_FORMAT;
    else if (name === DIGEST_FIELD.total) this.total = Number(latin1(value));
    if (name !== DIGEST_FIELD.list || !this.isPresent) return undefined;
    const list = SealList.decode(value);
    this.listed += list.length;
    this.unsealed += list.countUnsealed();
    this.#sum += list.sum();
    return list;
  }

  /** Returns true if the fields describe this many keys, whose seals have this sum. */
  describe(keys: number, sealSum: bigint): boolean {
    const isCounted = this.listed === keys && this.total === keys;
    return isCounted && BigInt.asUintN(64, this.#sum - sealSum) === 0n;
  }
}

/** The seals of consecutive keys. */
export class SealList {
  readonly #seals = new GrowingBytes();

  get length(): number {
    return this.#seals.length / SEAL_BYTES;
  }

  get isFull(): boolean {
    return this.length >= LIST_KEYS;
  }

  at(index: number): bigint {
    return this.#seals.view.getBigUint64(index * SEAL_BYTES, true);
  }

  add(seal: bigint): void {
    const at = this.#seals.take(SEAL_BYTES);
    this.#seals.view.setBigUint64(at, seal, true);
  }

  /** Adds the seal at an offset of `source`. */
  copy(source: DataView, offset: number): void {
    const at = this.#seals.take(SEAL_BYTES);
    const { view } = this.#seals;
    view.setInt32(at, source.getInt32(offset, true), true);
    view.setInt32(at + 4, source.getInt32(offset + 4, true), true);
  }

  clear(): void {
    this.#seals.length = 0;
  }

  /** Returns the sum of all seals, modulo 2^64. */
  sum(): bigint {
    const { view, length } = this.#seals;
    let [low, high] = [0, 0];
    for (let at = 0; at < length; at += SEAL_BYTES) {
      low += view.getUint32(at, true);
      high += view.getUint32(at + 4, true);
    }
    return BigInt(low) + (BigInt(high) << 32n);
  }

  /** Returns the number of keys with NO_SEAL. */
  countUnsealed(): number {
    const { view, length } = this.#seals;
    let count = 0;
    for (let at = 0; at < length; at += SEAL_BYTES) {
      if ((view.getInt32(at, true) | view.getInt32(at + 4, true)) === 0) count++;
    }
    return count;
  }

  /** Returns true if `found` has as many keys, with the same seals wherever this list has one. */
  admits(found: SealList): boolean {
    const { view, length } = this.#seals;
    const other = found.#seals.view;
    if (length !== found.#seals.length) return false;
    for (let at = 0; at < length; at += SEAL_BYTES) {
      const low = view.getInt32(at, true);
      const high = view.getInt32(at + 4, true);
      const isEqual = low === other.getInt32(at, true) && high === other.getInt32(at + 4, true);
      if (!isEqual && (low | high) !== 0) return false;
    }
    return true;
  }

  /** Returns the value of the field. Tools that print it as text stop at the zero after the count. */
  encode(): Uint8Array {
    const head = fromLatin1(`${this.length}\0`);
    return this.countUnsealed() === this.length ? head : concat([head, this.#seals.taken]);
  }

  /** Returns an empty list if the value is malformed. */
  static decode(value: Uint8Array): SealList {
    const list = new SealList();
    const [head = "", digits = "0"] = /^(\d{1,5})\0/.exec(latin1(value.subarray(0, 6))) ?? [];
    const [seals, bytes] = [value.subarray(head.length), Number(digits) * SEAL_BYTES];
    if (seals.length === 0) list.#seals.add(new Uint8Array(bytes));
    else if (seals.length === bytes) list.#seals.add(seals);
    return list;
  }
}
