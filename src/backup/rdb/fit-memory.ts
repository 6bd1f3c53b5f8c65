// Checks whether a node has enough memory for an RDB file. Unless the file is far from the limit,
// its keys are written to a private store, a few at a time, to measure what they take.

import { shownKey } from "../../base/shown-key.ts";
import { stringOf } from "../../codec/resp-value.ts";
import { weightOf } from "../../native-snapshot/commands/command-words.ts";
import { itemsOf, numberOf } from "../../native-snapshot/commands/reply-values.ts";
import {
  ceilingFor,
  freeMemory,
  lackOfMemory,
  MAX_CEILING_MIB,
  type MemoryState,
  mebibytes,
  moreMembers,
  occupiedBytes,
  withIndexesOf,
} from "../../native-snapshot/free-memory.ts";
import { readFile } from "../../rdb/read-file.ts";
import { sleep } from "../../runtime/web/turns.ts";
import { MAX_SPREAD, pageCapacity } from "../../store/capacity.ts";
import { isStrictIn } from "../../store/strict-setting.ts";
import { type LoadKernel, Scale } from "../scale.ts";
import { TimeSlice } from "../time-slice.ts";
import { misfit } from "./fit.ts";
import { KeyReader } from "./key-reader.ts";
import { dividedCommandsOf } from "./long-values.ts";
import type { CheckedFile } from "./look-through.ts";
import type { NodeConnection } from "./node-connection.ts";
import { holdersIn, readOwners } from "./owners.ts";
import { onOneNode, type Placement } from "./placement.ts";

/**
 * Safety factor for uneven distribution: a member is assumed to get this multiple of an equal share
 * of the keys.
 */
const UNEVENNESS = 1.25;
/** Number of keys to measure before querying the node about them. */
const BATCH_KEYS = 1000;
/** A batch also ends at this size, so that a migration keeps reading from its source. */
const BATCH_BYTES = 16 * 1024 * 1024;
/** A node that is freeing memory makes progress within this time. */
const FREEING_MS = 250;
/** The size of a command that adds elements, without its longest argument. See commands-of.ts. */
const COMMAND_BYTES = 300 * 1024;
const MEASURING = "measuring the memory needed";
/** A node without keys uses less memory than this. */
const EMPTY_NODE_BYTES = 256 * 1024;
/** Restored keys can take a little more memory than in their source, or on the member that exports. */
const RESTORE_EXCESS = 1.03;
/** The limits that a warning advises have this margin. */
const ADVISED_EXCESS = 1.1;

/** By how much an import makes the used memory of a node grow, and the spread of its data. */
interface Need {
  readonly bytes: number;
  readonly spread: number;
}

const fits = ({ bytes, spread }: Need, memory: MemoryState): boolean =>
  bytes <= freeMemory(memory, spread).bytes;

/**
 * Checks that the file fits in the memory of each node of `placement`. Expired keys are
 * ignored. Rejects with RdbError RDB_DOES_NOT_FIT, with nothing changed.
 */
export async function requireMemory(
  node: NodeConnection,
  checked: CheckedFile,
  loadKernel: LoadKernel,
  placement = onOneNode(node),
): Promise<void> {
  const { nodes } = placement;
  const memories = await Promise.all(nodes.map((one) => memoryFor(one, checked)));
  await requireFilterSpace(node, checked, memories[0]!);
  const leastFree = (memory: NodeMemory, spread?: number) =>
    Math.min(
      freeMemory(memory, spread).bytes,
      memory.isolate?.freeBytes ?? Number.POSITIVE_INFINITY,
    );
  const freeBytes = (spread?: number) =>
    Math.min(...memories.map((memory) => leastFree(memory, spread)));
  if ((await boundWithin(freeBytes, node, checked, loadKernel)) !== undefined) return;
  const needs = await measureGrowth(placement, checked, loadKernel);
  for (const [index, need] of needs.entries()) {
    const memory = await untilFree(nodes[index]!, checked, memories[index]!, need);
    if (!fits(need, memory)) throw await lackIn(placement, index, need, memory, checked);
  }
  const growths = needs.map(({ bytes }) => bytes);
  if (memories[0]!.isolate) requireIsolates(await Promise.all(nodes.map(memoryOf)), growths);
}

/**
 * Checks that the file fits in the memory of a node whose keys are all deleted first. Rejects like
 * requireMemory(). Resolves to a function that waits, after the deletion, for the memory to be free.
 */
export async function requireMemoryWhenEmpty(
  node: NodeConnection,
  checked: CheckedFile,
  loadKernel: LoadKernel,
): Promise<() => Promise<void>> {
  const placement = onOneNode(node);
  const current = await memoryFor(node, checked);
  await requireFilterSpace(node, checked, current);
  const empty = { ...current, usedBytes: Math.min(current.usedBytes, EMPTY_NODE_BYTES) };
  const freeBytes = (spread?: number) => freeMemory(empty, spread).bytes;
  const need =
    (await boundWithin(freeBytes, node, checked, loadKernel)) ??
    (await measureGrowth(placement, checked, loadKernel, true))[0]!;
  if (!fits(need, empty)) throw await lackIn(placement, 0, need, empty, checked);
  return async () => void (await untilFree(node, checked, await memoryFor(node, checked), need));
}

/** Except in strict databases, BF.LOADCHUNK refuses a filter above the memory limit, even an empty one. */
async function requireFilterSpace(
  node: NodeConnection,
  { contents }: CheckedFile,
  memory: NodeMemory,
): Promise<void> {
  const limits = [memory.maxMemoryBytes, memory.ceilingBytes, memory.isolate?.limitBytes ?? 0];
  const limit = Math.min(...limits.filter((bytes) => bytes > 0));
  for (const [database, { key, bytes }] of contents.largestFilters) {
    if (bytes <= limit || (await strictDatabasesOf(node))(database)) continue;
    const problem = `needs ${mebibytes(bytes)} when it is full, and the node's memory limit is ${mebibytes(limit)}: raise the limit`;
    throw misfit(`the Bloom filter ${shownKey(key)} ${problem}`, `a Bloom filter ${problem}`);
  }
}

/**
 * Resolves to an upper bound of the node's growth, or to undefined if no bound is within `freeBytes`.
 * The bounds ignore which keys are replaced, and that members may share the keys.
 */
async function boundWithin(
  freeBytes: (spread?: number) => number,
  node: NodeConnection,
  checked: CheckedFile,
  loadKernel: LoadKernel,
): Promise<Need | undefined> {
  const { bounds, databases, longest } = checked.contents;
  if (bounds.ringBytes <= freeBytes()) return { bytes: bounds.ringBytes, spread: MAX_SPREAD };
  // A Durable Object shares its memory with others, which measureGrowth() accounts for.
  if (await node.isObject()) return undefined;
  const isRing = await ringDatabasesOf(node);
  const within = ({ bytes, spread }: Need) => {
    const peak = bytes + longest.bytes + COMMAND_BYTES;
    return peak <= freeBytes(spread) ? { bytes: peak, spread } : undefined;
  };
  const isPlain = ![...databases.keys()].some(isRing);
  const plain = isPlain ? within({ bytes: bounds.plainBytes, spread: MAX_SPREAD }) : undefined;
  return plain ?? within(await measureTotal(node, checked, loadKernel, freeBytes(1)));
}

/** Returns the memory of all keys, but stops above `limitBytes`. The kernel runs the commands. */
async function measureTotal(
  node: NodeConnection,
  { file, now, module }: CheckedFile,
  loadKernel: LoadKernel,
  limitBytes: number,
): Promise<Need> {
  const { scaleOf, spread } = await scalesFor(node, now, loadKernel);
  const isStrict = await strictDatabasesOf(node);
  const reader = new KeyReader(file, { module, now });
  const slice = new TimeSlice();
  let total = 0;
  for (const part of reader.parts()) {
    if (slice.isOver) await slice.next();
    if (part.is !== "keys" && part.is !== "key") continue;
    node.progress.count(MEASURING, reader.input.position, file.size, "bytes");
    const { database } = part;
    const scale = scaleOf(database);
    if (part.is === "keys") scale.feed(database, part.requests);
    else {
      for (const command of dividedCommandsOf(file, reader.input, part, now, isStrict(database))) {
        scale.run(database, command);
        if (slice.isOver) await slice.next();
      }
    }
    if (part.is === "key" || part.endsKey) total += scale.finishKey();
    if (total > limitBytes) break;
  }
  return { bytes: total, spread: spread() };
}

/** Returns the private stores, of which `scaleOf` selects that with the memory layout of a database. */
async function scalesFor(node: NodeConnection, now: number, loadKernel: LoadKernel) {
  const isRing = await ringDatabasesOf(node);
  const scales: Scale[] = [];
  const scaleOf = (database: number): Scale => {
    const layout = Number(isRing(database));
    scales[layout] ??= new Scale(isRing(database), now, loadKernel);
    return scales[layout];
  };
  return { scaleOf, spread: () => Math.max(1, ...scales.flatMap((scale) => scale.spread())) };
}

/** Waits while the node is freeing memory and has too little. Resolves to its last state. */
async function untilFree(
  node: NodeConnection,
  checked: CheckedFile,
  first: NodeMemory,
  need: Need,
) {
  let memory = first;
  while (!fits(need, memory)) {
    // After FLUSHALL, a node frees the memory in the background.
    const before = memory.usedBytes;
    await sleep(FREEING_MS);
    memory = await memoryFor(node, checked);
    if (memory.usedBytes >= before) break;
  }
  return memory;
}

async function lackIn(
  { nodes }: Placement,
  index: number,
  { bytes: growth, spread }: Need,
  memory: MemoryState,
  { contents }: CheckedFile,
) {
  const free = freeMemory(memory, spread);
  const isRing = [...contents.databases.keys()].some(await ringDatabasesOf(nodes[index]!));
  const reason = lackOfMemory(growth, memory, { spread, isRing });
  if (!(await nodes[index]!.isObject())) return misfit(reason, reason);
  const option =
    free.flag === "--maxmemory"
      ? "maxMemoryBytes"
      : `ceilingBytes to at least "${ceilingFor(memory.usedBytes + growth)}mb"`;
  const shards = (await nodes[index]!.canHaveShards()) ? "use more shards, " : "";
  const name = nodes.length === 1 ? "the object" : `shard ${index}`;
  return misfit(
    `it needs at least ${mebibytes(growth)} in ${name}, which has ${mebibytes(free.bytes)} free: ${shards}raise the option ${option}, or delete keys there`,
  );
}

/**
 * Returns a warning for the summary of an export if an empty node with the same settings may refuse the
 * file, because an import leaves a margin below the limits. It names a restore that has enough memory.
 */
export async function restoreNote(nodes: readonly NodeConnection[]): Promise<string> {
  const memories = await Promise.all(nodes.map(memoryOf));
  const memory = memories.reduce((fullest, other) =>
    other.usedBytes > fullest.usedBytes ? other : fullest,
  );
  const { usedBytes, ceilingBytes, isolate } = memory;
  if (isolate === undefined) return serverNote(nodes[0]!, memory);
  if (ceilingFor(usedBytes) * 2 ** 20 <= ceilingBytes) return "";
  const shards = (await nodes[0]!.canHaveShards()) ? "more shards or " : "";
  return `; an object has ${mebibytes(usedBytes)} of data, so a restore needs ${shards}a higher ceilingBytes`;
}

async function serverNote(node: NodeConnection, memory: NodeMemory): Promise<string> {
  // A backend has its own limits.
  if (memory.ceilingBytes === 0 || memory.usedBytes < EMPTY_NODE_BYTES) return "";
  const isRing = (await ringDatabasesOf(node))(0);
  const isEstimated = isRing && (await shareOfMember(node)) < 1 && !(await readOwners(node));
  const bytes = memory.usedBytes * (isEstimated ? UNEVENNESS : 1) * RESTORE_EXCESS + COMMAND_BYTES;
  const spread = occupiedBytes(memory) / memory.usedBytes;
  const empty = { ...memory, usedBytes: 0 };
  if (fits({ bytes, spread }, empty)) return "";
  const flags: string[] = [];
  const roomy = bytes * ADVISED_EXCESS;
  if (memory.maxMemoryBytes > 0 && !fits({ bytes: roomy, spread }, { ...empty, ceilingBytes: 0 })) {
    flags.push(`--maxmemory ${Math.ceil((roomy * ADVISED_EXCESS) / 2 ** 20)}mb`);
  }
  const ceiling = ceilingFor(roomy, true);
  const highest = pageCapacity(MAX_CEILING_MIB * 2 ** 20, { hasReserve: true, isRing });
  const advised = Math.min(ceiling, MAX_CEILING_MIB);
  if (advised * 2 ** 20 > memory.ceilingBytes) flags.push(`--memory-ceiling ${advised}mb`);
  const isBeyondCeilings = bytes * spread > highest || flags.length === 0;
  const target = isBeyondCeilings ? moreMembers(isRing) : "nodes";
  const settings = flags.length === 0 ? "" : ` with ${flags.join(" ")}`;
  return `; warning: the node has ${mebibytes(memory.usedBytes)} of data, so an empty node with the same settings may refuse this file. Restore it into ${target}${isBeyondCeilings && settings ? "," : ""}${settings}`;
}

/** Checks the memory that Durable Objects share because they run in the same isolate. */
function requireIsolates(memories: readonly NodeMemory[], growths: readonly number[]): void {
  const needed = new Map<string, number>();
  const used = new Map<string, number>();
  for (const [index, { isolate, usedBytes, reservedBytes }] of memories.entries()) {
    if (isolate === undefined) continue;
    const added = Math.max(0, usedBytes + growths[index]! - reservedBytes);
    needed.set(isolate.id, (needed.get(isolate.id) ?? 0) + added);
    used.set(isolate.id, (used.get(isolate.id) ?? 0) + usedBytes);
  }
  for (const { isolate } of memories) {
    if (isolate === undefined) continue;
    // The memory of idle objects is reported as free, but the import keeps all shards busy. Together,
    // they need the same margin below the isolate's limit as a node below its ceiling.
    const ofShards = freeMemory({
      usedBytes: used.get(isolate.id)!,
      ceilingBytes: memories.length > 1 ? isolate.limitBytes : 0,
      maxMemoryBytes: 0,
      evicts: false,
    });
    const freeBytes = Math.min(isolate.freeBytes, ofShards.bytes);
    if (needed.get(isolate.id)! <= freeBytes) continue;
    throw misfit(
      `it needs at least ${mebibytes(needed.get(isolate.id)!)} more in an isolate whose objects have ${mebibytes(freeBytes)} left to share: raise the option isolateMemoryBytes if the runtime has that much memory, as wrangler dev does, or import less data`,
    );
  }
}

/** Returns the peak growth of each node's memory during the import. */
async function measureGrowth(
  placement: Placement,
  { file, now }: CheckedFile,
  loadKernel: LoadKernel,
  isEmptied = false,
): Promise<Need[]> {
  const node = placement.nodes[0]!;
  const [share, holders] = [await shareOfMember(node), holdersIn(await readOwners(node))];
  const growths = placement.nodes.map(
    (each) => new Growth(isEmptied ? undefined : each, share, holders),
  );
  const { scaleOf, spread } = await scalesFor(node, now, loadKernel);
  const isStrict = await strictDatabasesOf(node);
  const input = file.input();
  const slice = new TimeSlice();
  let position = 0;
  for (const part of readFile(input)) {
    if (part.is !== "key") continue;
    if (slice.isOver) await slice.next();
    node.progress.count(MEASURING, input.position, file.size, "bytes");
    const { database, key } = part;
    const scale = scaleOf(database);
    let transientBytes = 0;
    for (const command of dividedCommandsOf(file, input, part, now, isStrict(database))) {
      scale.run(database, command);
      transientBytes = Math.max(transientBytes, weightOf(command));
      if (slice.isOver) await slice.next();
    }
    const bytes = scale.finishKey();
    // APPEND copies the string.
    if (part.kind === "string") transientBytes = Math.max(transientBytes, bytes);
    const weight = { bytes, transientBytes, isRing: scale.isRing };
    const growth = growths[placement.indexOf(position++)]!;
    if (growth.add(database, key, weight)) await growth.settle();
  }
  await Promise.all(growths.map((growth) => growth.settle()));
  return growths.map(({ peak }) => ({ bytes: peak, spread: spread() }));
}

/** Returns a function that tells whether a database has the memory layout of a ring. */
export async function ringDatabasesOf(
  node: NodeConnection,
): Promise<(database: number) => boolean> {
  const isMember = (await node.info("ring")).get("ring_enabled") === "1";
  const hasBackend = (await node.info("memory")).get("mem_allocator") !== "ringlet";
  const isStrict = await strictDatabasesOf(node);
  return (database) => isMember && !hasBackend && !isStrict(database);
}

export async function strictDatabasesOf(
  node: NodeConnection,
): Promise<(database: number) => boolean> {
  const strict = (await node.setting("strict")).toLowerCase();
  if (strict.includes("all")) return () => true;
  const numbers = strict.match(/\d+/g)?.map(Number) ?? [];
  return (database) => isStrictIn(new Set(numbers), database);
}

interface NodeMemory extends MemoryState {
  /** The memory that the node has taken from its runtime, which it does not give back. */
  readonly reservedBytes: number;
  /** For a Durable Object: the isolate whose memory it shares with other objects. */
  readonly isolate:
    | { readonly id: string; readonly freeBytes: number; readonly limitBytes: number }
    | undefined;
}

const memoryFor = async (node: NodeConnection, { contents }: CheckedFile): Promise<NodeMemory> =>
  withIndexesOf(contents.databases.keys(), await memoryOf(node));

async function memoryOf(node: NodeConnection): Promise<NodeMemory> {
  const info = new Map([...(await node.info("memory")), ...(await node.info("ringlet"))]);
  // On the shared port of --members, the usual fields are the totals of all members.
  const number = (name: string) => Number(info.get(`member_${name}`) ?? info.get(name) ?? 0);
  // With a backend, INFO memory is the backend's, and the node's ceiling does not matter.
  const hasBackend = info.get("mem_allocator") !== "ringlet";
  const id = info.get("isolate_id");
  return {
    reservedBytes: number("kernel_memory_bytes"),
    isolate:
      id === undefined
        ? undefined
        : {
            id,
            freeBytes: number("isolate_free_bytes"),
            limitBytes: number("total_system_memory"),
          },
    usedBytes: number("used_memory"),
    maxMemoryBytes: number("maxmemory"),
    ceilingBytes: hasBackend ? 0 : number("kernel_memory_ceiling_bytes"),
    pages:
      // A Durable Object shares its memory, and other servers do not report their capacity.
      id !== undefined || !info.has("kernel_memory_capacity_bytes")
        ? undefined
        : {
            capacityBytes: number("kernel_memory_capacity_bytes"),
            heldBytes: number("allocator_active"),
          },
    evicts: info.get("maxmemory_policy") !== "noeviction",
  };
}

/** Returns the share of a ring's keys that a member of the smallest rack stores. */
async function shareOfMember(node: NodeConnection): Promise<number> {
  const racks = new Map<string, number>();
  for (const member of itemsOf(await node.probe("RINGLET", "MEMBERS"))) {
    const fields = itemsOf(member).map(stringOf);
    const rack = ["datacenter", "rack"].map((name) => fields[fields.indexOf(name) + 1]).join("/");
    racks.set(rack, (racks.get(rack) ?? 0) + 1);
  }
  return racks.size === 0 ? 1 : Math.min(1, UNEVENNESS / Math.min(...racks.values()));
}

type Holders = ReturnType<typeof holdersIn>;

interface Weight {
  /** The memory that the key uses once it is written. */
  readonly bytes: number;
  /** The additional memory that its longest command needs while it runs. */
  readonly transientBytes: number;
  /** Whether the key is in a ring database, where a member stores only its share of the keys. */
  readonly isRing: boolean;
}

/**
 * Adds up how the node's memory grows during the import. A key that is replaced frees its memory.
 * If keys are placed by slot, the peak is that of the fullest member.
 */
class Growth {
  /** The peak growth so far, in bytes. */
  peak = 0;
  /** Undefined if the node will have no keys that could be replaced. */
  readonly #node: NodeConnection | undefined;
  readonly #ringShare: number;
  readonly #holdersOf: Holders;
  /** The growth by which every member is assumed to grow, and the rest for each member. */
  #bytes = 0;
  readonly #memberBytes = new Map<string, number>();
  #batchBytes = 0;
  #batch: { readonly database: number; readonly key: Uint8Array; readonly weight: Weight }[] = [];

  constructor(node: NodeConnection | undefined, ringShare: number, holdersOf: Holders) {
    this.#holdersOf = holdersOf;
    this.#node = node;
    this.#ringShare = ringShare;
  }

  /** Adds a key to the batch. Returns true if the batch is full and settle() should be called. */
  add(database: number, key: Uint8Array, weight: Weight): boolean {
    if (weight.bytes === 0) return false;
    this.#batchBytes += weight.bytes;
    const keys = this.#batch.push({ database, key: key.slice(), weight });
    return keys >= BATCH_KEYS || this.#batchBytes >= BATCH_BYTES;
  }

  async settle(): Promise<void> {
    const batch = this.#batch;
    this.#batch = [];
    this.#batchBytes = 0;
    const usages = await Promise.all(
      batch.map(async ({ database, key }, index) => {
        if (this.#node === undefined) return 0;
        const isOther = database !== batch[index - 1]?.database;
        const selected = isOther ? this.#node.require("SELECT", database) : undefined;
        const [, usage] = await Promise.all([selected, this.#node.probe("MEMORY", "USAGE", key)]);
        return numberOf(usage);
      }),
    );
    for (const [index, { key, weight }] of batch.entries()) {
      const added = weight.bytes - usages[index]!;
      const holders = this.#holdersOf(key, !weight.isRing);
      if (holders === undefined) this.#bytes += added * (weight.isRing ? this.#ringShare : 1);
      for (const place of holders ?? [""]) {
        const own = (this.#memberBytes.get(place) ?? 0) + (holders === undefined ? 0 : added);
        this.#memberBytes.set(place, own);
        this.peak = Math.max(this.peak, this.#bytes + own + weight.transientBytes);
      }
    }
  }
}
