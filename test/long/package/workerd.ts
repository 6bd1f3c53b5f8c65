// Runs a Worker in a workerd process that a test can kill, with persistent Durable Object storage.
import { createHash } from "node:crypto";
import {
  copyFileSync,
  existsSync,
  mkdirSync,
  mkdtempSync,
  readFileSync,
  renameSync,
  writeFileSync,
} from "node:fs";
import { basename, join } from "node:path";
import type { TestContext } from "vitest";
import { prepareWorker, type WorkerOptions } from "../../../bench/workerd.ts";
import { testDirectory } from "../../system/helpers/certificates.ts";
import { freePorts } from "../../system/helpers/cluster-harness.ts";
import { type RingletProcess, startRinglet } from "../../system/helpers/harness.ts";
import { until } from "../../system/helpers/until.ts";
import { requireRuntime } from "./runtimes.ts";

/**
 * The headers for requests to a Worker that does heavy work. workerd closes an idle connection after
 * five seconds. If it was busy meanwhile, it does so even though the next request has arrived.
 */
export const NO_KEEP_ALIVE = { connection: "close" } as const;

const WORKERD = "@cloudflare/workerd-linux-64/bin/workerd";
const CONFIG = "config.capnp";

/**
 * Bundles a Worker and returns a function that starts it. Its storage persists across starts, in
 * the subfolder "storage". `env` holds its variables and secrets.
 */
export async function workerStarter(
  context: TestContext,
  { script, flags = [], port, folder }: Omit<WorkerOptions, "variables">,
  env: Readonly<Record<string, string>> = {},
): Promise<() => RingletProcess> {
  const node = requireRuntime(context, WORKERD);
  const main = await sharedConfig({ script, flags, variables: Object.keys(env) });
  const storage = join(folder, "storage");
  mkdirSync(storage, { recursive: true });
  const args = [`--socket-addr=http=127.0.0.1:${port}`, `--directory-path=storage=${storage}`];
  return () => startRinglet(args, { node, nodeFlags: ["serve"], main, env });
}

/**
 * Runs a bundled Worker without compatibility flags, and resolves to the body of its response.
 * `modules` are the paths of the WebAssembly modules that it imports.
 */
export async function responseOfWorker(
  context: TestContext,
  script: string,
  modules: readonly string[],
): Promise<string> {
  const node = requireRuntime(context, WORKERD);
  const folder = testDirectory();
  for (const path of [script, ...modules]) copyFileSync(path, join(folder, basename(path)));
  const entry = (kind: string, path: string) =>
    `(name = "${basename(path)}", ${kind} = embed "${basename(path)}")`;
  const entries = [entry("esModule", script), ...modules.map((path) => entry("wasm", path))];
  const address = `127.0.0.1:${(await freePorts(1))[0]}`;
  const main = join(folder, CONFIG);
  writeFileSync(
    main,
    `using Workerd = import "/workerd/workerd.capnp";
    const config :Workerd.Config = (
      services = [
        (name = "main", worker = (modules = [${entries}], compatibilityDate = "2026-01-01")),
        (name = "internet", network = (allow = ["local"])),
      ],
      sockets = [(name = "http", address = "${address}", http = (), service = "main")],
    );`,
  );
  const worker = startRinglet([], { node, nodeFlags: ["serve"], main });
  try {
    let response: Response | undefined;
    const answers = async () => {
      response = await fetch(`http://${address}/`).catch(() => undefined);
      return response !== undefined;
    };
    await until(answers, () => worker.stderr);
    const text = await response!.text();
    if (!response!.ok) throw new Error(`${text}\n${worker.stderr}`);
    return text;
  } finally {
    worker.process.kill("SIGKILL");
    await worker.ended;
  }
}

/**
 * Bundles a Worker, unless a test of this run has done so, and resolves to its configuration file.
 * The command line of workerd replaces the port and the storage that the file names.
 */
async function sharedConfig(options: Omit<WorkerOptions, "port" | "folder">): Promise<string> {
  const hash = createHash("sha1").update(JSON.stringify(options));
  const name = hash.update(readFileSync(options.script)).digest("hex");
  const folder = join(process.env.RINGLET_TEST_RUN_FOLDER!, `worker-${name}`);
  if (!existsSync(folder)) {
    const draft = mkdtempSync(`${folder}-`);
    await prepareWorker({ ...options, port: 0, folder: draft });
    try {
      renameSync(draft, folder);
    } catch (error) {
      // A file that runs in parallel may have finished first.
      if (!existsSync(folder)) throw error;
    }
  }
  return join(folder, CONFIG);
}
