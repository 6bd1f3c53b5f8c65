// Binary max-heaps of candidates. A candidate is an i64 with a distance in its high half and an ID
// in its low half, so that comparing two candidates as integers compares their distances.

@inline
export function candidateOf(distance: f32, id: u32): i64 {
  return ((<i64>flipNegative(reinterpret<i32>(distance))) << 32) | <i64>id;
}

@inline
export function idOf(candidate: i64): u32 {
  return <u32>candidate;
}

@inline
export function distanceOf(candidate: i64): f32 {
  return reinterpret<f32>(flipNegative(<i32>(candidate >> 32)));
}

@inline
export function itemAt(heap: usize, index: u32): i64 {
  return load<i64>(heap + 8 * index);
}

@inline
export function setItem(heap: usize, index: u32, item: i64): void {
  store<i64>(heap + 8 * index, item);
}

/** Adds an item to a heap that has `size` items. */
export function push(heap: usize, size: u32, item: i64): void {
  let index = size;
  while (index > 0) {
    const parent = (index - 1) >> 1;
    if (itemAt(heap, parent) >= item) break;
    setItem(heap, index, itemAt(heap, parent));
    index = parent;
  }
  setItem(heap, index, item);
}

/** Removes and returns the largest item of a heap that has `size` items. */
export function pop(heap: usize, size: u32): i64 {
  const largest = itemAt(heap, 0);
  replaceLargest(heap, size - 1, itemAt(heap, size - 1));
  return largest;
}

export function replaceLargest(heap: usize, size: u32, item: i64): void {
  let index: u32 = 0;
  for (let child: u32 = 1; child < size; child = 2 * index + 1) {
    if (child + 1 < size) child += u32(itemAt(heap, child + 1) > itemAt(heap, child));
    if (itemAt(heap, child) <= item) break;
    setItem(heap, index, itemAt(heap, child));
    index = child;
  }
  setItem(heap, index, item);
}

/** Turns a heap into an array in ascending order. */
export function sortHeap(heap: usize, size: u32): void {
  for (; size > 1; size--) setItem(heap, size - 1, pop(heap, size));
}

/** Converts between the bits of an f32 and an integer that has the same order. */
@inline
function flipNegative(bits: i32): i32 {
  return bits ^ ((bits >> 31) & i32.MAX_VALUE);
}
