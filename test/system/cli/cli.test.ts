// Tests the `ringlet` command as users and process managers see it: output, exit codes, signals and
// HTTP endpoints.
import { once } from "node:events";
import { existsSync } from "node:fs";
import { connect, createServer, type Socket } from "node:net";
import { networkInterfaces } from "node:os";
import { describe, expect, it, onTestFinished } from "vitest";
import { RINGLET_VERSION } from "../../../src/base/version.ts";
import { parseOpenMetrics } from "../../reference/open-metrics.ts";
import { runRinglet, startNode } from "../helpers/harness.ts";
import { serveInProcess } from "../helpers/in-process.ts";
import { freePort } from "../helpers/other-servers.ts";
import { runInProcess } from "../helpers/run-in-process.ts";
import { until } from "../helpers/until.ts";

/** Connects a client that collects what it receives. */
async function dial(port: number): Promise<{ socket: Socket; received: () => string }> {
  const socket = connect(port, "127.0.0.1");
  onTestFinished(() => void socket.destroy());
  let received = "";
  socket.on("data", (bytes) => {
    received += bytes.toString("latin1");
  });
  await once(socket, "connect");
  return { socket, received: () => received };
}

/** Sends commands and returns all that the node answers until it closes the connection. */
async function ask(port: number, ...commands: string[]): Promise<string> {
  const { socket, received } = await dial(port);
  socket.end(commands.map((command) => `${command}\r\n`).join(""));
  await once(socket, "close");
  return received();
}

function hasIpv6(): boolean {
  return Object.values(networkInterfaces()).some((all) =>
    all?.some(({ address }) => address === "::1"),
  );
}

describe("ringlet", () => {
  it("prints its version", async () => {
    expect(await runRinglet(["--version"])).toMatchObject({
      code: 0,
      stdout: `${RINGLET_VERSION}\n`,
      stderr: "",
    });
  });

  it("prints its help", async () => {
    const { code, stdout, stderr } = await runRinglet(["serve", "--help"]);
    expect([code, stderr]).toEqual([0, ""]);
    expect(stdout).toContain("--listen <host:port>");
    expect(stdout).toContain("RINGLET_MAXMEMORY");
  });

  it.each([
    [[], "give a command"],
    [["serve", "--host", "1"], "there is no flag --host"],
    [["serve", "--maxmemory", "lots"], '--maxmemory cannot be "lots"'],
    [["serve", "--listen", "nowhere"], '--listen cannot be "nowhere"'],
    [["serve", "--listen", "203.0.113.1:8102"], "203.0.113.1 is not an address of this machine"],
  ])("exits with code 2 and a one-line error for %j", async (args, said) => {
    const run = args.length === 0 ? runRinglet : runInProcess;
    const { code, stdout, stderr } = await run(args);
    expect([code, stdout]).toEqual([2, ""]);
    expect(stderr).toMatch(/^ringlet: [^\n]+\n$/);
    expect(stderr).toContain(said);
  });

  it("exits with code 2 and a one-line error for an invalid environment variable", async () => {
    const { code, stderr } = await runInProcess(["serve"], { env: { RINGLET_MAXCLIENTS: "many" } });
    expect(code).toBe(2);
    expect(stderr).toMatch(/^ringlet: RINGLET_MAXCLIENTS cannot be "many": [^\n]+\n$/);
  });

  it.each(["--listen", "--stats-listen"])(
    "exits with code 2 and a one-line error if the port of %s is in use",
    async (flag) => {
      const holder = createServer().listen(0, "127.0.0.1");
      onTestFinished(() => void holder.close());
      await once(holder, "listening");
      const address = holder.address();
      const port = typeof address === "object" ? address?.port : undefined;
      const listen = flag === "--listen" ? [] : ["--listen", "127.0.0.1:0"];
      const run = flag === "--listen" ? runInProcess : runRinglet;
      const { code, stdout, stderr } = await run([
        "serve",
        ...listen,
        ...[flag, `127.0.0.1:${port}`],
      ]);
      expect([code, stdout]).toEqual([2, ""]);
      expect(stderr).toMatch(new RegExp(`^ringlet: 127\\.0\\.0\\.1:${port} is in use [^\\n]+\\n$`));
    },
  );
});

describe("ringlet serve", () => {
  it("prints that it is ready, and suggests a command", async () => {
    const node = await startNode();
    expect(node.stdout).toBe(
      `ringlet ${RINGLET_VERSION} ready on 127.0.0.1:${node.port}, embedded store, data in memory only. Try: npx ringlet cli -h 127.0.0.1 -p ${node.port} ping\nReady to accept connections\n`,
    );
    expect(await ask(node.port, "PING", "QUIT")).toBe("+PONG\r\n+OK\r\n");
  });

  it("listens on the address from the environment variable", async () => {
    const node = await serveInProcess({ env: { RINGLET_LISTEN: "127.0.0.1:0" } });
    expect(await ask(node.port, "PING", "QUIT")).toBe("+PONG\r\n+OK\r\n");
  });

  it.runIf(hasIpv6())("listens on IPv6", async () => {
    const node = await serveInProcess({ flags: ["--listen", "[::1]:0"] });
    expect(node.stdout).toContain(`ready on [::1]:${node.port},`);
    expect(node.stdout).toContain(`npx ringlet cli -h ::1 -p ${node.port} ping`);
  });

  it("requires the password from the environment variable", async () => {
    const node = await serveInProcess({ env: { RINGLET_REQUIREPASS: "sesame" } });
    expect(node.stdout).toContain("--askpass");
    expect(await ask(node.port, "PING", "AUTH sesame", "PING", "QUIT")).toBe(
      "-NOAUTH Authentication required.\r\n+OK\r\n+PONG\r\n+OK\r\n",
    );
    expect(node.stdout + node.stderr).not.toContain("sesame");
  });

  it("warns of a password that ends in a line break, and leaves it unchanged", async () => {
    const node = await startNode({ env: { RINGLET_REQUIREPASS: "sesame\n" } });
    await until(() => node.stderr.includes("ends in a line break"));
    expect(await ask(node.port, "AUTH sesame", 'AUTH "sesame\\n"', "QUIT")).toMatch(
      /^-WRONGPASS .*\r\n\+OK\r\n\+OK\r\n$/,
    );
    expect(node.stdout + node.stderr).not.toContain("sesame");
  });

  it("refuses clients above --maxclients, and keeps serving the others", async () => {
    const node = await serveInProcess({ flags: ["--maxclients", "1"] });
    const first = await dial(node.port);
    first.socket.write("PING\r\n");
    await until(() => first.received() !== "");
    expect(await ask(node.port)).toBe("-ERR max number of clients reached\r\n");
    first.socket.write("PING\r\n");
    await until(() => first.received() === "+PONG\r\n+PONG\r\n");
  });

  it("enforces --maxmemory", async () => {
    const node = await serveInProcess({ flags: ["--maxmemory", "1mb"] });
    const { socket, received } = await dial(node.port);
    for (let i = 0; i < 40; i++) {
      socket.write(`*3\r\n$3\r\nSET\r\n$2\r\n${10 + i}\r\n$50000\r\n${"x".repeat(50_000)}\r\n`);
    }
    await until(() => received().split("\r\n").length > 40);
    expect(received()).toMatch(/^(\+OK\r\n)+(-OOM [^\r\n]*\r\n)+$/);
  });

  it("refuses to start if RINGLET_PASSWORD is set in place of RINGLET_REQUIREPASS", async () => {
    for (const command of ["serve", "dev"]) {
      const { code, stdout, stderr } = await runInProcess([command], {
        env: { RINGLET_PASSWORD: "sesame" },
      });
      expect([code, stdout]).toEqual([2, ""]);
      expect(stderr).toMatch(/^ringlet: [^\n]+ RINGLET_REQUIREPASS\n$/);
    }
  });

  it("warns of environment variables that have no effect, as other commands do", async () => {
    const env = { RINGLET_MAXMEMRY: "1gb" };
    const said =
      "The variable RINGLET_MAXMEMRY is unknown and has no effect. Did you mean RINGLET_MAXMEMORY";
    const node = await startNode({ env });
    expect((await node.stop()).stderr).toMatch(new RegExp(`"level":"warn".*${said}`));
    const stats = `127.0.0.1:${await freePort()}`;
    const { stderr } = await runRinglet(["status", "--stats", stats], { env });
    expect(stderr).toContain(`ringlet: warning: ${said}`);
  });

  it("logs JSON lines to standard error, at the configured level and above", async () => {
    const chatty = await (await startNode()).stop();
    const lines = chatty.stderr
      .trimEnd()
      .split("\n")
      .map((line) => JSON.parse(line));
    expect(lines.at(-1)).toMatchObject({ level: "info", msg: "Stopped." });
    const quiet = await (await startNode({ flags: ["--log-level", "error"] })).stop();
    expect(quiet.stderr).toBe("");
  });

  it("warns that clients of other machines are refused without a password", async () => {
    const open = await (await startNode({ flags: ["--listen", "0.0.0.0:0"] })).stop();
    expect(open.stderr).toContain("Set --requirepass to let them in");
    expect(open.stdout).toContain("Try: npx ringlet cli -h 127.0.0.1");
    const wide = await serveInProcess({
      flags: ["--listen", "0.0.0.0:0", "--protected-mode", "no"],
    });
    await wide.stop();
    expect(wide.stderr).toContain("Anyone who can reach this address");
  });
});

describe("a node that receives a stop signal", () => {
  it.each(["SIGTERM", "SIGINT"] as const)("exits with code 0 on %s", async (signal) => {
    const node = await startNode();
    expect(await node.stop(signal)).toMatchObject({ code: 0, signal: null });
  });

  it("exits with code 0 although idle clients are connected", async () => {
    const node = await startNode();
    const { socket, received } = await dial(node.port);
    socket.write("PING\r\n");
    await until(() => received() === "+PONG\r\n");
    const closed = once(socket, "close");
    expect(await node.stop()).toMatchObject({ code: 0 });
    await closed;
    expect(received()).toBe("+PONG\r\n");
  });

  it("answers the commands that it has received, and accepts no new clients meanwhile", async () => {
    const node = await startNode({ flags: ["--stats-listen", "127.0.0.1:0"] });
    const { socket, received } = await dial(node.port);
    socket.write("CLIENT PAUSE 700 WRITE\r\nSET a 1\r\nGET a\r\n");
    await until(() => received() === "+OK\r\n");
    const closed = once(socket, "close");
    const ended = node.stop();
    await until(() => node.stderr.includes("Draining"));
    const health = await fetch(`${node.statsUrl}/healthz`);
    expect([health.status, await health.text()]).toEqual([503, "draining\n"]);
    await expect(ask(node.port, "PING")).rejects.toMatchObject({ code: "ECONNREFUSED" });
    await closed;
    expect(received()).toBe("+OK\r\n+OK\r\n$1\r\n1\r\n");
    expect(await ended).toMatchObject({ code: 0 });
  });

  it("disconnects a paused client without a reply if the pause outlasts --drain-timeout-ms", async () => {
    const node = await startNode({ flags: ["--drain-timeout-ms", "200"] });
    const { socket, received } = await dial(node.port);
    socket.write("CLIENT PAUSE 60000 WRITE\r\nSET a 1\r\n");
    await until(() => received() === "+OK\r\n");
    const closed = once(socket, "close");
    expect(await node.stop()).toMatchObject({ code: 0 });
    await closed;
    expect(received()).toBe("+OK\r\n");
  });

  it("disconnects a client that has not read its replies after --drain-timeout-ms, and logs it", async () => {
    const node = await startNode({ flags: ["--drain-timeout-ms", "200"] });
    const { socket } = await dial(node.port);
    socket.pause();
    socket.write("SETRANGE big 30000000 x\r\nGET big\r\n");
    await until(async () => (await ask(node.port, "EXISTS big")) === ":1\r\n");
    const { code, stderr } = await node.stop();
    expect(code).toBe(0);
    expect(stderr).toContain("closed the connections of clients");
  });

  it("exits with code 0 although an HTTP request is incomplete", async () => {
    const node = await startNode({ flags: ["--stats-listen", "127.0.0.1:0"] });
    const { socket } = await dial(Number(new URL(node.statsUrl).port));
    socket.write("GET /me");
    await (await fetch(`${node.statsUrl}/healthz`)).text();
    expect(await node.stop()).toMatchObject({ code: 0, signal: null });
  });

  it("still drains if two signals arrive together, as from a process group or npm", async () => {
    const node = await startNode();
    node.process.kill("SIGINT");
    expect(await node.stop("SIGTERM")).toMatchObject({ code: 0, signal: null });
  });

  it("exits immediately with code 1 on a later second signal", async () => {
    const node = await startNode();
    const { socket, received } = await dial(node.port);
    socket.write("CLIENT PAUSE 60000 WRITE\r\nSET a 1\r\n");
    await until(() => received() === "+OK\r\n");
    node.process.kill("SIGTERM");
    // The node measures the second from when it handles the first signal.
    await until(() => node.stderr.includes("Draining"));
    await new Promise((resolve) => setTimeout(resolve, 1200));
    expect(await node.stop()).toMatchObject({ code: 1 });
  });
});

describe("SIGHUP", () => {
  it("is logged and does not stop a node that has no file to reload", async () => {
    const node = await startNode();
    for (let times = 1; times <= 2; times++) {
      node.process.kill("SIGHUP");
      const said = () => node.stderr.split("SIGHUP had no effect").length > times;
      await until(said, () => node.stderr);
    }
    expect(await ask(node.port, "PING", "QUIT")).toBe("+PONG\r\n+OK\r\n");
    expect(await node.stop()).toMatchObject({ code: 0, signal: null });
  });

  it.runIf(existsSync("/dev/full"))(
    "does not stop a node whose log cannot be written",
    async () => {
      const node = await startNode({
        node: "/bin/sh",
        nodeFlags: ["-c", 'exec "$0" "$@" 2>/dev/full', process.execPath],
      });
      for (let times = 0; times < 3; times++) {
        node.process.kill("SIGHUP");
        expect(await ask(node.port, "PING", "QUIT")).toBe("+PONG\r\n+OK\r\n");
      }
      expect(await node.stop()).toMatchObject({ code: 0, signal: null });
    },
  );
});

describe("the HTTP endpoints", () => {
  it("serve health, metrics and node information at --stats-listen", async () => {
    const node = await serveInProcess({ flags: ["--stats-listen", "127.0.0.1:0"] });
    expect(await ask(node.port, "SET a 1", "GET a", "GET b", "QUIT")).toContain("$1\r\n1\r\n");

    const health = await fetch(`${node.statsUrl}/healthz`);
    expect([health.status, await health.text()]).toEqual([200, "ok\n"]);

    const metrics = await fetch(`${node.statsUrl}/metrics`);
    expect(metrics.headers.get("content-type")).toBe(
      "application/openmetrics-text; version=1.0.0; charset=utf-8",
    );
    const families = parseOpenMetrics(await metrics.text());
    expect(families.get("ringlet_build")!.samples).toEqual([
      { name: "ringlet_build_info", labels: { version: RINGLET_VERSION }, value: 1 },
    ]);
    expect(families.get("ringlet_keys")!.samples).toEqual([
      { name: "ringlet_keys", labels: { database: "0" }, value: 1 },
    ]);
    expect(families.get("ringlet_keyspace_hits")!.samples[0]!.value).toBe(1);
    expect(families.get("ringlet_keyspace_misses")!.samples[0]!.value).toBe(1);
    expect(families.get("ringlet_clients_accepted")!.samples[0]!.value).toBe(1);
    for (const [name, { help, samples }] of families) {
      expect([name, help]).toEqual([name, expect.stringMatching(/^[A-Zm].*\.$/)]);
      for (const { value } of samples) expect(value).toBeGreaterThanOrEqual(0);
    }

    const facts = await (await fetch(`${node.statsUrl}/info`)).json();
    const told = await ask(node.port, "INFO server", "QUIT");
    const version = /^redis_version:(.*)\r$/m.exec(told)![1];
    expect(facts.server.redis_version).toBe(version);
    expect(facts.server.ringlet_version ?? RINGLET_VERSION).toBe(RINGLET_VERSION);
  });

  it("list the endpoints in a 404 response, and refuse request bodies and other methods", async () => {
    const { statsUrl } = await serveInProcess({ flags: ["--stats-listen", "127.0.0.1:0"] });
    expect((await fetch(`${statsUrl}/`)).headers.get("content-type")).toMatch(/^text\/html/);
    const missing = await fetch(`${statsUrl}/nothing`);
    expect([missing.status, await missing.text()]).toEqual([
      404,
      expect.stringMatching(
        /^No endpoint at \/nothing\. The index at \/ describes the endpoints: \/healthz, \/readyz, .*\/set_consistency\/\{read\|write\}\/\{level\}, .*\/help\.\n$/,
      ),
    ]);
    expect((await fetch(`${statsUrl}/info`, { method: "DELETE" })).status).toBe(405);
    expect((await fetch(`${statsUrl}/info`, { method: "POST", body: "x" })).status).toBe(413);
    const head = await fetch(`${statsUrl}/metrics`, { method: "HEAD" });
    expect([head.status, await head.text()]).toEqual([200, ""]);
  });

  it("refuse non-HTTP input, oversized headers and invalid paths", async () => {
    const { statsUrl } = await serveInProcess({ flags: ["--stats-listen", "127.0.0.1:0"] });
    const port = Number(new URL(statsUrl).port);
    expect(await ask(port, "PING")).toMatch(/^HTTP\/1\.1 400 /);
    expect(await ask(port, `GET /${"a".repeat(9000)} HTTP/1.1`, "host: a", "")).toMatch(
      /^HTTP\/1\.1 431 /,
    );
    expect(await ask(port, "GET //[ HTTP/1.1", "host: a", "connection: close", "")).toMatch(
      /^HTTP\/1\.1 4\d\d /,
    );
  });
});
