// Binary search in any sorted sequence.

/** Returns the first index from `from` to `to` for which `isBefore` is false, or else `to`. */
export function firstNotBefore(
  from: number,
  to: number,
  isBefore: (index: number) => boolean,
): number {
  let low = from;
  let high = to;
  while (low < high) {
    const middle = (low + high) >>> 1;
    if (isBefore(middle)) low = middle + 1;
    else high = middle;
  }
  return low;
}
