// The chunks of BF.SCANDUMP and BF.LOADCHUNK, in Redis's format. The first chunk describes the filter.
// Each further chunk has bytes of one layer.

import { type FilterHeader, type FilterLayer, isValidHeader, itemsOf } from "./header.ts";

/** The iterator of the first chunk. The others add the number of bytes up to their end. */
export const FIRST_ITERATOR = 1;
/** Redis returns chunks of up to 16 MiB. Smaller ones are quick to load and to replicate. */
export const MAX_CHUNK_BYTES = 1024 * 1024;

/** The offsets in the first chunk, and in each of its layers. Numbers are little-endian. */
const CHUNK_AT = { items: 0, layerCount: 8, flags: 12, expansion: 16, layers: 20 } as const;
const LAYER_AT = {
  bytes: 0,
  bits: 8,
  items: 16,
  errorRate: 24,
  bitsPerItem: 32,
  hashes: 40,
  capacity: 44,
  exponent: 52,
  end: 53,
} as const;

const layerAt = (index: number): number => CHUNK_AT.layers + index * LAYER_AT.end;

/** Returns the number of bytes from an offset to the end of its layer, or 0 outside all layers. */
export function restOfLayer({ layers }: FilterHeader, offset: number): number {
  let end = 0;
  for (const { bytes } of layers) {
    end += bytes;
    if (offset >= 0 && offset < end) return end - offset;
  }
  return 0;
}

export function encodeHeaderChunk(header: FilterHeader): Uint8Array {
  const { flags, expansion, layers } = header;
  const data = new DataView(new ArrayBuffer(layerAt(layers.length)));
  data.setBigUint64(CHUNK_AT.items, itemsOf(header), true);
  data.setUint32(CHUNK_AT.layerCount, layers.length, true);
  data.setUint32(CHUNK_AT.flags, flags, true);
  data.setUint32(CHUNK_AT.expansion, expansion, true);
  for (const [index, layer] of layers.entries()) {
    const at = layerAt(index);
    data.setBigUint64(at + LAYER_AT.bytes, BigInt(layer.bytes), true);
    data.setBigUint64(at + LAYER_AT.bits, BigInt(layer.bytes * 8), true);
    data.setBigUint64(at + LAYER_AT.items, layer.items, true);
    data.setFloat64(at + LAYER_AT.errorRate, layer.errorRate, true);
    data.setFloat64(at + LAYER_AT.bitsPerItem, layer.bitsPerItem, true);
    data.setUint32(at + LAYER_AT.hashes, layer.hashes, true);
    data.setBigUint64(at + LAYER_AT.capacity, layer.capacity, true);
    data.setUint8(at + LAYER_AT.exponent, layer.exponent);
  }
  return new Uint8Array(data.buffer);
}

/** Returns undefined if the chunk is malformed, or its filter exceeds the limits. */
export function decodeHeaderChunk(chunk: Uint8Array): FilterHeader | undefined {
  if (chunk.length < CHUNK_AT.layers || chunk.length > MAX_CHUNK_BYTES) return undefined;
  const data = new DataView(chunk.buffer, chunk.byteOffset, chunk.length);
  if (chunk.length !== layerAt(data.getUint32(CHUNK_AT.layerCount, true))) return undefined;
  const layers: FilterLayer[] = [];
  for (let at = layerAt(0); at < chunk.length; at += LAYER_AT.end) {
    const bytes = data.getBigUint64(at + LAYER_AT.bytes, true);
    if (data.getBigUint64(at + LAYER_AT.bits, true) !== bytes * 8n) return undefined;
    layers.push({
      bytes: Number(bytes),
      items: data.getBigUint64(at + LAYER_AT.items, true),
      errorRate: data.getFloat64(at + LAYER_AT.errorRate, true),
      bitsPerItem: data.getFloat64(at + LAYER_AT.bitsPerItem, true),
      hashes: data.getUint32(at + LAYER_AT.hashes, true),
      capacity: data.getBigUint64(at + LAYER_AT.capacity, true),
      exponent: data.getUint8(at + LAYER_AT.exponent),
    });
  }
  const flags = data.getUint32(CHUNK_AT.flags, true);
  const header = { flags, expansion: data.getUint32(CHUNK_AT.expansion, true), layers };
  const isConsistent = itemsOf(header) === data.getBigUint64(CHUNK_AT.items, true);
  return isConsistent && isValidHeader(header) ? header : undefined;
}
