// Clients that disconnect from a node on Node.js while a blocking command waits.
import { connect } from "node:net";
import { afterAll, beforeAll, expect, it } from "vitest";
import { createNode, type Node } from "../../../src/runtime/node/create-node.ts";
import {
  ask,
  checkDisconnects,
  overHttp,
  overWebSocket,
  untilBlocked,
} from "./blocked-web-clients.ts";

let node: Node;
let url: string;
beforeAll(async () => {
  node = await createNode({ listen: "127.0.0.1:0", webListen: "127.0.0.1:0" });
  url = `http://127.0.0.1:${node.webAddress!.port}`;
});
afterAll(() => node.close());

it.each([false, true])(
  "no element is popped for a disconnected HTTP client (pipeline: %s)",
  (isPipeline) => checkDisconnects(url, overHttp(url, { isPipeline })),
);

it.each(["client", "edge"] as const)(
  "no element is popped for a disconnected WebSocket %s",
  async (role) => checkDisconnects(url, await overWebSocket(url.replace("http", "ws"), role)),
);

it("no element is popped for pipelined requests on a closed HTTP connection", async () => {
  const socket = connect(node.webAddress!.port, "127.0.0.1");
  socket.write("GET /blpop/piped/50 HTTP/1.1\r\nHost: localhost\r\n\r\n".repeat(3));
  // The other requests wait for the response to the first.
  await untilBlocked(url, 1);
  socket.destroy();
  await untilBlocked(url, 0);
  await ask(url, ["RPUSH", "piped", "job"]);
  expect(await ask(url, ["LLEN", "piped"])).toBe(1);
});
