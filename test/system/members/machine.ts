// Starts servers with `--members` for system tests, and finds their member processes.
import { execFileSync } from "node:child_process";
import { Redis, type RedisOptions } from "ioredis";
import { expect, onTestFinished } from "vitest";
import {
  type NodeOptions,
  type RingletProcess,
  type RunningNode,
  startNode,
} from "../helpers/harness.ts";

export const KEYS = Array.from({ length: 200 }, (_, i) => `key:${i}`);

export const startMachine = (flags: readonly string[], options: NodeOptions = {}) =>
  startNode({ ...options, flags: ["--stats-listen", "127.0.0.1:0", ...flags] });

/** Opens a connection that is closed when the test finishes. */
export function connect(options: RedisOptions): Redis {
  const { host = "127.0.0.1", port = 0 } = options;
  const address = options.path === undefined ? { host, port } : {};
  const client = new Redis({ retryStrategy: null, ...options, ...address }).on("error", () => {});
  onTestFinished(() => client.disconnect());
  return client;
}

export const clientOf = ({ host, port }: Pick<RunningNode, "host" | "port">, password = "") =>
  connect({ host, port, password });

export const writeKeys = (client: Pick<Redis, "set">) =>
  Promise.all(KEYS.map((key) => client.set(key, key)));

export async function expectKeys(client: Pick<Redis, "get">): Promise<void> {
  expect(await Promise.all(KEYS.map((key) => client.get(key)))).toEqual(KEYS);
}

/** Returns the process IDs of a supervisor's members, by member number. */
export function membersOf({ process }: RingletProcess): number[] {
  const pids: number[] = [];
  const table = execFileSync("ps", ["-A", "-ww", "-o", "pid=,ppid=,args="], { encoding: "utf8" });
  for (const [, pid, parent, index] of table.matchAll(/^ *(\d+) +(\d+) .*-member (\d+)$/gm)) {
    if (Number(parent) === process.pid) pids[Number(index)] = Number(pid);
  }
  return pids;
}

/** Returns the members' own client ports, from the ready line. */
export function memberPortsOf({ stdout }: RingletProcess): number[] {
  const [, count, first] = /(\d+) members? on ports? (\d+)/.exec(stdout)!;
  return Array.from({ length: Number(count) }, (_, index) => Number(first) + index);
}

export const readinessOf = async ({ statsUrl }: Pick<RunningNode, "statsUrl">): Promise<string> =>
  (await fetch(`${statsUrl}/readyz`)).text();

export const untilReady = (machine: Pick<RunningNode, "statsUrl">) =>
  expect.poll(() => readinessOf(machine)).toBe("ready\n");

/** Returns the values of a metric, in the order of the members. */
export async function metricOf({ statsUrl }: Pick<RunningNode, "statsUrl">, name: string) {
  const text = await (await fetch(`${statsUrl}/metrics`)).text();
  const samples = text.matchAll(new RegExp(`^${name}\\{local_member=.*\\} (\\S+)$`, "gm"));
  return Array.from(samples, ([, value]) => Number(value));
}

export const logOf = ({ stderr }: Pick<RingletProcess, "stderr">): Record<string, unknown>[] =>
  stderr.split("\n").flatMap((line) => (line.endsWith("}") ? JSON.parse(line) : []));
