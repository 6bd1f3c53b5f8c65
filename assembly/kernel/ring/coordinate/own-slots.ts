// The hash slots whose master this member is, for --cluster-redirects.

import { slotOfKey } from "./route";

/** One bit for each slot. The host writes it. */
const ownSlots: u32 = <u32>memory.data(16384 / 8, 8);

/** True if redirection depends on these slots, and not on the keys that this member stores. */
export let hasOwnSlots: bool = false;

/** Redirects by slot from now on, and returns the address of the bitmap. */
export function ringUseOwnSlots(): u32 {
  hasOwnSlots = true;
  return ownSlots;
}

export function isInOwnSlot(key: u32, length: u32): bool {
  const slot = slotOfKey(key, length);
  return ((<u32>load<u8>(ownSlots + (slot >> 3)) >> (slot & 7)) & 1) != 0;
}
