/** Runs a program that accepts `--seed N --runs N` over many seeds, using every core. */
import { spawn } from "node:child_process";
import { once } from "node:events";
import { availableParallelism } from "node:os";
import { fileURLToPath } from "node:url";

const root = fileURLToPath(new URL("../..", import.meta.url));

/**
 * Splits `runs` seeds, starting at `seed`, among several processes, and returns their exit codes.
 * Their output goes to this process's output.
 */
export function runSeeds(
  program: string,
  { seed, runs }: { readonly seed: number; readonly runs: number },
  options: readonly string[],
): Promise<(number | null)[]> {
  const share = Math.ceil(runs / availableParallelism());
  const codes: Promise<number | null>[] = [];
  for (let taken = 0; taken < runs; taken += share) {
    const which = ["--seed", `${seed + taken}`, "--runs", `${Math.min(share, runs - taken)}`];
    const child = spawn(process.execPath, [program, ...which, ...options], {
      cwd: root,
      stdio: ["ignore", "inherit", "inherit"],
    });
    codes.push(once(child, "exit").then(([code]) => code));
  }
  return Promise.all(codes);
}
