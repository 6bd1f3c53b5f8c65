// Reads the header of a Bloom filter, and computes the geometry of new layers as Redis does.

import {
  FILTER,
  FILTER_FLAG,
  FILTER_HEADER_AT,
  FILTER_ID_HASH,
  FILTER_LAYER_AT,
  FILTER_SHARE_AT,
} from "../../../generated/filters";

/** Redis uses ln 2 and its square with 15 digits, which affects the sizes of large layers. */
const LN_2: f64 = 693147180559945.0 / 1e15;
const LN_2_SQUARED: f64 = 480453013918201.0 / 1e15;

export function filterId(header: u32): u32 {
  return load<u32>(header, FILTER_HEADER_AT.id);
}

export function filterFlags(header: u32): u32 {
  return load<u32>(header, FILTER_HEADER_AT.flags);
}

export function layerCount(header: u32): u32 {
  return load<u32>(header, FILTER_HEADER_AT.layerCount);
}

export function layerAt(header: u32, index: u32): u32 {
  return header + FILTER_HEADER_AT.layers + index * FILTER_LAYER_AT.end;
}

export function lastLayer(header: u32): u32 {
  return layerAt(header, layerCount(header) - 1);
}

export function firstShare(header: u32): u32 {
  return layerAt(header, layerCount(header));
}

export function layerBytes(layer: u32): u32 {
  return load<u32>(layer, FILTER_LAYER_AT.bytes);
}

export function layerHashes(layer: u32): u32 {
  return load<u16>(layer, FILTER_LAYER_AT.hashes);
}

/** Returns the number of bits that the items of a layer are spread over. */
export function usedBits(layer: u32): u64 {
  const exponent = <u64>load<u16>(layer, FILTER_LAYER_AT.exponent);
  return exponent == 0 ? u64(layerBytes(layer)) << 3 : u64(1) << exponent;
}

export function totalBytesOf(header: u32): u64 {
  let bytes: u64 = 0;
  for (let index: u32 = 0; index < layerCount(header); index++)
    bytes += layerBytes(layerAt(header, index));
  return bytes;
}

/** Computes the ID from the other fields. Filters with equal parameters get the same ID. */
export function writeFilterId(header: u32): void {
  let hash: u32 = FILTER_ID_HASH.basis;
  const end = layerAt(header, 0) + FILTER_LAYER_AT.geometryEnd;
  for (let at = header + FILTER_HEADER_AT.flags; at < end; at += 4)
    hash = (hash ^ load<u32>(at)) * FILTER_ID_HASH.prime;
  store<u32>(header, hash, FILTER_HEADER_AT.id);
}

/** Writes the description of a layer. Returns false if no layer of up to `maxBytes` is possible. */
export function writeLayer(
  layer: u32,
  flags: u32,
  capacity: f64,
  errorRate: f64,
  maxBytes: u32,
): bool {
  if (capacity < 1 || errorRate <= 0 || flags & FILTER_FLAG.exponents) return false;
  const bitsPerItem = -Math.log(errorRate) / LN_2_SQUARED;
  const neededBits = capacity * bitsPerItem;
  if (neededBits > f64(maxBytes) * 8) return false;
  let bits = max<u64>(u64(neededBits), 1);
  let exponent: u64 = 0;
  if (!(flags & FILTER_FLAG.exactSize)) {
    exponent = 64 - clz(bits);
    bits = u64(1) << exponent;
    capacity += floor(floor(f64(bits) - neededBits) / bitsPerItem);
  }
  const bytes = ((bits + 63) >> 6) << 3;
  store<u64>(layer, u64(capacity), FILTER_LAYER_AT.capacity);
  store<f64>(layer, errorRate, FILTER_LAYER_AT.errorRate);
  store<u32>(layer, u32(bytes), FILTER_LAYER_AT.bytes);
  store<u16>(layer, u16(ceil(LN_2 * bitsPerItem)), FILTER_LAYER_AT.hashes);
  store<u16>(layer, u16(exponent), FILTER_LAYER_AT.exponent);
  store<f64>(layer, bitsPerItem, FILTER_LAYER_AT.bitsPerItem);
  return bytes <= maxBytes;
}

/** Returns true if `length` bytes are a header that the other functions can rely on. */
export function isValidHeader(header: u32, length: u32): bool {
  if (length < FILTER_HEADER_AT.layers || layerCount(header) - 1 >= FILTER.maxLayers) return false;
  const sharesOffset = firstShare(header) - header;
  if (sharesOffset > length || (length - sharesOffset) % FILTER_SHARE_AT.end != 0) return false;
  for (let index: u32 = 0; index < layerCount(header); index++) {
    if (!isValidLayer(layerAt(header, index))) return false;
  }
  for (let share = firstShare(header); share < header + length; share += FILTER_SHARE_AT.end) {
    if (load<u32>(share, FILTER_SHARE_AT.layer) >= layerCount(header)) return false;
    if (share != firstShare(header) && load<u64>(share - FILTER_SHARE_AT.end) >= load<u64>(share))
      return false;
  }
  return filterFlags(header) <= FILTER_FLAG.all && totalBytesOf(header) <= FILTER.maxTotalBytes;
}

function isValidLayer(layer: u32): bool {
  const errorRate = load<f64>(layer, FILTER_LAYER_AT.errorRate);
  if (!(errorRate > 0 && errorRate < 1) || layerHashes(layer) > FILTER.maxHashes) return false;
  return (
    load<u16>(layer, FILTER_LAYER_AT.exponent) < 64 &&
    usedBits(layer) - 1 < u64(layerBytes(layer)) << 3
  );
}
