// Runs a Worker in a workerd process that a test can kill, with persistent Durable Object storage.
import type { TestContext } from "vitest";
import { prepareWorker, type WorkerOptions } from "../../../bench/workerd.ts";
import { type RingletProcess, startRinglet } from "../../system/harness.ts";
import { requireRuntime } from "./runtimes.ts";

/**
 * The headers for requests to a Worker that does heavy work. workerd closes an idle connection after
 * five seconds. If it was busy meanwhile, it does so even though the next request has arrived.
 */
export const NO_KEEP_ALIVE = { connection: "close" } as const;

/**
 * Bundles a Worker and returns a function that starts it. Its storage persists across starts. `env`
 * holds its variables and secrets.
 */
export async function workerStarter(
  context: TestContext,
  options: Omit<WorkerOptions, "variables">,
  env: Readonly<Record<string, string>> = {},
): Promise<() => RingletProcess> {
  const node = requireRuntime(context, "@cloudflare/workerd-linux-64/bin/workerd");
  const main = await prepareWorker({ ...options, variables: Object.keys(env) });
  return () => startRinglet([], { node, nodeFlags: ["serve"], main, env });
}
