// Compares a reply of MDIGEST with the digests of a file while the reply arrives. A reply that matches
// is never parsed, which would cost more than writing its keys.

import { fromLatin1 } from "../../base/latin1.ts";
import { DIGEST_AT } from "../../base/layouts/digests.ts";
import { READ_KEY_AT } from "../../base/layouts/rdb.ts";
import { view } from "../../link/frame.ts";

/** The digest and the expiry, which start both an item of MDIGEST and an entry of the reader. */
const COMPARED_BYTES = DIGEST_AT.stamp;
/** The header and the whole length of an item without a field expiry. */
const ITEM_HEAD = fromLatin1(`$${DIGEST_AT.fieldExpiry}\r\n`);
const ITEM_BYTES = ITEM_HEAD.length + DIGEST_AT.fieldExpiry + "\r\n".length;
/** The first four bytes of an item have its length. */
const ITEM_START = view(ITEM_HEAD).getInt32(0);

export class ExpectedReply {
  readonly #entries: DataView;
  readonly #count: number;
  readonly #head: Uint8Array;
  /** The number of leading items that have matched. */
  #matched = 0;

  /** `entries` has an entry (READ_KEY_AT) for each key, and at least one. */
  constructor(entries: Uint8Array) {
    this.#entries = view(entries);
    this.#count = entries.length / READ_KEY_AT.next;
    this.#head = fromLatin1(`*${this.#count}\r\n`);
  }

  /** True if the whole reply has arrived, and all of its keys match. */
  get hasMatched(): boolean {
    return this.#matched === this.#count;
  }

  /**
   * Compares the received part of the reply at `start`. Returns the length of the whole reply if that
   * part matches, and 0 if the reply must be parsed. See Waiter.skip.
   */
  compare(bytes: Uint8Array, start: number): number {
    const head = this.#head;
    if (start === bytes.length || !mayStartWith(bytes, start, head)) return 0;
    const [found, entries, count] = [view(bytes), this.#entries, this.#count];
    let index = this.#matched;
    let at = start + head.length + index * ITEM_BYTES;
    for (; index < count && at + ITEM_BYTES <= bytes.length; index++, at += ITEM_BYTES) {
      if (found.getInt32(at) !== ITEM_START) return 0;
      if (!matches(found, at + ITEM_HEAD.length, entries, index)) return 0;
    }
    // The item of a missing key is shorter, so the reply may already be complete.
    if (index < count && !mayStartWith(bytes, at, ITEM_HEAD)) return 0;
    this.#matched = index;
    return head.length + count * ITEM_BYTES;
  }
}

/** Compares the item at the offset `item` with an entry. */
export function matches(bytes: DataView, item: number, entries: DataView, index: number): boolean {
  const start = index * READ_KEY_AT.next;
  for (let at = 0; at < COMPARED_BYTES; at += 4)
    if (bytes.getInt32(item + at, true) !== entries.getInt32(start + at, true)) return false;
  return true;
}

/** Returns true if the bytes from `start` on equal `head`, as far as they have arrived. */
function mayStartWith(bytes: Uint8Array, start: number, head: Uint8Array): boolean {
  const length = Math.min(head.length, bytes.length - start);
  for (let at = 0; at < length; at++) if (bytes[start + at] !== head[at]) return false;
  return true;
}
