// Upper bounds of the memory that keys take in a node. They only decide whether an import must
// measure the keys, so a bound that is too high costs time, and one that is too low is a bug.

export interface MemoryBounds {
  /** In ring databases, where elements have stamps. It also holds for all other databases. */
  ringBytes: number;
  /** On a standalone node and in strict databases. */
  plainBytes: number;
}

/** Some keys. `items` counts strings, elements, fields and values. `bytes` includes the names. */
export interface KeySizes {
  /** The tighter bound that rdb.wasm computes for the keys that it reads. */
  readonly plainBytes?: number;
  readonly collections: number;
  readonly items: number;
  readonly bytes: number;
}

export function addToBounds(bounds: MemoryBounds, sizes: KeySizes): void {
  const { collections, items, bytes, plainBytes } = sizes;
  // Tree nodes may be half empty, and a sorted set stores each name twice.
  const generous = collections * 4096 + items * 256 + bytes * 6;
  bounds.ringBytes += generous;
  bounds.plainBytes += plainBytes ?? generous;
}
