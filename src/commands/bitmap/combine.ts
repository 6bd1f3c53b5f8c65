// Implements the BITOP operations block by block. A block of every source is read before that block
// of the result is written, so the result may overlap a source.

import type { Table } from "../../store/table.ts";

/** A range of bytes in linear memory. */
export interface Span {
  readonly pointer: number;
  readonly length: number;
}

/**
 * The operations of Redis 8.2, which compare the first source with the others:
 * - "diff": the bits of the first source that no other source has.
 * - "diff1": the bits of any other source that the first source does not have.
 * - "andor": the bits of the first source that some other source has.
 * - "one": the bits that exactly one source has.
 */
export const SET_OPERATIONS = ["diff", "diff1", "andor", "one"] as const;
export const BASIC_OPERATIONS = ["and", "or", "xor", "not"] as const;

type BasicOperation = (typeof BASIC_OPERATIONS)[number];
export type Operation = BasicOperation | (typeof SET_OPERATIONS)[number];

const BLOCK_BYTES = 16 * 1024;

/**
 * Combines `sources` from byte `start` on, and fills `result`, which must not extend past the
 * longest source. Shorter sources are padded with zeros. "not" uses only the first source.
 */
export function combine(
  operation: Operation,
  { memory: { bytes: memory }, walkArea }: Pick<Table, "memory" | "walkArea">,
  sources: readonly Span[],
  result: Uint8Array,
  start = 0,
): void {
  const words = (Math.min(result.length, BLOCK_BYTES) + 3) >>> 2;
  // The blocks are in linear memory, because allocating them takes longer than a short BITOP.
  const { buffer } = memory;
  const block = new Int32Array(buffer, walkArea, words);
  const other = new Int32Array(buffer, walkArea + BLOCK_BYTES, words);
  for (let at = 0; at < result.length; at += BLOCK_BYTES) {
    const loadSource = (into: Int32Array, i: number) => load(into, memory, sources[i]!, start + at);
    if (isBasic(operation)) {
      loadSource(block, 0);
      if (operation === "not") combineBlocks(operation, block, block);
      for (let i = 1; i < sources.length; i++) {
        loadSource(other, i);
        combineBlocks(operation, block, other);
      }
    } else {
      // `block` collects the bits of the other sources, and `repeated` the bits of several of them.
      const repeated = new Int32Array(words);
      block.fill(0);
      for (let i = 1; i < sources.length; i++) {
        loadSource(other, i);
        for (let j = 0; j < words; j++) repeated[j]! |= block[j]! & other[j]!;
        combineBlocks("or", block, other);
      }
      loadSource(other, 0);
      const compare = COMPARISONS[operation];
      for (let j = 0; j < words; j++) block[j] = compare(other[j]!, block[j]!, repeated[j]!);
    }
    const length = Math.min(result.length - at, BLOCK_BYTES);
    result.set(new Uint8Array(buffer, walkArea, length), at);
  }
}

const isBasic = (operation: Operation): operation is BasicOperation => !(operation in COMPARISONS);

const COMPARISONS: Readonly<
  Record<
    Exclude<Operation, BasicOperation>,
    (first: number, others: number, repeated: number) => number
  >
> = {
  diff: (first, others) => first & ~others,
  diff1: (first, others) => ~first & others,
  andor: (first, others) => first & others,
  one: (first, others, repeated) => (first ^ others) & ~repeated,
};

function combineBlocks(operation: BasicOperation, block: Int32Array, other: Int32Array): void {
  const length = block.length;
  switch (operation) {
    case "and":
      for (let i = 0; i < length; i++) block[i]! &= other[i]!;
      break;
    case "or":
      for (let i = 0; i < length; i++) block[i]! |= other[i]!;
      break;
    case "xor":
      for (let i = 0; i < length; i++) block[i]! ^= other[i]!;
      break;
    case "not":
      for (let i = 0; i < length; i++) block[i] = ~other[i]!;
      break;
  }
}

/** Copies a block of a source from offset `at`, padded with zeros. */
function load(block: Int32Array, memory: Uint8Array, source: Span, at: number): void {
  const to = block.byteOffset;
  const blockBytes = 4 * block.length;
  const length = Math.max(0, Math.min(source.length - at, blockBytes));
  const start = source.pointer + at;
  memory.copyWithin(to, start, start + length);
  if (length < blockBytes) memory.fill(0, to + length, to + blockBytes);
}
