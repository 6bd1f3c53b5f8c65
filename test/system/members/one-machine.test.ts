// Tests `ringlet serve --members` on one machine, as an operator and third-party clients see it.
import { existsSync, readFileSync, renameSync, writeFileSync } from "node:fs";
import { createServer } from "node:net";
import { join } from "node:path";
import { Cluster } from "ioredis";
import { describe, expect, it, onTestFinished } from "vitest";
import { createNode } from "../../../src/runtime/node/create-node.ts";
import { serveInProcess } from "../cluster/in-process.ts";
import { testDirectory } from "../helpers/certificates.ts";
import { freePorts } from "../helpers/cluster-harness.ts";
import { runRinglet } from "../helpers/harness.ts";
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

const refusalOf = async (...flags: string[]) => {
  const { code, stdout, stderr } = await runRinglet(["serve", "--port", "0", ...flags]);
  expect({ code, stdout }).toEqual({ code: 2, stdout: "" });
  expect(stderr).toMatch(/^ringlet: [^\n]+\n$/);
  return stderr;
};

describe("a server with --members", () => {
  it("serves plain and Cluster clients on one port, and stops with one signal", async () => {
    const socket = join(testDirectory(), "redis.sock");
    const flags = ["--members", "2", "--maxmemory", "64mb", "--unixsocket", socket];
    // Only this test lets the server choose the ports of its members.
    const anyPorts = ["--member-port", "0", "--web-listen", "127.0.0.1:0"];
    const machine = await startMachine([...flags, ...anyPorts, "--answer-as", "any"]);
    const [one, other] = [clientOf(machine), clientOf(machine)];
    await writeKeys(one);
    await expectKeys(other);
    const pids = await Promise.all(
      [one, other].map(async (client) => Number(/process_id:(\d+)/.exec(await client.info())![1])),
    );
    expect(pids).toEqual([machine.process.pid, machine.process.pid]);
    // The connections are on different members, where an ID must not name another client.
    expect(await one.client("ID")).not.toBe(await other.client("ID"));

    const cluster = new Cluster([{ host: machine.host, port: machine.port }]);
    onTestFinished(() => cluster.disconnect());
    await expectKeys(cluster);
    cluster.disconnect();
    const [first, second] = memberPortsOf(machine);
    const slots = await one.cluster("SLOTS");
    expect(slots.map(([from, to, master]) => [from, to, master![1]])).toEqual([
      [0, 8191, first],
      [8192, 16_383, second],
    ]);
    await expectKeys(connect({ path: socket }));
    // A job's hash must exist before a later command of its pipeline queues the job.
    const tool = clientOf(machine);
    expect(await tool.call("RINGLET", "PIPELINE-ORDER")).toBe("all");
    await tool.call("RINGLET", "FORWARD");
    expect(await tool.call("RINGLET", "PIPELINE-ORDER")).toBe("key");
    tool.disconnect();
    const web = /web on (\S+),/.exec(machine.stdout)![1]!;
    const reply = await fetch(web, { method: "POST", body: JSON.stringify(["GET", KEYS[0]]) });
    expect(await reply.json()).toEqual({ result: KEYS[0] });

    expect(await readinessOf(machine)).toBe("ready\n");
    expect(await metricOf(machine, "ringlet_memory_limit_bytes")).toEqual([2 ** 25, 2 ** 25]);
    const keys = await metricOf(machine, "ringlet_keys");
    expect([keys.length, keys[0]! + keys[1]!]).toEqual([2, KEYS.length]);
    expect(await (await fetch(machine.statsUrl)).text()).toContain("console.js");

    const ending = await machine.stop();
    expect(ending.code).toBe(0);
    expect(ending.stdout.split("\n").slice(1)).toEqual(["Ready to accept connections", ""]);
    const log = logOf(ending);
    expect(new Set(log.map((line) => line.local_member))).toEqual(new Set([0, 1, undefined]));
    expect(log.at(-1)!.msg).toBe("Stopped.");
    expect(existsSync(socket)).toBe(false);
  });

  it("applies CONFIG SET and SIGHUP to every member, also to one that restarts", async () => {
    const folder = testDirectory();
    const file = join(folder, "redis.conf");
    writeFileSync(file, "members 2\nmaxmemory 64mb\nmaxmemory-policy allkeys-lru\n");
    const machine = await startMachine([file], { cwd: folder });
    const client = clientOf(machine);
    await writeKeys(client);
    const ofMembers = (name: string) =>
      Promise.all(
        memberPortsOf(machine).map(
          async (port) => (await connect({ port, password: "new" }).config("GET", name))[1],
        ),
      );

    await client.config("SET", "maxmemory", "128mb", "requirepass", "new", "loglevel", "debug");
    expect(await ofMembers("loglevel")).toEqual(["debug", "debug"]);
    expect(await ofMembers("maxmemory")).toEqual([`${2 ** 27}`, `${2 ** 27}`]);
    expect(await client.config("SET", "member-port", memberPortsOf(machine)[0]!)).toBe("OK");
    expect(await ofMembers("port")).toEqual([`${machine.port}`, `${machine.port}`]);
    await client.config("REWRITE");
    expect(readFileSync(file, "utf8")).toMatch(/^maxmemory (128mb|134217728)$/m);
    writeFileSync(file, `${readFileSync(file, "utf8")}\nmaxclients 77\n`);
    machine.process.kill("SIGHUP");
    await expect.poll(() => ofMembers("maxclients")).toEqual(["77", "77"]);

    // A restart does not depend on the file.
    writeFileSync(file, "no directive");
    process.kill(membersOf(machine)[1]!, "SIGKILL");
    await expect
      .poll(() => metricOf(machine, "ringlet_local_member_restarts_total"))
      .toEqual([0, 1]);
    await untilReady(machine);
    expect(await ofMembers("maxclients")).toEqual(["77", "77"]);
    expect(await metricOf(machine, "ringlet_memory_limit_bytes")).toEqual([2 ** 26, 2 ** 26]);
    await expect(connect({ port: memberPortsOf(machine)[1]! }).get("key")).rejects.toThrow();
    const again = clientOf(machine, "new");
    await expectKeys(again);

    again.shutdown().catch(() => {});
    expect((await machine.ended).code).toBe(0);
  });

  it("moves keys to new members, and refuses every start that would hide keys", async () => {
    const data = testDirectory();
    const small = await startMachine(["--members", "1", "--data", data]);
    await writeKeys(clientOf(small));
    await small.stop();

    // The ports differ at each start, because any free port is requested.
    const grown = await startMachine(["--members", "2", "--data", data]);
    await expectKeys(clientOf(grown));
    await expect
      .poll(async () => (await metricOf(grown, "ringlet_keys")).map((n) => n > 50 && n < 150))
      .toEqual([true, true]);
    expect(await refusalOf("--members", "2", "--data", data)).toContain(`${data} is in use`);
    // The members share the supervisor's output, so it closes only when all of them have exited.
    await clientOf(grown).save();
    await grown.stop("SIGKILL");

    expect(await refusalOf("--members", "1", "--data", data)).toContain("Start with --members 2");
    expect(await refusalOf("--data", data)).toContain("--members auto");
    await expect(createNode({ data, listen: false })).rejects.toMatchObject({
      code: "DATA_MEMBERS",
    });
    renameSync(join(data, "member-1"), join(data, "moved"));
    expect(await refusalOf("--members", "2", "--data", data)).toContain("member 1 is missing");
    renameSync(join(data, "moved"), join(data, "member-1"));

    const restarted = await startMachine(["--members", "auto", "--data", data]);
    expect(membersOf(restarted)).toHaveLength(2);
    await expectKeys(clientOf(restarted));
  });

  it("refuses the directory of a standalone node, and leaves it usable", async () => {
    const data = testDirectory();
    const node = await serveInProcess({ flags: ["--data", data] });
    await writeKeys(clientOf(node));
    await node.stop();
    expect(await refusalOf("--members", "2", "--data", data)).toContain("ringlet snapshot export");
    await expectKeys(clientOf(await serveInProcess({ flags: ["--data", data] })));
  });

  it("names an occupied port of a member in one message", async () => {
    const [port] = (await freePorts(1)) as [number];
    const other = createServer().listen(port, "127.0.0.1");
    onTestFinished(() => void other.close());
    expect(await refusalOf("--members", "2", "--member-port", `${port}`)).toBe(
      `ringlet: member 0 needs port ${port} for Cluster clients, and it is in use: free that port, or move the members' ports with --member-port\n`,
    );
  });

  it("refuses an advertised port that leaves no valid port for a member", async () => {
    const [low, , high] = (await freePorts(3)).toSorted((one, other) => one - other);
    const ports = ["--port", `${high}`, "--member-port", `${low}`];
    expect(await refusalOf("--members", "2", ...ports, "--advertise", "db.example:1")).toMatch(
      /member 0 would advertise port -\d+, .* change the port of --advertise, or --member-port/,
    );
  });

  it("cannot be started by createNode()", async () => {
    await expect(createNode({ members: "2", listen: false })).rejects.toThrow(/ringlet serve/);
  });
});
