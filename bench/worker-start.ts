// Measures the time from starting workerd until a node in a Durable Object answers its first
// command.

import { existsSync, mkdtempSync, rmSync } from "node:fs";
import { request } from "node:http";
import { tmpdir } from "node:os";
import { join } from "node:path";
import { fileURLToPath } from "node:url";
import type { BenchOptions } from "./options.ts";
import { MissingProgramError, type Processes } from "./processes.ts";
import { median } from "./quantile.ts";
import { type BenchSection, type Goal, goalCell } from "./section.ts";
import { prepareWorker } from "./workerd.ts";

const ROOT = fileURLToPath(new URL("../../", import.meta.url));
const WORKERD = join(
  ROOT,
  "test/packages/runtimes/node_modules/@cloudflare/workerd-linux-64/bin/workerd",
);
const PORT = 18_790;
const STARTS = 21;
const QUICK_STARTS = 7;
const GOAL_MS = 50;

/** Describes each Durable Object, by the name of its module in bench/workers/. */
const WORKERS = {
  empty: "does nothing",
  node: "a standalone node",
  member: "a member of a ring",
} as const;

type Name = keyof typeof WORKERS;
const NAMES = Object.keys(WORKERS) as Name[];

export async function workerStartBench(
  processes: Processes,
  options: BenchOptions,
  say: (line: string) => void,
): Promise<BenchSection> {
  if (!existsSync(WORKERD)) {
    throw new MissingProgramError("workerd is missing: npm ci --prefix test/packages/runtimes");
  }
  const starts = options.quick ? QUICK_STARTS : STARTS;
  say(`worker-start: ${starts} starts of each`);
  const folder = mkdtempSync(join(tmpdir(), "ringlet-bench-"));
  const times: Record<Name, number[]> = { empty: [], node: [], member: [] };
  try {
    const configs = new Map<string, string>();
    for (const name of NAMES) {
      const script = join(ROOT, `bench/workers/${name}.mjs`);
      configs.set(name, await prepareWorker({ script, folder: join(folder, name), port: PORT }));
    }
    for (let i = 0; i < starts; i++) {
      for (const name of NAMES) {
        times[name].push(await timeStart(processes, configs.get(name)!));
      }
    }
  } finally {
    rmSync(folder, { recursive: true, force: true });
  }
  const more = (name: Name) => median(times[name]) - median(times.empty);
  const goal: Goal = {
    what: "startup time of a node in a Durable Object, over an object that does nothing",
    value: `${more("node").toFixed(0)} ms`,
    limit: `≤ ${GOAL_MS} ms`,
    met: more("node") <= GOAL_MS,
  };
  return {
    goals: [goal],
    tables: [
      {
        title: "From the start of workerd to the first answer",
        columns: ["object", "median ms", "range", "more", "goal"],
        rows: NAMES.map((name) => [
          WORKERS[name],
          median(times[name]).toFixed(0),
          `${Math.min(...times[name]).toFixed(0)} – ${Math.max(...times[name]).toFixed(0)}`,
          name === "empty" ? "-" : `${more(name).toFixed(0)} ms`,
          name === "node" ? goalCell(goal) : "-",
        ]),
      },
    ],
    notes: [
      "The objects start alternately, each with its previously stored data. The first request, a SET, is retried every millisecond until workerd listens.",
    ],
  };
}

async function timeStart(processes: Processes, config: string): Promise<number> {
  const began = performance.now();
  const workerd = processes.spawn(WORKERD, ["serve", config], { stdio: "ignore" });
  let answer: string | undefined;
  while (answer === undefined) {
    if (workerd.exitCode !== null) throw new Error(`workerd exited with ${workerd.exitCode}`);
    answer = await firstAnswer();
  }
  const ms = performance.now() - began;
  await processes.end(workerd);
  if (answer !== '{"result":"OK"}') throw new Error(`the Worker answered ${answer}`);
  return ms;
}

/**
 * Sends a request and resolves to the response body. If workerd is not listening yet, resolves to
 * undefined after a millisecond.
 */
function firstAnswer(): Promise<string | undefined> {
  return new Promise((resolve) => {
    const asked = request({ port: PORT, host: "127.0.0.1", method: "POST", agent: false });
    asked.on("response", (response) => {
      let body = "";
      response.on("data", (chunk) => {
        body += chunk;
      });
      response.on("end", () => resolve(body));
    });
    asked.on("error", () => setTimeout(resolve, 1));
    asked.end('["SET","greeting","hello"]');
  });
}
