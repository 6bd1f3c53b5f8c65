// Separates the writes to a value from the changes of its expiry. A record's stamp covers both.
//
// A share counts as a write at the stamp with which it began. Whatever drops the share is newer than
// that, so no merge makes the last write older, and the order of merges does not matter.

import { isNewer } from "../ring/links/frames";
import { SKETCH } from "./amounts";
import { BASE_DELETED, formOf, headerOf, Share, SHARE_BYTES, shareCount, sharesOf } from "./block";

/**
 * What a write has done. At the same stamp, a deletion beats the value that it has replaced. RENAME and
 * COPY do both, and beat a state that knows only of their deletion.
 */
export const STORED: u32 = 1;
export const DELETED: u32 = 2;

/** The last write to a value, and what has happened to its key since. */
// @ts-ignore: decorator
@unmanaged
export class LastWrite {
  stamp: u64;
  /** In ms since the epoch, or 0. */
  expiry: u64;
  expiryStamp: u64;
  /** The newest stamp of any kind. */
  newestStamp: u64;
  /** The stamp of the last increment, or 0. */
  incrementStamp: u64;
  node: u32;
  expiryNode: u32;
  newestNode: u32;
  /** STORED, DELETED or both. */
  effects: u32;

  /** Starts without any write or expiry. */
  begin(newestStamp: u64, newestNode: u32): void {
    memory.fill(changetype<u32>(this), 0, offsetof<LastWrite>());
    this.newestStamp = newestStamp;
    this.newestNode = newestNode;
  }

  isBefore(stamp: u64, node: u32, effects: u32): bool {
    return isNewer(stamp, 4 * node + effects, this.stamp, 4 * this.node + this.effects);
  }

  precedes(other: LastWrite): bool {
    return this.isBefore(other.stamp, other.node, other.effects);
  }

  /** Returns true if the expiry was changed after the last write. */
  hasLaterExpiry(): bool {
    return isNewer(this.expiryStamp, this.expiryNode, this.stamp, this.node);
  }

  noteExpiry(expiry: u64, stamp: u64, node: u32): void {
    this.expiry = expiry;
    this.expiryStamp = stamp;
    this.expiryNode = node;
  }

  note(stamp: u64, node: u32, effect: u32): void {
    if (stamp == 0 || isNewer(this.stamp, this.node, stamp, node)) return;
    this.effects = stamp == this.stamp && node == this.node ? this.effects | effect : effect;
    this.stamp = stamp;
    this.node = node;
  }

  /** Notes the base and the shares of a counter. */
  noteCounter(block: u32, baseEffect: u32): void {
    const header = headerOf(block);
    this.note(header.baseStamp, header.baseNode, baseEffect);
    for (let index: u32 = 0; index < shareCount(block); index++) {
      const share = changetype<Share>(sharesOf(block) + index * SHARE_BYTES);
      this.note(share.began, share.node, STORED);
      // The base of a HyperLogLog is a share too.
      const isBase = formOf(block, 1) == SKETCH && share.last == header.baseStamp && share.lastNode == <u32>header.baseNode;
      if (!isBase) this.incrementStamp = max(this.incrementStamp, share.last);
    }
  }

  /** Reads a counter string, given its block and its newest stamp. */
  readCounter(block: u32, stamp: u64, node: u32, expiry: u64): LastWrite {
    const header = headerOf(block);
    this.begin(stamp, node);
    this.noteExpiry(expiry, header.expiryStamp, header.expiryNode);
    this.noteCounter(block, header.baseKind == BASE_DELETED ? DELETED : STORED);
    return this;
  }

  /** Reads a plain value. */
  readPlain(stamp: u64, node: u32): LastWrite {
    this.begin(stamp, node);
    // note() would take a stamp of 0 for the absence of a write, and lose the node.
    this.stamp = stamp;
    this.node = node;
    this.effects = STORED;
    return this;
  }
}
