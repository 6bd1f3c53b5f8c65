// Runs stopping-app.mjs as the only owner of a cluster, beside a standby in the test's process.
import { mkdtempSync, rmSync } from "node:fs";
import { tmpdir } from "node:os";
import { join } from "node:path";
import { expect, onTestFinished } from "vitest";
import type {
  ClusterInstance,
  HandleSignalsOptions,
  JoinClusterOptions,
} from "../../../src/runtime/node/exports.ts";
import { freePorts } from "../helpers/cluster-harness.ts";
import { type RingletProcess, type RunOptions, startRinglet } from "../helpers/harness.ts";

const { joinCluster }: typeof import("../../../src/runtime/node/exports.ts") = await import(
  join(import.meta.dirname, "../../../dist/lib/node.js")
);

export const APP = join(import.meta.dirname, "stopping-app.mjs");

export interface AppSpec {
  readonly shutdown?: "finishes" | "throws" | "hangs" | "exits" | "unhandled" | "own handler";
  readonly limits?: HandleSignalsOptions;
  /** Runs the instance in a worker of node:cluster. */
  readonly isPrimary?: boolean;
}

/** Returns the options of an instance that creates a cluster, and of one that joins it. */
export async function pairOptions(): Promise<[JoinClusterOptions, JoinClusterOptions]> {
  const [first, second] = (await freePorts(2)).map((port) => `127.0.0.1:${port}`);
  const secret = "a secret of the test cluster";
  const common = { discover: first, secret, replicas: 1, data: false } as const;
  return [
    { ...common, dynListen: first, bootstrap: { claim: () => true } },
    { ...common, dynListen: second, bootstrap: false },
  ];
}

export function newFolder(): string {
  const folder = mkdtempSync(join(tmpdir(), "ringlet-"));
  onTestFinished(() => rmSync(folder, { recursive: true, force: true }));
  return folder;
}

export async function startReady(options: JoinClusterOptions): Promise<ClusterInstance> {
  const instance = await joinCluster(options);
  onTestFinished(() => instance.close({ timeoutMs: 0 }).catch(() => {}));
  await instance.ready();
  return instance;
}

/** Starts the application, and waits until it has printed `step`. */
export async function startApp(
  options: JoinClusterOptions,
  spec: AppSpec,
  { step = "ready", ...run }: RunOptions & { readonly step?: string } = {},
): Promise<RingletProcess> {
  const app = startRinglet([JSON.stringify({ options, ...spec })], { ...run, main: APP });
  onTestFinished(() => void app.process.kill("SIGKILL"));
  await expect.poll(() => app.stdout + app.stderr).toContain(`${step}\n`);
  return app;
}

export async function startPair(spec: AppSpec, run?: RunOptions) {
  const [first, second] = await pairOptions();
  const app = await startApp(first, spec, run);
  return { app, standby: await startReady(second) };
}

/** Sends SIGTERM and SIGINT in turn until the process exits. */
export async function keepSignalling(app: RingletProcess) {
  let count = 0;
  const timer = setInterval(() => app.process.kill(count++ % 2 ? "SIGINT" : "SIGTERM"), 100);
  return app.ended.finally(() => clearInterval(timer));
}

export async function expectTakenOver(standby: ClusterInstance): Promise<void> {
  await expect.poll(() => standby.status().role).toBe("owner");
  expect(await standby.get("key", { as: "text" })).toBe("value");
}
