// Reads, counts and writes the flags of memcached items, which no command of Redis has. Migrations,
// comparisons and exports use these subcommands.

import { SLOTS } from "../../../base/key-slot.ts";
import { fromLatin1 } from "../../../base/latin1.ts";
import { sleep } from "../../../base/sleep.ts";
import { REQUEST_KIND, type RingPort } from "../../../cluster/ring-api.ts";
import { encodeOperation, ITEM_COMMANDS } from "../../../commands/memcached/item-message.ts";
import { readInteger } from "../../../commands/parse.ts";
import { isError } from "../../../engine/encoded-replies.ts";
import { laterBytes } from "../../../engine/kernel-driver.ts";
import { EVERY_DATABASE } from "../../../engine/permissions/databases-of.ts";
import { CommandError, wrongArity } from "../../../store/command.ts";
import type { EmbeddedStore } from "../../../store/embedded-store.ts";
import { bytesNeeded, type ItemOperation, runItem } from "../../../store/items.ts";
import { READS_ALL } from "../../../store/needs.ts";
import { defaultLevels } from "../../default-levels.ts";
import {
  type CommandHost,
  type SessionCall,
  type SessionCommand,
  subcommand,
} from "../../session-command.ts";
import { askMembers, decodeJson, encodeJson } from "./ask-members.ts";
import { RINGLET } from "./family.ts";
import { requireSamePermission } from "./same-permission.ts";

type Host = Pick<CommandHost, "keyspaces" | "ring" | "strict" | "runtime">;

/** Keys have one character for each byte. Without keys, the question asks for counts. */
interface Question {
  readonly database: number;
  readonly keys?: readonly string[];
}

/** The flags and the stamp of a key at one member, or null if the member does not have it. */
type Found = readonly [flags: number, stamp: string] | null;

/** The items with flags at one member. Racks are copies of a ring, and members of a shard are too. */
interface Counts {
  readonly rack: string;
  readonly own: number;
  /** The first slot of the shard. */
  readonly shard: number;
  readonly strict: number;
}

const FAMILY = { ...RINGLET, flags: [...RINGLET.flags, "no_multi"] } as const;
const MAX_FLAGS = 0xffff_ffffn;
const SLICE_MS = 5;
/** The number of scan steps, of about ten keys each, between two looks at the clock. */
const WALKS_PER_CHECK = 100;
const COUNT_TIMEOUT_MS = 30_000;
const OK = fromLatin1("+OK\r\n");

export const getFlags: SessionCommand = subcommand(
  FAMILY,
  {
    name: "get-flags",
    isForAnyUser: true,
    isForAnyTicket: true,
    arity: -3,
    syntax: "key [key ...]",
    since: "1.0.0",
    complexity: "O(N) where N is the number of keys.",
    summary: "Returns the memcached flags of each key, or 0 if it has none.",
  },
  (call) => {
    const { host, session, args } = call;
    requireOwnData(call);
    if (session.permissions) requireSamePermission(call, "mget", ...args.copy().slice(2));
    const keys = Array.from({ length: args.length - 2 }, (_, at) => args.text(at + 2));
    return readFlags(host, session.database, keys).then((flags) => (reply) => {
      reply.array(flags.length);
      for (const one of flags) reply.integer(one);
    });
  },
);

export const countFlags: SessionCommand = subcommand(
  FAMILY,
  {
    name: "count-flags",
    isForAnyUser: true,
    isForAnyTicket: true,
    arity: 2,
    since: "1.0.0",
    complexity: "O(N) where N is the number of keys.",
    summary: "Returns the number of keys with memcached flags, in all databases.",
  },
  (call) => {
    requireOwnData(call);
    if (call.session.permissions?.meets(READS_ALL, EVERY_DATABASE) === false) {
      throw new CommandError("NOPERM this command needs read access to all keys");
    }
    return countEverywhere(call.host).then((count) => (reply) => reply.integer(count));
  },
);

export const setWithFlags: SessionCommand = subcommand(
  FAMILY,
  {
    name: "set-with-flags",
    isForAnyUser: true,
    flags: ["write", "denyoom", "noscript", "no_multi"],
    arity: -5,
    syntax: "key flags value [key flags value ...]",
    since: "1.0.0",
    complexity: "O(N) where N is the size of the values.",
    summary: "Stores strings with memcached flags and without an expiry, each one by itself.",
  },
  (call) => {
    const { session, args } = call;
    requireOwnData(call);
    if (args.length % 3 !== 2) throw wrongArity("ringlet|set-with-flags");
    const items: [Uint8Array, ItemOperation][] = [];
    for (let at = 2; at < args.length; at += 3) {
      const [key, flags, value] = [args.bytes(at), readInteger(args, at + 1), args.bytes(at + 2)];
      if (flags < 0n || flags > MAX_FLAGS) throw new CommandError("ERR flags are out of range");
      if (session.permissions) requireSamePermission(call, "set", key, value);
      items.push([key, { do: "store", mode: "set", flags: Number(flags), exptime: 0, value }]);
    }
    const replies = Promise.all(items.map(([key, operation]) => store(call, key, operation)));
    return laterBytes(replies.then((all) => all.find(isError) ?? OK));
  },
);

export function serveFlags(ring: Pick<RingPort, "onRequest">, host: Host): void {
  ring.onRequest(REQUEST_KIND.itemFlags, async ({ body }) => {
    const { database, keys } = decodeJson<Question>(body);
    return encodeJson(keys ? findHere(host, database, keys) : await countHere(host));
  });
}

function requireOwnData({ host }: SessionCall): void {
  if (host.backend !== undefined) throw new CommandError("ERR a proxy stores no memcached flags");
}

/** Stores an item as the memcached listener does, and returns the reply. */
function store({ host, session }: SessionCall, key: Uint8Array, operation: ItemOperation) {
  const { database, origin } = session;
  const client = { database, protocol: 3, noTouch: false } as const;
  const { strict, forwarding, ring, store: table } = host;
  if (strict?.covers(database)) {
    const words = encodeOperation(key, operation);
    return (forwarding ?? strict).runFor({ ...client, reads: "newest", origin }, words, false);
  }
  if (ring !== undefined) {
    const { read, write } = session.levels ?? defaultLevels(host.settings);
    return ring.commands.run({
      name: ITEM_COMMANDS.set,
      args: encodeOperation(key, operation),
      client: { ...client, readLevel: read, writeLevel: write },
      origin,
    })!;
  }
  if (!table.makeRoom(bytesNeeded(operation))) throw table.outOfMemory();
  try {
    runItem(table, table.databases[database]!, table.place(key), operation);
  } finally {
    table.afterCommand();
  }
  return OK;
}

async function readFlags(host: Host, database: number, keys: readonly string[]) {
  const strict = host.strict?.covers(database) ? host.strict : undefined;
  await strict?.catchUp();
  const ring = strict !== undefined && strict.shards === undefined ? undefined : host.ring?.ring;
  const others = await askMembers<Found[]>(ring, REQUEST_KIND.itemFlags, { database, keys });
  return findHere(host, database, keys).map((own, at) => {
    let newest = own;
    for (const answer of others) {
      const found = answer?.[at];
      if (found && (newest === null || BigInt(found[1]) > BigInt(newest[1]))) newest = found;
    }
    return newest?.[0] ?? 0;
  });
}

function findHere({ keyspaces }: Host, index: number, keys: readonly string[]): Found[] {
  const table = keyspaces.storeOf(index);
  const database = table.databases[index];
  return keys.map((key) => {
    const entry = database?.peek(table.place(fromLatin1(key))) ?? 0;
    return entry === 0 ? null : [database!.tag(entry), String(database!.stamp(entry))];
  });
}

async function countEverywhere(host: Host): Promise<number> {
  const question = { database: 0 };
  const [own, others] = await Promise.all([
    countHere(host),
    askMembers<Counts>(host.ring?.ring, REQUEST_KIND.itemFlags, question, COUNT_TIMEOUT_MS),
  ]);
  const [racks, shards] = [new Map<string, number>(), new Map<number, number>()];
  for (const counts of [own, ...others]) {
    if (counts === undefined) continue;
    racks.set(counts.rack, (racks.get(counts.rack) ?? 0) + counts.own);
    shards.set(counts.shard, Math.max(shards.get(counts.shard) ?? 0, counts.strict));
  }
  return [...shards.values()].reduce((sum, count) => sum + count, Math.max(...racks.values()));
}

async function countHere(host: Host): Promise<Counts> {
  const { keyspaces, ring, strict } = host;
  const self = ring?.ring.topology.self;
  const own = keyspaces.all[0]!;
  return {
    rack: `${self?.datacenter}/${self?.rack}`,
    own: await countIn(host, () => own.store),
    shard: firstSlotOf(strict?.shards),
    strict: await countIn(host, () => strict?.store),
  };
}

function firstSlotOf(shards: { owns(slot: number): boolean } | undefined): number {
  let slot = 0;
  while (slot < SLOTS && shards?.owns(slot) === false) slot++;
  return slot;
}

async function countIn({ runtime }: Host, tableOf: () => EmbeddedStore | undefined) {
  const table = tableOf();
  let [count, walks] = [0, 0];
  let sliceAt = runtime.monotonic();
  for (const database of table?.usedDatabases ?? []) {
    if (database.size === 0) continue;
    let cursor = 0;
    do {
      const { entries, next } = database.walk(cursor);
      for (const entry of entries) if (database.tag(entry) !== 0) count++;
      cursor = next;
      if (++walks % WALKS_PER_CHECK !== 0 || runtime.monotonic() - sliceAt < SLICE_MS) continue;
      await sleep(runtime, 0);
      // A strict member replaces its table when it copies the state of another member.
      if (tableOf() !== table) return count;
      sliceAt = runtime.monotonic();
    } while (cursor !== 0);
  }
  return count;
}
