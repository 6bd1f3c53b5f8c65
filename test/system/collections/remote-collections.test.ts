/**
 * Tests the collection contract for applications that only have a client connection to a member.
 */
import { afterAll, beforeAll, describe, expect, it, onTestFinished } from "vitest";
import { WebSocket } from "ws";
import { NodeClient } from "../../../src/client/node-client.ts";
import { defineCell } from "../../../src/collections/cell.ts";
import { loadCodec } from "../../../src/runtime/node/codec.ts";
import { createNode, type Node } from "../../../src/runtime/node/create-node.ts";
import { clientMaker } from "../../../src/runtime/web/client.ts";
import { edgeNodeMaker } from "../../../src/runtime/web/create-node.ts";
import { breadth } from "../../breadth.ts";
import { Random } from "../../fuzz/random.ts";
import { CONTRACTS } from "../../unit/collections/contract.ts";
import {
  expectAnswers,
  expectContent,
  makeChanges,
} from "../../unit/collections/contract-round.ts";
import { restartHere, startInProcess } from "../cluster/in-process.ts";
import { freePorts, places } from "../helpers/cluster-harness.ts";

const codec = loadCodec();
const webSocketClass = WebSocket as unknown as typeof globalThis.WebSocket;
const free = { host: "127.0.0.1", port: 0 };

const overWebSocket = ({ webAddress }: Node): NodeClient =>
  clientMaker(() => codec)({
    url: `ws://127.0.0.1:${webAddress!.port}`,
    password: "secret",
    WebSocket: webSocketClass,
  });

describe.each<[string, (node: Node) => NodeClient]>([
  ["in memory", (node) => new NodeClient(node.served.clientParts(codec))],
  ["over a WebSocket", overWebSocket],
])("through RESP %s", (_, connect) => {
  let node: Node;
  beforeAll(async () => {
    node = await createNode({ listen: free, webListen: free, password: "secret" });
  });
  afterAll(() => node.close());

  it.each(CONTRACTS)(
    "a $kind returns and holds the same values as a local model",
    async (contract) => {
      const random = new Random(1);
      const clients = [connect(node), connect(node), connect(node)];
      onTestFinished(() => Promise.all(clients.map((client) => client.close())).then(() => {}));
      const { definition } = contract;
      const hosts = [node, ...clients];
      const writers = await Promise.all(hosts.map((host) => definition.writer(host)));
      const model = contract.newModel();
      for (let round = 0; round < breadth(10, 40); round++) {
        expectAnswers(await makeChanges(contract, random, writers, 20), model);
        for (const writer of writers) await expectContent(contract, writer, model);
      }
    },
  );
});

describe("an edge node connected to three members", () => {
  const config = defineCell<number>({ name: "config", type: "count@1" });

  it("continues on another member when its member is killed, and never reads an older value", async () => {
    const web = await freePorts(3);
    const flagsOf = (i: number) => ["--web-listen", `127.0.0.1:${web[i]}`];
    const cluster = await startInProcess({ places: places(3), processes: [0, 2], flagsOf });
    await cluster.ready();
    const connect = web.map((port) => `ws://127.0.0.1:${port}`);
    const open = async (addresses: readonly string[]) => {
      const node = await edgeNodeMaker(() => codec)({
        role: "edge",
        connect: addresses,
        WebSocket: webSocketClass,
      });
      onTestFinished(() => node.close());
      return node;
    };
    const reader = await config.reader(await open(connect));
    const writer = await config.writer(await open(connect.toReversed()));
    const seen: number[] = [];
    reader.subscribe(() => seen.push(reader.value ?? 0));
    const killed = reader.when.offline();
    for (let value = 1; value <= 300; value++) {
      await writer.set(value);
      if (value === 100) await cluster.members[0]!.kill();
    }
    await killed;
    await reader.when.is((value) => value === 300);
    expect(seen).toEqual(seen.toSorted((a, b) => a - b));

    // The same member again, and the one that the other page is connected to.
    await restartHere(cluster.members[0]!);
    await cluster.ready();
    await cluster.members[2]!.kill();
    const { version } = await writer.set(301);
    await reader.when.reaches(version);
    expect(reader.value).toBe(301);
  });
});
