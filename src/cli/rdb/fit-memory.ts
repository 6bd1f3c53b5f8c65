// Checks whether a node has enough memory for an RDB file. Unless the file is far from the limit,
// its keys are written to a private store, a few at a time, to measure what they take.

import { setTimeout } from "node:timers/promises";
import { RespWriter } from "../../codec/resp-writer.ts";
import { humanBytes } from "../../doors/resp/commands/info/section.ts";
import { KeyspaceCall } from "../../doors/resp/keyspace-call.ts";
import { type Command, nameOf } from "../../entropy/commands/read-commands.ts";
import { errorOf, itemsOf, numberOf, textOf } from "../../entropy/commands/reply-values.ts";
import { loadKernel, loadTypes } from "../../runtime/node/kernel.ts";
import { nodeRuntime } from "../../runtime/node/node-runtime.ts";
import { commands } from "../../store/commands/commands.ts";
import { withWords } from "../../store/commands/kernel-words.ts";
import { EmbeddedStore, OutOfMemory } from "../../store/embedded-store.ts";
import { DATABASES } from "../../store/kernel/kernel.ts";
import { readFile, shownKey } from "../../store/rdb/read-file.ts";
import { redisValues } from "../../store/rdb/redis-values.ts";
import { runNow } from "../../store/slices/steps.ts";
import { commandsOf, weightOf } from "./commands-of.ts";
import { misfit } from "./fit.ts";
import type { RdbContents } from "./look-through.ts";
import type { NodeConnection } from "./node-connection.ts";
import type { RdbFile } from "./rdb-file.ts";

/** The share of --memory-ceiling that data can take, after the fixed part below. */
const CEILING_SHARE = 0.8;
const CEILING_FIXED_BYTES = 12 * 1024 * 1024;
/** Strict databases start to evict at this share of --maxmemory. */
const EVICTION_SHARE = 0.95;
/** How much more than an equal share of the keys a member of a rack is assumed to get. */
const UNEVENNESS = 1.25;
/** The keys that are measured before the node is asked about them. */
const BATCH_KEYS = 1000;
/** The size at which the private store is emptied. */
const SCALE_BYTES = 16 * 1024 * 1024;

/** A node that is freeing memory makes progress within this time. */
const FREEING_MS = 250;

interface FreeMemory {
  readonly bytes: number;
  readonly used: number;
  /** The flag that sets the limit. */
  readonly flag: string;
}

/**
 * `now`: the time at which keys count as expired. Rejects with RdbError RDB_DOES_NOT_FIT, with
 * nothing changed.
 */
export async function requireMemory(
  node: NodeConnection,
  file: RdbFile,
  contents: RdbContents,
  now: number,
): Promise<void> {
  let free = await freeMemory(node);
  if (contents.mostBytes <= free.bytes) return;
  const growth = new Growth(node, await shareOfMember(node));
  const scales = new Map<number, Scale>();
  const kinds = new Map<boolean, Scale>();
  for (const database of contents.databases.keys()) {
    await node.ask("SELECT", database);
    // Only ring databases have no lists.
    const isRing = errorOf(await node.ask("LLEN", "ringlet:import:probe")) !== undefined;
    if (!kinds.has(isRing)) kinds.set(isRing, new Scale(isRing, now));
    scales.set(database, kinds.get(isRing)!);
  }
  const input = file.input();
  for (const part of readFile(input)) {
    if (part.is !== "key") continue;
    const { database, key } = part;
    const ofKey = commandsOf(file, input, part, now);
    const scale = scales.get(database);
    // A database without a scale has only keys that have expired, which must be read all the same.
    if (scale === undefined) Array.from(ofKey);
    else if (growth.add(database, key, scale.weigh(database, key, ofKey))) await growth.settle();
  }
  await growth.settle();
  // After FLUSHALL, a node frees the memory in the background.
  for (let before = -1; growth.peak > free.bytes && free.used !== before; ) {
    before = free.used;
    await setTimeout(FREEING_MS);
    free = await freeMemory(node);
    if (free.used > before) break;
  }
  if (growth.peak <= free.bytes) return;
  throw misfit(
    `it needs at least ${humanBytes(Math.ceil(growth.peak))}, and the node has room for ${humanBytes(Math.floor(free.bytes))}: give it a higher ${free.flag}, or delete keys there`,
  );
}

async function freeMemory(node: NodeConnection): Promise<FreeMemory> {
  const info = new Map([...(await node.info("memory")), ...(await node.info("ringlet"))]);
  const number = (name: string) => Number(info.get(name) ?? 0);
  // With a backend, INFO memory is the backend's, and the node's ceiling does not matter.
  const ceiling = info.get("mem_allocator") === "ringlet" && number("kernel_memory_ceiling_bytes");
  const evicts = info.get("maxmemory_policy") !== "noeviction";
  const limits = {
    "--maxmemory": number("maxmemory") * (evicts ? EVICTION_SHARE : 1) || Number.POSITIVE_INFINITY,
    "--memory-ceiling": ceiling
      ? (ceiling - CEILING_FIXED_BYTES) * CEILING_SHARE
      : Number.POSITIVE_INFINITY,
  };
  const flag =
    limits["--maxmemory"] <= limits["--memory-ceiling"] ? "--maxmemory" : "--memory-ceiling";
  const used = number("used_memory");
  return { flag, used, bytes: Math.max(0, limits[flag] - used) };
}

/** Returns the share of a ring's keys that a member of the smallest rack stores. */
async function shareOfMember(node: NodeConnection): Promise<number> {
  const racks = new Map<string, number>();
  for (const member of itemsOf(await node.ask("RINGLET", "MEMBERS"))) {
    const fields = itemsOf(member).map(textOf);
    const rack = ["datacenter", "rack"].map((name) => fields[fields.indexOf(name) + 1]).join("/");
    racks.set(rack, (racks.get(rack) ?? 0) + 1);
  }
  return racks.size === 0 ? 1 : Math.min(1, UNEVENNESS / Math.min(...racks.values()));
}

interface Weight {
  /** What the key takes once it is written. */
  readonly bytes: number;
  /** What its longest command needs on top of that while it runs. */
  readonly transientBytes: number;
  /** Whether the key is in a ring database, where a member stores only its share of the keys. */
  readonly isRing: boolean;
}

/** Adds up how the node's memory grows during the import. A key that is replaced frees its memory. */
class Growth {
  /** The most bytes by which the memory has grown at any point. */
  peak = 0;
  readonly #node: NodeConnection;
  readonly #ringShare: number;
  #bytes = 0;
  #batch: { readonly database: number; readonly key: Uint8Array; readonly weight: Weight }[] = [];

  constructor(node: NodeConnection, ringShare: number) {
    this.#node = node;
    this.#ringShare = ringShare;
  }

  /** Returns whether it is time to call settle(). */
  add(database: number, key: Uint8Array, weight: Weight): boolean {
    return (
      weight.bytes > 0 && this.#batch.push({ database, key: key.slice(), weight }) >= BATCH_KEYS
    );
  }

  async settle(): Promise<void> {
    const batch = this.#batch;
    this.#batch = [];
    const usages = await Promise.all(
      batch.map(async ({ database, key }, index) => {
        const isOther = database !== batch[index - 1]?.database;
        const selected = isOther ? this.#node.ask("SELECT", database) : undefined;
        const [, usage] = await Promise.all([selected, this.#node.ask("MEMORY", "USAGE", key)]);
        return numberOf(usage);
      }),
    );
    for (const [index, { weight }] of batch.entries()) {
      this.#bytes += (weight.bytes - usages[index]!) * (weight.isRing ? this.#ringShare : 1);
      this.peak = Math.max(this.peak, this.#bytes + weight.transientBytes);
    }
  }
}

/** A private store with the memory layout of the target's databases. */
class Scale {
  readonly #store: EmbeddedStore;
  readonly #call: KeyspaceCall;
  readonly #commands = new Map(commands.map((command) => [command.name, command]));

  constructor(isRing: boolean, now: number) {
    this.#store = new EmbeddedStore(
      isRing ? loadKernel() : loadTypes(),
      nodeRuntime.randomBytes(16),
      {
        tombstones: isRing,
        maxBulkBytes: 512 * 1024 * 1024,
      },
    );
    this.#store.setNow(now);
    this.#store.valueFormat = redisValues;
    this.#call = new KeyspaceCall(this.#store);
  }

  /** Runs the commands that create a key. */
  weigh(database: number, key: Uint8Array, ofKey: Iterable<Command>): Weight {
    const store = this.#store;
    const before = store.figure("usedBytes");
    let transientBytes = 0;
    for (const command of ofKey) {
      this.#run(database % DATABASES, key, command);
      transientBytes = Math.max(transientBytes, weightOf(command));
    }
    const bytes = store.figure("usedBytes") - before;
    if (before + bytes > SCALE_BYTES) {
      store.flushAll();
      while (store.free());
    }
    return { bytes, transientBytes, isRing: store.replicated };
  }

  #run(database: number, key: Uint8Array, command: Command): void {
    const reply = new RespWriter();
    try {
      withWords(this.#store, command, (args) => {
        const call = this.#call.of({ database }, args, reply);
        call.run(this.#commands.get(nameOf(command))!);
        if (call.work !== undefined) runNow(call.work.steps(reply));
      });
    } catch (error) {
      if (!(error instanceof OutOfMemory)) throw error;
      throw misfit(`the key ${shownKey(key)} takes more memory than any node has`);
    }
    this.#store.afterCommand();
  }
}
