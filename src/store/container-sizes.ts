/**
 * Divides the memory limit of a container between the processes, a margin and the data. The sizes follow
 * from the limit alone, so a cache evicts towards a fixed size. See docs/operations/sizing.md.
 */

const MIB = 1024 * 1024;
/** The memory of one `ringlet` command that runs beside the server, such as `ringlet status`. */
const COMMAND_BYTES = 36 * MIB;
/** A process grows by this much when it first runs other commands, such as reads and deletions. */
const WARM_UP_BYTES = 8 * MIB;
/** The part of the margin for the buffers of clients, hints and saves: a share of the limit. */
const BUFFERS = { share: 1 / 16, minBytes: 16 * MIB, maxBytes: 512 * MIB } as const;
/** The memory of a process under load, without data. */
const PROCESS_BYTES = { standalone: 60 * MIB, ring: 80 * MIB, strict: 88 * MIB } as const;
const SUPERVISOR_BYTES = 52 * MIB;
/**
 * The additional memory of a node with a bucket: for its code and garbage, and for the pending changes
 * and the objects in transit at their usual sizes.
 */
const BUCKET_BYTES = { fixed: 32 * MIB, buffers: 128 * MIB } as const;
/** From this limit on, the objects and buffers of a bucket have their usual sizes. */
const FULL_BUCKET_LIMIT_BYTES = 1024 * MIB;
/** The pages of a table, for each byte of data. Compaction maintains this (EmbeddedStore.compactWithin()). */
export const TABLE_FACTOR = 1.1;
/** The Raft log in memory of a member that has no other member to serve. */
const MIN_LOG_BYTES = 8 * MIB;
/** Even a container that is too small for the margin holds this share of its limit as data. */
const LEAST_DATA_SHARE = 1 / 16;

/** What runs in a container. */
export interface Layout {
  /** The number of nodes, each in a process of its own. Several also have a supervisor. */
  readonly members: number;
  readonly kind: keyof typeof PROCESS_BYTES;
  /**
   * The number of tables that each node may fill: the ring databases, the strict databases, and the
   * snapshot that a strict member copies from another member.
   */
  readonly tables: number;
  /** True if the node has a home or a backup in a bucket. */
  readonly hasBucket?: boolean;
}

/** Returns the memory that writes leave free. */
export const marginBytes = (limitBytes: number, members: number): number =>
  COMMAND_BYTES + members * WARM_UP_BYTES + bufferBytes(limitBytes);

export const bufferBytes = (limitBytes: number): number =>
  Math.max(BUFFERS.minBytes, Math.min(limitBytes * BUFFERS.share, BUFFERS.maxBytes));

/** Returns the share of their usual sizes that the objects and buffers of a bucket get. */
export const bucketShare = (limitBytes: number): number =>
  Math.min(1, bufferBytes(limitBytes) / bufferBytes(FULL_BUCKET_LIMIT_BYTES));

/** Returns the part of a container's free memory that the next command beside the server does not need. */
export const besideCommand = (freeBytes: number): number => Math.max(0, freeBytes - COMMAND_BYTES);

/** Returns the size of the data that all nodes together can hold in each of their tables. */
export const dataBytesIn = (limitBytes: number, layout: Layout): number =>
  Math.max(safeDataBytes(limitBytes, layout), leastDataBytes(limitBytes) / layout.tables);

export const leastDataBytes = (limitBytes: number): number => limitBytes * LEAST_DATA_SHARE;

/** Returns the limit for all pages of a node's table: those of its data, and its share of the margin. */
export const ceilingBytesFor = (dataBytes: number, margin: number, members: number): number =>
  Math.floor(dataBytes * TABLE_FACTOR + besideCommand(margin) / members);

/** Returns true if even the least data takes a part of the margin. */
export const isTooSmall = (limitBytes: number, layout: Layout): boolean =>
  safeDataBytes(limitBytes, layout) < dataBytesIn(limitBytes, layout);

/** Returns the lowest limit, in steps of 16 MiB, that holds `dataBytes` and the whole margin. */
export function limitBytesFor(dataBytes: number, layout: Layout): number {
  const stepBytes = 16 * MIB;
  let limitBytes =
    Math.ceil((dataBytes * TABLE_FACTOR * layout.tables + 1) / stepBytes) * stepBytes;
  while (isTooSmall(limitBytes, layout) || safeDataBytes(limitBytes, layout) < dataBytes) {
    limitBytes += stepBytes;
  }
  return limitBytes;
}

/** Returns false if the processes and one command would exhaust the container without any data. */
export const holdsProcesses = (limitBytes: number, layout: Layout): boolean =>
  processBytes(layout) + COMMAND_BYTES <= limitBytes;

/**
 * Returns the limit of a strict member's Raft log in memory. The log uses the memory of the second
 * copy, because a member that copies a snapshot needs no log.
 */
export const logBytesFor = (dataBytes: number, hasOtherMembers: boolean): number =>
  Math.max(MIN_LOG_BYTES, hasOtherMembers ? dataBytes : 0);

function safeDataBytes(limitBytes: number, layout: Layout): number {
  const ownBytes = processBytes(layout) + bucketBytes(limitBytes, layout);
  const restBytes = limitBytes - marginBytes(limitBytes, layout.members) - ownBytes;
  return restBytes / TABLE_FACTOR / layout.tables;
}

const processBytes = ({ members, kind }: Layout): number =>
  members * PROCESS_BYTES[kind] + (members > 1 ? SUPERVISOR_BYTES : 0);

const bucketBytes = (limitBytes: number, { hasBucket }: Layout): number =>
  hasBucket ? BUCKET_BYTES.fixed + BUCKET_BYTES.buffers * bucketShare(limitBytes) : 0;
