/**
 * Redis Cluster hash slots. Clients use them to choose a member. They determine where a key is
 * stored only in strict shards, and in a ring with the hash function "slot".
 */

export const SLOTS = 16_384;

const [OPEN, CLOSE] = [123, 125];

/** The lookup table for CRC-16 with the polynomial 0x1021. */
export const CRC16 = Uint16Array.from({ length: 256 }, (_, byte) => {
  let crc = byte << 8;
  for (let bit = 0; bit < 8; bit++) crc = (crc << 1) ^ ((crc & 0x8000) === 0 ? 0 : 0x1021);
  return crc;
});

/**
 * Returns the hash slot of a key. If the key has a non-empty {hash tag}, only the tag is hashed.
 */
export const keySlot = (key: Uint8Array): number => slotAt(key, 0, key.length);

/** Like keySlot(), for the key from `start` up to `end` in `bytes`. */
export function slotAt(bytes: Uint8Array, start: number, end: number): number {
  let open = start;
  while (open < end && bytes[open] !== OPEN) open++;
  let close = open + 1;
  while (close < end && bytes[close] !== CLOSE) close++;
  const hasTag = close < end && close > open + 1;
  const to = hasTag ? close : end;
  let crc = 0;
  for (let at = hasTag ? open + 1 : start; at < to; at++) {
    crc = ((crc << 8) & 0xffff) ^ CRC16[(crc >>> 8) ^ bytes[at]!]!;
  }
  return crc % SLOTS;
}
