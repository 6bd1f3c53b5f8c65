// A stopping member hands over before it drains, and then refuses connections as a stopped server does.
import { once } from "node:events";
import { connect, type NetConnectOpts } from "node:net";
import { join } from "node:path";
import { setTimeout as sleep } from "node:timers/promises";
import { describe, expect, it, onTestFinished } from "vitest";
import type { Node } from "../../../src/runtime/node/create-node.ts";
import { masterAt, messagesAt, send, switchText } from "../cluster-ports/sentinel-client.ts";
import { RawClient } from "../differential/raw-client.ts";
import { freePorts } from "../helpers/cluster-harness.ts";
import { startNode } from "../helpers/harness.ts";
import { temporaryFolder } from "../helpers/restartable-server.ts";
import { until } from "../helpers/until.ts";
import { type StrictOptions, startNodes } from "../strict/targets.ts";

const host = "127.0.0.1";

/** Opens a connection that ignores the end of the stream, as one in the pool of redis-py does. */
async function openIdle(port: number) {
  const socket = connect({ host, port, allowHalfOpen: true }).on("error", () => {});
  onTestFinished(() => void socket.destroy());
  socket.write("PING\r\n");
  await once(socket, "data");
  return { socket, ended: once(socket, "end") };
}

const outcomeOf = (address: NetConnectOpts) =>
  new Promise((resolve) => {
    const socket = connect(address, () => {
      socket.destroy();
      resolve("connected");
    }).on("error", (error: NodeJS.ErrnoException) => resolve(error.code));
  });

async function start(options: StrictOptions): Promise<Node[]> {
  const nodes = await startNodes(3, options);
  onTestFinished(async () => void (await Promise.all(nodes.map((node) => node.close()))));
  const isActive = (node: Node) =>
    node.members().every((one) => one.life === "active" && one.clients);
  await until(() => nodes.every(isActive));
  return nodes;
}

async function leaderOf(nodes: readonly Node[]): Promise<Node> {
  const leads = ({ served }: Node) => served.dispatcher.strict!.group.leads;
  await until(() => nodes.some(leads));
  return nodes.find(leads)!;
}

it("a node that drains refuses new Redis connections, while its health endpoint answers", async () => {
  const [sentinel, stats] = (await freePorts(2)) as [number, number];
  const path = join(temporaryFolder(), "s");
  const node = await startNode({
    flags: [
      ...["--sentinel-port", String(sentinel), "--unixsocket", path],
      ...["--stats-listen", `${host}:${stats}`],
    ],
  });
  const idle = await openIdle(node.port);
  // Input keeps the node draining.
  const sending = setInterval(() => idle.socket.write("PING\r\n"), 100);
  onTestFinished(() => clearInterval(sending));
  const stopped = node.stop();
  await idle.ended;
  expect(await outcomeOf({ host, port: node.port })).toBe("ECONNREFUSED");
  expect(await outcomeOf({ host, port: sentinel })).toBe("ECONNREFUSED");
  expect(await outcomeOf({ path })).toBe("ENOENT");
  expect((await fetch(`http://${host}:${stats}/healthz`)).status).toBe(503);
  clearInterval(sending);
  idle.socket.destroy();
  expect((await stopped).code).toBe(0);
});

it("a connection that has been idle does not delay the shutdown", async () => {
  const [node] = (await startNodes(1, { drainTimeoutMs: 1500 })) as [Node];
  onTestFinished(() => node.close());
  await openIdle(node.address.port);
  // A connection counts as idle after two seconds, which no setting shortens.
  await sleep(2100);
  expect(await node.drain()).toBe(0);
});

describe("a strict leader", () => {
  it("announces its successor and redirects its clients before it disconnects them", async () => {
    const nodes = await start({ strict: "all", answerAs: "any" });
    const leader = await leaderOf(nodes);
    const { port } = leader.address;
    expect(await masterAt(port)).toBe(port);
    const heard = await messagesAt(port);
    const idle = await openIdle(port);
    const client = await RawClient.connect({ host, port, noDelay: true });
    onTestFinished(() => client.close());
    await client.send([["CLUSTER", "SLOTS"]]);
    const drained = leader.drain();
    let reply: string | undefined;
    do [reply] = await client.send([["SET", "key", "1"]]);
    while (reply === "+OK\r\n");
    await idle.ended;
    const successor = (await leaderOf(nodes)).address.port;
    expect(reply).toBe(`-MOVED 12539 ${host}:${successor}\r\n`);
    await until(() => heard.includes(switchText(port, successor)));
    idle.socket.destroy();
    await drained;
  });

  it("hands over the strict databases and the collections in close()", async () => {
    const lines: string[] = [];
    const note = (text: string, fields?: object) => void lines.push(text + JSON.stringify(fields));
    const log = { debug() {}, info: note, warn: note, error: note };
    const nodes = await start({ strict: "all", log });
    const leader = await leaderOf(nodes);
    for (const node of nodes) void node.group;
    const { self } = leader.served.dispatcher.strict!.group.status!;
    await until(async () => {
      const [reply] = await send(leader.address.port, `RINGLET GROUP LEAD ${self}`);
      return reply === "+OK\r\n";
    });
    await until(async () => {
      const [status] = await send(leader.address.port, "RINGLET GROUP STATUS");
      return status!.includes("restart: one node") && status!.match(/, lag 0/g)?.length === 3;
    });
    await leader.close();
    const planned = () => lines.filter((line) => line.includes("previous leader is shutting down"));
    // Each of the three members logs the change of both groups.
    await until(
      () => planned().length === 6,
      () => lines.join("\n"),
    );
  });
});

it("a ring member names its successor to the Sentinel clients that follow it", async () => {
  const [node, next] = (await start({})) as [Node, Node];
  const { port } = node.address;
  expect(await masterAt(port)).toBe(port);
  const heard = await messagesAt(port, "+switch-master");
  await node.drain();
  await until(() => heard.includes(switchText(port, next.address.port)));
});
