// The logical digest of a key, and its form in the reply of MDIGEST. The definition is in
// src/digest/README.md.

import { DIGEST_AT } from "../base/layouts/digests.ts";
import { storedExpiry } from "../store/far-expiry.ts";

export interface ContentDigest {
  /** An unsigned 64-bit digest of the type and the content. */
  readonly digest: bigint;
  /** The earliest expiry of a hash field in ms since the epoch, or 0. The digest changes then. */
  readonly fieldExpiry: number;
}

export interface KeyDigest extends ContentDigest {
  /** In ms since the epoch, or 0 for no expiry. */
  readonly expiry: bigint;
}

export interface StoredDigest extends KeyDigest {
  /** The stamp of the key's last write. Equal keys on different nodes have different stamps. */
  readonly stamp: bigint;
  /** The index of the ring member that has issued the stamp. */
  readonly node: number;
}

/** Compares the content and the expiry, to the precision with which Ringlet stores distant times. */
export const isSameKey = (one: KeyDigest, other: KeyDigest): boolean =>
  one.digest === other.digest &&
  (one.expiry === other.expiry || storedExpiry(one.expiry) === storedExpiry(other.expiry));

/** Decodes an item of MDIGEST. */
export function decodeDigest(item: Uint8Array): StoredDigest {
  const view = new DataView(item.buffer, item.byteOffset, item.length);
  const hasFields = item.length >= DIGEST_AT.end;
  return {
    digest: view.getBigUint64(DIGEST_AT.digest, true),
    expiry: view.getBigUint64(DIGEST_AT.expiry, true),
    stamp: view.getBigUint64(DIGEST_AT.stamp, true),
    node: view.getUint16(DIGEST_AT.node, true),
    fieldExpiry: hasFields ? Number(view.getBigUint64(DIGEST_AT.fieldExpiry, true)) : 0,
  };
}

export function encodeDigest(stored: StoredDigest): Uint8Array {
  const { digest, expiry, stamp, node, fieldExpiry } = stored;
  const view = new DataView(new ArrayBuffer(DIGEST_AT.end));
  view.setBigUint64(DIGEST_AT.digest, digest, true);
  view.setBigUint64(DIGEST_AT.expiry, expiry, true);
  view.setBigUint64(DIGEST_AT.stamp, stamp, true);
  view.setUint16(DIGEST_AT.node, node, true);
  view.setBigUint64(DIGEST_AT.fieldExpiry, BigInt(fieldExpiry), true);
  return new Uint8Array(view.buffer, 0, fieldExpiry === 0 ? DIGEST_AT.fieldExpiry : DIGEST_AT.end);
}
