// Decides which connection receives each key of a file. Only sharded Durable Objects have more than
// one connection, and only their Worker knows which shard owns a key.

import { shownKey } from "../../base/shown-key.ts";
import { word } from "../../native-snapshot/commands/command-words.ts";
import { RdbError } from "../../rdb/rdb-error.ts";
import { readFile } from "../../rdb/read-file.ts";
import { commandsOf } from "./commands-of.ts";
import type { CheckedFile } from "./look-through.ts";
import type { NodeConnection, Shards } from "./node-connection.ts";

export interface Placement {
  readonly nodes: readonly NodeConnection[];
  /** Returns the index in `nodes` for the key at this position among all keys of the file. */
  indexOf(position: number): number;
}

const TYPE = word("TYPE");
const LOCATE_KEYS = 2000;

export const onOneNode = (node: NodeConnection): Placement => ({ nodes: [node], indexOf: () => 0 });

/** Rejects with RdbError RDB_REFUSED or NoAnswerError. */
export async function placeKeys(
  { file, now }: CheckedFile,
  node: NodeConnection,
): Promise<Placement> {
  const { shards } = node;
  if (shards === undefined) return onOneNode(node);
  const owners: number[] = [];
  const keys: Uint8Array[] = [];
  const input = file.input();
  for (const part of readFile(input)) {
    if (part.is !== "key") continue;
    keys.push(part.key.slice());
    if (part.kind !== "module") for (const _ of commandsOf(file, input, part, now));
    if (keys.length < LOCATE_KEYS) continue;
    owners.push(...(await ownersOf(shards, keys.splice(0))));
    node.progress.count("finding the shards of the keys", input.position, file.size, "bytes");
  }
  owners.push(...(await ownersOf(shards, keys)));
  return { nodes: shards.nodes, indexOf: (position) => owners[position]! };
}

/** Resolves to the shard of each key. Rejects like placeKeys(). */
export async function ownersOf(shards: Shards, keys: readonly Uint8Array[]): Promise<number[]> {
  const owners = await shards.locate(keys.map((key) => [TYPE, key]));
  return owners.map((owner, at) => {
    if (typeof owner === "number") return owner;
    throw new RdbError(
      "RDB_REFUSED",
      `the Worker has no shard for the key ${shownKey(keys[at]!)}: ${owner}`,
    );
  });
}
