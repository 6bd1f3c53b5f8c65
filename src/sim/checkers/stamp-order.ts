/**
 * The known partial order of the writes to a register. Write `a` precedes write `b` if, in some
 * datacenter, `a` was settled before the start of an operation that read or wrote `b` there. The
 * order therefore follows from two times per write and datacenter.
 */

/** The times of one write, indexed by datacenter in an order that the caller chooses. */
export interface Settling {
  /** The time at which the write was settled, or Infinity if it never was. */
  readonly settledMs: readonly number[];
  /**
   * Start time of the last operation that showed the write to be the newest, or -Infinity if there
   * was none.
   */
  readonly seenMs: readonly number[];
}

/**
 * Returns the index of a datacenter in which `a` definitely precedes `b`, or -1 if there is none.
 */
export function isBefore(a: Settling, b: Settling): number {
  for (let at = 0; at < a.settledMs.length; at++) if (a.settledMs[at]! < b.seenMs[at]!) return at;
  return -1;
}

/**
 * Returns a cycle of writes in which each precedes the next, or undefined if there is no cycle. A
 * cycle of two writes is preferred.
 */
export function findCycle<W extends Settling>(writes: readonly W[]): W[] | undefined {
  // Finding an order is much faster than searching for a cycle, and an order usually exists.
  if (haveOrder(writes)) return undefined;
  for (const [i, one] of writes.entries()) {
    for (let k = 0; k < i; k++) {
      const other = writes[k]!;
      if (isBefore(one, other) >= 0 && isBefore(other, one) >= 0) return [one, other];
    }
  }
  return findLongCycle(writes);
}

/**
 * Returns true if the writes can be sorted topologically, by repeatedly removing a write that no
 * remaining write precedes.
 */
function haveOrder(writes: readonly Settling[]): boolean {
  const queues = datacentersOf(writes).map((at) => new SettledQueue(writes, at));
  const taken = new Set<Settling>();
  // Start from nearly the right order, so that few passes are needed.
  let left = [...writes].sort((a, b) => ascending(firstOf(a), firstOf(b)));
  while (left.length !== 0) {
    const later = left.filter((write) => {
      if (queues.some((queue) => queue.firstBeside(write, taken) < write.seenMs[queue.at]!))
        return true;
      taken.add(write);
      return false;
    });
    if (later.length === left.length) return false;
    left = later;
  }
  return true;
}

/** The writes sorted by the time at which they were settled in one datacenter. */
class SettledQueue {
  readonly at: number;
  readonly #writes: readonly Settling[];
  #first = 0;

  constructor(writes: readonly Settling[], at: number) {
    this.at = at;
    this.#writes = [...writes].sort((a, b) => ascending(a.settledMs[at]!, b.settledMs[at]!));
  }

  /** Returns the earliest settle time among the writes that are neither `write` nor in `taken`. */
  firstBeside(write: Settling, taken: ReadonlySet<Settling>): number {
    const writes = this.#writes;
    while (this.#first < writes.length && taken.has(writes[this.#first]!)) this.#first++;
    let place = this.#first;
    while (place < writes.length && (writes[place] === write || taken.has(writes[place]!))) place++;
    return writes[place]?.settledMs[this.at] ?? Number.POSITIVE_INFINITY;
  }
}

function firstOf({ settledMs, seenMs }: Settling): number {
  return Math.min(...settledMs, ...seenMs);
}

function datacentersOf([first]: readonly Settling[]): number[] {
  return first === undefined ? [] : [...first.settledMs.keys()];
}

/** A comparator for sort(). Subtraction would not work, because Infinity - Infinity is NaN. */
function ascending(a: number, b: number): number {
  return a < b ? -1 : a > b ? 1 : 0;
}

function findLongCycle<W extends Settling>(writes: readonly W[]): W[] | undefined {
  const done = new Set<W>();
  const trail: W[] = [];
  const enter = (write: W): W[] | undefined => {
    trail.push(write);
    for (const next of writes) {
      if (next === write || done.has(next) || isBefore(write, next) < 0) continue;
      const at = trail.indexOf(next);
      const cycle = at >= 0 ? trail.slice(at) : enter(next);
      if (cycle !== undefined) return cycle;
    }
    trail.pop();
    done.add(write);
    return undefined;
  };
  for (const write of writes) {
    const cycle = done.has(write) ? undefined : enter(write);
    if (cycle !== undefined) return cycle;
  }
  return undefined;
}

/**
 * Returns, for each write and datacenter, the earliest settle time of that write and all its
 * successors. Any write seen in the datacenter after that time is newer. The order must have no
 * cycle.
 */
export function earliestSettled<W extends Settling>(writes: readonly W[]): Map<W, number[]> {
  const datacenters = datacentersOf(writes);
  const seen = datacenters.map((at) => new SeenLast(writes, at));
  return new Map(
    writes.map((write) => {
      const earliest = [...write.settledMs];
      for (let isChanged = true; isChanged;) {
        isChanged = false;
        for (const at of datacenters) {
          const after = seen[at]!.settledOfThoseAfter(earliest[at]!);
          for (const other of datacenters) {
            if (after === undefined || after[other]! >= earliest[other]!) continue;
            earliest[other] = after[other]!;
            isChanged = true;
          }
        }
      }
      return [write, earliest];
    }),
  );
}

/** The writes sorted by the time at which they were last seen in one datacenter. */
class SeenLast {
  /** The times, latest first. */
  readonly #seenMs: readonly number[];
  /**
   * For each position, the earliest settle time per datacenter among the writes up to that
   * position.
   */
  readonly #settledMs: readonly (readonly number[])[];

  constructor(writes: readonly Settling[], at: number) {
    const sorted = [...writes].sort((a, b) => ascending(b.seenMs[at]!, a.seenMs[at]!));
    this.#seenMs = sorted.map((write) => write.seenMs[at]!);
    let first = sorted[0]?.settledMs ?? [];
    this.#settledMs = sorted.map(({ settledMs }) => {
      first = first.map((ms, each) => Math.min(ms, settledMs[each]!));
      return first;
    });
  }

  /**
   * Returns the earliest settle time per datacenter among the writes seen after `ms`, or undefined
   * if there are no such writes.
   */
  settledOfThoseAfter(ms: number): readonly number[] | undefined {
    let low = 0;
    let high = this.#seenMs.length;
    while (low < high) {
      const middle = (low + high) >>> 1;
      if (this.#seenMs[middle]! > ms) low = middle + 1;
      else high = middle;
    }
    return this.#settledMs[low - 1];
  }
}
