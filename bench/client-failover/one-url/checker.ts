// Checks what an application saw. It knows only the calls that returned and when faults began, and
// imports nothing.

/** A call that has returned. Times are in ms. */
export interface Call {
  readonly command: "SET" | "DEL" | "GET" | "LPUSH" | "RPOP" | "BRPOP";
  readonly key: string;
  /** The value that was written, read or popped. It is null for DEL and for a missing value. */
  readonly value: string | null;
  readonly began: number;
  readonly ended: number;
  readonly error?: string;
  /** For each attempt without a reply, the time until which it may still take effect. */
  readonly lateUntil?: readonly number[];
}

export interface Violation {
  readonly kind: "undone write" | "lost job";
  readonly text: string;
}

/**
 * Returns the violations of two rules: a key keeps its last acknowledged value, and every
 * acknowledged job is received. A call that was running when a fault began may take effect once
 * more, at any later time. The calls on each register must be sequential, and every list must have
 * been emptied at the end. Without `hasMonotonicReads`, a failed write may be read and disappear.
 */
export function findViolations(
  calls: readonly Call[],
  faults: readonly number[],
  { hasMonotonicReads = true } = {},
): Violation[] {
  const wasRunning = ({ began, ended }: Call) => faults.some((at) => began <= at && at <= ended);
  const all = calls.map((call) => (wasRunning(call) ? { ...call, lateUntil: [Infinity] } : call));
  return [...new Set(calls.map(({ key }) => key))].flatMap((key) => {
    const own = all.filter((call) => call.key === key);
    return [...undoneWrites(own, hasMonotonicReads), ...lostJobs(own)];
  });
}

function undoneWrites(calls: readonly Call[], hasMonotonicReads: boolean): Violation[] {
  const violations: Violation[] = [];
  let current: string | null = null;
  /** The values of the writes that have failed since the last acknowledged write. */
  let failed: (string | null)[] = [];
  /** The writes that may still take effect after the last acknowledged write. */
  let late: { value: string | null; until: number }[] = [];
  for (const call of calls) {
    const { command, key, value, error } = call;
    if (command === "SET" || command === "DEL") {
      if (error === undefined) {
        [current, failed] = [value, []];
        late = late.filter(({ until }) => until >= call.began);
      } else {
        failed.push(value);
      }
      for (const until of call.lateUntil ?? []) late.push({ value, until });
    } else if (command === "GET" && error === undefined && value !== current) {
      if (take(failed, (each) => each === value)) {
        if (!hasMonotonicReads) failed.push(current);
      } else if (!take(late, (each) => each.value === value)) {
        violations.push({ kind: "undone write", text: `${key} is ${value}, and not ${current}` });
      }
      current = value;
    }
  }
  return violations;
}

function lostJobs(calls: readonly Call[]): Violation[] {
  const pops = calls.filter(({ command }) => command === "RPOP" || command === "BRPOP");
  const received = new Set(pops.map(({ value }) => value));
  return calls
    .filter(({ command, error }) => command === "LPUSH" && error === undefined)
    .filter(({ value }) => !received.has(value))
    .slice(pops.flatMap(({ lateUntil }) => lateUntil ?? []).length)
    .map(({ key, value }) => ({ kind: "lost job", text: `nobody received ${value} of ${key}` }));
}

/** Removes the first item that matches. Returns false if there is none. */
function take<Item>(items: Item[], matches: (item: Item) => boolean): boolean {
  const at = items.findIndex(matches);
  return at >= 0 && items.splice(at, 1).length === 1;
}
