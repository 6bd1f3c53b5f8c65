// Compares a group of keys with their digests by a single sum, which needs no object for a string.
// Only if the sums differ must the keys be compared one by one.

import { DIGEST_TAG } from "../../base/layouts/digests.ts";
import { FRAME_AT, FRAME_BYTES, FRAME_MASK } from "../../base/layouts/frames.ts";
import { u32At } from "../../base/little-endian.ts";
import { STRING_BLOCK_BYTES } from "../../digest/digest-builder.ts";
import { ElementHash } from "../../digest/element-hash.ts";
import type { KeyDigest } from "../../digest/key-digest.ts";
import { frameDatabase } from "../../link/frame.ts";
import { NEAR_MS } from "../../store/far-expiry.ts";
import { type DigestsMark, visitDigests } from "../marks.ts";

export class GroupSum {
  /** The number of live keys so far. */
  count = 0;
  readonly #mark: DigestsMark;
  readonly #values = new ElementHash();
  readonly #keys = new ElementHash();

  constructor(mark: DigestsMark) {
    this.#mark = mark;
  }

  /** Adds a WRITE frame. Returns false, with nothing added, unless it has an ordinary short string. */
  addString(frame: Uint8Array): boolean {
    const { length } = frame;
    const isPlain =
      frameDatabase(frame) === this.#mark.database &&
      (frame[FRAME_AT.flags]! & FRAME_MASK.flags) === 0 &&
      frame[FRAME_AT.aux] === 0;
    if (!isPlain || length < FRAME_BYTES.key || length > STRING_BLOCK_BYTES) return false;
    const valueAt = FRAME_BYTES.key + u32At(frame, FRAME_AT.keyLength);
    const expiry =
      (u32At(frame, FRAME_AT.expiryAndNode) >>> 16) +
      u32At(frame, FRAME_AT.expiryAndNode + 4) * 2 ** 16;
    if (valueAt > length || expiry >= NEAR_MS) return false;
    if (expiry !== 0 && expiry <= this.#mark.time) return true;
    const values = this.#values;
    const { lowSum, highSum } = values;
    values.begin(DIGEST_TAG.stringBlock).integer(0).bytes(frame, valueAt, length).end();
    this.#begin(this.#mark.database)
      .words(values.lowSum - lowSum, values.highSum - highSum)
      .integer(expiry)
      .bytes(frame, FRAME_BYTES.key, valueAt)
      .end();
    return true;
  }

  add(database: number, key: Uint8Array, digest: KeyDigest | undefined): void {
    if (digest === undefined) return;
    this.#begin(database).bigInteger(digest.digest).bigInteger(digest.expiry).bytes(key).end();
  }

  /** Returns true if the keys so far are exactly those of the mark. */
  get isEqual(): boolean {
    const { database, entries } = this.#mark;
    const listed = new ElementHash();
    visitDigests(this.#mark, (digestAt, expiryAt, keyAt, end) => {
      listed.begin(database).words(u32At(entries, digestAt), u32At(entries, digestAt + 4));
      if (expiryAt === 0) listed.integer(0);
      else listed.words(u32At(entries, expiryAt), u32At(entries, expiryAt + 4));
      listed.bytes(entries, keyAt, end).end();
    });
    return listed.sum === this.#keys.sum;
  }

  #begin(database: number): ElementHash {
    this.count++;
    return this.#keys.begin(database);
  }
}
