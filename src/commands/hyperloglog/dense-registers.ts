// Processes all registers of a dense HyperLogLog (see format.ts), four at a time. Four registers
// take three bytes in a sketch, and one word in an array with a byte for each register.

import { HYPERLOGLOG } from "../../base/layouts/limits.ts";
import { REGISTERS } from "./format.ts";

const WORDS = REGISTERS / 4;

/** Raises each of `registers` to its value in a dense sketch. */
export function raiseFromDense(registers: Uint8Array, sketch: Uint8Array): void {
  const words = wordsOf(registers);
  const data = viewOf(sketch);
  for (let word = 0; word < WORDS; word++) {
    words[word] = higherBytes(words[word]!, unpacked(data, word));
  }
}

/** Raises each register of a dense sketch to its value in `registers`. */
export function raiseDense(sketch: Uint8Array, registers: Uint8Array): void {
  const words = wordsOf(registers);
  const data = viewOf(sketch);
  for (let word = 0; word < WORDS; word++) {
    const four = higherBytes(words[word]!, unpacked(data, word));
    const pairs = (four & 0x003f003f) | ((four >>> 2) & 0x0fc00fc0);
    data.setUint16(3 * word + 1, pairs | ((pairs >>> 4) & 0xf000), true);
    data.setUint8(3 * word + 3, pairs >>> 20);
  }
}

/** Adds the number of registers with each value in a dense sketch to `counts`. */
export function countDense(counts: number[], sketch: Uint8Array): void {
  const data = viewOf(sketch);
  for (let word = 0; word < WORDS; word++) {
    const four = packed(data, word);
    counts[four & 0x3f]!++;
    counts[(four >>> 6) & 0x3f]!++;
    counts[(four >>> 12) & 0x3f]!++;
    counts[four >>> 18]!++;
  }
}

export const wordsOf = (registers: Uint8Array): Int32Array =>
  new Int32Array(registers.buffer, registers.byteOffset, WORDS);

/** The view begins one byte before the registers, so that one 32-bit load reads any three bytes. */
const viewOf = (sketch: Uint8Array): DataView =>
  new DataView(sketch.buffer, sketch.byteOffset + HYPERLOGLOG.headerBytes - 1);

const packed = (data: DataView, word: number): number => data.getInt32(3 * word, true) >>> 8;

function unpacked(data: DataView, word: number): number {
  const four = packed(data, word);
  const pairs = (four & 0xfff) | ((four & 0xfff000) << 4);
  return (pairs & 0x003f003f) | ((pairs & 0x0fc00fc0) << 2);
}

/** Returns the maximum of each byte of two words, whose bytes are below 64. */
function higherBytes(a: number, b: number): number {
  // The subtraction leaves bit 6 set in the bytes where a is at least b.
  const flags = ((a | 0x40404040) - b) & 0x40404040;
  const mask = flags - (flags >>> 6);
  return (a & mask) | (b & ~mask);
}
