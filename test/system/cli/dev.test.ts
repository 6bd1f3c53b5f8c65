// Tests `ringlet dev`, `ringlet ring` and `ringlet status` with three real nodes that are killed
// and restarted.

import { type ChildProcess, spawn } from "node:child_process";
import { existsSync, readdirSync, rmSync } from "node:fs";
import { createServer } from "node:http";
import { type AddressInfo, createServer as createTcpServer } from "node:net";
import { join } from "node:path";
import { fileURLToPath } from "node:url";
import { Redis } from "ioredis";
import { afterAll, describe, expect, it, onTestFinished } from "vitest";
import { RawClient } from "../differential/raw-client.ts";
import { claimBlocks, withDevPorts } from "../helpers/free-ports.ts";
import { runRinglet, startNode } from "../helpers/harness.ts";
import { serveInProcess } from "../helpers/in-process.ts";
import { AT_ONE_FLAGS } from "../helpers/levels.ts";
import { freePort } from "../helpers/other-servers.ts";
import { runInProcess } from "../helpers/run-in-process.ts";
import { until } from "../helpers/until.ts";
import { postCommands } from "../monitoring/console-request.ts";
import { inTerminal } from "../shell/run-cli.ts";

const ROOT = fileURLToPath(new URL("../../..", import.meta.url));
const MAIN = "dist/cli/main.js";

interface Row {
  readonly rack: string;
  readonly clients: number;
  readonly stats: string;
  readonly pid: number;
}

/** A running `ringlet dev`. */
interface Dev {
  readonly process: ChildProcess;
  readonly rows: readonly Row[];
  readonly output: () => string;
  readonly ended: Promise<{ code: number | null; signal: string | null }>;
  /** Types a line. */
  type(line: string): void;
  /** Waits until it has printed a text that was not there at the call before. */
  says(text: string | RegExp): Promise<void>;
}

/** Starts `ringlet dev` and waits for its table. `onEnd` is given the function that kills it. */
const startDev: typeof spawnDev = (...args) => withDevPorts(() => spawnDev(...args));

async function spawnDev(
  args: readonly string[],
  stdin: "pipe" | "ignore",
  onEnd: (kill: () => void) => void = onTestFinished,
): Promise<Dev> {
  const inherited = Object.entries(process.env).filter(([name]) => !name.startsWith("RINGLET_"));
  const child = spawn(process.execPath, [MAIN, "dev", ...args], {
    cwd: ROOT,
    env: Object.fromEntries(inherited),
    stdio: [stdin, "pipe", "pipe"],
  });
  let output = "";
  let seen = 0;
  for (const stream of [child.stdout!, child.stderr!]) {
    stream.setEncoding("utf8").on("data", (text: string) => {
      output += text;
    });
  }
  const ended = new Promise<{ code: number | null; signal: string | null }>((resolve) => {
    child.on("close", (code, signal) => resolve({ code, signal }));
  });
  const says = async (text: string | RegExp) => {
    const find = () =>
      typeof text === "string" ? output.indexOf(text, seen) : output.slice(seen).search(text);
    await until(
      () => find() >= 0,
      () => `ringlet dev did not say ${text}:\n${output}`,
    );
    seen = output.length;
  };
  let rows: readonly Row[] = [];
  onEnd(() => {
    child.kill("SIGKILL");
    for (const { pid } of rows) if (runs(pid)) process.kill(pid, "SIGKILL");
  });
  await says("Ctrl-C stops all nodes.");
  rows = [...output.matchAll(/^\d+ +(\S*rack\d+) +127.0.0.1:(\d+) +\S+ +(http:\S+) +(\d+)$/gm)].map(
    ([, rack, clients, stats, pid]) => ({
      rack: rack!,
      clients: Number(clients),
      stats: stats!,
      pid: Number(pid),
    }),
  );
  return {
    process: child,
    rows,
    output: () => output,
    ended,
    type: (line) => void child.stdin!.write(`${line}\n`),
    says,
  };
}

function runs(pid: number): boolean {
  try {
    process.kill(pid, 0);
    return true;
  } catch {
    return false;
  }
}

async function ask(port: number, ...commands: string[][]): Promise<string[]> {
  const client = await RawClient.connect({ host: "127.0.0.1", port, noDelay: true });
  try {
    return await client.send(commands);
  } finally {
    client.close();
  }
}

/** Waits until the node at this HTTP address answers reads and writes. */
async function ready(stats: string): Promise<void> {
  await until(
    async () => (await fetch(`${stats}/readyz`).catch(() => undefined))?.ok === true,
    () => `${stats} did not get ready`,
  );
}

/** Each test begins at its own multiple of 100 above this port. */
const { first: FIRST_PORT, release } = await claimBlocks(6);
afterAll(release);

describe("ringlet dev", () => {
  let shared: Promise<Dev> | undefined;
  let killShared = () => {};
  /** Returns the cluster of the tests that type commands. The last of these tests ends it. */
  const sharedDev = () =>
    (shared ??= startDev(["--strict", "no", "--port", String(FIRST_PORT + 100)], "pipe", (kill) => {
      killShared = kill;
    }));
  afterAll(() => killShared());

  it("runs three replicas without a terminal, and stops them when it exits", async () => {
    const dev = await startDev(
      ["--port", `${FIRST_PORT}`, "--stats-port", `${FIRST_PORT + 20}`],
      "ignore",
    );
    expect(dev.rows.map(({ stats }) => Number(new URL(stats).port) - FIRST_PORT)).toEqual([
      20, 21, 22,
    ]);
    expect(dev.rows.map(({ rack }) => rack)).toEqual(["rack1", "rack2", "rack3"]);
    expect(dev.output()).toContain("3 nodes are running, one per rack. Each holds a full copy");
    const [first, , last] = dev.rows as [Row, Row, Row];
    expect(await ask(first.clients, ["SET", "greeting", "hello"])).toEqual(["+OK\r\n"]);
    expect(await ask(last.clients, ["GET", "greeting"])).toEqual(["$5\r\nhello\r\n"]);
    const [, origin] = /^Open console: +(http:\S+)\/$/m.exec(dev.output())!;
    const viaConsole = await postCommands(origin!, [["GET", "greeting"]]);
    expect(viaConsole).toEqual({ status: 200, body: "$5\r\nhello\r\n" });
    for (const pid of [dev.process.pid!, ...dev.rows.map(({ pid }) => pid)]) {
      process.kill(pid, "SIGHUP");
    }
    expect(await ask(last.clients, ["GET", "greeting"])).toEqual(["$5\r\nhello\r\n"]);
    dev.process.kill("SIGTERM");
    expect(await dev.ended).toEqual({ code: 0, signal: null });
    expect(dev.rows.filter(({ pid }) => runs(pid))).toEqual([]);
  });

  it("kills and restarts a node on typed commands: the others keep serving, and the node catches up", async () => {
    const dev = await sharedDev();
    const [first, second] = dev.rows as [Row, Row];
    const status = () => runInProcess(["status", "--stats", new URL(first.stats).host]);
    await expect
      .poll(async () => (await status()).stdout)
      .toMatch(/can lose 1 member\. All members run on one machine/);
    expect(await ask(second.clients, ["SET", "before", "1"])).toEqual(["+OK\r\n"]);
    dev.type("kill 2");
    await dev.says("[2] exited (SIGKILL)");
    expect(await ask(first.clients, ["SET", "during", "2"], ["GET", "before"])).toEqual([
      "+OK\r\n",
      "$1\r\n1\r\n",
    ]);
    dev.type("status");
    await dev.says(/^127\.0\.0\.1:\d+ +rack2 +localdc +down /m);
    dev.type("start 2");
    await dev.says(/\[2\] restarted as process \d+/);
    await ready(second.stats);
    const one = ["RINGLET", "CONSISTENCY", "DC_ONE", "DC_ONE"];
    // A ring member that restarts with its data is ready before it has caught up.
    await expect
      .poll(() => ask(second.clients, one, ["GET", "before"], ["GET", "during"]))
      .toEqual(["+OK\r\n", "$1\r\n1\r\n", "$1\r\n2\r\n"]);
    dev.type("ring");
    await dev.says(/rack3 +127\.0\.0\.1:\d+ +2863311530 +100\.0 % +up/);
    dev.type("start 2");
    await dev.says(/node 2 is already running as process \d+/);
    dev.type("dance");
    await dev.says("Unknown command. Type status, ring, kill <node>, start <node> or quit.");
  });

  it("reports no data loss if two of three nodes lose their disks and the third has all data", async () => {
    const dev = await sharedDev();
    const [first, second, third] = dev.rows as [Row, Row, Row];
    expect(await ask(first.clients, ["SET", "k", "v"])).toEqual(["+OK\r\n"]);
    const [reply] = await ask(first.clients, ["CONFIG", "GET", "data"]);
    const folder = join(reply!.split("\r\n")[4]!, "..");
    expect(readdirSync(folder).sort()).toEqual(["node-1", "node-2", "node-3"]);
    for (const node of [3, 2]) {
      dev.type(`kill ${node}`);
      await dev.says(`[${node}] exited (SIGKILL)`);
      rmSync(join(folder, `node-${node}`), { recursive: true });
    }
    for (const node of [2, 3]) {
      dev.type(`start ${node}`);
      await dev.says(`[${node}] restarted`);
    }
    for (const { stats, clients } of [second, third]) {
      await ready(stats);
      expect(await ask(clients, ["GET", "k"])).toEqual(["$1\r\nv\r\n"]);
    }
    dev.type("quit");
    expect(await dev.ended).toEqual({ code: 0, signal: null });
    expect(runs(first.pid)).toBe(false);
    expect(existsSync(folder)).toBe(false);
    expect(dev.output()).toContain("Most replicas of a range have restarted without their data.");
    expect(dev.output()).not.toMatch(/error:|was lost|--dyn-seeds/);
  });

  it("prints a command that starts a killed node in another terminal", async () => {
    const dev = await startDev(["--port", String(FIRST_PORT + 200)], "ignore");
    const [first, , third] = dev.rows as [Row, Row, Row];
    expect(await ask(first.clients, ["SET", "k", "v"])).toEqual(["+OK\r\n"]);
    expect(dev.output()).toContain(`kill -9 ${third.pid}`);
    expect(dev.output()).not.toContain("--dyn-seeds");
    process.kill(third.pid, "SIGKILL");
    await dev.says(/\[3\] exited \(SIGKILL\)[\s\S]*To restart node 3[\s\S]*--log-level/);
    const command = /^ +(node dist\/cli\/main\.js serve (?:.*\\\n)*.*)$/m.exec(dev.output())![1]!;
    const again = spawn(`exec ${command}`, { cwd: ROOT, shell: true, stdio: "ignore" });
    onTestFinished(() => void again.kill("SIGKILL"));
    await ready(third.stats);
    const one = ["RINGLET", "CONSISTENCY", "DC_ONE", "DC_ONE"];
    expect(await ask(third.clients, one, ["GET", "k"])).toEqual(["+OK\r\n", "$1\r\nv\r\n"]);
  });

  it("prints the summary of the status in a terminal", async (context) => {
    const args = ["dev", "--port", FIRST_PORT + 500, "--nodes", 1];
    const dev = await withDevPorts(async () => {
      const started = inTerminal(context, [process.execPath, join(ROOT, MAIN), ...args]);
      await started.shows("Ctrl-C stops all nodes.");
      return started;
    });
    const shown = await dev.type("status\n", "--verbose");
    expect(shown).toContain("(this)");
    expect(shown).not.toContain("LIFE");
    dev.child.stdin!.write("quit\n");
    expect((await dev.ended).code).toBe(0);
  });

  it("leaves no node behind when it is killed itself", async () => {
    const dev = await startDev(["--port", String(FIRST_PORT + 300), "--nodes", "2"], "ignore");
    expect(dev.rows.length).toBe(2);
    dev.process.kill("SIGKILL");
    await until(
      () => dev.rows.every(({ pid }) => !runs(pid)),
      () => "nodes of a killed ringlet dev run on",
    );
  });

  it("exits with the reason if a node cannot start", async () => {
    const args = ["dev", "--port", String(FIRST_PORT + 450), "--nodes", "1"];
    const env = { RINGLET_ACLFILE: "missing.acl" };
    const { code, stderr } = await withDevPorts(() => runRinglet(args, { env }));
    expect(stderr).toMatch(/node 1 did not start: .*missing\.acl/);
    expect(code).toBe(2);
  });

  it("uses other ports if its default ports are in use, and reports them", async () => {
    const holder = createTcpServer().listen(FIRST_PORT + 400, "127.0.0.1");
    onTestFinished(() => void holder.close());
    const dev = await startDev(["--port", String(FIRST_PORT + 400), "--nodes", "1"], "ignore");
    const [{ clients }] = dev.rows as [Row];
    expect(dev.output()).toContain(
      `port ${FIRST_PORT + 400} is in use; clients of node 1 connect to ${clients} instead`,
    );
    expect(await ask(clients, ["PING"])).toEqual(["+PONG\r\n"]);
  });
});

describe("ringlet ring and ringlet status", () => {
  it("print a member's view of the cluster", async () => {
    const down = `127.0.0.1:${await freePort()}`;
    const node = await serveInProcess({
      flags: [
        ...["--stats-listen", "127.0.0.1:0", "--tokens", "5", "--dyn-listen", "127.0.0.1:0"],
        ...["--dyn-seeds", `${down}:other:localdc:77`, ...AT_ONE_FLAGS],
      ],
    });
    const stats = ["--stats", node.statsUrl.replace("http://", "")];
    const ring = await runRinglet(["ring", ...stats]);
    expect([ring.code, ring.stderr]).toEqual([0, ""]);
    expect(ring.stdout).toContain("ringlet: 2 members in 2 racks, vnode, hash murmur\n");
    expect(ring.stdout).toMatch(/^localdc +localrack +\S+ \(this\) +5 +100\.0 % +\S+$/m);
    expect(ring.stdout).toMatch(new RegExp(`^localdc +other +${down} +77 +100\\.0 % +down$`, "m"));
    const status = await runRinglet(["status", ...stats]);
    expect([status.code, status.stderr]).toEqual([0, ""]);
    expect(status.stdout).toContain("not accepting requests: ");
    expect(status.stdout).toMatch(new RegExp(`^${down} +other +localdc +down +\\d+ s `, "m"));
  });

  it.each(["ring", "status"])(
    "%s exits with code 2 and a one-line error if no node answers",
    async (command) => {
      const stats = `127.0.0.1:${await freePort()}`;
      const run = command === "status" ? runRinglet : runInProcess;
      const { code, stdout, stderr } = await run([command, "--stats", stats]);
      expect([code, stdout]).toEqual([2, ""]);
      expect(stderr).toBe(
        `ringlet: no node answers at http://${stats} (connection refused): start one with --stats-listen ${stats}, or give its address with --stats <host:port>\n`,
      );
    },
  );

  it("report that a standalone node is not in a ring", async () => {
    const node = await serveInProcess({ flags: ["--stats-listen", "127.0.0.1:0"] });
    const stats = node.statsUrl.replace("http://", "");
    const { code, stderr } = await runInProcess(["ring", "--stats", stats]);
    expect([code, stderr]).toEqual([
      2,
      `ringlet: the node at http://${stats} is not in a ring: This node is not a member of a ring: start it with --tokens.\n`,
    ]);
  });

  it("report that the server at the address is not a Ringlet node", async () => {
    const other = createServer((_, answer) => answer.end("<html>")).listen(0, "127.0.0.1");
    onTestFinished(() => void other.close());
    await new Promise((resolve) => other.once("listening", resolve));
    const stats = `127.0.0.1:${(other.address() as AddressInfo).port}`;
    const { code, stderr } = await runInProcess(["status", "--stats", stats]);
    expect([code, stderr]).toEqual([
      2,
      `ringlet: the program at http://${stats} is not a Ringlet node: give the address of one with --stats <host:port>, or the URL of a Durable Object with --node\n`,
    ]);
  });
});

describe("ringlet serve with cluster flags", () => {
  it.each([
    [["--rack", "r1"], "--rack is for members of a cluster: give --tokens too, as in --tokens 0"],
    [["--tokens", "x"], '127.0.0.1:8101: token "x" is not a decimal number'],
    [["--tokens", "1,1"], "token 1 appears twice in rack localrack of localdc"],
    [["--tokens", "1", "--dyn-seeds", "nowhere"], '"nowhere" names no member: write host:port:'],
    [
      ["--tokens", "1", "--cluster-secret-file", "/nowhere"],
      "the cluster secret cannot be read: ENOENT",
    ],
    [
      ["--tokens", "1", "--maxmemory-policy", "allkeys-lru"],
      "maxMemoryPolicy: allkeys-lru makes the replicas of a ring diverge: start all members with --cache yes",
    ],
    [
      ["--tokens", "1", "--counters", "a*b"],
      'counters: "a*b" does not name keys: give names separated',
    ],
    [["--counters", "visits:*"], "counters: a standalone node never loses increments"],
    [["--tokens", "1", "--hash", "sha1"], 'there is no hash function "sha1": use one of'],
  ])("exits with code 2 and a one-line error for %j", async (flags, said) => {
    const { code, stdout, stderr } = await runInProcess([
      "serve",
      "--listen",
      "127.0.0.1:0",
      ...flags,
    ]);
    expect([code, stdout]).toEqual([2, ""]);
    expect(stderr).toMatch(/^ringlet: [^\n]+\n$/);
    expect(stderr).toContain(said);
  });

  it("allows an eviction policy only with --cache, also in CONFIG SET", async () => {
    const flags = ["--tokens", "1", "--dyn-listen", "127.0.0.1:0"];
    const set = ["CONFIG", "SET", "maxmemory-policy", "allkeys-lru"];
    const get = ["CONFIG", "GET", "maxmemory-policy"];
    const strict = await serveInProcess({ flags });
    const [refusal, policy] = await ask(strict.port, set, get);
    expect(refusal).toMatch(/^-ERR CONFIG SET failed .*makes the replicas of a ring diverge/);
    expect(policy).toContain("noeviction");
    const cache = await serveInProcess({ flags: [...flags, "--cache", "yes"] });
    expect((await ask(cache.port, set, get)).join("")).toMatch(/^\+OK\r\n.*allkeys-lru/s);
    const alone = await serveInProcess({ flags: ["--maxmemory-policy", "allkeys-lru"] });
    expect((await ask(alone.port, get)).join("")).toContain("allkeys-lru");
  });

  it("warns if its links are open to other machines, unless they have a secret", async () => {
    const flags = ["--tokens", "1", "--dyn-listen", "0.0.0.0:0", "--protected-mode", "no"];
    const open = await serveInProcess({ flags });
    await open.stop();
    expect(open.stderr).toContain("The links between members are open");
    const secured = await startNode({ flags, env: { RINGLET_CLUSTER_SECRET: "sixteen letters!" } });
    const { stderr, stdout } = await secured.stop();
    expect(stderr).not.toContain("The links between members are open");
    expect(stderr + stdout).not.toContain("sixteen");
  });
});

it("ringlet dev --datacenters 2 delays, cuts and heals the link, and reports the lag", async () => {
  const dev = await startDev(["--datacenters", "2", "--nodes", "1"], "pipe");
  expect(dev.rows.map(({ rack }) => rack)).toEqual(["dc1/rack1", "dc2/rack1"]);
  const [near, far] = dev.rows.map(({ clients }) => {
    const client = new Redis(clients, "127.0.0.1");
    onTestFinished(() => client.disconnect());
    return client;
  });
  const metricsAt = async ({ stats }: Row) => (await fetch(`${stats}/metrics`)).text();
  const lagAt = async (row: Row) => {
    const metrics = await metricsAt(row);
    return Number(/^ringlet_ring_datacenter_lag_seconds\{.*\} (\S+)/m.exec(metrics)?.[1]);
  };
  dev.type("delay 20");
  await dev.says("20 ms each way");
  await near!.set("key", "before");
  await expect.poll(() => far!.get("key")).toBe("before");

  dev.type("cut");
  await dev.says("dc2 is cut off");
  await near!.set("key", "during");
  for (const row of dev.rows) await expect.poll(() => lagAt(row)).toBeGreaterThan(5);
  expect(await far!.get("key")).toBe("before");
  // A pause of a member adds to its lag, but does not count towards the detection of the cut.
  for (const row of dev.rows) {
    await expect
      .poll(() => metricsAt(row))
      .toContain('ringlet_cluster_health{status="degraded"} 1');
  }
  dev.type("status");
  await dev.says(/Degraded:[\s\S]*datacenter\s+dc2/);

  dev.type("heal");
  await expect.poll(() => far!.get("key")).toBe("during");
  dev.type("quit");
  expect(await dev.ended).toEqual({ code: 0, signal: null });
});
