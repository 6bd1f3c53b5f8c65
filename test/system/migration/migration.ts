/** Runs `ringlet migrate` in this process, and a write load for its source. */

import { setTimeout as sleep } from "node:timers/promises";
import { expect, onTestFinished, type TestContext } from "vitest";
import { readInvocation } from "../../../src/cli/arguments/options.ts";
import { migrate } from "../../../src/cli/snapshot/migrate.ts";
import { breadth } from "../../breadth.ts";
import { temporaryFolder } from "../helpers/restartable-server.ts";
import { until } from "../helpers/until.ts";
import { contentsOf } from "./contents.ts";
import { connect, type Endpoint, HOST, runLines, type ServerName, startServer } from "./servers.ts";
import { SHORT_MS, Workload } from "./workload.ts";

export interface Run {
  /** Resolves to the last line, or to "failed: " and the error message. */
  readonly result: Promise<string>;
  /** Waits until the progress output has `text` at least `times` times. */
  shows(text: string, times?: number): Promise<void>;
  output(): string;
  /** Calls `listener` synchronously whenever the migration prints `text`. */
  onOutput(text: string, listener: () => void): void;
  interrupt(): void;
}

export function runMigrate(args: readonly string[], env: Record<string, string> = {}): Run {
  const invocation = readInvocation(["migrate", ...args], env);
  if (invocation.command !== "migrate") throw new Error("not a migrate command");
  let output = "";
  let last: string | undefined;
  let interrupt!: () => void;
  const stopped = new Promise<void>((resolve) => (interrupt = resolve));
  const listeners = new Map<string, () => void>();
  const write = (printed: string) => {
    output += printed;
    for (const [text, listener] of listeners) if (printed.includes(text)) listener();
  };
  const result = migrate(invocation.options, { write }, stopped)
    .catch((error: Error) => `failed: ${error.message}`)
    .then((line) => (last = line));
  onTestFinished(async () => {
    interrupt();
    await result;
  });
  const shows = async (text: string, times = 1) => {
    const isShown = () => output.split(text).length > times;
    await until(() => isShown() || last !== undefined);
    expect(isShown(), `${output}${last}`).toBe(true);
  };
  const onOutput = (text: string, listener: () => void) => void listeners.set(text, listener);
  return { result, shows, output: () => output, onOutput, interrupt };
}

type Port = Pick<Endpoint, "port">;

export const startMigration = (source: Port, target: Port, ...flags: string[]): Run =>
  runMigrate(["--from", `redis://${HOST}:${source.port}`, "--node", `${target.port}`, ...flags]);

export const askMigration = (action: string, target: Port, ...flags: string[]): Promise<string> =>
  runMigrate([action, "--node", `${target.port}`, ...flags]).result;

/** Writes to a Ringlet target past its refusal, as a fault of the migration would. */
export const tamper = (target: Endpoint, ...lines: string[]): Promise<void> =>
  runLines(target, "RINGLET MIGRATION JOIN", ...lines);

export const FOLLOWING = "following the source";

export const startSource = (context: TestContext, name: ServerName, ...flags: string[]) =>
  startServer(context, name, temporaryFolder(), "--repl-diskless-sync-delay", "0", ...flags);

/** Commands of Redis 8 and Valkey 9 that stop a migration, because nodes do not have them. */
const UNSUPPORTED = /BYPOLYGON/;

/**
 * Redis 8.8 does not replicate this command if it only removes the references to a deleted entry.
 * Its own replicas then differ from it too.
 */
const NOT_REPLICATED = /^XDELEX.*DELREF/;

/**
 * Commands that make hash fields expire during a test. A target can differ from Valkey if such a
 * field is written again, as docs/reference/snapshots.md describes.
 */
const SHORT_LIVED_FIELDS = /^H.*\$t/;

/** At full speed, a server writes much more than a test waits for, and the target must apply it. */
const LOAD_PAUSE_MS = breadth(15, 0);

/** Writes to a server until the returned function is called. */
export function startLoad(source: Port, seed: number, skipped?: RegExp): () => Promise<void> {
  const { client } = connect(source.port);
  const filters = [UNSUPPORTED, NOT_REPLICATED, skipped];
  const workload = new Workload(seed, (line) => !filters.some((one) => one?.test(line)));
  let isRunning = true;
  const done = (async () => {
    if ((await client.info("server")).includes("valkey_version")) filters.push(SHORT_LIVED_FIELDS);
    while (isRunning) {
      await workload.run(client, 50);
      if (LOAD_PAUSE_MS > 0) await sleep(LOAD_PAUSE_MS);
    }
  })();
  onTestFinished(() => void (isRunning = false));
  return async () => {
    isRunning = false;
    await done;
    const end = Date.now();
    await until(() => Date.now() > end + SHORT_MS);
  };
}

/** Waits until a server has replicated `bytes` more bytes. */
export async function moreWrites(
  { client }: Endpoint,
  bytes = breadth(20_000, 50_000),
): Promise<void> {
  const offset = async () => Number(/master_repl_offset:(\d+)/.exec(await client.info())![1]);
  const start = await offset();
  await until(async () => (await offset()) > start + bytes);
}

/** Compares every key. */
export async function expectSameData(source: Endpoint, target: Endpoint): Promise<void> {
  // No server replicates a consumer that has received nothing, and Redis 7.0 does not replicate
  // how many entries a group has read.
  const readCounters = !(await source.client.info("server")).includes("redis_version:7.0");
  const options = { idleConsumers: false, readCounters };
  const expected = await contentsOf(source, options);
  expect(Object.keys(expected).length).toBeGreaterThan(0);
  const found = await contentsOf(target, options);
  // A comparison of everything would be too long to show the difference.
  for (const key of Object.keys({ ...expected, ...found })) {
    expect(found[key], key).toEqual(expected[key]);
  }
}
