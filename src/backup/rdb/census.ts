// Reads a node's own counts of its keys, and the counters that show if any key has changed. An export
// compares its file with them, because they do not depend on the code that lists and sends the keys.

import { stringOf } from "../../codec/resp-value.ts";
import { errorOf, numberOf } from "../../native-snapshot/commands/reply-values.ts";
import type { ActivityReport } from "../../server/commands/ringlet/activity.ts";
import { DATABASES } from "../../store/kernel/kernel.ts";
import type { NodeConnection } from "./node-connection.ts";

/** The counts of INFO keyspace. They include expired keys that have not been deleted yet. */
export interface StoredCounts {
  readonly keys: number;
  readonly expires: number;
  /** The hashes with expiring fields. */
  readonly withFields: number;
}

export interface DatabaseCounts {
  /** The reply of DBSIZE. */
  readonly size: number;
  /** The keys of this member, which may have only some. Undefined if INFO is disabled or forbidden. */
  readonly stored: StoredCounts | undefined;
}

export interface Census {
  /** The databases that have keys, in ascending order. */
  readonly databases: ReadonlyMap<number, DatabaseCounts>;
  /** Differs after any write, expiry or eviction. Undefined if a member does not report its writes. */
  readonly version: string | undefined;
  /** True unless all racks of a ring report the same numbers of keys. */
  readonly mayLag: boolean;
}

const NO_KEYS: StoredCounts = { keys: 0, expires: 0, withFields: 0 };
const KEYSPACE_LINE = /^db(\d+):keys=(\d+),expires=(\d+)(?:.*keys_with_volatile_items=(\d+))?/gm;

/** Must precede the reading of the keys. Leaves any database selected. */
export async function censusBefore(node: NodeConnection): Promise<Census> {
  const activity = await readActivity(node);
  // In a ring, other members may have keys in a database that is empty on this member.
  const sizes = await readSizes(node, range(0, DATABASES));
  const stored = await readStored(node);
  // Only other servers have more databases. Without INFO, only SELECT can find the last one.
  const further = stored
    ? [...stored.keys()].filter((database) => database >= DATABASES)
    : range(DATABASES, Number.POSITIVE_INFINITY);
  for (const [database, size] of await readSizes(node, further)) sizes.set(database, size);
  return { ...activity, databases: combined(sizes, stored) };
}

/** Must follow the reading of the keys, and counts only the databases of `before`. */
export async function censusAfter(node: NodeConnection, before: Census): Promise<Census> {
  const sizes = await readSizes(node, before.databases.keys());
  return { databases: combined(sizes, await readStored(node)), ...(await readActivity(node)) };
}

/** Resolves to false if any key may have changed since a census. */
export async function isStill(node: NodeConnection, { version }: Census): Promise<boolean> {
  return version !== undefined && (await readActivity(node)).version === version;
}

function* range(from: number, end: number): Generator<number> {
  for (let at = from; at < end; at++) yield at;
}

/** Stops at the first database that the node does not have. */
async function readSizes(node: NodeConnection, databases: Iterable<number>) {
  const sizes = new Map<number, number>();
  for (const database of databases) {
    if (!(await node.trySelect(database))) break;
    sizes.set(database, numberOf(await node.require("DBSIZE")));
  }
  return sizes;
}

async function readStored(node: NodeConnection): Promise<Map<number, StoredCounts> | undefined> {
  const info = await node.probe("INFO", "keyspace");
  if (errorOf(info) !== undefined) return undefined;
  return new Map(
    Array.from(stringOf(info).matchAll(KEYSPACE_LINE), ([, database, keys, expires, fields]) => [
      Number(database),
      { keys: Number(keys), expires: Number(expires), withFields: Number(fields ?? 0) },
    ]),
  );
}

function combined(
  sizes: ReadonlyMap<number, number>,
  stored: ReadonlyMap<number, StoredCounts> | undefined,
): Census["databases"] {
  const numbers = [...new Set([...sizes.keys(), ...(stored?.keys() ?? [])])];
  return new Map(
    numbers
      .filter((database) => sizes.get(database) || stored?.has(database))
      .sort((one, other) => one - other)
      .map((database) => [
        database,
        { size: sizes.get(database) ?? 0, stored: stored && (stored.get(database) ?? NO_KEYS) },
      ]),
  );
}

async function readActivity(node: NodeConnection): Promise<Omit<Census, "databases">> {
  const reply = await node.probe("RINGLET", "ACTIVITY");
  const report = reply.type === "bulk" ? (JSON.parse(stringOf(reply)) as ActivityReport) : {};
  const members = Object.values(report);
  if (members.length === 0 || members.some((member) => member?.changes === undefined))
    return activityInInfo(node, members);
  const racks = new Map<string, readonly number[]>();
  for (const { rack, keys, expires } of members.flatMap((member) => member?.stored ?? [])) {
    const [allKeys = 0, allExpires = 0] = racks.get(rack) ?? [];
    racks.set(rack, [allKeys + keys, allExpires + expires]);
  }
  const version = Object.entries(report).map(([index, member]) => [
    index,
    member!.changes,
    member!.stored,
  ]);
  return {
    version: JSON.stringify(version),
    mayLag: new Set([...racks.values()].map(String)).size > 1,
  };
}

/** Serves local databases and restricted users. INFO covers only one member. */
async function activityInInfo(node: NodeConnection, members: readonly ActivityReport[string][]) {
  const sections = await Promise.all(
    ["stats", "persistence", "ring"].map((name) => node.info(name)),
  );
  const info = new Map(sections.flatMap((section) => [...section]));
  const isMember = info.get("ring_enabled") === "1";
  const writes = members.map((member) => member?.writes);
  const isKnown = isMember
    ? writes.length > 0 && !writes.includes(undefined)
    : info.has("rdb_changes_since_last_save");
  const version = [...writes, ...CHANGE_FIELDS.map((name) => info.get(name))].join();
  return { version: isKnown ? version : undefined, mayLag: isMember && members.length !== 1 };
}

const CHANGE_FIELDS = [
  "rdb_changes_since_last_save",
  "rdb_saves",
  "expired_keys",
  "expired_subkeys",
  "evicted_keys",
];
