// Reads the resource usage of a process from /proc. On systems without /proc, most values are NaN
// and the tables show a dash.

import { existsSync, readdirSync, readFileSync } from "node:fs";

/** Linux reports CPU time in ticks of 10 ms on every architecture. */
const TICK_US = 10_000;

/** Returns the user plus system CPU time of a process, in microseconds. */
export const cpuMicroseconds = (pid: number): number => timeAt(pid, 11);

/** Returns the CPU time of a process's children, running or exited, in microseconds. */
export function childrenCpuMicroseconds(pid: number): number {
  const running = childrenOf(pid).reduce((sum, child) => sum + (cpuMicroseconds(child) || 0), 0);
  return running + timeAt(pid, 13);
}

/** Returns the sum of a user time and of the system time after it, in microseconds. */
function timeAt(pid: number, field: number): number {
  const stat = read(`/proc/${pid}/stat`);
  // The second field is the process name in parentheses, which may contain any character.
  const fields = stat.slice(stat.lastIndexOf(")") + 2).split(" ");
  return (Number(fields[field]) + Number(fields[field + 1])) * TICK_US;
}

/**
 * Returns the CPU time of the running threads of a process, in microseconds. It is not rounded to
 * ticks, so it suits short runs, but it leaves out threads that have exited.
 */
export function threadsCpuMicroseconds(pid: number): number {
  const folder = `/proc/${pid}/task`;
  if (!existsSync(`${folder}/${pid}/schedstat`)) return cpuMicroseconds(pid);
  return readdirSync(folder).reduce(
    (sum, thread) => sum + Number(read(`${folder}/${thread}/schedstat`).split(" ")[0]) / 1000,
    0,
  );
}

/** Returns the IDs of a process's children. */
export const childrenOf = (pid: number): number[] =>
  (read(`/proc/${pid}/task/${pid}/children`).match(/\d+/g) ?? []).map(Number);

/**
 * Returns the total time for which a process's main thread was runnable but had no core, in
 * milliseconds, or 0 if unknown.
 */
export function waitedForCoreMs(pid: number): number {
  return Number(read(`/proc/${pid}/schedstat`).split(" ")[1] ?? 0) / 1e6;
}

/** Returns the resident memory of a process, in bytes. */
export function residentBytes(pid: number): number {
  return Number(/^VmRSS:\s+(\d+) kB/m.exec(read(`/proc/${pid}/status`))?.[1]) * 1024;
}

function read(path: string): string {
  try {
    return readFileSync(path, "latin1");
  } catch {
    return "";
  }
}
