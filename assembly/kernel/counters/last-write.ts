// Separates the writes to a value from the changes of its expiry. A record's stamp covers both.

import { isNewer } from "../ring/links/frames";
import { SKETCH } from "./amounts";
import { BASE_DELETED, formOf, headerOf, Share, SHARE_BYTES, shareCount, sharesOf } from "./block";

/** The last write to a key's value, and the key's expiry. */
// @ts-ignore: decorator
@unmanaged
export class LastWrite {
  stamp: u64;
  /** In ms since the epoch, or 0. */
  expiry: u64;
  expiryStamp: u64;
  node: u32;
  expiryNode: u32;
  /** A deletion counts as later than a value with the same stamp, because it has replaced that value. */
  isDeletion: bool;

  /** Starts without any write. */
  begin(expiry: u64, stamp: u64, node: u32): void {
    memory.fill(changetype<u32>(this), 0, offsetof<LastWrite>());
    this.expiry = expiry;
    this.expiryStamp = stamp;
    this.expiryNode = node;
  }

  isBefore(stamp: u64, node: u32, isDeletion: bool): bool {
    return isNewer(stamp, 2 * node + <u32>isDeletion, this.stamp, 2 * this.node + <u32>this.isDeletion);
  }

  precedes(other: LastWrite): bool {
    return this.isBefore(other.stamp, other.node, other.isDeletion);
  }

  /** Returns true if the expiry was changed after the last write. */
  hasLaterExpiry(): bool {
    return isNewer(this.expiryStamp, this.expiryNode, this.stamp, this.node);
  }

  note(stamp: u64, node: u32, isDeletion: bool): void {
    if (!this.isBefore(stamp, node, isDeletion)) return;
    this.stamp = stamp;
    this.node = node;
    this.isDeletion = isDeletion;
  }

  /** Notes the writes to a counter, given its block and its newest stamp. */
  noteCounter(block: u32, stamp: u64, node: u32): void {
    const header = headerOf(block);
    if (stamp != header.expiryStamp || node != header.expiryNode) this.note(stamp, node, false);
    this.note(header.baseStamp, header.baseNode, false);
    for (let index: u32 = 0; index < shareCount(block); index++) {
      const share = changetype<Share>(sharesOf(block) + index * SHARE_BYTES);
      this.note(share.last, formOf(block, 1) == SKETCH ? share.lastNode : share.node, false);
    }
  }

  /** Reads the last write and the expiry of a counter string. */
  readCounter(block: u32, stamp: u64, node: u32, expiry: u64): LastWrite {
    const header = headerOf(block);
    this.begin(expiry, header.expiryStamp, header.expiryNode);
    this.note(header.baseStamp, header.baseNode, header.baseKind == BASE_DELETED);
    this.noteCounter(block, stamp, node);
    return this;
  }

  /** Returns true if the counter that was read has had no increment since it was set or deleted. */
  isBaseOf(block: u32): bool {
    return this.stamp == headerOf(block).baseStamp && this.node == headerOf(block).baseNode;
  }
}
