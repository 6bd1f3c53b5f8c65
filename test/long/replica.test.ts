// Runs a replica of the built package in each runtime, and against servers that cannot send a copy.
// readme-deno.test.ts runs it on Deno.
import { execFile } from "node:child_process";
import { fileURLToPath } from "node:url";
import { promisify } from "node:util";
import { expect, it, onTestFinished } from "vitest";
import { testDirectory } from "../system/helpers/certificates.ts";
import { freePorts } from "../system/helpers/cluster-harness.ts";
import { startNode } from "../system/helpers/harness.ts";
import { until } from "../system/helpers/until.ts";
import { PREVIOUS, releasedMain } from "./package/released.ts";
import { inBun, type Runtime } from "./package/runtimes.ts";
import { workerStarter } from "./package/workerd.ts";

const pathOf = (name: string) =>
  fileURLToPath(new URL(`../smoke/replica/${name}`, import.meta.url));

/** Starts a server, and resolves to its WebSocket address. */
async function startServer(flags: readonly string[] = [], main?: string): Promise<string> {
  const [port] = await freePorts(1);
  await startNode({
    flags: ["--web-listen", `127.0.0.1:${port}`, ...flags],
    ...(main && { main }),
  });
  return `ws://127.0.0.1:${port}`;
}

const NODE: Runtime = { node: process.execPath, nodeFlags: [], env: {} };

/** The process must exit by itself after close(). */
function run(args: readonly string[], { node, nodeFlags, env } = NODE) {
  const options = { env: { ...process.env, ...env } };
  const running = promisify(execFile)(node, [...nodeFlags, pathOf("main.mjs"), ...args], options);
  onTestFinished(() => void running.child.kill("SIGKILL"));
  return running;
}

it("reads locally on Node.js, on Bun and in a Durable Object, but not in a Worker", async (context) => {
  const bun = inBun(context);
  const url = await startServer();
  expect((await run([url, "r:node"])).stdout).toBe("local written\n");
  expect((await run([url, "r:bun"], bun)).stdout).toBe("local written\n");

  const [port] = (await freePorts(1)) as [number];
  const options = { script: pathOf("worker.mjs"), port, folder: testDirectory() };
  const worker = (await workerStarter(context, options, { URL: url }))();
  onTestFinished(() => void worker.process.kill("SIGKILL"));
  let response: Response | undefined;
  const answers = async () => {
    response = await fetch(`http://127.0.0.1:${port}/`).catch(() => undefined);
    return response !== undefined;
  };
  await until(answers, () => worker.stderr);
  expect(await response!.text(), worker.stderr).toBe('["BAD_SETTING","local written"]');
  // A Durable Object can also be the server.
  expect((await run([`ws://127.0.0.1:${port}`, "r:a", "secret"])).stdout).toBe("local written\n");
});

it("serves shards without a copy, and says so", async () => {
  const { stdout, stderr } = await run([
    await startServer(["--strict", "all", "--strict-shards", "yes"]),
    "r:a",
  ]);
  expect(stdout).toBe("NOSYNC written\n");
  expect(stderr).toMatch(/all reads go to the server: the strict databases have shards/);
});

it("serves a server without RINGLET COPY without a copy, and says so", async (context) => {
  const { stdout, stderr } = await run([
    await startServer([], releasedMain(context, PREVIOUS.release)),
    "r:a",
  ]);
  expect(stdout).toBe("NOSYNC written\n");
  expect(stderr).toMatch(/all reads go to the server: the server does not have RINGLET COPY/);
});
