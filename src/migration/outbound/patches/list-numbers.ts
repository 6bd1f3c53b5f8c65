// Converts the changes of a list from the numbers of its elements (assembly/kernel/types/lists.ts)
// to their ranks.

import type { RunChange } from "./element-changes.ts";

/** Consecutive numbers, from `from` to before `to`. */
export interface Run {
  from: bigint;
  to: bigint;
}

/** Replaces `removed` elements from `rank` on. Ranks are those before all splices. */
export interface Splice {
  readonly rank: number;
  readonly removed: number;
  readonly items: readonly Uint8Array[];
}

const ascending = (one: bigint, other: bigint) => (one < other ? -1 : Number(one > other));
const lower = (one: bigint, other: bigint) => (one < other ? one : other);

export const lengthOf = (runs: readonly Run[]): number =>
  runs.reduce((sum, { from, to }) => sum + Number(to - from), 0);

/** Returns the splices in ascending order, none of them adjacent, and the numbers after them. */
export function splicesOf(before: readonly Run[], changes: readonly RunChange[]) {
  const written = writtenBy(changes);
  const splices: Splice[] = [];
  const after: Run[] = [];
  const use = (from: bigint, to: bigint) => {
    if (after.at(-1)?.to === from) after.at(-1)!.to = to;
    else after.push({ from, to });
  };
  let [nextWritten, keptUpTo] = [0, 0];
  const spliceBefore = (rank: number, number?: bigint) => {
    const items: Uint8Array[] = [];
    for (; nextWritten < written.length; nextWritten++) {
      const [at, item] = written[nextWritten]!;
      if (number !== undefined && at >= number) break;
      items.push(item);
      use(at, at + 1n);
    }
    if (rank > keptUpTo || items.length > 0)
      splices.push({ rank: keptUpTo, removed: rank - keptUpTo, items });
  };
  for (const { from, to, rank } of keptParts(before, changes)) {
    spliceBefore(rank, from);
    use(from, to);
    keptUpTo = rank + Number(to - from);
  }
  spliceBefore(lengthOf(before));
  return { splices, after };
}

/** Returns the elements that the changes have written and not removed, sorted by number. */
function writtenBy(changes: readonly RunChange[]): [number: bigint, item: Uint8Array][] {
  const written = new Map<bigint, Uint8Array>();
  for (const { from, to, items } of changes) {
    if (to - from <= written.size) for (let at = from; at < to; at++) written.delete(at);
    else for (const at of written.keys()) if (at >= from && at < to) written.delete(at);
    for (const [at, item] of items.entries()) written.set(from + BigInt(at), item);
  }
  return [...written].sort(([one], [other]) => ascending(one, other));
}

/** Yields the parts of the runs that no change has replaced, with the rank of the first element. */
function* keptParts(runs: readonly Run[], changes: readonly RunChange[]) {
  const replaced = changes.toSorted((one, other) => ascending(one.from, other.from));
  let [next, rank] = [0, 0];
  for (const run of runs) {
    for (let from = run.from; from < run.to;) {
      const range = replaced[next];
      if (range !== undefined && range.to <= from) next++;
      else if (range !== undefined && range.from <= from) from = range.to;
      else {
        const to = lower(run.to, range?.from ?? run.to);
        yield { from, to, rank: rank + Number(from - run.from) };
        from = to;
      }
    }
    rank += Number(run.to - run.from);
  }
}
