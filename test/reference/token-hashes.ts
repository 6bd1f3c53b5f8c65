/**
 * Byte-by-byte reference implementations of the one-word key hash functions, written from their
 * publications: FNV (draft-eastlake-fnv), CRC-16/XMODEM, CRC-32 (ISO-HDLC), MurmurHash2,
 * SuperFastHash, lookup3 and one-at-a-time (R. Jenkins). Comments note where Dynomite deviates.
 */
type Hash = (key: Uint8Array) => number;

export const tokenHashes: Readonly<Record<string, Hash>> = {
  /** Dynomite treats bytes from 0x80 up as negative. */
  one_at_a_time: (key) => {
    let hash = 0;
    for (const byte of key) {
      hash = add(hash, byte < 0x80 ? byte : byte - 0x100);
      hash = add(hash, hash << 10);
      hash ^= hash >>> 6;
    }
    hash = add(hash, hash << 3);
    hash ^= hash >>> 11;
    return add(hash, hash << 15) >>> 0;
  },
  /** Dynomite uses a 32-bit register, and keeps the bits that are shifted out of the lower 16. */
  crc16: (key) => {
    let crc = 0;
    for (const byte of key) crc = (crc << 8) ^ crc16Of(((crc >>> 8) ^ byte) & 0xff);
    return crc >>> 0;
  },
  /** Bits 16 to 30, as in memcached clients. */
  crc32: (key) => (crc32(key) >>> 16) & 0x7fff,
  crc32a: crc32,
  fnv1_64: (key) => fnv(key, FNV_64, false),
  fnv1a_64: (key) => fnv(key, FNV_64, true),
  fnv1_32: (key) => fnv(key, FNV_32, false),
  fnv1a_32: (key) => fnv(key, FNV_32, true),
  hsieh: (key) => {
    if (key.length === 0) return 0;
    let hash = 0;
    let left = [...key];
    for (; left.length >= 4; left = left.slice(4)) {
      hash = add(hash, word(left, 2));
      hash = (hash << 16) ^ ((word(left.slice(2), 2) << 11) ^ hash);
      hash = add(hash, hash >>> 11);
    }
    if (left.length === 3) {
      hash = add(hash, word(left, 2));
      hash ^= hash << 16;
      hash ^= left[2]! << 18;
      hash = add(hash, hash >>> 11);
    } else if (left.length === 2) {
      hash = add(hash, word(left, 2));
      hash ^= hash << 11;
      hash = add(hash, hash >>> 17);
    } else if (left.length === 1) {
      hash = add(hash, left[0]!);
      hash ^= hash << 10;
      hash = add(hash, hash >>> 1);
    }
    hash ^= hash << 3;
    hash = add(hash, hash >>> 5);
    hash ^= hash << 4;
    hash = add(hash, hash >>> 17);
    hash ^= hash << 25;
    return add(hash, hash >>> 6) >>> 0;
  },
  /** The seed is 0xdeadbeef times the length. */
  murmur: (key) => {
    const m = 0x5bd1e995;
    let hash = Math.imul(0xdeadbeef, key.length) ^ key.length;
    let left = [...key];
    for (; left.length >= 4; left = left.slice(4)) {
      let k = Math.imul(word(left, 4), m);
      k = Math.imul(k ^ (k >>> 24), m);
      hash = Math.imul(hash, m) ^ k;
    }
    if (left.length > 0) hash = Math.imul(hash ^ word(left, left.length), m);
    hash = Math.imul(hash ^ (hash >>> 13), m);
    return (hash ^ (hash >>> 15)) >>> 0;
  },
  /** hashlittle() with the initial value 13. */
  jenkins: (key) => {
    if (key.length === 0) return 0;
    const start = add(add(0xdeadbeef, key.length), 13);
    let [a, b, c] = [start, start, start];
    let left = [...key];
    const take = () => {
      a = add(a, word(left.slice(0, 4), 4));
      b = add(b, word(left.slice(4, 8), 4));
      c = add(c, word(left.slice(8, 12), 4));
    };
    for (; left.length > 12; left = left.slice(12)) {
      take();
      for (const by of [4, 6, 8, 16, 19, 4]) {
        // Each round mixes one of the three words, in rotation.
        a = add(a, -c) ^ rotate(c, by);
        c = add(c, b);
        [a, b, c] = [b, c, a];
      }
    }
    take();
    for (const by of [14, 11, 25, 16, 4, 14, 24]) {
      c = add(c ^ b, -rotate(b, by));
      [a, b, c] = [b, c, a];
    }
    // Return the word that was mixed last.
    return b >>> 0;
  },
};

const add = (a: number, b: number): number => (a + b) | 0;
const rotate = (x: number, by: number): number => (x << by) | (x >>> (32 - by));
/** Reads a little-endian word. Missing bytes count as 0. */
const word = (bytes: readonly number[], length: number): number =>
  bytes.slice(0, length).reduce((sum, byte, i) => sum | (byte << (8 * i)), 0);

const FNV_32 = { basis: 0x811c9dc5n, prime: 0x01000193n, bits: 32 };
const FNV_64 = { basis: 0xcbf29ce484222325n, prime: 0x100000001b3n, bits: 64 };

/** Returns the lower 32 bits of the FNV hash. */
function fnv(key: Uint8Array, { basis, prime, bits }: typeof FNV_32, isXorFirst: boolean): number {
  let hash = basis;
  for (const byte of key) {
    if (isXorFirst) hash ^= BigInt(byte);
    hash = BigInt.asUintN(bits, hash * prime);
    if (!isXorFirst) hash ^= BigInt(byte);
  }
  return Number(BigInt.asUintN(32, hash));
}

function crc16Of(byte: number): number {
  let crc = byte << 8;
  for (let bit = 0; bit < 8; bit++) crc = crc & 0x8000 ? (crc << 1) ^ 0x1021 : crc << 1;
  return crc & 0xffff;
}

function crc32(key: Uint8Array): number {
  let crc = 0xffffffff;
  for (const byte of key) {
    crc ^= byte;
    for (let bit = 0; bit < 8; bit++) crc = crc & 1 ? (crc >>> 1) ^ 0xedb88320 : crc >>> 1;
  }
  return ~crc >>> 0;
}
