// Checks how `ringlet serve` answers HTTP requests while its main thread is blocked.
// long-commands.breadth.test.ts runs real commands behind HAProxy.
import { existsSync, mkdtempSync, readdirSync, rmSync, writeFileSync } from "node:fs";
import { Agent, request } from "node:http";
import { tmpdir } from "node:os";
import { join } from "node:path";
import { fileURLToPath } from "node:url";
import { expect, it, onTestFinished } from "vitest";
import { breadth } from "../../breadth.ts";
import { startNode } from "../helpers/harness.ts";
import { until } from "../helpers/until.ts";

const PRELOAD = fileURLToPath(new URL("block-on-request.cjs", import.meta.url));

async function start(flags: readonly string[] = [], role = "server") {
  const folder = mkdtempSync(join(tmpdir(), "ringlet-blocked-"));
  onTestFinished(() => rmSync(folder, { recursive: true }));
  const node = await startNode({
    flags: ["--stats-listen", "127.0.0.1:0", ...flags],
    nodeFlags: ["--require", PRELOAD],
    env: { BLOCK_FOLDER: folder },
  });
  /** Sends a request, by default on a new connection. Resolves to the status and the body, or to "silent". */
  const ask = (
    path: string,
    { method = "GET", timeout = 20_000, agent = false as Agent | false } = {},
  ) =>
    new Promise<string>((resolve, reject) => {
      const asking = request(node.statsUrl + path, { method, timeout, agent });
      asking.on("error", reject).on("timeout", () => {
        resolve("silent");
        asking.destroy();
      });
      asking.end().on("response", async (response) => {
        resolve(`${response.statusCode} ${Buffer.concat(await response.toArray())}`);
      });
    });
  await until(async () => (await ask("/readyz")) === "200 ready\n");
  await ask("/healthz");
  const pid = Number.parseInt(readdirSync(folder).find((name) => name.endsWith(role))!, 10);
  const pathOf = (kind: string) => join(folder, `${pid}.${kind}`);
  /** Blocks the main thread, and returns the function that releases it. */
  const block = async (kind: "compute" | "wait") => {
    writeFileSync(pathOf(kind), "");
    await until(() => existsSync(pathOf("blocked")));
    return async () => {
      rmSync(pathOf(kind));
      await until(() => !existsSync(pathOf("blocked")));
    };
  };
  return { node, ask, block };
}

it("answers probes during a long command, and all other requests after it", async () => {
  const { node, ask, block } = await start();
  // Envoy reuses the connection of its checks if it can.
  const agent = new Agent({ keepAlive: true, maxSockets: 1 });
  onTestFinished(() => agent.destroy());
  await ask("/healthz?verbose", { agent });
  const release = await block("compute");
  expect(await ask("/readyz", { agent })).toBe("200 ready\n");
  const later = Promise.all([
    ask("/metrics"),
    ask("/loglevelup", { method: "POST" }),
    ask("/nothing"),
  ]);
  expect(await ask("/healthz")).toBe("200 ok\n");
  expect(await ask("/healthz?verbose", { method: "HEAD" })).toBe("200 ");
  expect(await ask("/readyz/ordered")).toMatch(/^503 busy: a long command is running/);
  await release();
  const [metrics, change, missing] = await later;
  expect(metrics).toMatch(/^200 .*ringlet_.*# EOF\n$/s);
  // Only a client on this machine may change the node, so its address has been passed on.
  expect(change).toMatch(/^200 /);
  expect(missing).toMatch(/^404 /);
  expect(await node.stop()).toMatchObject({ code: 0 });
});

it("does not report a node as ready that was not ready before the command", async () => {
  const { ask, block } = await start();
  expect(await ask("/state/standby", { method: "POST" })).toMatch(/^200 /);
  expect(await ask("/readyz")).toMatch(/^503 /);
  const release = await block("compute");
  expect(await ask("/readyz")).toMatch(/^503 busy: /);
  await release();
  await expect.poll(() => ask("/readyz")).toMatch(/^503 .*standby/i);
});

it("answers no probe while the main thread waits, as for a hung disk", async () => {
  const { ask, block } = await start();
  const release = await block("wait");
  await expect.poll(() => ask("/healthz", { timeout: 1500 })).toBe("silent");
  const waiting = ask("/readyz");
  await release();
  expect(await waiting).toBe("200 ready\n");
});

it("keeps a server with --members ready while a member computes, but not while it waits", async () => {
  const { ask, block } = await start(["--members", "2"], "member");
  const release = await block("compute");
  expect(await ask("/readyz")).toBe("200 ready\n");
  expect(await ask("/readyz/ordered")).toMatch(/^503 (busy|member \d): /);
  await release();
  await block("wait");
  await expect.poll(() => ask("/readyz")).toMatch(/^503 .*member \d does not respond/s);
});

// The fault depends on a race, which is lost in about every tenth stop.
it("exits with code 0 although the thread has slept since its start", async () => {
  for (let round = 0; round < breadth(2, 40); round++) {
    const { node } = await start();
    expect(await node.stop()).toMatchObject({ code: 0, signal: null });
  }
});
