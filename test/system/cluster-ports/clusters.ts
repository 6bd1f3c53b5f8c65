/** Valkey and Ringlet clusters with plain and TLS ports, and the events that the scenario causes. */

import { spawn } from "node:child_process";
import { once } from "node:events";
import { join } from "node:path";
import { expect, onTestFinished, type TestContext } from "vitest";
import { startInProcess } from "../cluster/in-process.ts";
import { RawClient } from "../differential/raw-client.ts";
import { Authority, testDirectory } from "../helpers/certificates.ts";
import { type Cluster, freePorts, places } from "../helpers/cluster-harness.ts";
import { requireProgram, requireServer } from "../helpers/programs.ts";
import { until } from "../helpers/until.ts";
import { LOW, leaderOf, slotsAt, startSharded, untilLeads } from "../shards/sharded-cluster.ts";
import { addSpares, atRest, shardCommand } from "../shards/splitting.ts";
import { HOST, type Seeds } from "./clients.ts";

export const REDIRECTS = ["--cluster-redirects", "yes"];

export interface ScenarioCluster {
  /** The first node is the one that fails. */
  readonly plain: Seeds;
  readonly tls: Seeds;
  /** In order. Each resolves when the running nodes agree about the slots. */
  readonly events: Readonly<Record<string, () => Promise<unknown>>>;
}

/** Returns an object that sends commands to a plain port, on a new connection each time. */
export const nodeAt = (port: number) => ({
  async send(...commands: Parameters<RawClient["send"]>[0]) {
    const client = await RawClient.connect({ host: HOST, port });
    return client.send(commands).finally(() => client.close());
  },
});

export const dropClients = (port: number) =>
  nodeAt(port).send(["CLIENT", "KILL", "TYPE", "normal"]);

/** Waits until the nodes name the same `count` masters, all of which are among them. */
export const untilAgreed = (ports: readonly number[], count: number) =>
  until(async () => {
    const maps = await Promise.all(ports.map((port) => slotsAt(nodeAt(port))));
    const masters = maps.map((ranges) => ranges.map((range) => range.ports[0]!));
    const [first] = masters as [number[]];
    const isComplete = new Set(first).size === count && first.every((port) => ports.includes(port));
    return isComplete && masters.every((one) => one.join() === first.join());
  });

/** Reserves TLS ports, and returns the flags for each, which are the same in Valkey and Ringlet. */
export async function prepareTls(context: TestContext, count: number) {
  requireProgram(context, "openssl");
  const authority = new Authority(testDirectory(), "ca");
  const { cert, key } = authority.issue("node");
  const ports = await freePorts(count);
  const flagsOf = (index: number) => [
    ...["--tls-port", `${ports[index]}`, "--tls-auth-clients", "no"],
    ...["--tls-cert-file", cert, "--tls-key-file", key],
  ];
  return { ports, ca: authority.file, flagsOf };
}

const portsOf = ({ members }: Cluster) =>
  members.filter(({ runs }) => runs).map(({ port }) => port);

/** Three members that all store every key. */
export async function ring(context: TestContext): Promise<ScenarioCluster & { cluster: Cluster }> {
  const tls = await prepareTls(context, 3);
  const flags = [...REDIRECTS, "--hash", "slot"];
  const cluster = await startInProcess({
    places: places(3),
    processes: [0],
    flags,
    flagsOf: tls.flagsOf,
  });
  const first = cluster.members[0]!;
  const settle = async () => {
    await cluster.ready();
    await untilAgreed(portsOf(cluster), portsOf(cluster).length);
  };
  await settle();
  return {
    cluster,
    plain: { ports: portsOf(cluster) },
    tls,
    events: {
      "a dropped connection": () => dropClients(first.port),
      "a failover": () => first.kill().then(settle),
      "a restart": () => first.start().then(settle),
    },
  };
}

/** One strict shard of three members, and three spare members. */
export async function shards(context: TestContext): Promise<ScenarioCluster> {
  const tls = await prepareTls(context, 6);
  const folder = testDirectory();
  const flagsOf = (index: number) => [...tls.flagsOf(index), "--data", join(folder, `${index}`)];
  const shard = await startSharded({ places: places(3), flags: REDIRECTS, flagsOf });
  const cluster = await addSpares(shard, REDIRECTS, (index) => tls.flagsOf(index + 3));
  const first = cluster.members[0]!;
  return {
    plain: { ports: portsOf(cluster) },
    tls,
    events: {
      async "a split"() {
        expect(await shardCommand(first, "split", "0")).toMatchObject({ code: 0 });
        await atRest(first);
        await untilLeads(cluster.members[4]!);
        await untilAgreed(portsOf(cluster), 2);
      },
      "a dropped connection": () => dropClients(first.port),
      async "a failover"() {
        await first.kill();
        await leaderOf(cluster, LOW);
        await untilAgreed(portsOf(cluster), 2);
      },
      async "a restart"() {
        await first.start();
        await untilLeads(first);
        await untilAgreed(portsOf(cluster), 2);
      },
    },
  };
}

/** A primary with a replica, and a primary without slots. */
export async function valkey(context: TestContext): Promise<ScenarioCluster> {
  const tls = await prepareTls(context, 3);
  const [ports, buses] = [await freePorts(3), await freePorts(3)];
  const folders = ports.map(testDirectory);
  const start = async (at: number) => {
    const flags = [
      ...["--bind", HOST, "--port", `${ports[at]}`, "--dir", folders[at]!, "--save", ""],
      ...["--cluster-enabled", "yes", "--cluster-port", `${buses[at]}`, ...tls.flagsOf(at)],
      ...["--repl-diskless-sync-delay", "0", "--cluster-node-timeout", "3000"],
    ];
    const server = spawn(requireServer(context, "valkey-9.1"), flags, { stdio: "ignore" });
    const exited = once(server, "close");
    const kill = async () => {
      server.kill("SIGKILL");
      await exited;
    };
    onTestFinished(kill);
    await reports(at, "PING", "PONG");
    return { kill };
  };
  const ask = async (at: number, line: string) =>
    (await nodeAt(ports[at]!).send(line.split(" ")))[0]!;
  const run = async (at: number, line: string) => expect(await ask(at, line)).toBe("+OK\r\n");
  const idOf = async (at: number) => (await ask(at, "CLUSTER MYID")).split("\r\n")[1];
  const reports = (at: number, line: string, text: string) =>
    expect.poll(() => ask(at, line)).toContain(text);
  const settle = async (running: number[], masters: number) => {
    await untilAgreed(
      running.map((at) => ports[at]!),
      masters,
    );
    for (const at of running) await reports(at, "CLUSTER INFO", "cluster_state:ok");
  };
  const [first] = await Promise.all([0, 1, 2].map(start));
  await run(0, "CLUSTER ADDSLOTSRANGE 0 16383");
  for (const at of [1, 2]) await run(0, `CLUSTER MEET ${HOST} ${ports[at]} ${buses[at]}`);
  await settle([0, 1, 2], 1);
  await run(1, `CLUSTER REPLICATE ${await idOf(0)}`);
  await reports(1, "INFO", "master_link_status:up");
  for (const at of [0, 2]) await reports(at, "CLUSTER NODES", "slave");
  return {
    plain: { ports },
    tls,
    events: {
      async "a split"() {
        await run(0, `CLUSTER MIGRATESLOTS SLOTSRANGE 8192 16383 NODE ${await idOf(2)}`);
        await settle([0, 1, 2], 2);
      },
      "a dropped connection": () => dropClients(ports[0]!),
      async "a failover"() {
        await first!.kill();
        // One of two primaries is no majority for an automatic failover.
        await run(1, "CLUSTER FAILOVER TAKEOVER");
        await settle([1, 2], 2);
      },
      async "a restart"() {
        await start(0);
        await reports(0, "INFO", "master_link_status:up");
        // A shard's preferred leader takes over again too.
        await run(0, "CLUSTER FAILOVER TAKEOVER");
        await settle([0, 1, 2], 2);
        await reports(1, "INFO", "master_link_status:up");
      },
    },
  };
}
