/** Recognizes the keys of the slots that a shard does not own. */
import { keySlot } from "../../base/key-slot.ts";
import { concat } from "../../codec/concat.ts";
import { decodeWrite, FRAME, frameHead, frameLength } from "../../link/frame.ts";
import type { ForeignKeys } from "../../store/foreign-keys.ts";
import type { OwnedSlots } from "../shards/owned-slots.ts";

export function foreignKeys(slots: OwnedSlots): ForeignKeys {
  const has = (key: Uint8Array) => !slots.has(keySlot(key));
  return {
    has,
    ownsSlot: (slot) => slots.has(slot),
    ownFrames(frames) {
      const runs: Uint8Array[] = [];
      let start = 0;
      for (let at = 0; at < frames.length;) {
        const { type } = frameHead(frames, at);
        const end = at + frameLength(frames, at);
        if (type === FRAME.write && has(decodeWrite(frames.subarray(at, end)).key)) {
          if (at > start) runs.push(frames.subarray(start, at));
          start = end;
        }
        at = end;
      }
      return start === 0 ? frames : concat([...runs, frames.subarray(start)]);
    },
  };
}
