/**
 * Tests that subscribers that do not read are disconnected at a limit, on every kind of connection,
 * while other subscribers keep receiving.
 */

import { once } from "node:events";
import { connect, type Socket } from "node:net";
import { setImmediate as nextTurn } from "node:timers/promises";
import { expect, it, onTestFinished } from "vitest";
import { WebSocket } from "ws";
import { createNode } from "../../../src/runtime/node/create-any-node.ts";
import type { CreateNodeOptions } from "../../../src/runtime/node/node-options.ts";
import { unfriendlyBytes } from "../../unfriendly-data.ts";
import { freePorts } from "../helpers/cluster-harness.ts";
import { orInMemory } from "../helpers/in-memory.ts";
import { AT_ONE } from "../helpers/levels.ts";
import { until } from "../helpers/until.ts";

const HOST = "127.0.0.1";
const MESSAGE = unfriendlyBytes("message", 100_000);

async function start(options: CreateNodeOptions) {
  const listen = { listen: `${HOST}:0`, webListen: `${HOST}:0` };
  const node = await createNode(
    orInMemory({ ...listen, subscriberLimit: 1024 * 1024, ...options }),
  );
  onTestFinished(() => node.close());
  await node.ready();
  return node;
}
type Node = Awaited<ReturnType<typeof start>>;

/** Sends a request, and reads nothing behind the first answer to it. */
async function askAndStop(port: number, request: string): Promise<Socket> {
  const socket = connect(port, HOST);
  onTestFinished(() => void socket.destroy());
  socket.write(request);
  await once(socket, "data");
  return socket.pause();
}

async function openWebSocket(port: number): Promise<WebSocket> {
  const socket = new WebSocket(`ws://${HOST}:${port}`);
  onTestFinished(() => socket.terminate());
  await once(socket, "open");
  socket.send(Buffer.from("SUBSCRIBE news\r\n"));
  await once(socket, "message");
  socket.pause();
  return socket;
}

async function letsGoOfSlowOnes(node: Node, sender: Node): Promise<void> {
  const heard: number[] = [];
  const reader = node.subscribe("news");
  reader.onMessage(({ message }) => heard.push(message.length));
  await reader.ready;
  const sockets = [
    await askAndStop(node.address.port, "SUBSCRIBE news\r\n"),
    await askAndStop(
      node.webAddress!.port,
      `GET /subscribe/news HTTP/1.1\r\nHost: ${HOST}\r\n\r\n`,
    ),
  ];
  const webSocket = await openWebSocket(node.webAddress!.port);
  const publish = async () => {
    await nextTurn();
    return sender.execute(["PUBLISH", "news", MESSAGE]);
  };
  await until(async () => (await publish()) === 4);
  let sent = 0;
  while ((await publish()) !== 1) sent++;
  expect(sent).toBeGreaterThan(10);
  // They find the end behind what they had not read.
  const closed = [...sockets, webSocket].map((socket) => once(socket, "close"));
  for (const socket of sockets) socket.resume();
  webSocket.resume();
  await Promise.all(closed);
  await until(() => heard.length > sent);
  reader.close();
}

it("a standalone node disconnects slow subscribers, and keeps serving the others", async () => {
  const node = await start({});
  await letsGoOfSlowOnes(node, node);
});

it("a ring member disconnects slow subscribers to messages from another member", async () => {
  const ports = await freePorts(2);
  const seeds = ports.map((port, at) => `${HOST}:${port}:r${at}:dc1:0`);
  const [one, other] = await Promise.all(
    ports.map((port, at) =>
      start({
        clusterName: "slow",
        datacenter: "dc1",
        rack: `r${at}`,
        tokens: "0",
        dynListen: `${HOST}:${port}`,
        dynSeeds: [seeds[1 - at]!],
        ...AT_ONE,
      }),
    ),
  );
  await letsGoOfSlowOnes(one!, other!);
});

it("an in-process subscriber that does not read fails with SUBSCRIBER_SLOW", async () => {
  const node = await start({});
  const slow = node.subscribe("news");
  await slow.ready;
  while ((await node.execute(["PUBLISH", "news", MESSAGE])) !== 0) await nextTurn();
  const reading = (async () => {
    for await (const _ of slow);
  })();
  await expect(reading).rejects.toMatchObject({ code: "SUBSCRIBER_SLOW" });
});
