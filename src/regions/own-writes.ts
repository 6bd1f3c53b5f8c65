/** Distinguishes the writes that run in a region from those that other regions send to it. */

import { FRAME_AT } from "../base/layouts/frames.ts";
import { FRAME, frameLength, view } from "../link/frame.ts";
import type { RingletNode } from "../node-lifecycle/node.ts";
import { after, nodeOf, stampFrom, timeOf } from "../store/replication/stamp.ts";

/** The offsets of the stamp and of its node in WRITE and FLOOR frames. */
const STAMP_AT = 8;
const NODE_AT = 16;

/**
 * Calls `written` with a rising mark for each batch of the node's own changes, synchronously before
 * the batch is stored. That includes changes to functions, indexes and cluster-wide settings.
 */
export function watchOwnWrites(node: RingletNode, written: (mark: bigint) => void): void {
  const { store, runtime } = node;
  const ring = node.ring!;
  const self = ring.topology.self.index;
  let newest = store.newestStamp;
  const changed = (frames: Uint8Array) => {
    const data = view(frames);
    const before = newest;
    for (let at = 0; at < frames.length; at += frameLength(frames, at)) {
      const type = frames[at + FRAME_AT.type];
      if (type !== FRAME.write && type !== FRAME.floor) continue;
      const time = data.getBigUint64(at + STAMP_AT, true);
      const stamp = stampFrom(time, data.getUint16(at + NODE_AT, true));
      // A floor directly precedes the stamp of its command.
      const issued = type === FRAME.floor ? after(stamp) : stamp;
      // Expiry and merges repeat the stamps of earlier writes.
      if (nodeOf(issued) === self && timeOf(issued) > newest) newest = timeOf(issued);
    }
    if (newest !== before) written(newest);
  };
  const assumeWrite = () => {
    newest = BigInt.asUintN(64, store.kernel.hostMint());
    written(newest);
  };
  store.changes.add({ later: (task) => runtime.endOfTurn(task), changed, missed: assumeWrite });
  ring.onBroadcast = assumeWrite;
}
