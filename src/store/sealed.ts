/**
 * Values of a Persistence with a checksum of their own, which holds their key, too: one that has
 * changed is found, and one that lies under another key.
 *
 *   the value   u32 MARK   u32 CRC-32 of the key and the value
 *
 * Who reads fields one after the other, as releases did that know of no checksum, passes over these
 * eight bytes; what those have written has none, and is taken as it is.
 */
import { crc32 } from "../base/crc32.ts";
import type { FieldWriter } from "../base/fields.ts";

/** "RSUM" */
const MARK = 0x4d555352;
const SEAL_BYTES = 8;

/** What was written, sealed for a key. */
export function sealed(key: Uint8Array, writer: FieldWriter): Uint8Array {
  const sum = crc32(writer.done(), crc32(key));
  return writer.u32(MARK).u32(sum).done();
}

/** Whether a value has a checksum. */
export const isSealed = (value: Uint8Array): boolean => sealOf(value) !== undefined;

/** Whether a value is as it was written, and where. */
export function isSound(key: Uint8Array, value: Uint8Array): boolean {
  const sum = sealOf(value);
  return sum === undefined || sum === crc32(value.subarray(0, -SEAL_BYTES), crc32(key));
}

function sealOf(value: Uint8Array): number | undefined {
  const at = value.length - SEAL_BYTES;
  if (at < 0) return undefined;
  const data = new DataView(value.buffer, value.byteOffset + at, SEAL_BYTES);
  return data.getUint32(0, true) === MARK ? data.getUint32(4, true) : undefined;
}
