/** Numbers in bytes, without a DataView: making one takes longer than to read a short message. */

export const u32At = (bytes: Uint8Array, at: number): number =>
  (bytes[at]! | (bytes[at + 1]! << 8) | (bytes[at + 2]! << 16) | (bytes[at + 3]! << 24)) >>> 0;

/** Writes the lower 32 bits of `value`. */
export function setU32(bytes: Uint8Array, at: number, value: number): void {
  bytes[at] = value;
  bytes[at + 1] = value >>> 8;
  bytes[at + 2] = value >>> 16;
  bytes[at + 3] = value >>> 24;
}

/** What has eight bytes goes through here. */
const wide = /* @__PURE__ */ new DataView(/* @__PURE__ */ new ArrayBuffer(8));

function widen(bytes: Uint8Array, at: number): DataView {
  wide.setUint32(0, u32At(bytes, at), true);
  wide.setUint32(4, u32At(bytes, at + 4), true);
  return wide;
}

function setWide(bytes: Uint8Array, at: number): void {
  setU32(bytes, at, wide.getUint32(0, true));
  setU32(bytes, at + 4, wide.getUint32(4, true));
}

export const f64At = (bytes: Uint8Array, at: number): number =>
  widen(bytes, at).getFloat64(0, true);

export const u64At = (bytes: Uint8Array, at: number): bigint =>
  widen(bytes, at).getBigUint64(0, true);

export function setF64(bytes: Uint8Array, at: number, value: number): void {
  wide.setFloat64(0, value, true);
  setWide(bytes, at);
}

export function setU64(bytes: Uint8Array, at: number, value: bigint): void {
  wide.setBigUint64(0, value, true);
  setWide(bytes, at);
}
