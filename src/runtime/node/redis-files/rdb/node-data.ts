// Checks whether a node has keys or functions, and deletes them.

import { itemsOf, numberOf } from "../../../../entropy/commands/reply-values.ts";
import { DATABASES } from "../../../../store/kernel/kernel.ts";
import type { NodeConnection } from "./node-connection.ts";

export async function hasData(node: NodeConnection): Promise<boolean> {
  for (let database = 0; database < DATABASES && (await node.trySelect(database)); database++) {
    if (numberOf(await node.require("DBSIZE")) > 0) return true;
  }
  return itemsOf(await node.probe("FUNCTION", "LIST")).length > 0;
}

export async function clear(node: NodeConnection): Promise<void> {
  await node.require("SELECT", 0);
  await node.require("FLUSHALL", "SYNC");
  await node.probe("FUNCTION", "FLUSH");
}
