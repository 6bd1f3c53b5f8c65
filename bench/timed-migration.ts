// Runs `ringlet migrate` and its cut-over, and measures their phases.

import { once } from "node:events";
import { setTimeout as sleep } from "node:timers/promises";
import { fileURLToPath } from "node:url";
import type { Processes } from "./processes.ts";
import type { Server } from "./servers.ts";

const MAIN = fileURLToPath(new URL("../../dist/cli/main.js", import.meta.url));
const PAUSED = "writes on the source are paused";

/** Resolves to the seconds of the first copy, of the comparison, and of the pause. */
export async function migrate(
  processes: Processes,
  source: Server,
  target: Server,
  ...flags: string[]
) {
  const start = (...args: string[]) =>
    processes.spawn(process.execPath, [MAIN, "migrate", ...args, "--node", `${target.port}`], {
      stdio: ["ignore", "ignore", "pipe"],
    });
  const startedAt = performance.now();
  const migration = start("--from", `127.0.0.1:${source.port}`, ...flags);
  let output = "";
  migration.stderr!.on("data", (text) => (output += text));
  const timeOf = async (text: string) => {
    while (!output.includes(text)) {
      if (migration.exitCode !== null || output.includes("cancelled")) throw new Error(output);
      await sleep(5);
    }
    return performance.now();
  };
  const copiedAt = await timeOf("following the source");
  const exited = once(start("cutover"), "exit");
  const pausedAt = await timeOf(PAUSED);
  if ((await exited)[0] !== 0) throw new Error(output);
  const end = performance.now();
  return [
    (copiedAt - startedAt) / 1000,
    (pausedAt - copiedAt) / 1000,
    (end - pausedAt) / 1000,
  ] as const;
}
