/**
 * Kernel wrappers that each break one merge rule, by rewriting the state frames that arrive from
 * other members. The format is described in assembly/kernel/merge/state-format.ts.
 */

import { FRAME_AT, FRAME_BYTES } from "../base/layouts/frames.ts";
import { STATE_AT, STATE_ELEMENT_AT, STATE_ELEMENT_FLAG } from "../base/layouts/merge-states.ts";
import { FRAME, FRAME_FLAG } from "../link/frame.ts";
import type { KernelExports } from "../store/kernel/kernel.ts";

/** A state frame in the kernel's memory. */
class StateFrame {
  readonly data: DataView;
  /** The offset of the state. */
  readonly state: number;

  constructor(data: DataView) {
    this.data = data;
    this.state = FRAME_BYTES.key + data.getUint32(FRAME_AT.keyLength, true);
  }

  /** Yields the offset of each element, and the offset of its expiry if it has one. */
  *elements(): Generator<{ at: number; expiryAt: number | undefined }> {
    const { data } = this;
    for (let at = this.state + STATE_AT.elements; at < data.byteLength;) {
      const flags = data.getUint8(at + STATE_ELEMENT_AT.flags);
      let end = at + STATE_ELEMENT_AT.name + data.getUint32(at + STATE_ELEMENT_AT.nameLength, true);
      end += data.getUint32(at + STATE_ELEMENT_AT.valueLength, true);
      yield { at, expiryAt: flags & STATE_ELEMENT_FLAG.hasExpiry ? end : undefined };
      if (flags & STATE_ELEMENT_FLAG.hasExpiry) end += 8;
      at = flags & STATE_ELEMENT_FLAG.hasExtra ? end + 4 + data.getUint32(end, true) : end;
    }
  }
}

/** Returns a wrapper that rewrites each state frame, or each frame of a string if `isState` is false. */
function rewriting(rewrite: (frame: StateFrame, kernel: KernelExports) => void, isState = true) {
  return (kernel: KernelExports): KernelExports => {
    const peerFeed: KernelExports["peerFeed"] = (context, link, input, length) => {
      const { buffer } = kernel.memory;
      const all = new DataView(buffer, input >>> 0, length);
      for (let at = 0; at + FRAME_BYTES.key <= length; at += all.getUint32(at, true)) {
        const bytes = all.getUint32(at, true);
        const isWrite = all.getUint8(at + FRAME_AT.type) === FRAME.write && at + bytes <= length;
        if (isWrite && ((all.getUint8(at + FRAME_AT.flags) & FRAME_FLAG.object) !== 0) === isState)
          rewrite(new StateFrame(new DataView(buffer, all.byteOffset + at, bytes)), kernel);
      }
      return kernel.peerFeed(context, link, input, length);
    };
    return { ...kernel, peerFeed };
  };
}

/** Treats every write as a replacement of the whole value, so that it deletes all older elements. */
export const replaceWholeValues = rewriting(({ data, state }) => {
  data.setBigUint64(state + STATE_AT.floor, data.getBigUint64(FRAME_AT.stamp, true), true);
  data.setUint16(state + STATE_AT.floorNode, data.getUint16(FRAME_AT.node, true), true);
});

/** Gives elements a new stamp when they arrive, so that late adds win against newer removals. */
export const stampOnArrival = rewriting((frame, kernel) => {
  const { data } = frame;
  const stamp = kernel.hostMint();
  if (stamp <= data.getBigUint64(FRAME_AT.stamp, true)) return;
  data.setBigUint64(FRAME_AT.stamp, stamp, true);
  for (const { at } of frame.elements()) {
    if (data.getUint8(at + STATE_ELEMENT_AT.isLive) === 1) data.setBigUint64(at, stamp, true);
  }
});

/** Makes each string that arrives older than the member's own, so that the first write wins. */
export const keepFirstStrings = rewriting(
  ({ data }) => data.setBigUint64(FRAME_AT.stamp, 1n, true),
  false,
);

/** Files each counter and HyperLogLog under another key, so that no member merges another's shares. */
export const loseShares = rewriting(({ data, state }) =>
  data.setUint8(state - 1, "x".charCodeAt(0)),
);

/** Files each pending entry under another consumer group, so that only one member knows of it. */
export const losePendingEntries = rewriting((frame) => {
  const { data } = frame;
  for (const { at } of frame.elements()) {
    if (data.getUint32(at + STATE_ELEMENT_AT.nameLength, true) <= PENDING.group) continue;
    const name = at + STATE_ELEMENT_AT.name;
    if (data.getUint8(name + PENDING.typeAt) === PENDING.type)
      data.setUint8(name + PENDING.group, 0xff);
  }
});

/** The name of a pending entry. See src/commands/stream/group-elements.ts. */
const PENDING = { type: 3, typeAt: 16, group: 17 } as const;

/** Drops the expiry of a key. */
export const dropKeyExpiry = rewriting(({ data }) => {
  data.setUint16(FRAME_AT.expiry, 0);
  data.setUint32(FRAME_AT.expiry + 2, 0);
});

/** Drops the expiry of each field. */
export const dropFieldExpiry = rewriting((frame) => {
  for (const { expiryAt } of frame.elements()) {
    if (expiryAt !== undefined) frame.data.setBigUint64(expiryAt, 0n);
  }
});
