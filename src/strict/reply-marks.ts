/** Where the replies of each client end, when one feed() runs the commands of several. assembly/kernel/context.ts says what marks are. */
import { CONTEXT } from "../store/kernel/kernel.ts";

/** Clients in one feed(), at most. */
export const MOST_ENDS = 1024;

/** `context`: its place in `words`. `ends`: where the requests of each client end in the input. */
export function setMarks(words: Uint32Array, context: number, ends: readonly number[]): void {
  // The last client needs none.
  const count = ends.length - 1;
  const first = context + CONTEXT.marks + count - 1;
  for (let index = 0; index < count; index++) words[first - index] = ends[count]! - ends[index]!;
  words[context + CONTEXT.marksLeft] = count;
  words[context + CONTEXT.taken] = 0;
}

/** Counts a reply that was taken between two feeds of the same input. */
export function countTaken(words: Uint32Array, context: number, bytes: number): void {
  words[context + CONTEXT.taken]! += bytes;
}

/** After the feed: in the place of `ends` comes where the replies of each client end. No mark is left. */
export function takeMarks(words: Uint32Array, context: number, ends: number[]): void {
  const count = ends.length - 1;
  const first = context + CONTEXT.marks + count - 1;
  const passed = count - words[context + CONTEXT.marksLeft]!;
  for (let index = 0; index <= count; index++) {
    ends[index] = words[index < passed ? first - index : context + CONTEXT.taken]!;
  }
  words[context + CONTEXT.marksLeft] = 0;
}
