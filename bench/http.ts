// Compares the processor time of a GET over the HTTP API with that of node:http and a Map.

import { Agent, get } from "node:http";
import { text } from "node:stream/consumers";
import { fileURLToPath } from "node:url";
import type { BenchOptions } from "./options.ts";
import { threadsCpuMicroseconds } from "./process-figures.ts";
import type { Processes } from "./processes.ts";
import { type BenchSection, type Goal, goalCell } from "./section.ts";
import { freePort, startRinglet, untilOpen } from "./servers.ts";

const GOAL = 3;
const PASSWORD = "a-password-for-the-benchmark";
const VALUE = "xyz";
/** The requests in a phase. The servers take turns after each step. */
const PHASES = { "the first 6,000 requests": 6000, "the next 24,000": 24_000 } as const;
const STEP = 500;

export async function httpBench(
  processes: Processes,
  options: BenchOptions,
  say: (line: string) => void,
): Promise<BenchSection> {
  const [webPort, basePort] = [await freePort(), await freePort()];
  const flags = ["--web-listen", `127.0.0.1:${webPort}`];
  const node = await startRinglet(processes, "Ringlet", flags);
  const module = fileURLToPath(new URL(import.meta.url.replace(/http(\.\w+)$/, "http-baseline$1")));
  const baseline = processes.fork(module, [String(basePort)]);
  const agent = new Agent({ keepAlive: true });
  const servers = [
    { port: webPort, pid: node.pid },
    { port: basePort, pid: baseline.pid! },
  ];
  const rows: string[][] = [];
  const goals: Goal[] = [];
  try {
    await untilOpen(processes, baseline, "node:http", basePort);
    // The start of a server waits for a PONG without a login.
    await (
      await fetch(`http://127.0.0.1:${webPort}/config/set/requirepass/${PASSWORD}`, {
        method: "POST",
      })
    ).text();
    await Promise.all(servers.map(({ port }) => ask(agent, port, `/set/key/${VALUE}`, "OK")));
    for (const [phase, count] of Object.entries(PHASES).slice(0, options.quick ? 1 : undefined)) {
      say(`http: ${phase}`);
      const before = servers.map(({ pid }) => threadsCpuMicroseconds(pid));
      for (let sent = 0; sent < count; sent += STEP) {
        for (const { port } of servers)
          for (let i = 0; i < STEP; i++) await ask(agent, port, "/get/key", VALUE);
      }
      const times = servers.map(({ pid }, i) => (threadsCpuMicroseconds(pid) - before[i]!) / count);
      const ratio = times[0]! / times[1]!;
      const goal: Goal = {
        what: `processor time of an HTTP GET over that of node:http, ${phase}`,
        value: ratio.toFixed(1),
        limit: `≤ ${GOAL}`,
        met: ratio <= GOAL,
      };
      goals.push(goal);
      rows.push([phase, ...times.map((time) => time.toFixed(0)), goal.value, goalCell(goal)]);
    }
  } finally {
    agent.destroy();
    await Promise.all([node.stop(), processes.end(baseline)]);
  }
  const columns = ["", "Ringlet µs", "node:http µs", "ratio", "goal"];
  return {
    tables: [{ title: "A GET over HTTP", columns, rows }],
    goals,
    notes: [
      "Processor time of the server for one request, from one client on a keep-alive connection. Ringlet requires a password, which node:http ignores.",
    ],
  };
}

async function ask(agent: Agent, port: number, path: string, result: string): Promise<void> {
  const headers = { authorization: `Bearer ${PASSWORD}` };
  const body = await new Promise((resolve, reject) => {
    const request = get({ agent, host: "127.0.0.1", port, path, headers });
    request.on("response", (response) => resolve(text(response))).on("error", reject);
  });
  if (body !== JSON.stringify({ result })) throw new Error(`${path} returned ${body}`);
}
