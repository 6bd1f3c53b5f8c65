// Runs test/smoke/worker-regions in workerd: regions with delay, cuts, kills and counters.
import { mkdtempSync } from "node:fs";
import { dirname, join } from "node:path";
import { fileURLToPath } from "node:url";
import type { TestContext } from "vitest";
import { freePorts } from "../../system/helpers/cluster-harness.ts";
import type { RingletProcess } from "../../system/helpers/harness.ts";
import { until } from "../../system/helpers/until.ts";
import { projectOf } from "../package/probed.ts";
import type { Release } from "../package/released.ts";
import { NO_KEEP_ALIVE, workerStarter } from "../package/workerd.ts";

export const PASSWORD = "sesame";
/** The default regions. The first is the primary. Clients can also be in "oc" and "wnam". */
export const REGIONS = ["enam", "weur", "apac"] as const;

/** The conditions that a test sets. They persist across restarts. */
export interface Conditions {
  /** The one-way delay between two places. Default: 50. */
  delayMs: number;
  /** The time by which every alarm is late. Default: 0. */
  alarmDelayMs: number;
  /** The places that reach no other place. Their own clients still reach them. */
  cut: readonly string[];
  /** True if calls and messages across a cut get no answer, instead of failing at once. */
  hangs: boolean;
  /** True if the clocks stand still between events, as on Cloudflare. A change needs a restart. */
  freezesClock: boolean;
  /** True if the regions have the option `search`. */
  hasSearch: boolean;
  /** True if the class of the regions is a nodeObject(). A change needs a restart. */
  isStandalone: boolean;
  /** Options of regionalObject(). An object sees a change after its next reset or restart. */
  options: object;
  /** Further options for the Worker and the object of single places, as in a gradual deployment. */
  optionsOf: Record<string, object>;
}

/** The activity since the last restart or zero(). */
export interface Counters {
  rows: number;
  /** The messages on links. */
  messages: number;
  /** The requests and RPC calls between different places. */
  calls: number;
  alarms: number;
  /** The greatest depth of nested calls since the last restart, as Cloudflare counts it. */
  depth: number;
  /** The number of open links. It is too high after reset(). */
  links: number;
  /** The number of requests and RPC calls that have reached each region. */
  reached: Record<string, number>;
  /** Lines of the form "weur warn text". */
  log: string[];
}

const SCRIPT = fileURLToPath(new URL("../../smoke/worker-regions/worker.mjs", import.meta.url));
const folder = process.env.RINGLET_TEST_RUN_FOLDER!;
const running = new Set<RingletProcess>();

async function stop(worker: RingletProcess): Promise<void> {
  worker.process.kill("SIGKILL");
  await worker.ended;
  running.delete(worker);
}

/** Kills all Workers. A test file that starts one passes this function to afterAll(). */
export async function stopRegions(): Promise<void> {
  await Promise.all([...running].map(stop));
}

export type Rig = Awaited<ReturnType<typeof startRegions>>;

/**
 * With `release`, the regions run that release until upgrade() is called. They store their data in
 * the subfolder "storage" of `workerFolder`.
 */
export async function startRegions(
  context: TestContext,
  initial: Partial<Conditions> = {},
  release?: Release,
  workerFolder = mkdtempSync(join(folder, "worker-")),
) {
  const [port] = (await freePorts(1)) as [number];
  const conditions = { ...initial };
  const env = { STATE: "" };
  const options = { script: SCRIPT, port, folder: workerFolder };
  const script = release
    ? join(projectOf(context, release, dirname(SCRIPT)), "worker.mjs")
    : SCRIPT;
  let launch = await workerStarter(context, { ...options, script }, env);

  /** Returns the store's URL for a client in a place. */
  const url = (place: string) => `http://127.0.0.1:${port}/${place}`;
  /** Posts JSON with the password. `path` starts with the client's place. */
  const post = (path: string, body: unknown, headers: Record<string, string> = {}) =>
    fetch(url(path), {
      method: "POST",
      body: JSON.stringify(body),
      headers: { ...NO_KEEP_ALIVE, authorization: `Bearer ${PASSWORD}`, ...headers },
    });
  const control = async <T>(name: string, body: unknown) =>
    (await (await post(`rig/${name}`, body)).json()) as T;
  const counters = () => control<Counters>("state", {});
  const start = async () => {
    env.STATE = JSON.stringify(conditions);
    const started = launch();
    running.add(started);
    await until(
      () => counters().then(Boolean, () => false),
      () => started.stderr,
    );
    return started;
  };
  let worker = await start();

  /** Resolves to the region that answers a read from a place. */
  const servedBy = async (place: string) => {
    const response = await post(place, ["EXISTS", "probe"]);
    await response.arrayBuffer();
    return response.ok ? response.headers.get("ringlet-region") : null;
  };
  return {
    url,
    post,
    control,
    counters,
    servedBy,
    stderr: () => worker.stderr,
    stop: () => stop(worker),
    /** Runs a command from a place, without a sync token. Rejects with its error. */
    async at(place: string, ...command: unknown[]): Promise<unknown> {
      const response = await post(place, command);
      const { result, error } = (await response.json()) as { result: unknown; error?: string };
      if (error !== undefined) throw new Error(error);
      return result;
    },
    /** Waits until each region has joined, and answers its own clients. */
    async formed(regions: readonly string[] = REGIONS) {
      for (const region of regions) {
        await until(
          async () => (await servedBy(region)) === region,
          () => `${region} has not joined. ${worker.stderr}`,
        );
      }
    },
    set: (change: Partial<Conditions>) => control("state", Object.assign(conditions, change)),
    zero: () =>
      control("state", { rows: 0, messages: 0, calls: 0, alarms: 0, reached: {}, log: [] }),
    alarmOf: (region: string) => control<number | null>("alarm", region),
    /** Kills the object of one region. */
    reset: (region: string) => control("reset", region),
    /** Kills workerd, and starts this build on the same storage. */
    async upgrade(change: Partial<Conditions> = {}) {
      await stop(worker);
      Object.assign(conditions, change);
      launch = await workerStarter(context, options, env);
      worker = await start();
    },
    /** Kills workerd, and starts it again on the same storage. */
    async restart(change: Partial<Conditions> = {}) {
      await stop(worker);
      Object.assign(conditions, change);
      worker = await start();
    },
  };
}
