// The anchor of a field's expiry is the last write (last-write.ts) to the field that the expiry command
// saw. The expiry with the newer anchor wins, and an expiry is deleted with its anchor. Otherwise it
// would have to outlive its hash, in case the key changes its type and becomes a hash again.

import { isNewer } from "../ring/links/frames";
import { Counter, Share, SHARE_BYTES } from "./block";
import { LastWrite, STORED } from "./last-write";

/** Reads the anchor of a counter whose shares have not been merged yet. */
export function readAnchor(anchor: LastWrite, counter: Counter): void {
  anchor.readPlain(counter.baseStamp, counter.baseNode);
  anchor.note(counter.cutoff, 0, STORED);
  const seen = sharesUpTo(counter, counter.expiryStamp, counter.expiryNode) - <i32>counter.unseen;
  if (seen > 0) anchor.note(shareAt(counter, seen - 1).began, shareAt(counter, seen - 1).node, STORED);
  // Older ring formats keep an expiry whose anchor has been deleted.
  if (anchor.stamp == 0) anchor.note(counter.expiryStamp, counter.expiryNode, STORED);
}

/** Records the anchor in the result of a merge. */
export function setAnchor(counter: Counter, anchor: LastWrite): void {
  counter.unseen = <u16>max(0, sharesUpTo(counter, counter.expiryStamp, counter.expiryNode) - sharesUpTo(counter, anchor.stamp, anchor.node));
}

/** Returns the number of shares that began no later than a stamp. */
function sharesUpTo(counter: Counter, stamp: u64, node: u32): i32 {
  let count = <i32>counter.count;
  while (count != 0 && isNewer(shareAt(counter, count - 1).began, shareAt(counter, count - 1).node, stamp, node)) count--;
  return count;
}

function shareAt(counter: Counter, index: i32): Share {
  return changetype<Share>(counter.shares + <u32>index * SHARE_BYTES);
}
