// Reads and changes the expiry times of hash fields on the target of a migration.

import type { NodeConnection } from "../../../backup/rdb/node-connection.ts";
import { stringOf } from "../../../codec/resp-value.ts";
import { decodeDigest } from "../../../digest/key-digest.ts";
import { expiringFields } from "../../../native-snapshot/commands/key-commands.ts";
import { bytesOf, itemsOf, numberOf } from "../../../native-snapshot/commands/reply-values.ts";

/** The reply of HPEXPIRETIME for a field that does not exist. */
export const GONE = -2;
export const PAGE_FIELDS = 1000;
const WRONG_TYPE = /^WRONGTYPE /;

/** Is much faster than a scan of a large hash. */
export async function mayHaveExpiringFields(
  node: NodeConnection,
  key: Uint8Array,
): Promise<boolean> {
  const [item] = itemsOf(await node.probe("MDIGEST", key));
  return item?.type !== "bulk" || decodeDigest(item.bytes).fieldExpiry !== 0;
}

/** Resolves to the replies of HPEXPIRETIME, or to none if the key has another type. */
export async function readFieldTimes(
  node: NodeConnection,
  key: Uint8Array,
  fields: readonly Uint8Array[],
): Promise<number[]> {
  if (fields.length === 0) return [];
  const request = ["HPEXPIRETIME", key, "FIELDS", fields.length, ...fields];
  return itemsOf(await node.allowing(WRONG_TYPE, ...request)).map(numberOf);
}

/** Converts the times of the next page of HSCAN. Resolves to the next cursor. */
export async function convertFieldTimes(
  node: NodeConnection,
  key: Uint8Array,
  cursor: string,
  convert: (time: number, field: Uint8Array) => number,
): Promise<string> {
  const page = await node.allowing(WRONG_TYPE, "HSCAN", key, cursor, "COUNT", PAGE_FIELDS);
  if (page.type === "error") return "0";
  const [next, found] = itemsOf(page);
  const fields = itemsOf(found)
    .filter((_, at) => at % 2 === 0)
    .map(bytesOf);
  const changed: [field: Uint8Array, time: number][] = [];
  for (const [at, stored] of (await readFieldTimes(node, key, fields)).entries()) {
    const time = stored < 0 ? stored : convert(stored, fields[at]!);
    if (time !== stored) changed.push([fields[at]!, time]);
  }
  await Promise.all(expiringFields(key, changed).map((command) => node.require(...command)));
  return stringOf(next);
}
