/** Warns a node that does not follow its container if it could be killed before its own memory limit. */
import type { Logger } from "../../base/logger.ts";
import { bytesText } from "../../base/quantity-texts.ts";
import type { Settings } from "../../base/settings/settings.ts";
import { TABLE_FACTOR } from "../../store/container-sizes.ts";
import { DATABASES } from "../../store/kernel/kernel.ts";
import { strictDatabasesIn } from "../../store/strict-setting.ts";
import { memoryLimit } from "./cgroups.ts";
import { mayRead } from "./process-facts.ts";
import { DEFAULT_LOG, warnVisibly } from "./visible-warning.ts";

const MIB = 2 ** 20;
/** The memory of a process under load, without data: standalone, in a ring, and with strict databases. */
export const PROCESS_BYTES = 128 * MIB;
const RING_PROCESS_BYTES = 176 * MIB;
/** The buffers in which a ring member holds a burst of writes for its replicas. */
const REPLICATION_BYTES = 176 * MIB;
const STRICT_PROCESS_BYTES = 208 * MIB;
/** The Raft log in memory while a member catches up: 1.5 times the data, within these bounds. */
const MIN_LOG_BYTES = 48 * MIB;
const MAX_LOG_BYTES = 512 * MIB;

export interface Deployment {
  /** The number of nodes that share `maxmemory`, each in a process of its own. */
  readonly members?: number;
  /** True if other machines have replicas of the data. */
  readonly isCluster: boolean;
}

/**
 * Returns the memory that the processes need if each kind of database is full with `dataBytes`. This is
 * the formula of docs/operations/sizing.md.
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
