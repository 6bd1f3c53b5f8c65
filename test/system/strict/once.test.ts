// Tests that numbered writes are applied exactly once, whichever strict member they are resent to.
import { afterAll, beforeAll, expect, it, onTestFinished } from "vitest";
import { WebSocket } from "ws";
import { loadCodec } from "../../../src/runtime/node/codec.ts";
import type { Node } from "../../../src/runtime/node/create-node.ts";
import { edgeNodeMaker } from "../../../src/runtime/web/create-node.ts";
import { RawClient } from "../differential/raw-client.ts";
import { CuttableProxy } from "../helpers/proxy.ts";
import { until } from "../helpers/until.ts";
import { startNodes } from "./targets.ts";

const FREE = { host: "127.0.0.1", port: 0 };
let nodes: readonly Node[];
beforeAll(async () => {
  nodes = await startNodes(3, { strict: "all", webListen: FREE });
  await Promise.all(nodes.map((node) => node.ready()));
});
afterAll(() => Promise.all(nodes.map((node) => node.close())));

async function connect(at: number): Promise<RawClient> {
  const client = await RawClient.connect({ ...nodes[at]!.address, noDelay: true });
  onTestFinished(() => client.close());
  return client;
}

it("a write that is retried at another member returns its original reply", async () => {
  const [one, other] = [await connect(0), await connect(1)];
  const [begun] = await one.send([["RINGLET", "RESUME"]]);
  const name = begun!.split("\r\n")[1]!;
  const once = (number: number, ...command: (string | number)[]) => [
    "RINGLET",
    "ONCE",
    number,
    ...command,
  ];
  expect(await one.send([once(1, "INCR", "n"), once(2, "RPUSH", "l", "a")])).toEqual([
    ":1\r\n",
    ":1\r\n",
  ]);
  expect(await other.send([["RINGLET", "RESUME", name]])).toEqual([begun]);
  const again = [once(1, "INCR", "n"), once(2, "RPUSH", "l", "a"), once(3, "INCR", "n")];
  expect(await other.send(again)).toEqual([":1\r\n", ":1\r\n", ":2\r\n"]);
  // Of what is no write of data, others know only that it may have run.
  expect(await one.send([once(4, "PUBLISH", "c", "m")])).toEqual([":0\r\n"]);
  expect((await other.send([once(4, "PUBLISH", "c", "m")]))[0]).toMatch(/^-UNKNOWN /);
  const many = Array.from({ length: 200 }, (_, i) => once(5 + i, "INCR", "n"));
  await one.send(many);
  expect((await other.send([once(3, "INCR", "n")]))[0]).toMatch(/outcome of the write is unknown/);
  expect(await one.send([["GET", "n"]])).toEqual(["$3\r\n202\r\n"]);
  expect(await other.send([["RINGLET", "RESUME", "nobody's"]])).not.toEqual([begun]);
});

it("an edge node continues at another member, and its writes run once", async () => {
  const proxy = await CuttableProxy.start(nodes[0]!.webAddress!.port);
  const edge = await edgeNodeMaker(loadCodec)({
    role: "edge",
    connect: [`ws://127.0.0.1:${proxy.port}`],
    WebSocket: WebSocket as unknown as typeof globalThis.WebSocket,
  });
  onTestFinished(() => edge.close());
  await edge.set("sum", 0);
  const text = async () => new TextDecoder().decode(await nodes[1]!.get("sum"));
  proxy.pass("requests");
  const written = Array.from({ length: 100 }, () => edge.execute(["INCR", "sum"]));
  await until(async () => (await text()) === "100");
  proxy.leadTo(nodes[2]!.webAddress!.port);
  proxy.cut();
  expect(await Promise.all(written)).toEqual(Array.from({ length: 100 }, (_, i) => i + 1));
  expect(await text()).toBe("100");
});
