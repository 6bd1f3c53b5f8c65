// Tests the nodes that cannot give a connection its database.
import { expect, it } from "vitest";
import { restoreState, takeState } from "../../../src/autopilot/forwarding/moved-state.ts";
import { SILENT } from "../../../src/base/logger.ts";
import { Settings } from "../../../src/base/settings/settings.ts";
import type { RespConnection } from "../../../src/doors/resp/connection.ts";
import { limitDatabases } from "../../../src/node-lifecycle/database-rule.ts";
import { settle, TestNode } from "./node-under-test.ts";

async function connectTo(databases: number) {
  const node = new TestNode({ databases });
  await settle();
  const client = node.connect();
  const { dispatcher } = node.served;
  const connection = dispatcher.clients.get(Number(client.run("CLIENT", "ID"))) as RespConnection;
  return { client, dispatcher, connection };
}

it.each([
  [41, true],
  [40, false],
])("a connection in database 40 moves to a node with %i databases: %s", async (count, moves) => {
  const [from, to] = [await connectTo(64), await connectTo(count)];
  from.client.run("SELECT", 40);
  const state = takeState(from.dispatcher, from.connection);
  expect(await restoreState(to.dispatcher, to.connection, state)).toBe(moves);
});

it.each([
  ["a Durable Object or a page", {}, false, /this runtime has 16 databases.*ioredis/],
  ["proxy mode", undefined, true, /the backend decides.*ioredis/],
])("%s refuses a higher setting", (_, advice, hasBackend, error) => {
  const settings = new Settings({ databases: 64 }, undefined, advice);
  expect(() => limitDatabases(settings, { isMember: false, hasBackend }, SILENT)).toThrow(error);
});
