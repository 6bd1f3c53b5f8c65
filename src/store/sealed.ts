/**
 * Adds checksums to values in a Persistence. The checksum also covers the key, so it detects both a
 * corrupted value and a value stored under the wrong key.
 *
 *   the value   u32 MARK   u32 CRC-32 of the key and the value
 *
 * Releases without checksums read the fields in sequence and ignore these eight bytes. Values
 * written by those releases have no checksum, and are accepted unchecked.
 */
import { crc32 } from "../base/crc32.ts";
import type { FieldWriter } from "../base/fields.ts";

/** "RSUM" */
const MARK = 0x4d555352;
const SEAL_BYTES = 8;

/** Appends the checksum for `key` to the writer's content, and returns the result. */
export function sealed(key: Uint8Array, writer: FieldWriter): Uint8Array {
  const sum = crc32(writer.done(), crc32(key));
  return writer.u32(MARK).u32(sum).done();
}

/** Returns true if a value has a checksum. */
export const isSealed = (value: Uint8Array): boolean => sealOf(value) !== undefined;

/** Returns true if a value has no checksum, or its checksum matches the value and the key. */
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
