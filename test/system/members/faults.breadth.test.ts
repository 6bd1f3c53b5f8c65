// Tests `ringlet serve --members` with failing processes, TLS, Redis's files, and a shrinking
// machine. Runs alone, because it kills processes.
import { existsSync, mkdirSync, readFileSync, renameSync, writeFileSync } from "node:fs";
import { createServer } from "node:net";
import { join } from "node:path";
import { Cluster } from "ioredis";
import { describe, expect, it, onTestFinished } from "vitest";
import { NODE_MAJORS, requireNode } from "../../long/package/runtimes.ts";
import { Authority, testDirectory } from "../helpers/certificates.ts";
import { freePorts } from "../helpers/cluster-harness.ts";
import { runRinglet, startNode, startRinglet } from "../helpers/harness.ts";
import { until } from "../helpers/until.ts";
import {
  clientOf,
  connect,
  expectKeys,
  KEYS,
  logOf,
  memberPortsOf,
  membersOf,
  metricOf,
  readinessOf,
  startMachine,
  untilReady,
  writeKeys,
} from "./machine.ts";

const errorsOf = (machine: { stderr: string }) =>
  logOf(machine).flatMap(({ level, msg }) => (level === "error" ? [msg] : []));

describe("a server with --members", () => {
  it("leaves no member behind after SIGKILL, even one that runs an endless script", async () => {
    const limits = ["--busy-reply-threshold", "600000", "--request-timeout-ms", "600000"];
    const machine = await startMachine(["--members", "2", ...limits]);
    const client = connect({ port: memberPortsOf(machine)[0]! });
    await client.ping();
    client.eval("while true do end", 0).catch(() => {});
    await expect.poll(() => metricOf(machine, "ringlet_local_member_up")).toEqual([0, 1]);
    // The members share the supervisor's output, so it closes only when all of them have exited.
    expect((await machine.stop("SIGKILL")).signal).toBe("SIGKILL");
  });

  it("reports a member that keeps crashing once, and is not ready", async () => {
    const machine = await startMachine(["--members", "2"]);
    for (let restarts = 0; restarts < 5; restarts++) {
      await expect
        .poll(() => metricOf(machine, "ringlet_local_member_restarts_total"))
        .toEqual([0, restarts]);
      process.kill(membersOf(machine)[1]!, "SIGKILL");
    }
    await expect.poll(() => metricOf(machine, "ringlet_local_member_up")).toEqual([1, 1]);
    expect(await readinessOf(machine)).toMatch(/^member 1 keeps crashing[^\n]+SIGKILL[^\n]+\n$/);
    expect(errorsOf(machine)).toEqual([expect.stringContaining("Member 1 keeps crashing")]);
    // Without --data, the member comes back empty and accepts writes.
    await untilReady(machine);
    const client = clientOf(machine);
    await writeKeys(client);
    await expectKeys(client);
  });

  it("reports once that a member cannot restart, and fails the commands on its keys", async () => {
    const machine = await startMachine(["--members", "2", "--data", testDirectory()]);
    await writeKeys(clientOf(machine));
    const port = memberPortsOf(machine)[1]!;
    const other = createServer().on("error", () => other.listen(port, "127.0.0.1"));
    onTestFinished(() => void other.removeAllListeners("error").close());
    process.kill(membersOf(machine)[1]!, "SIGTERM");
    other.listen(port, "127.0.0.1");
    await expect
      .poll(async () => (await metricOf(machine, "ringlet_local_member_restarts_total"))[1])
      .toBeGreaterThan(2);
    expect(await readinessOf(machine)).toContain(`member 1 cannot start: 127.0.0.1:${port} is in`);
    expect(errorsOf(machine)).toHaveLength(1);
    // "a" is in slot 15495, and "b" in slot 3300.
    const client = clientOf(machine);
    await expect(client.set("a", "1")).rejects.toThrow();
    await expect(client.get("a")).rejects.toThrow();
    expect(await client.set("b", "1")).toBe("OK");
    other.close();
    await untilReady(machine);
    await expectKeys(client);
  });

  it("exits with one message if a member's data is unusable at the start", async () => {
    const data = testDirectory();
    await (await startMachine(["--members", "2", "--data", data])).stop();
    renameSync(join(data, "member-1"), join(data, "former"));
    mkdirSync(join(data, "member-1", "ringlet.mdb"), { recursive: true });
    const flags = ["--port", "0", "--members", "2", "--data", data, "--log-level", "silent"];
    const { code, stderr } = await runRinglet(["serve", ...flags]);
    expect(stderr).toMatch(/^ringlet: member 1 cannot start: [^\n]+\n$/);
    expect(code).toBe(2);
  });

  it("answers all received commands if every process gets the signal", async () => {
    const machine = await startMachine(["--members", "2", "--data", testDirectory()]);
    const client = clientOf(machine);
    await client.ping();
    const replies = KEYS.map((key) => client.incr(key));
    await replies[0];
    for (const pid of [machine.process.pid!, ...membersOf(machine)]) process.kill(pid, "SIGINT");
    expect(await Promise.all(replies)).toEqual(KEYS.map(() => 1));
    expect((await machine.ended).code).toBe(0);
    expect(machine.stderr).not.toContain("is restarted");
  });

  it("serves TLS and plain clients on their own ports", async () => {
    const authority = new Authority(testDirectory(), "authority");
    const { cert, key } = authority.issue("server");
    const [tlsPort] = (await freePorts(1)) as [number];
    const machine = await startMachine([
      ...["--members", "2", "--tls-port", `${tlsPort}`, "--tls-auth-clients", "no"],
      ...["--tls-cert-file", cert, "--tls-key-file", key],
    ]);
    await writeKeys(clientOf(machine));
    const tls = { ca: readFileSync(authority.file) };
    for (const _ of [0, 1]) await expectKeys(connect({ port: tlsPort, tls }));
    machine.process.kill("SIGHUP");
    await until(() => machine.stderr.split("certificates were reloaded").length === 3);
  });

  it("serves Cluster clients with a wildcard address, and links only over loopback", async () => {
    const flags = ["--members", "2", "--listen", "0.0.0.0:0", "--requirepass", "secret"];
    const { port, statsUrl } = await startMachine([...flags, "--cluster-redirects", "yes"]);
    const redisOptions = { password: "secret" };
    const cluster = new Cluster([{ host: "127.0.0.1", port }], { redisOptions });
    onTestFinished(() => cluster.disconnect());
    await writeKeys(cluster);
    await expectKeys(connect({ port, ...redisOptions }));
    const loopback = { address: expect.stringMatching(/^127\.0\.0\.1:/) };
    expect(await (await fetch(`${statsUrl}/ring`)).json()).toMatchObject({
      members: [loopback, loopback],
    });
  });

  it("advertises each member at the same distance from the advertised port", async () => {
    // The members' ports are below the client port, so the advertised port has to be high.
    const machine = await startMachine([
      "--members",
      "2",
      "--advertise",
      "db.example:61000",
      "--cluster-redirects",
      "yes",
    ]);
    const slots = await clientOf(machine).cluster("SLOTS");
    expect(slots.map(([, , master]) => master!.slice(0, 2))).toEqual(
      memberPortsOf(machine).map((port) => ["db.example", 61_000 + port - machine.port]),
    );
  });

  it("imports Redis's dump.rdb at the first start only", async () => {
    const dir = testDirectory();
    const node = await startNode();
    await writeKeys(clientOf(node));
    const file = join(dir, "dump.rdb");
    await runRinglet(["snapshot", "export", file, "--node", `127.0.0.1:${node.port}`]);
    const first = await startMachine(["--members", "2", "--dir", dir]);
    await expectKeys(clientOf(first));
    await first.stop("SIGKILL");
    const second = await startMachine(["--members", "2", "--dir", dir]);
    await expectKeys(clientOf(second));
    expect(second.stderr).not.toContain("Importing");
  });

  it("starts with fewer members after the last one has left", async () => {
    const data = testDirectory();
    const machine = await startMachine(["--members", "2", "--data", data]);
    await writeKeys(clientOf(machine));
    const node = `127.0.0.1:${memberPortsOf(machine)[0]}`;
    const leave = async () => await runRinglet(["leave", "localdc/rack1/1", "--node", node]);
    await until(async () => (await leave()).code === 0);
    await until(() => machine.stderr.includes("unusedDirectory"));
    expect(existsSync(join(data, "member-1"))).toBe(false);
    expect(await readinessOf(machine)).toBe("ready\n");
    await expectKeys(clientOf(machine));
    expect((await machine.stop()).code).toBe(0);
    await expectKeys(clientOf(await startMachine(["--members", "1", "--data", data])));
  });

  it("starts a member that the topology has, even if the directory has not recorded it", async () => {
    const data = testDirectory();
    const machine = await startMachine(["--members", "2", "--data", data]);
    await writeKeys(clientOf(machine));
    await machine.stop();
    writeFileSync(join(data, "members.json"), '{"members":2,"placed":[0],"isAlone":true}');
    const flags = ["--port", "0", "--members", "1", "--data", data];
    expect((await runRinglet(["serve", ...flags])).stderr).toContain("Start with --members 2");
    await expectKeys(clientOf(await startMachine(["--members", "2", "--data", data])));
  });

  // Passing connections depends on internals of Node.js.
  it.for(NODE_MAJORS)("passes connections to its members on Node.js %i", async (major, context) => {
    const node = requireNode(context, major);
    const socket = join(testDirectory(), "redis.sock");
    const machine = await startMachine(["--members", "1", "--unixsocket", socket], { node });
    await writeKeys(clientOf(machine));
    await expectKeys(connect({ path: socket }));
    await machine.stop("SIGKILL");
  });

  it("stops cleanly while its members are still starting", async () => {
    const server = startRinglet(["serve", "--port", "0", "--members", "2"]);
    onTestFinished(() => void server.process.kill("SIGKILL"));
    await until(() => membersOf(server).length === 2);
    server.process.kill("SIGTERM");
    expect((await server.ended).code).toBe(0);
  });
});
