// LZF, the compression that Redis uses for strings. A control byte n below 32 is followed by n + 1
// literal bytes. Any other control byte starts a reference to earlier output.

import { LZF } from "../base/layouts/rdb.ts";
import { broken } from "./rdb-error.ts";

/** Decompresses a string whose declared size is `length`. Throws RdbError RDB_BROKEN. */
export function unpackLzf(packed: Uint8Array, length: number): Uint8Array<ArrayBuffer> {
  if (length > packed.length * LZF.maxReference) throw notPacked();
  const whole = new Uint8Array(length);
  let from = 0;
  let to = 0;
  while (from < packed.length) {
    const control = packed[from++]!;
    if (control < 32) {
      const end = from + control + 1;
      if (end > packed.length || to + control + 1 > length) throw notPacked();
      while (from < end) whole[to++] = packed[from++]!;
      continue;
    }
    let count = (control >> 5) + 2;
    if (count === LZF.longLength + 2) count += packed[from++] ?? length;
    let back = to - ((control & 31) << 8) - (packed[from++] ?? to) - 1;
    if (back < 0 || to + count > length) throw notPacked();
    for (let left = count; left > 0; left--) whole[to++] = whole[back++]!;
  }
  if (to !== length) throw notPacked();
  return whole;
}

const PIECE_BYTES = 64 * 1024;

/**
 * Like unpackLzf(), with bounded memory. `input` is at the start of `packedBytes` bytes of LZF data.
 * Each piece is valid until the next is requested.
 */
export function* unpackInPieces(
  input: ByteSource,
  packedBytes: number,
  length: number,
): Generator<Uint8Array, void, void> {
  const window = new Uint8Array(Math.min(length, PIECE_BYTES) + LZF.maxReference);
  const end = input.position + packedBytes;
  let left = length;
  for (let from = 0; input.position < end; from = LZF.maxDistance) {
    const to = fillWindow(input, end, window, from);
    left -= to - from;
    if (left < 0 || input.position > end) throw notPacked();
    yield window.subarray(from, to);
    window.copyWithin(0, to - LZF.maxDistance, to);
  }
  if (left !== 0) throw notPacked();
}

interface ByteSource {
  readonly position: number;
  u8(): number;
}

/** Decompresses until the window is full or the input is at `end`. Returns the end of the output. */
function fillWindow(input: ByteSource, end: number, window: Uint8Array, from: number): number {
  let to = from;
  while (input.position < end && to + LZF.maxReference <= window.length) {
    const control = input.u8();
    if (control < LZF.maxLiterals) {
      for (let left = control; left >= 0; left--) window[to++] = input.u8();
      continue;
    }
    let count = (control >> 5) + 2;
    if (count === LZF.longLength + 2) count += input.u8();
    let back = to - ((control & 31) << 8) - input.u8() - 1;
    if (back < 0) throw notPacked();
    const stop = to + count;
    if (count <= LZF.maxLiterals) while (to < stop) window[to++] = window[back++]!;
    else if (back === to - 1) window.fill(window[back]!, to, stop);
    // A reference can overlap its own output, so the part that can be copied doubles each time.
    else
      for (; to < stop; to += to - back)
        window.copyWithin(to, back, Math.min(to, back + stop - to));
    to = stop;
  }
  return to;
}

/** Compressing longer strings would delay other clients. */
const MOST_BYTES = 4 * 1024 * 1024;
const MAX_PLACE = 2 ** 31 - 1;

/**
 * Compresses strings one at a time, and reuses its buffers. assembly/rdb/compress.ts must produce
 * the same bytes.
 */
export class LzfPacker {
  /**
   * The last position of each three-byte sequence, by hash. Positions continue from one string to
   * the next, so that the table need not be cleared.
   */
  #places = new Int32Array(0);
  #before = 1;
  #packed = new Uint8Array(0);

  /**
   * Returns the compressed string, which is valid until the next call. Returns undefined if
   * compression would save almost nothing.
   */
  pack(bytes: Uint8Array): Uint8Array | undefined {
    const { length } = bytes;
    if (length < LZF.minBytes || length > MOST_BYTES) return undefined;
    const bits = length < 256 ? 8 : length < 4096 ? 11 : 14;
    if (this.#places.length < 1 << bits || this.#before > MAX_PLACE - length) {
      this.#places = new Int32Array(1 << bits);
      this.#before = 1;
    }
    if (this.#packed.length < length) this.#packed = new Uint8Array(length + 256);
    const places = this.#places;
    const before = this.#before;
    const out = this.#packed;
    const room = length - (length >> 4) - 4;
    const end = length - 2;
    this.#before += length;
    // `run` is the position of the control byte that holds the length of the current literal run.
    let run = 0;
    let to = 1;
    let probe = LZF.probeBytes;
    for (let at = 0; at < length;) {
      if (to + 4 > room) return undefined;
      if (at >= probe) {
        if (to > at - (at >> 4)) return undefined;
        probe = length;
      }
      let count = 0;
      let back = 0;
      if (at < end) {
        const three = (bytes[at]! << 16) | (bytes[at + 1]! << 8) | bytes[at + 2]!;
        const hash = Math.imul(three, 0x9e3779b1) >>> (32 - bits);
        const seen = places[hash]! - before;
        places[hash] = before + at;
        back = at - seen - 1;
        if (seen >= 0 && back < LZF.maxDistance) {
          const most = Math.min(length - at, LZF.maxReference);
          while (count < most && bytes[seen + count] === bytes[at + count]) count++;
        }
      }
      if (count < 3) {
        out[to++] = bytes[at++]!;
        if (to - run > LZF.maxLiterals) {
          out[run] = LZF.maxLiterals - 1;
          run = to++;
        }
        continue;
      }
      // An empty literal run needs no control byte.
      if (to - run > 1) out[run] = to - run - 2;
      else to--;
      const long = count - 2 - LZF.longLength;
      out[to++] = (Math.min(count - 2, LZF.longLength) << 5) | (back >> 8);
      if (long >= 0) out[to++] = long;
      out[to++] = back & 0xff;
      at += count;
      run = to++;
    }
    if (to - run > 1) out[run] = to - run - 2;
    else to--;
    return out.subarray(0, to);
  }
}

const notPacked = () => broken("a compressed string cannot be unpacked");
