// Repairs the merge states that rings of release 0.8.0 exported during a write. RENAME, and SADD or
// ZADD of an unchanged member, gave held elements a stamp that is newer than that of their frame.

import { STATE_AT, STATE_ELEMENT_AT, STATE_ELEMENT_FLAG } from "../../base/layouts/merge-states.ts";
import { view } from "../../link/frame.ts";
import { sliceOf } from "../collection-slices.ts";

/**
 * Gives the frame's stamp to each live element with a newer one, in place. The key is then as it was
 * before the write, and still loses against it. Returns true if any element
 * has changed. The caller must validate the result.
 */
export function repairStamps(frame: Uint8Array): boolean {
  const write = sliceOf(frame);
  if (write === undefined || write.value.length < STATE_AT.elements) return false;
  const { value, stamp, node } = write;
  const data = view(value);
  let isRepaired = false;
  for (let at: number = STATE_AT.elements; at + STATE_ELEMENT_AT.name <= value.length;) {
    const own = data.getBigUint64(at, true);
    const isNewer =
      own > stamp || (own === stamp && data.getUint16(at + STATE_ELEMENT_AT.node, true) > node);
    if (isNewer && value[at + STATE_ELEMENT_AT.isLive] === 1) {
      data.setBigUint64(at, stamp, true);
      data.setUint16(at + STATE_ELEMENT_AT.node, node, true);
      isRepaired = true;
    }
    const flags = value[at + STATE_ELEMENT_AT.flags]!;
    at +=
      STATE_ELEMENT_AT.name +
      data.getUint32(at + STATE_ELEMENT_AT.nameLength, true) +
      data.getUint32(at + STATE_ELEMENT_AT.valueLength, true) +
      (flags & STATE_ELEMENT_FLAG.hasExpiry ? 8 : 0);
    if (flags & STATE_ELEMENT_FLAG.hasExtra && at + 4 <= value.length)
      at += 4 + data.getUint32(at, true);
  }
  return isRepaired;
}
