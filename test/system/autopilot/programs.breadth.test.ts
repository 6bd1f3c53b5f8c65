// Runs the example application of deploy/app, and `ringlet serve --discover`. Runs alone.
import { spawn } from "node:child_process";
import { once } from "node:events";
import { copyFileSync, mkdirSync, mkdtempSync, rmSync, symlinkSync } from "node:fs";
import { tmpdir } from "node:os";
import { join } from "node:path";
import { setTimeout as sleep } from "node:timers/promises";
import { Redis } from "ioredis";
import { expect, it, onTestFinished, type TestContext } from "vitest";
import { freePorts } from "../helpers/cluster-harness.ts";
import { requirePackages } from "../helpers/programs.ts";

const ROOT = join(import.meta.dirname, "../../..");
const SECRET = "a secret of the test cluster";

/** Starts a program, and waits for its readiness probe. */
async function start(args: readonly string[], env: object, url: string) {
  const child = spawn(process.execPath, args, { env: { ...process.env, ...env } });
  const exited = once(child, "close");
  const stop = async (signal: NodeJS.Signals) => {
    child.kill(signal);
    return (await exited)[0];
  };
  const program = { url, stop, output: "" };
  for (const stream of [child.stdout, child.stderr]) {
    stream.on("data", (text) => {
      program.output += text;
    });
  }
  onTestFinished(() => stop("SIGKILL"));
  const probe = async () => (await fetch(`${url}/readyz`).catch(() => {}))?.ok || program.output;
  await expect.poll(probe, { timeout: 90_000, interval: 200 }).toBe(true);
  return program;
}

function installApp(context: TestContext): string {
  const [packages, express] = ["redis-libraries", "express-full"].map((name) =>
    requirePackages(context, name),
  );
  const folder = mkdtempSync(join(tmpdir(), "ringlet-"));
  onTestFinished(() => rmSync(folder, { recursive: true }));
  mkdirSync(join(folder, "node_modules"));
  symlinkSync(ROOT, join(folder, "node_modules/ringlet"));
  for (const name of ["bullmq", "connect-redis", "express", "express-session", "redis"]) {
    const from = name === "express" ? express! : packages!;
    symlinkSync(join(from, "node_modules", name), join(folder, "node_modules", name));
  }
  copyFileSync(join(ROOT, "deploy/app/app.mjs"), join(folder, "app.mjs"));
  return join(folder, "app.mjs");
}

it("the example keeps sessions and jobs through handovers and a crash", {
  timeout: 600_000,
}, async (context) => {
  const app = installApp(context);
  const [peerPort, PORT, statsPort] = await freePorts(3);
  const startApp = (number: number) => {
    const HOST = `127.0.2.${number}`;
    const env = {
      HOST,
      PORT,
      PEER_LISTEN: `${HOST}:${peerPort}`,
      STATS_LISTEN: `${HOST}:${statsPort}`,
      DISCOVER: Array.from({ length: Math.max(3, number) }, (_, i) => `127.0.2.${i + 1}`).join(),
      BOOTSTRAP: number <= 3 ? "3" : "",
      CLUSTER_SECRET: SECRET,
      SESSION_SECRET: SECRET,
    };
    return start([app], env, `http://${HOST}:${PORT}`);
  };
  const first = await Promise.all([1, 2, 3].map(startApp));
  const standby = await startApp(4);
  const metrics = await (await fetch(`http://127.0.2.4:${statsPort}/metrics`)).text();
  expect(metrics).toContain("ringlet_instance_ready 1");
  const cookie = (await fetch(first[0]!.url)).headers.getSetCookie()[0]!.split(";")[0]!;
  const call = async (path: string, method = "GET") =>
    (await fetch(standby.url + path, { method, headers: { cookie } })).json();
  const jobs: string[] = [];
  let isDeploying = true;
  const use = async () => {
    while (isDeploying) {
      expect(await call("/")).toEqual({ visits: jobs.length + 2 });
      jobs.push(((await call("/emails/ada", "POST")) as { id: string }).id);
      await sleep(100);
    }
  };
  const deploy = async () => {
    const added = [];
    for (const [i, old] of first.entries()) {
      if (i < 2) added.push(await startApp(5 + i));
      expect(await old.stop("SIGTERM"), old.output).toBe(0);
    }
    isDeploying = false;
    return added;
  };
  const [added] = await Promise.all([deploy(), use()]);
  for (const { output } of [...first, standby, ...added]) expect(output).not.toContain("Error");

  await added[0]!.stop("SIGKILL");
  for (const id of jobs) {
    await expect
      .poll(() => call(`/emails/${id}`), { timeout: 90_000 })
      .toEqual({ state: "completed" });
  }
  expect(await call("/")).toEqual({ visits: jobs.length + 2 });
});

it("ringlet serve finds its cluster by name, forwards, and hands over on SIGTERM", async () => {
  const [peerPort, port, statsPort] = await freePorts(3);
  const serve = (host: string, flags: string) =>
    start(
      [
        join(ROOT, "dist/cli/main.js"),
        ...`serve --discover localhost --replicas 1 --listen ${host}:${port} ${flags}`.split(" "),
        ...["--dyn-listen", `${host}:${peerPort}`, "--stats-listen", `${host}:${statsPort}`],
        ...["--save", ""],
      ],
      { RINGLET_CLUSTER_SECRET: SECRET },
      `http://${host}:${statsPort}`,
    );
  const owner = await serve("127.0.0.1", "--bootstrap 1");
  const standby = await serve("127.0.2.1", "--bootstrap no");
  const page = async (path: string) => (await fetch(standby.url + path)).text();
  const redis = new Redis(port!, "127.0.2.1", { retryStrategy: () => null });
  onTestFinished(() => redis.disconnect());
  await redis.set("key", "value");
  expect(await page("/readyz")).toBe("ready (standby)\n");
  expect(await owner.stop("SIGTERM")).toBe(0);
  expect(await redis.get("key")).toBe("value");
  expect(await page("/readyz")).toBe("ready (owner)\n");
  expect(await page("/metrics")).toContain("ringlet_");
  expect(standby.output).toContain("Ready to accept connections");
  expect(await standby.stop("SIGTERM")).toBe(0);
});
