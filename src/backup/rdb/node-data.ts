// Counts and deletes the keys and functions of a node.

import { stringOf } from "../../codec/resp-value.ts";
import { bytesOf, itemsOf, numberOf } from "../../native-snapshot/commands/reply-values.ts";
import { MAX_DATABASES } from "../../store/kernel/kernel.ts";
import { ringDatabasesOf } from "./fit-memory.ts";
import type { NodeConnection } from "./node-connection.ts";

const SCAN_COUNT = 1000;

export async function hasData(node: NodeConnection): Promise<boolean> {
  return (await countKeys(node)) > 0 || itemsOf(await node.probe("FUNCTION", "LIST")).length > 0;
}

/** Counts the keys in all databases. Like deleteKeys(), it changes the selected database. */
export async function countKeys(node: NodeConnection): Promise<number> {
  let keys = 0;
  for (let database = 0; database < MAX_DATABASES && (await node.trySelect(database)); database++) {
    keys += numberOf(await node.require("DBSIZE"));
  }
  return keys;
}

/** Deletes the keys that `matches` selects, in one database or in all. */
export async function deleteKeys(
  node: NodeConnection,
  matches: (key: Uint8Array) => boolean,
  only?: number,
): Promise<void> {
  const isRing = await ringDatabasesOf(node);
  const end = only === undefined ? MAX_DATABASES : only + 1;
  for (let database = only ?? 0; database < end && (await node.trySelect(database)); database++) {
    // A ring lists the keys of one replica, which may not have the latest writes yet.
    let deleted: number;
    do {
      deleted = 0;
      let cursor = "0";
      do {
        const [next, found] = itemsOf(await node.require("SCAN", cursor, "COUNT", SCAN_COUNT));
        cursor = stringOf(next);
        const keys = itemsOf(found).map(bytesOf).filter(matches);
        if (keys.length > 0) deleted += numberOf(await node.require("UNLINK", ...keys));
      } while (cursor !== "0");
    } while (deleted > 0 && isRing(database));
  }
}

export async function clear(node: NodeConnection): Promise<void> {
  await node.require("SELECT", 0);
  await node.require("FLUSHALL", "SYNC");
  await node.probe("FUNCTION", "FLUSH");
}
