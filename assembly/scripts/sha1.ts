// SHA-1 (RFC 3174), which Redis uses to identify scripts.

const STATE: usize = memory.data(20, 4);
const SCHEDULE: usize = memory.data(320, 4);
const LAST: usize = memory.data(128, 4);
const HEX: usize = memory.data(48, 4);

/**
 * Returns the address of the digest of `length` bytes, as 40 hexadecimal digits. The result is
 * valid until the next call.
 */
export function sha1(text: u32, length: u32): u32 {
  store<u32>(STATE, 0x67452301);
  store<u32>(STATE, 0xefcdab89, 4);
  store<u32>(STATE, 0x98badcfe, 8);
  store<u32>(STATE, 0x10325476, 12);
  store<u32>(STATE, 0xc3d2e1f0, 16);
  let at = text;
  const end = text + (length & ~63);
  for (; at < end; at += 64) block(at);
  const left = length & 63;
  memory.fill(LAST, 0, 128);
  memory.copy(LAST, at, left);
  store<u8>(LAST + left, 0x80);
  const blocks: u32 = left < 56 ? 1 : 2;
  store<u64>(LAST + blocks * 64 - 8, bswap<u64>((<u64>length) << 3));
  block(<u32>LAST);
  if (blocks == 2) block(<u32>LAST + 64);
  for (let i = 0; i < 40; i++) {
    const word = load<u32>(STATE + ((i >> 3) << 2));
    const digit = (word >> (28 - ((i & 7) << 2))) & 15;
    store<u8>(HEX + i, <u8>(digit < 10 ? 48 + digit : 87 + digit));
  }
  return <u32>HEX;
}

function block(at: u32): void {
  for (let i = 0; i < 64; i += 4) store<u32>(SCHEDULE + i, bswap<u32>(load<u32>(at + i)));
  for (let i = 64; i < 320; i += 4) {
    const word = SCHEDULE + i;
    store<u32>(word, rotl<u32>(load<u32>(word - 12) ^ load<u32>(word - 32) ^ load<u32>(word - 56) ^ load<u32>(word - 64), 1));
  }
  let a = load<u32>(STATE);
  let b = load<u32>(STATE, 4);
  let c = load<u32>(STATE, 8);
  let d = load<u32>(STATE, 12);
  let e = load<u32>(STATE, 16);
  for (let round = 0; round < 80; round++) {
    let mixed: u32;
    let constant: u32;
    if (round < 20) {
      mixed = (b & c) | (~b & d);
      constant = 0x5a827999;
    } else if (round < 40) {
      mixed = b ^ c ^ d;
      constant = 0x6ed9eba1;
    } else if (round < 60) {
      mixed = (b & c) | (b & d) | (c & d);
      constant = 0x8f1bbcdc;
    } else {
      mixed = b ^ c ^ d;
      constant = 0xca62c1d6;
    }
    const next = rotl<u32>(a, 5) + mixed + e + constant + load<u32>(SCHEDULE + (round << 2));
    e = d;
    d = c;
    c = rotl<u32>(b, 30);
    b = a;
    a = next;
  }
  store<u32>(STATE, load<u32>(STATE) + a);
  store<u32>(STATE, load<u32>(STATE, 4) + b, 4);
  store<u32>(STATE, load<u32>(STATE, 8) + c, 8);
  store<u32>(STATE, load<u32>(STATE, 12) + d, 12);
  store<u32>(STATE, load<u32>(STATE, 16) + e, 16);
}
