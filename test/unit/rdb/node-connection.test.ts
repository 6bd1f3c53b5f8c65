// Tests the messages of the connection that imports and exports use.
import { expect, it } from "vitest";
import { Progress } from "../../../src/backup/progress.ts";
import { NodeConnection } from "../../../src/backup/rdb/node-connection.ts";

it.each(["the node", "the staging node", "10.0.0.1:6379"])(
  "names %s once when the connection fails",
  async (at) => {
    const client = { send: (_command, _replied, failed) => failed(new Error("it is closed")) };
    const node = new NodeConnection(
      client,
      at,
      new Progress({ firstMs: 0, everyMs: 0, show() {}, note() {} }),
    );
    await expect(node.ask("PING")).rejects.toHaveProperty(
      "message",
      `${at} does not answer: it is closed`,
    );
  },
);
