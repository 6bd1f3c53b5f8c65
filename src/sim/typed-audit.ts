/** Reads the final contents of keys of any type from a member, with ordinary read commands. */
import {
  type Contents,
  deliveredIds,
  itemsOf,
  type KeyContents,
  pairsOf,
} from "./checkers/types/contents.ts";
import type { Drained } from "./checkers/types/sequences.ts";
import type { Reply } from "./client/replies.ts";
import { FILTER_ITEMS, FILTER_TYPE } from "./workload/filter-commands.ts";
import { readAll } from "./workload/typed-commands.ts";
import { GROUP } from "./workload/typed-keys.ts";

/** Sends commands to a member at DC_ONE and returns the replies. */
export type Ask = (commands: readonly (readonly string[])[]) => Promise<readonly Reply[]>;

const MOST_ENTRIES = "100000";

/**
 * Reads all keys concurrently, so `ask` should combine concurrent calls into one pipeline. `items` are
 * looked up in each Bloom filter.
 */
export async function readContents(
  ask: Ask,
  keys: readonly string[],
  items = FILTER_ITEMS,
): Promise<Contents> {
  return new Map(
    await Promise.all(keys.map(async (key) => [key, await readKey(ask, key, items)] as const)),
  );
}

async function readKey(ask: Ask, key: string, items: readonly string[]): Promise<KeyContents> {
  const [typeReply = null, expiresAt = null] = await ask([
    ["TYPE", key],
    ["PEXPIRETIME", key],
  ]);
  if (typeof typeReply !== "string") return { type: "unknown", expiresAt, value: typeReply };
  const type = typeReply;
  if (type === "none") return { type, expiresAt, value: null };
  if (type === FILTER_TYPE) return { type, expiresAt, ...(await readFilter(ask, key, items)) };
  const one = async (...command: string[]) => (await ask([command]))[0]!;
  const value = await one(...readAll(type, key));
  if (typeof value === "string" && value.startsWith("HYLL"))
    return { type, expiresAt, value: await one("PFCOUNT", key) };
  if (!Array.isArray(value)) return { type, expiresAt, value };
  if (type === "set") return { type, expiresAt, value: value.toSorted() };
  if (type === "stream") return { type, expiresAt, value, groups: await readGroups(ask, key) };
  if (type !== "hash") return { type, expiresAt, value };
  const pairs = pairsOf(value).sort();
  const fields = pairs.map(([field]) => field);
  const fieldExpiries = await one("HPEXPIRETIME", key, "FIELDS", `${fields.length}`, ...fields);
  return { type, expiresAt, value: pairs.flat(), fieldExpiries };
}

async function readFilter(
  ask: Ask,
  key: string,
  items: readonly string[],
): Promise<{ value: Reply; layers: Reply }> {
  const [found = null, layers = null] = await ask([
    ["BF.MEXISTS", key, ...items],
    ["BF.DEBUG", key],
  ]);
  const value = Array.isArray(found) ? items.filter((_, at) => found[at] === 1) : found;
  return { value, layers };
}

async function readGroups(ask: Ask, key: string): Promise<Reply> {
  const [stream, groups] = await ask([
    ["XINFO", "STREAM", key],
    ["XINFO", "GROUPS", key],
  ]);
  const names = itemsOf(groups).map((group) => String(itemsOf(group)[1]));
  const pending = await ask(names.map((name) => ["XPENDING", key, name, "-", "+", MOST_ENTRIES]));
  // The idle time depends on when a member is asked.
  const withoutIdle = pending.map((entries) =>
    itemsOf(entries).map((entry) => itemsOf(entry).toSpliced(2, 1)),
  );
  const facts = pairsOf(stream).filter(([name]) => !name.startsWith("radix-tree"));
  return [facts, groups!, withoutIdle];
}

/** Reads everything that the consumer group of a stream still offers. This changes the group. */
export async function drainGroup(ask: Ask, key: string): Promise<Drained> {
  const [, pending, delivered] = await ask([
    ["XGROUP", "CREATE", key, GROUP, "0", "MKSTREAM"],
    ["XPENDING", key, GROUP, "-", "+", MOST_ENTRIES],
    ["XREADGROUP", "GROUP", GROUP, "auditor", "STREAMS", key, ">"],
  ]);
  const owned = itemsOf(pending)
    .map(itemsOf)
    .filter(([, consumer]) => String(consumer).startsWith("client"));
  return { pending: owned.map(([id]) => String(id)), delivered: deliveredIds(delivered) };
}
