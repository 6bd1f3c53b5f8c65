/** The slots of Redis Cluster, by which its clients choose a member. Where keys lie here does not depend on them. */

export const SLOTS = 16_384;

const [OPEN, CLOSE] = [123, 125];

/** CRC-16 with the polynomial 0x1021, one entry for each value of a byte. */
const CRC16 = Uint16Array.from({ length: 256 }, (_, byte) => {
  let crc = byte << 8;
  for (let bit = 0; bit < 8; bit++) crc = (crc << 1) ^ ((crc & 0x8000) === 0 ? 0 : 0x1021);
  return crc;
});

/** The slot of a key: that of what stands between its first braces, if anything does. */
export function keySlot(key: Uint8Array): number {
  const open = key.indexOf(OPEN);
  const close = open < 0 ? -1 : key.indexOf(CLOSE, open + 1);
  const hashed = close > open + 1 ? key.subarray(open + 1, close) : key;
  let crc = 0;
  for (const byte of hashed) crc = ((crc << 8) & 0xffff) ^ CRC16[(crc >>> 8) ^ byte]!;
  return crc % SLOTS;
}
