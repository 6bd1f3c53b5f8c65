/**
 * Checks that the history of one object is linearizable (Herlihy and Wing): there must be a total
 * order in which every operation takes effect between its call and its reply. Uses the search of
 * Wing and Gong with Lowe's memoization.
 */

/** An operation on the object, with its sequential specification. */
export interface Call {
  /** A description for reports. */
  readonly text: string;
  /**
   * Applies the operation to a sequential model of the object. The state is a string, initially "".
   */
  run(state: string): Outcome;
}

export interface Outcome {
  readonly state: string;
  readonly answer: string;
}

export interface Operation {
  readonly call: Call;
  readonly begin: number;
  /**
   * Undefined if there was no reply. The operation may then have taken effect at any time after
   * `begin`, or never.
   */
  readonly answered: { readonly at: number; readonly answer: string } | undefined;
}

/**
 * Returns undefined if the history is linearizable. Otherwise returns the shortest prefix of the
 * history that is not.
 */
export function whyNotLinearizable(
  operations: readonly Operation[],
): readonly Operation[] | undefined {
  if (isLinearizable(operations)) return undefined;
  const ends = operations.flatMap(({ answered }) => answered?.at ?? []).sort((a, b) => a - b);
  // If a prefix is not linearizable, no longer prefix is either, so binary search applies.
  let [low, high] = [0, ends.length - 1];
  while (low < high) {
    const middle = (low + high) >> 1;
    if (isLinearizable(knownAt(ends[middle]!, operations))) low = middle + 1;
    else high = middle;
  }
  return knownAt(ends[low]!, operations);
}

/**
 * Returns the history as known at time `end`. Operations answered later count as unanswered,
 * because they may already have taken effect.
 */
function knownAt(end: number, operations: readonly Operation[]): readonly Operation[] {
  return operations
    .filter(({ begin }) => begin <= end)
    .map((one) => ((one.answered?.at ?? 0) <= end ? one : { ...one, answered: undefined }));
}

/** A search state: the operations that have taken effect, and the resulting object state. */
interface Reached {
  /** All answered operations before this index have taken effect. */
  readonly from: number;
  /** One bit for each answered operation, starting at `from`. */
  readonly done: bigint;
  /** One bit for each unanswered operation. */
  readonly others: bigint;
  readonly state: string;
}

function isLinearizable(operations: readonly Operation[]): boolean {
  const sorted = [...operations].sort((a, b) => a.begin - b.begin);
  const answered = sorted.filter(isAnswered);
  const unanswered = sorted.filter((one) => !isAnswered(one));
  const tried = new Set<string>();
  const open: Reached[] = [{ from: 0, done: 0n, others: 0n, state: "" }];
  for (let reached = open.pop(); reached !== undefined; reached = open.pop()) {
    const { from, done, others, state } = reached;
    if (from === answered.length) return true;
    const key = `${from} ${done} ${others} ${state}`;
    if (tried.has(key)) continue;
    tried.add(key);
    // An operation that starts after the earliest pending reply cannot take effect next.
    let firstEnd = Number.POSITIVE_INFINITY;
    const next: Reached[] = [];
    for (let at = from; at < answered.length && answered[at]!.begin <= firstEnd; at++) {
      const bit = 1n << BigInt(at - from);
      if ((done & bit) !== 0n) continue;
      const { call, answered: given } = answered[at]!;
      firstEnd = Math.min(firstEnd, given.at);
      const outcome = call.run(state);
      if (outcome.answer !== given.answer) continue;
      next.push({ ...passDone(from, done | bit), others, state: outcome.state });
    }
    for (const [at, { call, begin }] of unanswered.entries()) {
      if (begin > firstEnd) break;
      const bit = 1n << BigInt(at);
      if ((others & bit) !== 0n) continue;
      open.push({ from, done, others: others | bit, state: call.run(state).state });
    }
    // Try the earliest operation first, and unanswered operations last.
    open.push(...next.reverse());
  }
  return false;
}

type Answered = Operation & { readonly answered: object };
const isAnswered = (operation: Operation): operation is Answered =>
  operation.answered !== undefined;

function passDone(from: number, done: bigint): Pick<Reached, "from" | "done"> {
  let passed = 0;
  let rest = done;
  for (; (rest & 1n) !== 0n; rest >>= 1n) passed++;
  return { from: from + passed, done: rest };
}
