// --answer-as: a client that probes a port finds one kind of server, as it does with redis-server.
import { spawn } from "node:child_process";
import { mkdtempSync, rmSync, writeFileSync } from "node:fs";
import { tmpdir } from "node:os";
import { join } from "node:path";
import { Cluster, Redis } from "ioredis";
import { describe, expect, it, onTestFinished } from "vitest";
import { serveInProcess, startInProcess } from "../cluster/in-process.ts";
import { ELECTION, freePorts, places } from "../helpers/cluster-harness.ts";
import { runRinglet, startNode } from "../helpers/harness.ts";
import { orInMemory } from "../helpers/in-memory.ts";
import { started } from "../helpers/other-servers.ts";
import { requireProgram } from "../helpers/programs.ts";
import { until } from "../helpers/until.ts";
import { connect, expectKeys, KEYS, memberPortsOf, writeKeys } from "../members/machine.ts";
import { send } from "./sentinel-client.ts";

const { createNode, joinCluster }: typeof import("../../../src/runtime/node/exports.ts") =
  await import(join(import.meta.dirname, "../../../dist/lib/node.js"));
const host = "127.0.0.1";

/** The requests from which clients infer the kind of server, with the part of the reply that counts. */
const PROBES: Record<string, RegExp> = {
  HELLO: /mode\r\n\$\d+\r\n\w+(\r\n\$4\r\nrole\r\n\$\d+\r\n\w+)?/,
  ROLE: /master|slave|sentinel/,
  "INFO server": /redis_mode:\w+/,
  "INFO cluster": /cluster_enabled:\d/,
  "INFO replication": /role:\w+/,
  "INFO sentinel": /master0:name=\w+,status=ok/,
  INFO: /# (Keyspace|Sentinel)/,
  "CONFIG GET cluster-enabled": /yes|no/,
  "COMMAND INFO sentinel": /sentinel/,
  "COMMAND INFO get": /get/,
  "COMMAND DOCS sentinel": /sentinel/,
  "COMMAND LIST FILTERBY PATTERN sentinel*": /sentinel/,
  COMMAND: /sentinel\|masters/,
  "SENTINEL MASTERS": /mymaster/,
  "SENTINEL NOTHING": /./,
  SENTINEL: /./,
  "CLUSTER INFO": /cluster_state/,
  "CLUSTER NODES": /myself/,
  "CLUSTER SLOTS": /^\*/,
  "CLUSTER SHARDS": /^\*/,
  DBSIZE: /^:/,
  "ECHO text": /text/,
  "SELECT 1": /OK/,
  "SELECT 0": /OK/,
  ASKING: /OK/,
  READONLY: /OK/,
  READWRITE: /OK/,
};

async function probe(port: number): Promise<Record<string, string | undefined>> {
  const replies = await send(port, ...Object.keys(PROBES));
  return Object.fromEntries(
    Object.entries(PROBES).map(([request, part], i) => {
      const reply = replies[i]!;
      const counted = reply.startsWith("-") ? reply : part.exec(reply)?.[0];
      return [request, counted?.replace(/name=\w+/, "")];
    }),
  );
}

async function newNode(options: Parameters<typeof createNode>[0]) {
  const node = await createNode(orInMemory({ port: 0, ...options }));
  onTestFinished(() => node.close());
  return node;
}

/** Returns the replies of a standalone node, which the first test compares with redis-server's. */
async function probeOf(kind: "plain" | "cluster" | "sentinel") {
  const node = await newNode({ answerAs: kind });
  return probe((node.sentinelAddress ?? node.address).port);
}

/** READONLY selects local reads at a plain member. */
const probeOfMember = async () => ({
  ...(await probeOf("plain")),
  READONLY: "OK",
  READWRITE: "OK",
});

function newFolder(): string {
  const folder = mkdtempSync(join(tmpdir(), "ringlet-"));
  onTestFinished(() => rmSync(folder, { recursive: true, force: true }));
  return folder;
}

/** Returns a field of every entry in a reply of SENTINEL. */
async function listed(port: number, subcommand: string, field: string): Promise<string[]> {
  const [reply] = await send(port, `SENTINEL ${subcommand} mymaster`);
  const values = reply!.matchAll(new RegExp(`\r\n${field}\r\n\\$\\d+\r\n(.*)`, "g"));
  return [...values].map(([, value]) => value!).sort();
}

/** Waits until all Sentinel ports name the same master, and returns its port. */
async function agreedMaster(ports: readonly number[]): Promise<number> {
  let named: string[] = [];
  await until(async () => {
    named = (await Promise.all(ports.map((port) => listed(port, "MASTER", "port")))).flat();
    return new Set(named).size === 1;
  });
  return Number(named[0]);
}

/** Returns a list that collects the +switch-master messages of a Sentinel port. */
async function switchesAt(port: number): Promise<string[]> {
  const heard: string[] = [];
  const subscriber = connect({ host, port }).on("message", (_, text) => heard.push(text));
  await subscriber.subscribe("+switch-master");
  return heard;
}

const sentinelPortOf = (ready: string) => Number(/Sentinel on \S+:(\d+)/.exec(ready)![1]);

describe("a standalone node", () => {
  it.for([
    ["plain", []],
    ["cluster", ["--cluster-enabled", "yes"]],
    ["sentinel", ["--sentinel"]],
  ] as const)("answers the probes as a %s redis-server does", async ([kind, flags], context) => {
    const program = requireProgram(context, "redis-server");
    const [port, bus] = (await freePorts(2)) as [number, number];
    const cwd = newFolder();
    const master = await newNode({ answerAs: "plain" });
    const own =
      kind === "sentinel"
        ? `sentinel monitor mymaster ${host} ${master.address.port} 1`
        : `cluster-port ${bus}`;
    writeFileSync(join(cwd, "redis.conf"), `bind ${host}\nport ${port}\n${own}\n`);
    await started(spawn(program, ["redis.conf", ...flags], { cwd, stdio: "ignore" }), port);
    expect(await probeOf(kind)).toEqual(await probe(port));
  });

  it("is not taken for a Sentinel by RedisInsight, and names the flag that changes that", async () => {
    const asRedisInsight = async (...flags: string[]) => {
      const node = await serveInProcess({ flags });
      const requests = ["CLIENT SETNAME redisinsight-common-1", "SENTINEL MASTERS"];
      return (await send(node.port, ...requests, "SENTINEL MASTER a")).join() + node.log();
    };
    expect(await asRedisInsight()).toMatch(/(-ERR unknown command.*){2}--answer-as sentinel/s);
    expect(await asRedisInsight("--answer-as", "Any")).toContain("mymaster");
    expect(await asRedisInsight("--cluster-enabled", "yes")).toContain("mymaster");
  });

  it("reads the settings from redis.conf, and maps the Sentinel port like the client port", async () => {
    const [port, sentinel] = (await freePorts(2)) as [number, number];
    const file = join(newFolder(), "redis.conf");
    writeFileSync(file, `sentinel-port ${sentinel}\r\nrequirepass secret\r\nsave ""\r\n`);
    const node = await newNode({ confFile: file, bind: host, port, advertise: `db:${port + 1}` });
    expect(node.sentinelAddress).toEqual({ host, port: sentinel });
    expect(node.served.dispatcher.clustering.serving.sentinelPort).toBe(sentinel + 1);
    const ask = "SENTINEL GET-MASTER-ADDR-BY-NAME mymaster";
    const replies = await send(sentinel, ask, "AUTH secret", ask, "INFO server");
    expect(replies[0]).toMatch(/^-NOAUTH/);
    expect(replies[2]).toBe(`*2\r\n$2\r\ndb\r\n$5\r\n${port + 1}\r\n`);
    expect(replies[3]).toContain(`tcp_port:${sentinel}\r\n`);
  });

  it("keeps the data and the application's messages off the Sentinel port", async () => {
    const node = await newNode({ answerAs: "sentinel" });
    const { port } = node.sentinelAddress!;
    for (const reply of await send(port, "SET a 1", "GET a", "FLUSHALL", "RINGLET FORWARD")) {
      expect(reply).toMatch(/^-ERR unknown command/);
    }
    await connect({ host, port }).psubscribe("*");
    expect(await send(node.address.port, "PUBLISH news text", "EXISTS a")).toEqual([
      ":0\r\n",
      ":0\r\n",
    ]);
    expect(await probe(node.address.port)).toEqual(await probeOf("plain"));
  });

  it("keeps all databases for the application that embeds a Cluster node", async () => {
    const node = await newNode({ answerAs: "cluster" });
    expect(await send(node.address.port, "RINGLET FORWARD", "SELECT 1")).toEqual([
      "+OK\r\n",
      "+OK\r\n",
    ]);
    expect(await node.execute(["SET", "a", "1"], { database: 1, as: "text" })).toBe("OK");
  });
});

describe("contradictory settings", () => {
  it.for<[object, string]>([
    [{ answerAs: "plain", clusterEnabled: true }, "plain contradicts --cluster-enabled"],
    [{ answerAs: "plain", clusterRedirects: true }, "plain contradicts --cluster-redirects"],
    [{ sentinelPort: 26379, clusterRedirects: true }, "sentinelPort: sentinel contradicts"],
    [{ answerAs: "cluster", sentinelPort: 26379 }, "--answer-as cluster has no Sentinel port"],
    [{ port: 26379, sentinelPort: 26379 }, "26379 is the client port"],
    [{ answerAs: "sentinel", port: 50000 }, "set --sentinel-port"],
    [{ answerAs: "sentinel", port: undefined, listen: false }, "this node has none"],
    [{ answerAs: "sentinel", backend: { address: `${host}:1` } }, "in proxy mode"],
  ])("are refused: %j", async ([options, text]) => {
    await expect(newNode(options)).rejects.toMatchObject({
      code: "BAD_SETTING",
      message: expect.stringContaining(text),
    });
  });

  it("are refused once by a server with --members", async () => {
    const flags = "--port 0 --members 2 --answer-as sentinel --cluster-redirects yes";
    const { code, stderr } = await runRinglet(["serve", ...flags.split(" ")]);
    expect(code).not.toBe(0);
    expect(stderr.match(/sentinel contradicts --cluster-redirects/g)).toHaveLength(1);
  });
});

describe("a cluster", () => {
  it("of plain strict members is a master without CLUSTER to rueidis and StackExchange.Redis", async () => {
    const flags = ["--strict", "all"];
    const cluster = await startInProcess({ places: places(3), flags });
    await cluster.ready();
    const plain = await probeOfMember();
    const disabled = "-ERR This instance has cluster support disabled\r\n";
    for (const { port } of cluster.members) {
      expect(await probe(port)).toEqual(plain);
      expect(
        await send(port, "CLIENT SETINFO LIB-NAME rueidis", "CLUSTER SLOTS", "DEL a b"),
      ).toEqual(["+OK\r\n", disabled, ":0\r\n"]);
      expect(
        await send(port, "CLIENT SETINFO LIB-NAME SE.Redis", "CLUSTER NODES", "SELECT 1"),
      ).toEqual(["+OK\r\n", disabled, "+OK\r\n"]);
    }
    for (const flag of ["--answer-as cluster", "--answer-as sentinel"]) {
      expect(cluster.members[0]!.log.split(flag)).toHaveLength(2);
    }
    // `ringlet snapshot` finds the members to fail over to in this way.
    const [, others] = await send(
      cluster.members[0]!.port,
      "RINGLET FORWARD",
      "SENTINEL SENTINELS mymaster",
    );
    expect(others).toMatch(/^\*2\r\n/);
  });

  it("has Sentinel ports that list each other, and that follow a change of leader", async () => {
    const ports = await freePorts(3);
    const cluster = await startInProcess({
      places: places(3),
      flags: ["--strict", "all", "--answer-as", "sentinel"],
      flagsOf: (i) => ["--sentinel-port", `${ports[i]}`],
    });
    await cluster.ready();
    const sentinel = await probeOf("sentinel");
    for (const port of ports) {
      const others = ports.filter((other) => other !== port).map(String);
      await expect.poll(() => listed(port, "SENTINELS", "port")).toEqual(others.sort());
      await expect.poll(() => probe(port)).toEqual(sentinel);
    }
    // StackExchange.Redis requires that its handshake ends with the server type "sentinel".
    const handshake = ["CLIENT SETINFO LIB-NAME SE.Redis", "SENTINEL MASTERS", "INFO server"];
    expect((await send(ports[0]!, ...handshake))[2]).toContain("redis_mode:sentinel");

    // The leader can change at any time, if its process stalls for longer than the election timeout.
    const probeListed = async (subcommand: string) =>
      probe(Number((await listed(ports[0]!, subcommand, "port"))[0]));
    await expect.poll(() => probeListed("MASTER")).toEqual(await probeOf("plain"));
    expect(await listed(ports[0]!, "REPLICAS", "port")).toHaveLength(2);
    await expect
      .poll(() => probeListed("REPLICAS"))
      .toMatchObject({
        HELLO: expect.stringMatching(/standalone.*replica/s),
        ROLE: "slave",
        "INFO replication": "role:slave",
        "SENTINEL MASTERS": expect.stringMatching(/^-ERR unknown command/),
        "CLUSTER NODES": expect.stringMatching(/^-ERR This instance has cluster support disabled/),
      });

    const sentinels = ports.map((port) => ({ host, port }));
    const client = connect({ name: "mymaster", sentinels, retryStrategy: () => 50 });
    await client.set("a", "1");
    const heard = await Promise.all(ports.map(switchesAt));
    const master = await agreedMaster(ports);
    const leader = cluster.members.findIndex(({ port }) => port === master);
    const other = (leader + 1) % 3;
    // ioredis reads the role from INFO when it connects.
    const replicas = cluster.members.map(({ port }) => port).filter((port) => port !== master);
    const atReplicas = replicas.map((port) => connect({ host, port }));
    await Promise.all(atReplicas.map((one) => one.ping()));
    await cluster.members[leader]!.stop();
    await expect
      .poll(() => heard[other]!.join("\n"))
      .toContain(`mymaster ${host} ${master} ${host} `);
    expect(await client.get("a")).toBe("1");
    const promoted = await agreedMaster([ports[other]!]);
    await expect.poll(() => atReplicas[replicas.indexOf(promoted)]!.status).toBe("end");
  });
});

describe("a server with --members", () => {
  const start = (flags: string) => startNode({ flags: ["--members", "2", ...flags.split(" ")] });

  it("is plain on the shared port, and a Cluster node on the ports of its members", async () => {
    const server = await start("--answer-as plain --cluster-redirects yes");
    const [port] = memberPortsOf(server) as [number];
    expect(await probe(server.port)).toEqual(await probeOfMember());
    expect(await probe(port)).toEqual(await probeOf("cluster"));
    await writeKeys(connect({ host, port: server.port }));
    const client = new Cluster([{ host, port }]);
    onTestFinished(() => client.disconnect());
    await expectKeys(client);
  });

  it("is a Cluster node on the shared port too", async () => {
    const server = await start("--answer-as cluster");
    expect(await probe(server.port)).toEqual(await probeOf("cluster"));
  });

  it("has a Sentinel port for each member, and hides its strict shards", async () => {
    const server = await start("--answer-as sentinel --strict all");
    const port = sentinelPortOf(server.stdout);
    const client = connect({ name: "mymaster", sentinels: [{ host, port }] });
    await writeKeys(client);
    expect(await client.dbsize()).toBe(KEYS.length);
    const [plain, sentinel] = [await probeOf("plain"), await probeOf("sentinel")];
    expect(await probe(server.port)).toEqual(await probeOfMember());
    for (const each of memberPortsOf(server)) expect(await probe(each)).toEqual(plain);
    for (const each of [port, port + 1]) expect(await probe(each)).toEqual(sentinel);
    await expect.poll(() => listed(port, "SENTINELS", "port")).toEqual([`${port + 1}`]);
    expect(await listed(port, "REPLICAS", "port")).toEqual([]);
    expect((await send(port, `GET ${KEYS[0]}`))[0]).toMatch(/^-ERR unknown command/);
  });
});

describe("an instance", () => {
  const secret = "a secret of the test cluster";

  it("is a plain master as a leader, a follower and a standby", async () => {
    const discover = (await freePorts(4)).map((port) => `${host}:${port}`);
    const common = { discover, secret, strict: "all", listen: `${host}:0`, ...ELECTION };
    const instances = await Promise.all(
      discover.map((dynListen) =>
        joinCluster(orInMemory({ ...common, dynListen, bootstrap: { expect: 4 } })),
      ),
    );
    onTestFinished(async () => {
      await Promise.allSettled(instances.map((instance) => instance.close({ timeoutMs: 0 })));
    });
    await Promise.all(instances.map((instance) => instance.ready()));
    const roles = instances.map((instance) => instance.status().role);
    expect(roles.sort()).toEqual(["owner", "owner", "owner", "standby"]);
    const plain = await probeOfMember();
    for (const instance of instances) {
      expect(await probe(instance.address.port)).toEqual(plain);
      const client = new Redis(instance.url);
      onTestFinished(() => client.disconnect());
      expect(await client.set("a", "1")).toBe("OK");
      expect(await client.cluster("KEYSLOT", "foo")).toBe(12182);
      expect(await instance.execute(["INFO", "replication"], { as: "text" })).toMatch(
        /role:master\r\nconnected_slaves:0/,
      );
    }
  });

  it("refuses another kind, and warns about the options for Cluster clients", async () => {
    const options = { data: newFolder(), listen: `${host}:0` };
    for (const other of [{ answerAs: "cluster" }, { sentinelPort: 26379 }] as const) {
      await expect(joinCluster(orInMemory({ ...options, ...other }))).rejects.toThrow(
        "as a plain master",
      );
    }
    const warnings: string[] = [];
    const warn = (message: string) => void warnings.push(message);
    const log = { debug() {}, info() {}, warn, error: warn };
    const instance = await joinCluster(orInMemory({ ...options, clusterRedirects: true, log }));
    onTestFinished(() => instance.close());
    await instance.ready();
    expect(warnings).toEqual([expect.stringContaining("clusterRedirects has no effect")]);
    expect(await probe(instance.address.port)).toEqual(await probeOfMember());
    expect(await instance.execute(["CLUSTER", "KEYSLOT", "foo"])).toBe(12182);
  });
});
