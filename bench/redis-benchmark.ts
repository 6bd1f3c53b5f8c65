// Runs redis-benchmark and parses its results.

import { once } from "node:events";
import type { Processes } from "./processes.ts";

/** The number of 16-byte keys from which redis-benchmark picks at random. */
export const KEYS = 100_000;
const CLIENTS = 50;
/** A run that takes longer is considered hung and is killed. */
const LONGEST_RUN_MS = 120_000;

export type Command = "SET" | "GET";

export interface Load {
  /**
   * A built-in redis-benchmark test, or commands in its notation (`__rand_int__` is a random
   * number). Each command is sent equally often.
   */
  readonly command: Command | readonly string[];
  readonly valueBytes: number;
  readonly pipeline: number;
  readonly keys: number;
  /** The number of connections. Each waits for its replies before sending more. Defaults to 50. */
  readonly clients?: number;
}

export interface Measured {
  readonly perSecond: number;
  readonly p50Ms: number;
  readonly p99Ms: number;
}

/**
 * Sends `count` commands to the server on `port`. Throws with redis-benchmark's output if it fails.
 */
export async function redisBenchmark(
  processes: Processes,
  port: number,
  load: Load,
  count: number,
): Promise<Measured> {
  const commands = typeof load.command === "string" ? [load.command] : load.command;
  const runs: Measured[] = [];
  for (const command of commands) {
    runs.push(await oneRun(processes, port, load, command, Math.ceil(count / commands.length)));
  }
  const mean = (counter: (run: Measured) => number) =>
    runs.reduce((sum, run) => sum + counter(run), 0) / runs.length;
  return {
    perSecond: 1 / mean(({ perSecond }) => 1 / perSecond),
    p50Ms: mean(({ p50Ms }) => p50Ms),
    p99Ms: Math.max(...runs.map(({ p99Ms }) => p99Ms)),
  };
}

async function oneRun(
  processes: Processes,
  port: number,
  load: Load,
  command: string,
  count: number,
): Promise<Measured> {
  const { valueBytes, pipeline, keys, clients = CLIENTS } = load;
  const own = typeof load.command === "string";
  const child = processes.spawn(
    "redis-benchmark",
    [
      ...["-h", "127.0.0.1", "-p", port, "-c", clients],
      ...["-d", valueBytes, "-P", pipeline, "-r", keys, "-n", count, "--csv"],
      ...(own ? ["-t", command.toLowerCase()] : command.split(" ")),
    ].map(String),
    { stdio: ["ignore", "pipe", "pipe"], timeout: LONGEST_RUN_MS },
  );
  let printed = "";
  let complaints = "";
  child.stdout!.on("data", (text) => (printed += text));
  child.stderr!.on("data", (text) => (complaints += text));
  const [code, signal] = await once(child, "close");
  const rows = printed
    .trim()
    .split("\n")
    .map((line) => line.split(",").map((cell) => cell.replaceAll('"', "")));
  const row = own ? rows.find(([name]) => name === command) : rows.at(-1);
  const column = (name: string) => Number(row?.[rows[0]!.indexOf(name)]);
  const measured = {
    perSecond: column("rps"),
    p50Ms: column("p50_latency_ms"),
    p99Ms: column("p99_latency_ms"),
  };
  if (code === 0 && Object.values(measured).every(Number.isFinite)) return measured;
  throw new Error(
    `redis-benchmark failed (${signal ?? `code ${code}`}, ${JSON.stringify(load)}): ${complaints}${printed}`,
  );
}
