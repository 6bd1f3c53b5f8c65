/** Limits or warns a node that its container would kill before it reaches its own memory limit. */
import type { Logger } from "../../base/logger.ts";
import { bytesText } from "../../base/quantity-texts.ts";
import { retainedBytesFor } from "../../base/retained-log.ts";
import type { SettingValues } from "../../base/settings/setting-table.ts";
import type { Settings } from "../../base/settings/settings.ts";
import type { ServedNode } from "../../doors/served-node.ts";
import { guardClients } from "../../server/host-only.ts";
import { areAllStrict } from "../../server/memory-use.ts";
import { ContainerLimit } from "../../store/container-limit.ts";
import { OOM_ERROR } from "../../store/embedded-store.ts";
import { DATABASES } from "../../store/kernel/kernel.ts";
import { strictDatabasesIn } from "../../store/strict-setting.ts";
import { memoryLimit, readOrEmpty, watchMemory } from "./cgroups.ts";
import { HeapPacing } from "./heap-pacing.ts";
import { mayRead } from "./process-facts.ts";
import { DEFAULT_LOG, warnVisibly } from "./visible-warning.ts";

const MIB = 2 ** 20;
/** The memory of a process under load, without data: standalone, in a ring, and with strict databases. */
export const PROCESS_BYTES = 128 * MIB;
const RING_PROCESS_BYTES = 176 * MIB;
/** The buffers in which a ring member holds a burst of writes for its replicas. */
const REPLICATION_BYTES = 176 * MIB;
const STRICT_PROCESS_BYTES = 208 * MIB;
/** The pages of a table, for each byte of data. Compaction maintains this (EmbeddedStore.compactWithin()). */
const TABLE_FACTOR = 1.1;
/** The Raft log in memory while a member catches up: 1.5 times the data, within these bounds. */
const MIN_LOG_BYTES = 48 * MIB;
const MAX_LOG_BYTES = 512 * MIB;
/** By default, clients may hold this share of a container, so that stalled ones cannot exhaust it. */
const CLIENTS_SHARE = 1 / 4;

export interface Deployment {
  /** The number of nodes that share `maxmemory`, each in a process of its own. */
  readonly members?: number;
  /** True if other machines have replicas of the data. */
  readonly isCluster: boolean;
}

/**
 * Returns the memory that the processes need if each kind of database is full with `dataBytes`. This is
 * the formula of docs/operations/memory.md.
 */
export function memoryBudget(
  dataBytes: number,
  settings: Settings,
  { members = 1, isCluster }: Deployment,
): number {
  const strict = strictDatabasesIn(settings.get("strictDatabases")).size;
  const share = dataBytes / members;
  const tableBytes = Math.min(share * TABLE_FACTOR, settings.get("ceilingBytes"));
  if (strict === 0) {
    const processBytes = isCluster || members > 1 ? RING_PROCESS_BYTES : PROCESS_BYTES;
    return members * (tableBytes + processBytes + (isCluster ? REPLICATION_BYTES : 0));
  }
  const logBytes = Math.min(Math.max(1.5 * share, MIN_LOG_BYTES), MAX_LOG_BYTES);
  // A member that copies a snapshot holds its old and its new data.
  const strictBytes = tableBytes + (isCluster ? share : 0) + logBytes + STRICT_PROCESS_BYTES;
  return members * (strictBytes + (strict < DATABASES ? tableBytes : 0));
}

/** Returns the container's memory if `ringlet serve` derives a limit from it with these flags. */
export function limitingContainer(given: Partial<SettingValues>): ReturnType<typeof watchMemory> {
  if (given.maxMemoryBytes !== undefined || given.ceilingBytes !== undefined) return undefined;
  // Deno would ask for the permission to read the files.
  return "Deno" in globalThis ? undefined : watchMemory();
}

/** Returns the memory that such a server has for its own table while it loads it, in bytes. */
export function loadBytesFor(given: Partial<SettingValues>, members: number): number | undefined {
  const limitBytes = limitingContainer(given)?.().limitBytes;
  return limitBytes && Math.max(0, limitBytes / members - PROCESS_BYTES / 2);
}

/** Makes a server refuse writes before its container is full. Returns false if it has no such limit. */
export function limitToContainer(
  { node, dispatcher }: ServedNode,
  given: Partial<SettingValues>,
  members: number,
): boolean {
  const measure = limitingContainer(given);
  if (measure === undefined) return false;
  const { store, settings } = node;
  const { state, clients } = dispatcher;
  if (given.inFlightBudgetBytes === undefined) {
    const mebibytes = Math.floor((measure().limitBytes * CLIENTS_SHARE) / members / MIB);
    const budgetBytes = Math.min(settings.get("inFlightBudgetBytes"), Math.max(1, mebibytes) * MIB);
    settings.impose("inFlightBudgetBytes", budgetBytes);
  }
  const limit: ContainerLimit = new ContainerLimit({
    members,
    oomError: OOM_ERROR,
    tables: () => [store, dispatcher.strict?.store ?? []].flat(),
    logBytes: () => {
      const usedBytes = dispatcher.strict?.store?.counter("usedBytes");
      return usedBytes === undefined ? 0 : retainedBytesFor(usedBytes);
    },
    measure: () => {
      // A replica applies its primary's writes, and an import loads, through a client connection.
      const isCopying = state.primary !== undefined || state.loading !== undefined;
      if (isCopying || settings.changed.has("maxMemoryBytes")) return undefined;
      const { limitBytes, usedBytes = members * ownMemoryBytes() } = measure();
      return { limitBytes, usedBytes };
    },
    guardChanged: () => guardClients(store, clients),
    heap: new HeapPacing(),
    isOwnTableUsed: () => !areAllStrict(store, dispatcher.strict),
  });
  store.containerLimit = limit;
  dispatcher.onStrict((strict) => {
    strict.containerLimit = limit;
    strict.group.isShortOfMemory = () => limit.isShort;
  });
  const tick = () => limit.tick(store);
  node.onTick(tick, () => (limit.isGuarding ? 0 : Number.POSITIVE_INFINITY));
  state.onChange(tick);
  return true;
}

/** Returns the resident memory of this process, without its mapped files if the system reports them. */
function ownMemoryBytes(): number {
  const [, kibibytes] = /^RssAnon:\s*(\d+)/m.exec(readOrEmpty("/proc/self/status")) ?? [];
  return kibibytes === undefined ? process.memoryUsage.rss() : 1024 * Number(kibibytes);
}

export function warnOfContainerMemory(settings: Settings, log: Logger, where: Deployment): void {
  if (!mayRead("systemMemoryInfo")) return;
  // Deno would ask for the permission to read the files.
  const ofCgroups = "Deno" in globalThis ? undefined : memoryLimit();
  // Without a limit, runtimes return 0, undefined or 2^64. Some lack the function.
  const containerBytes = ofCgroups ?? (process.constrainedMemory?.() || Infinity);
  const maxMemoryBytes = settings.get("maxMemoryBytes");
  const ceilingBytes = (where.members ?? 1) * settings.get("ceilingBytes");
  const dataBytes = Math.min(maxMemoryBytes || Infinity, ceilingBytes);
  const budgetFor = (bytes: number) => memoryBudget(bytes, settings, where);
  if (budgetFor(dataBytes) <= containerBytes) return;
  // At least half of the rest is left for saves and the buffers of clients.
  let megabytes = Math.floor((containerBytes - budgetFor(0)) / 2 / MIB);
  while (megabytes > 0 && budgetFor(megabytes * MIB) > containerBytes) megabytes--;
  const orLower =
    megabytes < 1 ? "" : `, or set --maxmemory (maxMemoryBytes) to about ${megabytes}mb`;
  const message = `The container's memory limit is ${bytesText(containerBytes)}, but Ringlet may need ${bytesText(budgetFor(dataBytes))} for ${bytesText(dataBytes)} of data. It could be killed before it evicts keys or refuses writes. Raise the container's limit${orLower}.`;
  // An application that sets neither a limit nor a logger, such as a test, usually stores little.
  if (maxMemoryBytes !== 0 || log !== DEFAULT_LOG) warnVisibly(log, "CONTAINER_MEMORY", message);
}
