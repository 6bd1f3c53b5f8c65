/**
 * Admits or refuses the writes of clients on a server in a container.
 *
 * The size of the data is limited like with --maxmemory (container-sizes.ts). That limit assumes the usual
 * overhead of the processes, so the container's use is also measured. A write is refused if the table
 * would grow into the margin. The pages that it has used before stay resident, so it can use them again.
 * The measured use never causes an eviction, because deletions do not lower it.
 */
import { bytesText } from "../base/quantity-texts.ts";
import type { Settings } from "../base/settings/settings.ts";
import { besideCommand, ceilingBytesFor, leastDataBytes, marginBytes } from "./container-sizes.ts";
import type { KernelExports } from "./kernel/kernel.ts";

/** The parts of an EmbeddedStore that the limit uses. */
interface LimitedTable {
  readonly kernel: KernelExports;
  readonly searchBytes: number;
  counter(name: "usedBytes"): number;
  setCeilingError(text: string): void;
}

/** The memory of a container, in bytes. Its processes may belong to several nested groups with limits. */
export interface ContainerMemory {
  /** The limit of the group with the least free memory, and what its processes cannot give back. */
  readonly limitBytes: number;
  readonly usedBytes: number;
  /** The lowest limit of any group. */
  readonly lowestBytes: number;
}

export interface ContainerLimitParts {
  readonly settings: Settings;
  /** Returns undefined while the limit does not apply. */
  measure(): ContainerMemory | undefined;
  /** Returns the node's own table, and that of the strict databases if there is one. */
  tables(): readonly LimitedTable[];
  /** The number of nodes that share the container, each in a process of its own. */
  readonly members: number;
  /** The start of the limit's error, which the name of the limit follows. */
  readonly errorStart: string;
  /** Returns the error of the node's own table at --memory-ceiling. */
  usualCeilingError(): string;
  /** Returns true if the eviction policy can evict keys of a table. */
  mayEvict(table: LimitedTable): boolean;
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
/** A process saves memory once less than `from` bytes are free for it beside the margin, until `until` are. */
const TIGHT_BYTES = { from: 4 * MIB, until: 24 * MIB } as const;
/** The container is short of memory once this share of the margin is used. */
const SHORT_SHARE = 1 / 4;
/** With less free memory, the container is exhausted, and refuses even the writes that need no new pages. */
const EXHAUSTED_BYTES = { container: 8 * MIB, member: 4 * MIB } as const;
/** From this share of its limit on, a cache replaces its data and hardly grows. */
const FILLED_SHARE = 0.9;
/** A script that has begun to write may exceed the size of the data by this share of the margin. */
const SCRIPT_SHARE = 1 / 4;
/** Below this share of the size of the data, scripts write without a check before each command. */
const UNCHECKED_SHARE = 3 / 4;
/** The use is measured again after writes that could have taken this share of the free memory. */
const UNMEASURED_SHARE = 1 / 16;
const MIN_UNMEASURED_BYTES = 256 * 1024;
/** A table is full if a write of this size does not fit. It then refuses smaller writes too. */
const SMALL_WRITE_BYTES = 128 * 1024;
/** However full a container is, clients may have this size of unread pushes together. */
const MIN_PUSH_BYTES = 12 * MIB;

export const CONTAINER_REMEDY =
  "Delete keys, or raise the container's limit. To turn this limit off, set --maxmemory 0";

export class ContainerLimit {
  /** True while the kernel must hand the commands of clients to the host, which admits them. */
  isGuarding = false;
  /** True if the node's own table was full at the latest check. */
  isFull = false;
  /** True if what the limit does not refuse, such as deletions, has taken a part of the margin. */
  isShort = false;
  /** The size of the data that this node's share of its container holds, in bytes. */
  ownDataBytes: number | undefined;
  /** The total size of the unread pushes that the container holds, as of the latest measurement. */
  pushBytes = Number.POSITIVE_INFINITY;
  readonly #parts: ContainerLimitParts;
  /** The most pages that each table had held at any measurement, in bytes. */
  readonly #peaks = new WeakMap<LimitedTable, number>();
  #container: ContainerMemory | undefined;
  #marginBytes = 0;
  /** Describes the ceiling that the kernel has, once it has been lowered. */
  #ceiling: string | undefined;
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

  /** True if the limit of the data is that of a strict member with a smaller container. */
  get isOfOtherMember(): boolean {
    const { isLimitedByContainer, memoryLimitBytes } = this.#parts.settings;
    return isLimitedByContainer && memoryLimitBytes < (this.ownDataBytes ?? Infinity);
  }

  /** The value of the limit, for messages. */
  get limitText(): string {
    return this.isOfOtherMember
      ? "of another strict member"
      : bytesText(this.#container?.limitBytes ?? 0);
  }

  get error(): string {
    return `${this.#parts.errorStart}the memory limit of the container (${this.limitText}), not maxmemory. ${CONTAINER_REMEDY}.`;
  }

  /** Returns the bytes of pages by which the measured use lets a table grow. The result may be negative. */
  freeBytesFor(table: LimitedTable): number {
    const { container } = this;
    if (container === undefined) return Number.POSITIVE_INFINITY;
    const { settings, members } = this.#parts;
    const freeBytes = container.limitBytes - container.usedBytes;
    const lastBytes = freeBytes - EXHAUSTED_BYTES.container - members * EXHAUSTED_BYTES.member;
    if (lastBytes <= 0) return 0;
    const dataBytes = dataIn(table);
    const residentBytes = (this.#peaks.get(table) ?? 0) - heldBy(table);
    const isFilled = dataBytes >= FILLED_SHARE * (settings.memoryLimitBytes || Infinity);
    if (isFilled && this.#parts.mayEvict(table)) return lastBytes + residentBytes;
    const leastBytes = leastDataBytes(container.lowestBytes) / members - dataBytes;
    return Math.max(
      Math.max(0, freeBytes - this.#marginBytes) + residentBytes,
      Math.min(leastBytes, lastBytes),
    );
  }

  /** Returns true if the measured use allows a write of this size to a table. May move records. */
  admits(table: LimitedTable, bytes: number): boolean {
    if (this.isShort && bytes >= SMALL_WRITE_BYTES) this.#parts.heap.collectGarbage();
    // The request is held in a buffer while its data is stored.
    const neededBytes = Math.max(2 * bytes, SMALL_WRITE_BYTES);
    this.#unmeasuredBytes -= bytes;
    const missingBytes = neededBytes - this.freeBytesFor(table);
    if (missingBytes <= 0) return true;
    table.kernel.shrinkTo(Math.max(0, table.kernel.heldBytes() - missingBytes));
    return neededBytes <= this.freeBytesFor(table);
  }

  /** Returns true if only the container limits a table, and the table is far from that limit. */
  isFarFromLimit(table: LimitedTable): boolean {
    const { isLimitedByContainer, memoryLimitBytes } = this.#parts.settings;
    return isLimitedByContainer && dataIn(table) < UNCHECKED_SHARE * memoryLimitBytes;
  }

  /** Returns the size to which a running script may take a table whose limit or size is `bytes`. */
  scriptLimitFrom(bytes: number): number {
    const excessBytes = (this.#marginBytes * SCRIPT_SHARE) / this.#parts.members;
    return Math.max(bytes, this.ownDataBytes ?? Infinity) + excessBytes;
  }

  /** Must be called before the kernel runs `bytes` of a client's input on the node's own table. */
  beforeInput(table: LimitedTable, bytes: number): void {
    // The host's commands can fill the margin with garbage between two ticks.
    if (this.isShort) this.#parts.heap.collectGarbage();
    if (this.isGuarding || this.admits(table, bytes)) return;
    this.isFull = this.#isFull(table);
    this.#guard(true);
  }

  /** Makes the next use of `container` measure again. */
  expire(): void {
    this.#unmeasuredBytes = 0;
  }

  /** Must be called several times per second, and when measure() may start or stop to apply. */
  tick(table: LimitedTable): void {
    this.#lowerCeiling(table);
    this.isFull = this.#isFull(table);
    this.#guard(this.isFull);
    this.#parts.heap.saveMemory(this.#isTight);
    // A strict member has just released its log, and an idle process would not collect that.
    if (this.isShort) this.#parts.heap.collectGarbage();
  }

  /**
   * Bounds all pages of the node's own table, because its buffers for requests, replies and changes stay
   * resident too. The kernel's errors then name the container.
   */
  #lowerCeiling(table: LimitedTable): void {
    const { settings, members } = this.#parts;
    const usualBytes = settings.get("ceilingBytes");
    const dataBytes = this.ownDataBytes ?? Infinity;
    const bytes = Math.min(usualBytes, ceilingBytesFor(dataBytes, this.#marginBytes, members));
    const isLowered = bytes < usualBytes;
    const error = isLowered ? this.error : this.#parts.usualCeilingError();
    const state = `${bytes} ${settings.isLimitedByContainer} ${error}`;
    if (state === this.#ceiling || (!isLowered && this.#ceiling === undefined)) return;
    this.#ceiling = state;
    table.kernel.setCeiling(bytes, isLowered && settings.isLimitedByContainer ? 2 : 0);
    // Data that was loaded or written under a higher limit can still be read and deleted.
    table.kernel.keepWorkingRoom();
    table.setCeilingError(error);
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
    const { measure, tables, members } = this.#parts;
    for (const table of tables()) {
      this.#peaks.set(table, Math.max(this.#peaks.get(table) ?? 0, heldBy(table)));
    }
    this.#container = measure();
    const { limitBytes = Infinity, usedBytes = 0, lowestBytes = 0 } = this.#container ?? {};
    this.#marginBytes = marginBytes(lowestBytes, members);
    this.pushBytes = Math.max(MIN_PUSH_BYTES, besideCommand(limitBytes - usedBytes) / members);
    const freeBytes = limitBytes - usedBytes - this.#marginBytes;
    this.isShort = freeBytes < -this.#marginBytes * SHORT_SHARE;
    this.#isTight = freeBytes < members * (this.#isTight ? TIGHT_BYTES.until : TIGHT_BYTES.from);
    const shareBytes = (freeBytes * UNMEASURED_SHARE) / members;
    this.#unmeasuredBytes = Math.max(MIN_UNMEASURED_BYTES, shareBytes);
  }
}

const heldBy = (table: LimitedTable): number => table.kernel.heldBytes() + table.searchBytes;
const dataIn = (table: LimitedTable): number => table.counter("usedBytes") + table.searchBytes;
