// The 64-bit XXH3 hash with the default secret and no seed, which DIGEST returns. The constants and
// the offsets into the secret are part of the hash's definition.

const PRIME32_1: u64 = 0x9e3779b1;
const PRIME32_2: u64 = 0x85ebca77;
const PRIME32_3: u64 = 0xc2b2ae3d;
const PRIME64_1: u64 = 0x9e3779b185ebca87;
const PRIME64_2: u64 = 0xc2b2ae3d27d4eb4f;
const PRIME64_3: u64 = 0x165667b19e3779f9;
const PRIME64_4: u64 = 0x85ebca77c2b2ae63;
const PRIME64_5: u64 = 0x27d4eb2f165667c5;
const MIXER_1: u64 = 0x165667919e3779f9;
const MIXER_2: u64 = 0x9fb21c651e98df25;
const STRIPE_BYTES: u32 = 64;
const BLOCK_STRIPES: u32 = 16;

const secret: usize = memory.data<u8>([
  0xb8, 0xfe, 0x6c, 0x39, 0x23, 0xa4, 0x4b, 0xbe, 0x7c, 0x01, 0x81, 0x2c, 0xf7, 0x21, 0xad, 0x1c,
  0xde, 0xd4, 0x6d, 0xe9, 0x83, 0x90, 0x97, 0xdb, 0x72, 0x40, 0xa4, 0xa4, 0xb7, 0xb3, 0x67, 0x1f,
  0xcb, 0x79, 0xe6, 0x4e, 0xcc, 0xc0, 0xe5, 0x78, 0x82, 0x5a, 0xd0, 0x7d, 0xcc, 0xff, 0x72, 0x21,
  0xb8, 0x08, 0x46, 0x74, 0xf7, 0x43, 0x24, 0x8e, 0xe0, 0x35, 0x90, 0xe6, 0x81, 0x3a, 0x26, 0x4c,
  0x3c, 0x28, 0x52, 0xbb, 0x91, 0xc3, 0x00, 0xcb, 0x88, 0xd0, 0x65, 0x8b, 0x1b, 0x53, 0x2e, 0xa3,
  0x71, 0x64, 0x48, 0x97, 0xa2, 0x0d, 0xf9, 0x4e, 0x38, 0x19, 0xef, 0x46, 0xa9, 0xde, 0xac, 0xd8,
  0xa8, 0xfa, 0x76, 0x3f, 0xe3, 0x9c, 0x34, 0x3f, 0xf9, 0xdc, 0xbb, 0xc7, 0xc7, 0x0b, 0x4f, 0x1d,
  0x8a, 0x51, 0xe0, 0x4b, 0xcd, 0xb4, 0x59, 0x31, 0xc8, 0x9f, 0x7e, 0xc9, 0xd9, 0x78, 0x73, 0x64,
  0xea, 0xc5, 0xac, 0x83, 0x34, 0xd3, 0xeb, 0xc3, 0xc5, 0x81, 0xa0, 0xff, 0xfa, 0x13, 0x63, 0xeb,
  0x17, 0x0d, 0xdd, 0x51, 0xb7, 0xf0, 0xda, 0x49, 0xd3, 0x16, 0x55, 0x26, 0x29, 0xd4, 0x68, 0x9e,
  0x2b, 0x16, 0xbe, 0x58, 0x7d, 0x47, 0xa1, 0xfc, 0x8f, 0xf8, 0xb8, 0xd1, 0x7a, 0xd0, 0x31, 0xce,
  0x45, 0xcb, 0x3a, 0x8f, 0x95, 0x16, 0x04, 0x28, 0xaf, 0xd7, 0xfb, 0xca, 0xbb, 0x4b, 0x40, 0x7e,
]);
/** The eight accumulators for a long input. */
const lanes: usize = memory.data(64, 8);

export function xxh3(input: u32, length: u32): u64 {
  if (length <= 16) return hashShort(input, length);
  const start = <u64>length * PRIME64_1;
  return avalanche(length <= 240 ? sumMedium(start, input, length) : sumLong(start, input, length));
}

function hashShort(input: u32, length: u32): u64 {
  const end = input + length;
  if (length > 8) {
    const first = load<u64>(input) ^ secretAt(24) ^ secretAt(32);
    const last = load<u64>(end - 8) ^ secretAt(40) ^ secretAt(48);
    return avalanche(<u64>length + bswap<u64>(first) + last + foldedProduct(first, last));
  }
  if (length >= 4) {
    const first = <u64>load<u32>(input);
    let mixed = ((first << 32) + <u64>load<u32>(end - 4)) ^ secretAt(8) ^ secretAt(16);
    mixed = (mixed ^ rotl<u64>(mixed, 49) ^ rotl<u64>(mixed, 24)) * MIXER_2;
    mixed = (mixed ^ ((mixed >> 35) + <u64>length)) * MIXER_2;
    return mixed ^ (mixed >> 28);
  }
  let hash = secretAt(56) ^ secretAt(64);
  if (length != 0) {
    const first = <u32>load<u8>(input);
    const middle = <u32>load<u8>(input + (length >> 1));
    const last = <u32>load<u8>(end - 1);
    const packed: u32 = (middle << 24) | (first << 16) | (length << 8) | last;
    hash = lowHalf(secretAt(0) ^ secretAt(4)) ^ <u64>packed;
  }
  hash = (hash ^ (hash >> 33)) * PRIME64_2;
  hash = (hash ^ (hash >> 29)) * PRIME64_3;
  return hash ^ (hash >> 32);
}

function sumMedium(start: u64, input: u32, length: u32): u64 {
  const last = input + length - 16;
  let sum = start;
  if (length <= 128) {
    for (let at: u32 = 0; at * 2 < length; at += 16) {
      sum += mix16(input + at, at * 2) + mix16(last - at, at * 2 + 16);
    }
    return sum;
  }
  for (let at: u32 = 0; at < 128; at += 16) sum += mix16(input + at, at);
  sum = avalanche(sum);
  for (let at: u32 = 128; at + 16 <= length; at += 16) sum += mix16(input + at, at - 125);
  return sum + mix16(last, 119);
}

function sumLong(start: u64, input: u32, length: u32): u64 {
  store<u64>(lanes, PRIME32_3, 0);
  store<u64>(lanes, PRIME64_1, 8);
  store<u64>(lanes, PRIME64_2, 16);
  store<u64>(lanes, PRIME64_3, 24);
  store<u64>(lanes, PRIME64_4, 32);
  store<u64>(lanes, PRIME32_2, 40);
  store<u64>(lanes, PRIME64_5, 48);
  store<u64>(lanes, PRIME32_1, 56);
  const stripes = (length - 1) / STRIPE_BYTES;
  for (let stripe: u32 = 0; stripe < stripes; stripe++) {
    const inBlock = stripe % BLOCK_STRIPES;
    addStripe(input + stripe * STRIPE_BYTES, inBlock * 8);
    if (inBlock == BLOCK_STRIPES - 1) scrambleLanes();
  }
  addStripe(input + length - STRIPE_BYTES, 121);
  let sum = start;
  for (let at: u32 = 0; at < STRIPE_BYTES; at += 16) sum += mix16(<u32>lanes + at, at + 11);
  return sum;
}

function addStripe(stripe: u32, offset: u32): void {
  for (let at: u32 = 0; at < STRIPE_BYTES; at += 8) {
    const keyed = load<u64>(stripe + at) ^ secretAt(offset + at);
    const neighbor = load<u64>(stripe + (at ^ 8));
    store<u64>(lanes + at, load<u64>(lanes + at) + neighbor + lowHalf(keyed) * (keyed >> 32));
  }
}

function scrambleLanes(): void {
  for (let at: u32 = 0; at < STRIPE_BYTES; at += 8) {
    const lane = load<u64>(lanes + at);
    store<u64>(lanes + at, (lane ^ (lane >> 47) ^ secretAt(128 + at)) * PRIME32_1);
  }
}

function mix16(at: u32, offset: u32): u64 {
  return foldedProduct(load<u64>(at) ^ secretAt(offset), load<u64>(at, 8) ^ secretAt(offset + 8));
}

/** Returns the XOR of the two halves of a 128-bit product. */
function foldedProduct(a: u64, b: u64): u64 {
  const inner = (a >> 32) * lowHalf(b) + ((lowHalf(a) * lowHalf(b)) >> 32);
  const outer = lowHalf(a) * (b >> 32) + lowHalf(inner);
  return (a * b) ^ ((a >> 32) * (b >> 32) + (inner >> 32) + (outer >> 32));
}

function avalanche(sum: u64): u64 {
  const hash = (sum ^ (sum >> 37)) * MIXER_1;
  return hash ^ (hash >> 32);
}

function secretAt(offset: u32): u64 {
  return load<u64>(secret + offset);
}

function lowHalf(value: u64): u64 {
  return value & 0xffffffff;
}
