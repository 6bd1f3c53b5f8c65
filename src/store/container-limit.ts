/**
 * The memory limit that a server derives from the limit of its container. It only admits or refuses
 * the writes of clients. The kernel does not know it, so it never limits applying, copying or loading.
 *
 * The memory overhead of a process varies too much for a formula, so the limit is based on the
 * container's measured usage. A table can grow into the container's free memory, and into the pages
 * that it has used before, because those stay resident.
 */
import { bytesText } from "../base/quantity-texts.ts";
import type { KernelExports } from "./kernel/kernel.ts";

/** The parts of an EmbeddedStore that the limit uses. */
interface LimitedTable {
  readonly kernel: KernelExports;
  readonly searchBytes: number;
}

/** The hard limit of a container, and the memory that its processes cannot give back. In bytes. */
export interface ContainerMemory {
  readonly limitBytes: number;
  readonly usedBytes: number;
}

export interface ContainerLimitParts {
  /** Returns undefined while the limit does not apply. */
  measure(): ContainerMemory | undefined;
  /** Returns the node's own table, and that of the strict databases if there is one. */
  tables(): readonly LimitedTable[];
  /** Returns the memory of the Raft log that the strict databases retain, in bytes. */
  logBytes(): number;
  /** The number of nodes that share the container, each in a process of its own. */
  readonly members: number;
  /** Redis's error, with which the limit's own error starts. */
  readonly oomError: string;
  /** Called when `isGuarding` has changed. */
  guardChanged(): void;
  /** Returns false if all databases are strict, so that the node's own table stays empty. */
  isOwnTableUsed(): boolean;
  readonly heap: {
    /** Makes the runtime hold less garbage, at the cost of processor time, or ends that. */
    saveMemory(isOn: boolean): void;
    /** Returns the process's garbage to the system, if enough of it may have accumulated. */
    collectGarbage(): void;
  };
}

const MIB = 1024 * 1024;
/** The memory that writes leave free, for buffers and snapshots: a share of the data and the log. */
const MARGIN = { share: 0.13, minBytes: 4 * MIB, maxBytes: 256 * MIB } as const;
/**
 * A process grows by this much when it first runs other commands, such as deletions. The margin
 * covers that, up to a share of the data.
 */
const WARM_UP = { bytes: 16 * MIB, maxShare: 0.17 } as const;
/** A process saves memory once less than `from` bytes are free for it, until `until` bytes are. */
const TIGHT_BYTES = { from: 40 * MIB, until: 64 * MIB } as const;
/** From this share of its capacity on, a table leaves less space to deleted and overwritten data. */
const DENSE_SHARE = 0.9;
/** The kernel takes its budget as a 32-bit number. */
const MAX_BUDGET_BYTES = 2 ** 32 - 1;
/** The used shares of the margin at which the container counts as short of memory, and as exhausted. */
const USED_MARGIN = { short: 1 / 4, exhausted: 2 / 3 } as const;
/** The use is measured again after writes that could have taken this share of the free memory. */
const UNMEASURED_SHARE = 1 / 16;
const MIN_UNMEASURED_BYTES = 256 * 1024;
/** A table is full if a write of this size does not fit. It then refuses smaller writes too. */
const SMALL_WRITE_BYTES = 128 * 1024;

export const CONTAINER_REMEDY =
  "Delete keys, or raise the container's limit. To turn this limit off, set --maxmemory, which may be 0. An eviction policy also needs --maxmemory";

export class ContainerLimit {
  /** True while the kernel must hand the commands of clients to the host, which admits them. */
  isGuarding = false;
  /** True if the node's own table was full at the latest check. */
  isFull = false;
  /** True if what the limit does not refuse, such as deletions, has taken a part of the margin. */
  isShort = false;
  readonly #parts: ContainerLimitParts;
  /** The most pages that each table had held at any measurement, in bytes. */
  readonly #peaks = new WeakMap<LimitedTable, number>();
  #container: ContainerMemory | undefined;
  /** The container's free memory without the margin, at the latest measurement. May be negative. */
  #freeBytes = Number.POSITIVE_INFINITY;
  /** True if the margin is nearly gone. Writes then fail even if the table has unused pages. */
  #isExhausted = false;
  /** True if the usual amount of garbage would not fit into the container. */
  #isTight = false;
  /** The size of the writes after which the use is measured again. */
  #unmeasuredBytes = 0;

  constructor(parts: ContainerLimitParts) {
    this.#parts = parts;
  }

  /** Undefined while the limit does not apply. */
  get container(): ContainerMemory | undefined {
    if (this.#unmeasuredBytes <= 0) this.#measure();
    return this.#container;
  }

  get error(): string {
    const limit = bytesText(this.#container?.limitBytes ?? 0);
    return `${this.#parts.oomError} The limit that was reached is the memory limit of the container (${limit}), not maxmemory. ${CONTAINER_REMEDY}.`;
  }

  /** Returns the bytes of pages by which a table can grow. The result may be negative. */
  freeBytesFor(table: LimitedTable): number {
    if (this.container === undefined) return Number.POSITIVE_INFINITY;
    const freeBytes = this.#freeBytes + (this.#peaks.get(table) ?? 0) - heldBy(table);
    return this.#isExhausted ? Math.min(0, freeBytes) : freeBytes;
  }

  /** Returns true if a write of this size fits into a table. May move records. */
  admits(table: LimitedTable, bytes: number): boolean {
    // The request is held in a buffer while its data is stored.
    const neededBytes = Math.max(2 * bytes, SMALL_WRITE_BYTES);
    this.#unmeasuredBytes -= bytes;
    const missingBytes = neededBytes - this.freeBytesFor(table);
    if (missingBytes <= 0) return true;
    if (this.#isExhausted) return false;
    table.kernel.shrinkTo(Math.max(0, table.kernel.heldBytes() - missingBytes));
    return neededBytes <= this.freeBytesFor(table);
  }

  /** Must be called before the kernel runs `bytes` of a client's input on the node's own table. */
  beforeInput(table: LimitedTable, bytes: number): void {
    // The host's commands can fill the margin with garbage between two ticks.
    if (this.isGuarding || this.isShort) this.#parts.heap.collectGarbage();
    if (this.isGuarding || this.admits(table, bytes)) return;
    this.isFull = this.#isFull(table);
    this.#guard(true);
  }

  /** Must be called several times per second, and when measure() may start or stop to apply. */
  tick(table: LimitedTable): void {
    this.#unmeasuredBytes = 0;
    this.isFull = this.#isFull(table);
    this.#guard(this.isFull);
    this.#parts.heap.saveMemory(this.#isTight);
    // A strict member has just released its log, and an idle process would not collect that.
    if (this.isShort) this.#parts.heap.collectGarbage();
  }

  #isFull(table: LimitedTable): boolean {
    return !this.admits(table, 0) && this.#parts.isOwnTableUsed();
  }

  #guard(isGuarding: boolean): void {
    if (isGuarding === this.isGuarding) return;
    this.isGuarding = isGuarding;
    this.#parts.guardChanged();
  }

  #measure(): void {
    const { measure, tables, logBytes, members } = this.#parts;
    let dataBytes = members * logBytes();
    for (const table of tables()) {
      const peak = Math.max(this.#peaks.get(table) ?? 0, heldBy(table));
      this.#peaks.set(table, peak);
      dataBytes += members * peak;
    }
    this.#container = measure();
    const { limitBytes = Number.POSITIVE_INFINITY, usedBytes = 0 } = this.#container ?? {};
    const margin = marginFor(dataBytes, members);
    this.#freeBytes = limitBytes - usedBytes - margin;
    this.isShort = this.#freeBytes < -margin * USED_MARGIN.short;
    this.#isExhausted = this.#freeBytes < -margin * USED_MARGIN.exhausted;
    const tightBytes = this.#isTight ? TIGHT_BYTES.until : TIGHT_BYTES.from;
    this.#isTight = this.isShort || limitBytes - usedBytes < members * tightBytes;
    for (const table of this.#container === undefined ? [] : tables()) {
      const budget = DENSE_SHARE * (this.#peaks.get(table)! + this.#freeBytes / members);
      table.kernel.setMemoryBudget(Math.max(MIB, Math.min(budget, MAX_BUDGET_BYTES)));
    }
    const shareBytes = (this.#freeBytes * UNMEASURED_SHARE) / members;
    this.#unmeasuredBytes = Math.max(MIN_UNMEASURED_BYTES, shareBytes);
  }
}

function marginFor(dataBytes: number, members: number): number {
  const forData = Math.min(dataBytes * MARGIN.share, MARGIN.maxBytes);
  const forProcesses = Math.min(dataBytes * WARM_UP.maxShare, members * WARM_UP.bytes);
  return Math.max(MARGIN.minBytes, forData, forProcesses);
}

const heldBy = (table: LimitedTable): number => table.kernel.heldBytes() + table.searchBytes;
