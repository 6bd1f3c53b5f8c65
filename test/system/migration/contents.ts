/** Reads all data of a server or a node with ordinary commands, in a form that can be compared. */
import type { Redis } from "ioredis";

/** By "database key", and by "library name". */
export type Contents = Record<string, unknown>;

/** A node stores delivery counts in 32 bits. */
const MAX_DELIVERIES = 2 ** 32 - 1;

// biome-ignore lint/suspicious/noExplicitAny: the shape of a reply depends on the command
type Reply = any;
type Ask = (name: string, ...args: (string | number)[]) => Promise<Reply>;

interface StreamOptions {
  /** Whether to include the consumers that have no pending entries. */
  readonly idleConsumers?: boolean;
  /** Whether to include how many entries each group has read. */
  readonly readCounters?: boolean;
  /** The number of databases. A node of a Redis Cluster has one. */
  readonly databases?: number;
}

export async function contentsOf(
  { client }: { readonly client: Redis },
  options: StreamOptions = {},
): Promise<Contents> {
  const ask: Ask = async (name, ...args) => text(await client.callBuffer(name, ...args));
  const contents: Contents = {};
  for (let database = (options.databases ?? 16) - 1; database >= 0; database--) {
    await ask("SELECT", database);
    const keys: string[] = await ask("KEYS", "*");
    await Promise.all(
      keys.map(async (key) => {
        const type: string = await ask("TYPE", key);
        const value = await readValue(ask, type, key, options);
        // Valkey lists a hash whose fields have all expired until it gets round to deleting it.
        if (type === "none" || (type === "hash" && (value as unknown[]).length === 0)) return;
        contents[`${database} ${key}`] = { type, expiry: await ask("PEXPIRETIME", key), value };
      }),
    );
  }
  for (const library of await ask("FUNCTION", "LIST", "WITHCODE")) {
    const { library_name, library_code } = recordOf(library);
    contents[`library ${library_name}`] = library_code;
  }
  return contents;
}

async function readValue(
  ask: Ask,
  type: string,
  key: string,
  options: StreamOptions,
): Promise<unknown> {
  switch (type) {
    case "list":
      return ask("LRANGE", key, 0, -1);
    case "set":
      return (await ask("SMEMBERS", key)).sort();
    case "zset": {
      const items: string[] = (await ask("ZRANGE", key, 0, -1, "WITHSCORES")).flat();
      // Redis 7.0 writes a score with more digits.
      return items
        .map((item, at) => (at % 2 === 0 ? item : String(Number(item) || item)))
        .join(" ");
    }
    case "hash": {
      const fields = [...new Set<string>(await ask("HKEYS", key))].sort();
      if (fields.length === 0) return [];
      const values = await ask("HMGET", key, ...fields);
      // Redis 7.0, and a ring that has not switched to all types, have no fields that expire.
      const times = await ask("HPEXPIRETIME", key, "FIELDS", fields.length, ...fields).catch(
        () => [],
      );
      return fields.map((field, at) => `${field} ${values[at]} ${times[at] ?? -1}`);
    }
    case "stream":
      return streamOf(recordOf(await ask("XINFO", "STREAM", key, "FULL", "COUNT", 0)), options);
    case "ReJSON-RL":
      return ask("JSON.GET", key);
    case "trietype0":
    case "MBbloom--":
      return ask("DUMP", key);
    default:
      return ask("GET", key);
  }
}

/** Leaves out when consumers were last seen: a server sets that to the time of loading. */
function streamOf(
  stream: Record<string, Reply>,
  { idleConsumers = true, readCounters = true }: StreamOptions,
): unknown {
  return {
    counters: ["last-generated-id", "max-deleted-entry-id", "entries-added"].map((n) => stream[n]),
    entries: stream.entries.map((entry: unknown[]) => entry.flat().join(" ")),
    groups: stream.groups.map(recordOf).map((group: Record<string, Reply>) => ({
      position: [group.name, group["last-delivered-id"], readCounters && group["entries-read"]],
      pending: group.pending.map(
        ([id, owner, time, count]: string[]) =>
          `${id} ${owner} ${time} ${Math.min(Number(count), MAX_DELIVERIES)}`,
      ),
      consumers: group.consumers
        .map(recordOf)
        .filter((one: Reply) => idleConsumers || one.pending.length > 0)
        .map((one: Reply) => `${one.name} ${one["pel-count"]}`),
    })),
  };
}

function recordOf(pairs: unknown[]): Record<string, Reply> {
  return Object.fromEntries(
    pairs.flatMap((name, at) => (at % 2 === 0 ? [[name, pairs[at + 1]]] : [])),
  );
}

const text = (reply: unknown): unknown =>
  Array.isArray(reply)
    ? reply.map(text)
    : Buffer.isBuffer(reply)
      ? reply.toString("latin1")
      : reply;
