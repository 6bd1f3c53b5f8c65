// Tests blocking commands on a ring through HTTP, WebSockets, an edge node and the embedded client.
import { afterAll, beforeAll, it } from "vitest";
import type { Node } from "../../../src/runtime/node/create-node.ts";
import { checkDisconnects, overHttp, overWebSocket } from "../http-api/blocked-web-clients.ts";
import { startNodes } from "../strict/targets.ts";

let nodes: Node[];
let url: string;

beforeAll(async () => {
  nodes = await startNodes(3, {
    webListen: "127.0.0.1:0",
    readConsistency: "dc_quorum",
    writeConsistency: "dc_quorum",
  });
  url = `http://127.0.0.1:${nodes[1]!.webAddress!.port}`;
});
afterAll(() => Promise.all(nodes.map((node) => node.close())));

it("blocking commands serve HTTP clients, and pop nothing for a disconnected client", () =>
  checkDisconnects(url, overHttp(url)));

it.each(["client", "edge"] as const)(
  "blocking commands pop nothing for a disconnected WebSocket %s",
  async (role) => checkDisconnects(url, await overWebSocket(url.replace("http", "ws"), role)),
);

it("blocking commands pop nothing for an aborted call of the embedded client", () =>
  checkDisconnects(url, async (command, signal) =>
    JSON.stringify(await nodes[1]!.execute(command, { signal }), (_, value) => {
      if (value instanceof Map) return [...value];
      return value instanceof Uint8Array ? new TextDecoder().decode(value) : value;
    }),
  ));
