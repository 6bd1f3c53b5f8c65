// Tests that no element is consumed for a client that disconnects right after sending a blocking
// command.
import { once } from "node:events";
import { connect } from "node:net";
import { afterAll, beforeAll, describe, expect, it, onTestFinished } from "vitest";
import type { Node } from "../../../src/runtime/node/create-node.ts";
import { RawClient } from "../differential/raw-client.ts";
import { until } from "../helpers/until.ts";
import { startNodes } from "../strict/targets.ts";

/**
 * Both begin to wait when the end of the connection is known: the code of the command is still
 * loaded, or the log has to run it.
 */
const SENT = ["BLPOP jobs 0\r\n", "SET a 1\r\nBLPOP jobs 0\r\n"];

describe.each([
  ["a standalone node", 1, {}],
  ["three strict members", 3, { strict: "all" }],
  ["a ring of three", 3, { readConsistency: "dc_quorum", writeConsistency: "dc_quorum" } as const],
])("at %s", (_, members, options) => {
  let nodes: Node[];
  beforeAll(async () => {
    nodes = await startNodes(members, options);
    await Promise.all(nodes.map((node) => node.ready()));
  });
  afterAll(() => Promise.all(nodes.map((node) => node.close())));

  it.each(SENT)(
    "a client that disconnects after %j does not consume the next element",
    async (sent) => {
      for (const node of nodes) {
        await node.execute(["DEL", "jobs"]);
        const socket = connect(node.address).resume();
        await once(socket, "connect");
        socket.end(sent);
        await until(
          () => socket.closed,
          () => "the node keeps the connection",
        );
        await node.execute(["RPUSH", "jobs", "job"]);
        expect(await node.execute(["LLEN", "jobs"])).toBe(1);
      }
    },
  );

  it("a client that resets its connection is no longer blocked", async () => {
    for (const node of nodes) {
      await node.execute(["DEL", "jobs"]);
      const socket = connect(node.address);
      await once(socket, "connect");
      socket.write("CLIENT SETNAME going\r\nBLPOP jobs 0\r\n");
      await once(socket, "data");
      socket.resetAndDestroy();
      const observer = await RawClient.connect(node.address);
      onTestFinished(() => observer.close());
      const text = async (...command: string[]) => (await observer.send([command]))[0]!;
      await until(async () => !(await text("CLIENT", "LIST")).includes("name=going"));
      // Behind the command of the client in the log.
      await node.execute(["DEL", "other"]);
      await node.execute(["RPUSH", "jobs", "job"]);
      expect(await node.execute(["LLEN", "jobs"])).toBe(1);
      expect(await text("INFO", "clients")).toContain("blocked_clients:0");
    }
  });
});
