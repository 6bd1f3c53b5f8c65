// Runs test/smoke/worker-backup in workerd, and provides the data that its tests back up.
import { cpSync, mkdirSync, mkdtempSync, rmSync, symlinkSync } from "node:fs";
import { join } from "node:path";
import { fileURLToPath } from "node:url";
import { SignJWT } from "jose";
import type { TestContext } from "vitest";
import { readInvocation } from "../../../src/cli/arguments/options.ts";
import { askReport } from "../../../src/cli/connect/ask.ts";
import { PLAIN } from "../../../src/cli/output/colours.ts";
import { reportText } from "../../../src/cli/status/status.ts";
import { freePorts } from "../../system/helpers/cluster-harness.ts";
import type { RingletProcess } from "../../system/helpers/harness.ts";
import { until } from "../../system/helpers/until.ts";
import { contentsOf } from "../../system/migration/contents.ts";
import {
  type Endpoint,
  exportFrom,
  importInto,
  runLines,
  runSnapshotWith,
  startStandalone,
} from "../../system/migration/servers.ts";
import { NO_KEEP_ALIVE, workerStarter } from "../package/workerd.ts";

export const PASSWORD = "open/sesame+1=";
export const LOGIN = { RINGLET_PASSWORD: PASSWORD };
const TICKET_KEY = "0123456789abcdef".repeat(4);

const root = fileURLToPath(new URL("../../../", import.meta.url));
const folder = process.env.RINGLET_TEST_RUN_FOLDER!;
const running = new Set<RingletProcess>();
let files = 0;

async function stop(worker: RingletProcess): Promise<void> {
  worker.process.kill("SIGKILL");
  await worker.ended;
  running.delete(worker);
}

/** Kills all Workers. A test file that starts one passes this function to afterAll(). */
export async function stopWorkers(): Promise<void> {
  await Promise.all([...running].map(stop));
}

/** Returns the path of an RDB file that does not exist yet, in a folder of its own. */
export const newFile = (): string => join(mkdtempSync(join(folder, "file-")), `${++files}.rdb`);

/** `isolate` is the option isolateMemoryBytes. All objects of workerd share one isolate. */
export async function startWorker(context: TestContext, isolate = "2gb") {
  const project = mkdtempSync(join(folder, "project-"));
  cpSync(join(root, "test/smoke/worker-backup"), project, { recursive: true });
  mkdirSync(join(project, "node_modules"));
  symlinkSync(root, join(project, "node_modules/ringlet"));
  const [port] = (await freePorts(1)) as [number];
  const out = join(project, "out");
  const launch = await workerStarter(
    context,
    { script: join(project, "worker.mjs"), port, folder: out },
    { PASSWORD, TICKET_KEY, ISOLATE: isolate, PORT: String(port) },
  );
  const origin = `http://127.0.0.1:${port}`;
  const start = async () => {
    const started = launch();
    running.add(started);
    await until(
      () => fetch(`${origin}/ping`).then(Boolean, () => false),
      () => started.stderr,
    );
    return started;
  };
  let worker = await start();
  return {
    origin,
    port,
    /** Kills the Worker and starts it again. `destroys` deletes the storage of all objects. */
    async restart({ destroys = false } = {}) {
      await stop(worker);
      if (destroys) {
        rmSync(join(out, "storage"), { recursive: true });
        mkdirSync(join(out, "storage"));
      }
      worker = await start();
    },
  };
}

/** Runs a command through the HTTP API, as an application does. Rejects with its error. */
export async function run(url: string, command: unknown[], headers = {}): Promise<unknown> {
  const response = await fetch(url, {
    method: "POST",
    body: JSON.stringify(command),
    headers: { ...NO_KEEP_ALIVE, authorization: `Bearer ${PASSWORD}`, ...headers },
  });
  const { result, error } = (await response.json()) as { result: unknown; error?: string };
  if (error !== undefined) throw new Error(error);
  return result;
}

export const snapshot = (...args: string[]): Promise<string> => runSnapshotWith(LOGIN, ...args);

/** Runs `ringlet status` in this process. */
export async function status(args: string[], env: Record<string, string> = LOGIN) {
  const invocation = readInvocation(["status", ...args], env);
  if (invocation.command !== "status") throw new Error("not a status command");
  return reportText(await askReport({ ...invocation.options, withGrowth: true }), PLAIN, false);
}

export const ticketFor = (ringlet: object): Promise<string> =>
  new SignJWT({ ringlet })
    .setProtectedHeader({ alg: "HS256" })
    .setExpirationTime("1h")
    .sign(new TextEncoder().encode(TICKET_KEY));

const LIBRARY = "#!lua name=shop\nredis.register_function('answer', function() return 42 end)";

/** Adds the keys and functions that Redis 7.0 can load too. */
export async function addCommonData(node: Endpoint): Promise<void> {
  const { client } = node;
  await runLines(
    node,
    "SET text hello EX 86400",
    "RPUSH list a b c",
    "SADD set a b",
    "ZADD scores 1.5 a -inf b",
    "HSET {shop}:item:1 title teapot",
    "PFADD visitors a b",
    "XADD events 1-1 a 1",
    "XADD events 2-1 a 2",
    "XGROUP CREATE events workers 0",
    "XREADGROUP GROUP workers ann COUNT 1 STREAMS events >",
    "SELECT 7",
    "SET text seven",
    "SELECT 0",
  );
  await client.set(Buffer.from([0, 255, 34, 200]), Buffer.from([255, 0]));
  await client.mset(Array.from({ length: 200 }, (_, i) => [`key${i}:x`, i]).flat());
  await client.rpush("long", ...Array.from({ length: 3000 }, (_, i) => i));
  await client.set("large", Buffer.alloc(300_000, "large"));
  await client.function("LOAD", LIBRARY);
}

export async function addAllData(node: Endpoint): Promise<void> {
  await addCommonData(node);
  await runLines(
    node,
    'JSON.SET document $ {"a":[1,2.5,"x"]}',
    "HSET fields a 1 b 2",
    "HEXPIRE fields 86400 FIELDS 1 a",
    "FT.CREATE {shop}:items PREFIX 1 {shop}:item: SCHEMA title TEXT",
  );
}

/** Fills a server, and resolves to its export and its contents. */
export async function exported(fill: (node: Endpoint) => Promise<unknown>) {
  const node = await startStandalone();
  await fill(node);
  const file = newFile();
  await exportFrom(node, file);
  return { file, contents: await contentsOf(node) };
}

export async function contentsOfFile(file: string) {
  const node = await startStandalone();
  await importInto(node, file);
  return contentsOf(node);
}
