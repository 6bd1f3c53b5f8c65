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
}

export interface Violation {
  readonly kind: "undone write" | "lost job";
  readonly text: string;
}

/**
 * Returns the violations of two rules: a key keeps its last acknowledged value, and every
 * acknowledged job is received. A call that was running when a fault began may take effect once
 * more, at any later time. The calls on each key must be sequential, and every list must have been
 * emptied at the end.
 */
export function findViolations(calls: readonly Call[], faults: readonly number[]): Violation[] {
  const wasRunning = ({ began, ended }: Call) => faults.some((at) => began <= at && at <= ended);
  return [...new Set(calls.map(({ key }) => key))].flatMap((key) => {
    const own = calls.filter((call) => call.key === key);
    return [...undoneWrites(own, wasRunning), ...lostJobs(own, wasRunning)];
  });
}

function undoneWrites(calls: readonly Call[], wasRunning: (call: Call) => boolean): Violation[] {
  const violations: Violation[] = [];
  let current: string | null = null;
  /** The values of the writes that have failed since the last acknowledged write. */
  let failed: (string | null)[] = [];
  /** The values of the writes that may still take effect late. */
  const late: (string | null)[] = [];
  for (const call of calls) {
    const { command, key, value, error } = call;
    if (command === "SET" || command === "DEL") {
      if (wasRunning(call)) late.push(value);
      if (error === undefined) [current, failed] = [value, []];
      else failed.push(value);
    } else if (command === "GET" && error === undefined && value !== current) {
      if (!take(failed, value) && !take(late, value)) {
        violations.push({ kind: "undone write", text: `${key} is ${value}, and not ${current}` });
      }
      current = value;
    }
  }
  return violations;
}

function lostJobs(calls: readonly Call[], wasRunning: (call: Call) => boolean): Violation[] {
  const pops = calls.filter(({ command }) => command === "RPOP" || command === "BRPOP");
  const received = new Set(pops.map(({ value }) => value));
  return calls
    .filter(({ command, error }) => command === "LPUSH" && error === undefined)
    .filter(({ value }) => !received.has(value))
    .slice(pops.filter(wasRunning).length)
    .map(({ key, value }) => ({ kind: "lost job", text: `nobody received ${value} of ${key}` }));
}

/** Removes one occurrence of a value. Returns false if there is none. */
function take<Value>(values: Value[], value: Value): boolean {
  const at = values.indexOf(value);
  return at >= 0 && values.splice(at, 1).length === 1;
}
