// Starts the child processes of a benchmark, and stops them regardless of how the benchmark exits.

import { type ChildProcess, fork, type SpawnOptions, spawn } from "node:child_process";
import { accessSync, constants } from "node:fs";
import { delimiter, join } from "node:path";

const EXIT_CODES = { SIGHUP: 129, SIGINT: 130, SIGTERM: 143 } as const;

/** How long a process may take to exit after SIGTERM, in ms. */
const END_MS = 3000;

/** Thrown when a program that the benchmark needs is not installed. */
export class MissingProgramError extends Error {}

export class Processes {
  readonly #running = new Set<ChildProcess>();

  constructor() {
    // "exit" is also emitted after an uncaught error.
    process.on("exit", () => {
      for (const child of this.#running) child.kill("SIGKILL");
    });
    for (const [signal, code] of Object.entries(EXIT_CODES)) {
      process.on(signal, () => process.exit(code));
    }
  }

  spawn(program: string, args: readonly string[], options: SpawnOptions): ChildProcess {
    return this.#watch(spawn(program, args, options));
  }

  /** Starts a benchmark module in a child process with an IPC channel. */
  fork(module: string, args: readonly string[]): ChildProcess {
    return this.#watch(fork(module, args));
  }

  /** Stops a process with SIGTERM, or with SIGKILL after a timeout. Resolves when it has exited. */
  async end(child: ChildProcess): Promise<void> {
    if (!this.#running.has(child)) return;
    const force = setTimeout(() => child.kill("SIGKILL"), END_MS);
    const gone = new Promise((resolve) => child.once("exit", resolve));
    child.kill("SIGTERM");
    await gone;
    clearTimeout(force);
  }

  #watch(child: ChildProcess): ChildProcess {
    this.#running.add(child);
    child.once("exit", () => this.#running.delete(child));
    // "exit" is not emitted if the process could not be spawned.
    child.once("error", () => this.#running.delete(child));
    return child;
  }
}

/** Throws MissingProgramError unless all the programs are on the PATH. */
export function needPrograms(...names: string[]): void {
  const missing = names.filter((name) => !isInstalled(name));
  if (missing.length === 0) return;
  throw new MissingProgramError(
    `${missing.join(" and ")} not found: install Redis 7 (Debian and Ubuntu: apt-get install redis-server; macOS: brew install redis)`,
  );
}

/** Returns true if the program is on the PATH. */
export function isInstalled(name: string): boolean {
  return (process.env.PATH ?? "").split(delimiter).some((folder) => {
    try {
      accessSync(join(folder, name), constants.X_OK);
      return true;
    } catch {
      return false;
    }
  });
}
