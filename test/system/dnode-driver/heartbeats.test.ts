// Tests that heartbeats with an address notify a node that a peer is alive or leaving.

import { expect, it, onTestFinished } from "vitest";
import { createNode, type Node } from "../../../src/runtime/node/create-node.ts";
import { freePorts } from "../helpers/cluster-harness.ts";
import { AT_ONE } from "../helpers/levels.ts";
import { until } from "../helpers/until.ts";
import {
  Asker,
  command,
  type Frame,
  frame,
  GOSSIP_ACK,
  GOSSIP_SHUTDOWN,
  GOSSIP_SYN,
  Listener,
  REQ,
  REQ_FORWARD,
} from "./driver-peer.ts";

/** A node whose other member is a peer of this test. */
async function startNode(): Promise<{ node: Node; own: number; other: number; heard: string[] }> {
  const [own, other] = (await freePorts(2)) as [number, number];
  const node = await createNode({
    data: false,
    listen: "127.0.0.1:0",
    tokens: "0",
    rack: "r1",
    dynListen: { port: own },
    dynSeeds: `127.0.0.1:${other}:r2:localdc:0`,
    ...AT_ONE,
  });
  onTestFinished(() => node.close());
  const heard: string[] = [];
  node.onMember(({ kind, member }) => {
    if (member.rack === "r2") heard.push(kind);
  });
  return { node, own, other, heard };
}

async function connect(port: number): Promise<Asker> {
  const peer = await Asker.connect(port);
  onTestFinished(() => peer.close());
  return peer;
}

const isOf = (type: number) => (one: Frame) => one.type === type;

it("a member that announces its shutdown is down immediately, until its next heartbeat", async () => {
  const { node, own, other, heard } = await startNode();
  const listener = await Listener.listen(other);
  onTestFinished(() => listener.close());
  await until(() => node.members()[1]!.state === "up");
  const peer = await connect(own);
  const address = `127.0.0.1:${other}`;
  peer.send(frame(1, GOSSIP_SYN, ` ${address}\n`));
  await until(() => node.members()[1]!.finding?.health === "alive");
  // It must hear the node, too, to take it for alive.
  await until(() => listener.received.some(isOf(GOSSIP_ACK)));
  expect(listener.received.find(isOf(GOSSIP_ACK))!.payload).toBe(`127.0.0.1:${own}`);

  peer.send(frame(0, GOSSIP_SHUTDOWN, address));
  await until(() => node.members()[1]!.state === "down");
  expect(node.members()[1]).toMatchObject({
    reason: expect.stringContaining("it is shutting down"),
    finding: { health: "left" },
  });
  await until(() => listener.connections === 0);
  // It could be reached, and is not looked for.
  await new Promise((resolve) => setTimeout(resolve, 500));
  expect([node.members()[1]!.state, listener.connections]).toEqual(["down", 0]);

  peer.send(frame(2, GOSSIP_SYN, address));
  await until(() => node.members()[1]!.state === "up");
  expect(heard).toEqual(["up", "alive", "left", "down", "alive", "up"]);

  await node.close();
  await until(() => listener.received.some(isOf(GOSSIP_SHUTDOWN)));
  expect(listener.received.find(isOf(GOSSIP_SHUTDOWN))!.payload).toBe(`127.0.0.1:${own}`);
});

it("a member that sends heartbeats receives requests marked so that it does not forward them to other racks", async () => {
  const { node, own, other } = await startNode();
  const listener = await Listener.listen(other);
  onTestFinished(() => listener.close());
  await until(() => node.members()[1]!.state === "up");
  const typeOf = async (...args: [string, string, string]) => {
    await node.execute(args, { consistency: "DC_QUORUM" });
    return listener.received.findLast(({ payload }) => payload === command(...args))?.type;
  };
  expect(await typeOf("SET", "a", "1")).toBe(REQ);
  (await connect(own)).send(frame(1, GOSSIP_SYN, `127.0.0.1:${other}`));
  await until(() => listener.received.some(isOf(GOSSIP_ACK)));
  expect(await typeOf("SET", "a", "3")).toBe(REQ_FORWARD);
  expect(await typeOf("GETSET", "a", "4")).toBe(REQ_FORWARD);
});

it("each rack of another datacenter receives a write directly if its members would not forward it", async () => {
  const [own, ...others] = (await freePorts(3)) as [number, number, number];
  const node = await createNode({
    data: false,
    listen: "127.0.0.1:0",
    tokens: "0",
    rack: "r1",
    dynListen: { port: own },
    dynSeeds: others.map((port, i) => `127.0.0.1:${port}:far${i}:elsewhere:0`).join(","),
  });
  onTestFinished(() => node.close());
  const listeners = await Promise.all(others.map((port) => Listener.listen(port)));
  onTestFinished(() => {
    for (const listener of listeners) listener.close();
  });
  await until(() => node.members().every(({ state }) => state === "up"));
  const peer = await connect(own);
  for (const port of others) peer.send(frame(1, GOSSIP_SYN, `127.0.0.1:${port}`));
  await until(() => listeners.every(({ received }) => received.some(isOf(GOSSIP_ACK))));
  await node.set("a", "1");
  const set = command("set", "a", "1");
  const has = ({ received }: Listener) =>
    received.some(({ type, payload }) => type === REQ_FORWARD && payload.toLowerCase() === set);
  await until(() => listeners.every(has));
});

it("heartbeats of an unreachable member are accepted, and those of unknown senders are ignored", async () => {
  const { node, own, other, heard } = await startNode();
  const peer = await connect(own);
  peer.send(
    frame(1, GOSSIP_SYN, "10.0.0.9:8101"),
    frame(2, GOSSIP_SYN, ""),
    frame(3, GOSSIP_SYN, "\u00ff\u00fe"),
    frame(4, GOSSIP_SHUTDOWN, `127.0.0.1:${own}`),
    frame(5, GOSSIP_ACK, `127.0.0.1:${other}`),
  );
  await until(() => node.members()[1]!.finding?.health === "alive");
  expect(node.members()[1]!.state).toBe("down");
  expect(heard).toEqual(["alive"]);
  expect(await peer.ask("PING\r\n")).toBe("+PONG\r\n");
});
