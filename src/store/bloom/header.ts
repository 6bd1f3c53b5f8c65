// Converts between the parameters of a Bloom filter and the value of its header element.

import {
  FILTER,
  FILTER_FLAG,
  FILTER_HEADER_AT,
  FILTER_ID_HASH,
  FILTER_LAYER_AT,
  FILTER_SHARE_AT,
} from "../../base/layouts/filters.ts";

/** The fields are those of FILTER_LAYER_AT. Redis calls a layer a sub-filter. */
export interface FilterLayer {
  readonly capacity: bigint;
  readonly errorRate: number;
  readonly bytes: number;
  readonly hashes: number;
  readonly exponent: number;
  readonly bitsPerItem: number;
  /** The number of items that all nodes have added to the layer. */
  items: bigint;
}

export interface FilterHeader {
  /** A combination of FILTER_FLAG. */
  readonly flags: number;
  readonly expansion: number;
  readonly layers: readonly FilterLayer[];
}

/** Redis derives the number of hashes from ln 2 with this many digits. */
const LN_2_DIGITS = 15;

/** Returns the size of the bits of all layers. */
export const bytesOf = ({ layers }: FilterHeader): number =>
  layers.reduce((sum, { bytes }) => sum + bytes, 0);

export const itemsOf = ({ layers }: FilterHeader): bigint =>
  layers.reduce((sum, { items }) => sum + items, 0n);

/** Returns true if a header from outside is consistent and within the limits. */
export function isValidHeader(header: FilterHeader): boolean {
  const { flags, layers } = header;
  if (flags > FILTER_FLAG.all || layers.length === 0 || layers.length > FILTER.maxLayers)
    return false;
  return (
    layers.every(isValidLayer) &&
    bytesOf(header) <= FILTER.maxTotalBytes &&
    itemsOf(header) < 2n ** 62n
  );
}

function isValidLayer({ errorRate, bytes, hashes, exponent, bitsPerItem }: FilterLayer): boolean {
  if (!(errorRate > 0 && errorRate < 1) || 2 ** exponent > bytes * 8) return false;
  const ln2 = Number(Math.LN2.toPrecision(LN_2_DIGITS));
  return hashes <= FILTER.maxHashes && hashes === Math.ceil(ln2 * bitsPerItem);
}

/** Decodes a header element that the kernel has accepted. */
export function decodeHeader(value: Uint8Array): FilterHeader {
  const data = new DataView(value.buffer, value.byteOffset, value.length);
  const count = data.getUint32(FILTER_HEADER_AT.layerCount, true);
  const layers = Array.from({ length: count }, (_, index): FilterLayer => {
    const at = layerAt(index);
    return {
      capacity: data.getBigUint64(at + FILTER_LAYER_AT.capacity, true),
      errorRate: data.getFloat64(at + FILTER_LAYER_AT.errorRate, true),
      bytes: data.getUint32(at + FILTER_LAYER_AT.bytes, true),
      hashes: data.getUint16(at + FILTER_LAYER_AT.hashes, true),
      exponent: data.getUint16(at + FILTER_LAYER_AT.exponent, true),
      bitsPerItem: data.getFloat64(at + FILTER_LAYER_AT.bitsPerItem, true),
      items: 0n,
    };
  });
  for (let at = layerAt(count); at < value.length; at += FILTER_SHARE_AT.end) {
    const layer = layers[data.getUint32(at + FILTER_SHARE_AT.layer, true)]!;
    layer.items += data.getBigUint64(at + FILTER_SHARE_AT.items, true);
  }
  const flags = data.getUint32(FILTER_HEADER_AT.flags, true);
  return { flags, expansion: data.getUint32(FILTER_HEADER_AT.expansion, true), layers };
}

/** Encodes the header element of an imported filter. isValidHeader() must be true. */
export function encodeHeader({ flags, expansion, layers }: FilterHeader): Uint8Array {
  const shareAt = (index: number) => layerAt(layers.length) + index * FILTER_SHARE_AT.end;
  const data = new DataView(new ArrayBuffer(shareAt(layers.length)));
  data.setUint32(FILTER_HEADER_AT.layerCount, layers.length, true);
  data.setUint32(FILTER_HEADER_AT.flags, flags, true);
  data.setUint32(FILTER_HEADER_AT.expansion, expansion, true);
  for (const [index, layer] of layers.entries()) {
    const [at, share] = [layerAt(index), shareAt(index)];
    data.setBigUint64(at + FILTER_LAYER_AT.capacity, layer.capacity, true);
    data.setFloat64(at + FILTER_LAYER_AT.errorRate, layer.errorRate, true);
    data.setUint32(at + FILTER_LAYER_AT.bytes, layer.bytes, true);
    data.setUint16(at + FILTER_LAYER_AT.hashes, layer.hashes, true);
    data.setUint16(at + FILTER_LAYER_AT.exponent, layer.exponent, true);
    data.setFloat64(at + FILTER_LAYER_AT.bitsPerItem, layer.bitsPerItem, true);
    data.setUint32(share + FILTER_SHARE_AT.node, FILTER.importedNode, true);
    data.setUint32(share + FILTER_SHARE_AT.layer, index, true);
    data.setBigUint64(share + FILTER_SHARE_AT.items, layer.items, true);
  }
  data.setUint32(FILTER_HEADER_AT.id, computeId(data), true);
  return new Uint8Array(data.buffer);
}

const layerAt = (index: number): number => FILTER_HEADER_AT.layers + index * FILTER_LAYER_AT.end;

/** Returns the same ID as the kernel, so that an imported filter merges with a created one. */
function computeId(header: DataView): number {
  let hash: number = FILTER_ID_HASH.basis;
  for (let at = FILTER_HEADER_AT.flags; at < layerAt(0) + FILTER_LAYER_AT.geometryEnd; at += 4) {
    hash = Math.imul(hash ^ header.getUint32(at, true), FILTER_ID_HASH.prime);
  }
  return hash >>> 0;
}
