/** Finds the ends of the replies of a proposal, which may have been cut off at a limit. */

const [CR, ZERO, MINUS] = [13, 48, 45];
const [BULK, VERBATIM, ARRAY, SET, MAP] = [36, 61, 42, 126, 37];

/** Returns the number of complete replies at the start of `bytes`, and their total length. */
export function completeReplies(bytes: Uint8Array): { count: number; length: number } {
  const complete = { count: 0, length: 0 };
  for (let end = repliesEnd(bytes, 0, 1); end >= 0; end = repliesEnd(bytes, end, 1)) {
    complete.count++;
    complete.length = end;
  }
  return complete;
}

/** Returns the offset after the `count` replies at `start`, or -1 if they are incomplete. */
export function repliesEnd(bytes: Uint8Array, start: number, count: number): number {
  const { length } = bytes;
  let at = start;
  for (let missing = count; missing > 0; missing--) {
    if (at + 2 >= length) return -1;
    const type = bytes[at++];
    const isNull = bytes[at] === MINUS;
    // The number is meaningless for the types that have no size.
    let size = 0;
    for (; at < length && bytes[at] !== CR; at++) size = (size * 10 + bytes[at]! - ZERO) | 0;
    at += 2;
    if (isNull) continue;
    if (type === BULK || type === VERBATIM) at += size + 2;
    else if (type === ARRAY || type === SET) missing += size;
    else if (type === MAP) missing += 2 * size;
  }
  return at <= length ? at : -1;
}
