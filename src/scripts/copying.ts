// Copies bytes between the memories of two WebAssembly modules, such as Lua and the kernel.

import type { KernelMemory } from "../store/kernel/memory.ts";

/** Above this length, TypedArray.set() is faster than a loop. */
const LONG_BYTES = 192;

/** Copies whole words. Both addresses must be multiples of 4. Up to 3 extra bytes may be copied. */
export function copyWords(
  from: KernelMemory,
  start: number,
  to: KernelMemory,
  target: number,
  length: number,
): void {
  if (length > LONG_BYTES) {
    to.bytes.set(from.bytes.subarray(start, start + length), target);
    return;
  }
  const source = from.words;
  const copy = to.words;
  let at = target >>> 2;
  const end = (start + length + 3) >>> 2;
  for (let word = start >>> 2; word < end; word++) copy[at++] = source[word]!;
}

/** Copies exactly `length` bytes, at any alignment. */
export function copyBytes(
  from: KernelMemory,
  start: number,
  to: KernelMemory,
  target: number,
  length: number,
): void {
  const source = from.bytes;
  const copy = to.bytes;
  if (length > LONG_BYTES / 4) copy.set(source.subarray(start, start + length), target);
  else for (let i = 0; i < length; i++) copy[target + i] = source[start + i]!;
}
