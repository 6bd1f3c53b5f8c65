// The interface to the kernel's table that databases use, and the types for entries and keys.

import type { ForeignKeys } from "./foreign-keys.ts";
import type { KernelExports } from "./kernel/kernel.ts";
import type { TypesKernelExports } from "./kernel/kernel-types.ts";
import type { KernelMemory } from "./kernel/memory.ts";
import type { RecordLayout } from "./kernel/record-layout.ts";

/**
 * The address of a live entry's record in linear memory, or 0 for none. Valid until the next write
 * of any kind.
 */
export type Entry = number;

/**
 * A key in linear memory: a command argument, or a copy in scratch memory (EmbeddedStore.place).
 */
export interface Key {
  readonly pointer: number;
  readonly length: number;
  /** The index of the command argument, if the key is one. */
  readonly argument?: number;
}

/** The state that the databases of a store share. */
export interface Table {
  readonly kernel: KernelExports;
  readonly memory: KernelMemory;
  readonly records: RecordLayout;

  /** The kernel's functions on collections. */
  readonly types: TypesKernelExports;
  /** True for kernel.wasm, whose collections have a merge state. False for types.wasm. */
  readonly hasRingKernel: boolean;
  /** True if the kernel shares an isolate, and so should hold as few pages as possible. */
  readonly isSmall: boolean;
  /**
   * The estimated run time of all slow operations so far, in ms. It stands in for the clock in
   * runtimes whose clock does not advance within a turn.
   */
  estimatedWorkMs: number;
  /** True if the table is one of several replicas, so that removals leave tombstones. */
  readonly replicated: boolean;
  /** The kernel's current time, in ms since the epoch. */
  readonly now: number;
  readonly expiredUpTo: number;
  /** The version of the rules by which commands run (base/log-version.ts). */
  readonly logVersion: number;
  /** The size limit up to which a list has the encoding "listpack". */
  readonly listListpackSize: number;
  /** A page of linear memory that receives the kernel's output for walk(). */
  readonly walkArea: number;
  /** True if find() counts as an access (see CLIENT NO-TOUCH). */
  readonly countsAccesses: boolean;
  /** The time with which accesses are dated, in ms since the epoch. */
  readonly accessTime: number;
  /** True if entries record their access frequency instead of their idle time. */
  readonly countsFrequency: boolean;
  /** True if lookups count as keyspace hits and misses. */
  readonly countsHits: boolean;
  /** The last key argument of the running command that has counted. Keys count from left to right. */
  countedArgument: number;
  hostHits: number;
  hostMisses: number;
  /** The definitions of search indexes, which a flush drops. */
  readonly indexCatalog: { clear(database: number): void } | undefined;
  /** Set once the table's shard has been split. Changes of these keys are not reported. */
  readonly foreign: ForeignKeys | undefined;
  /** The same keys, while some are left. Everything that lists keys passes over them. */
  readonly hidden: ForeignKeys | undefined;
  /** Returns the error for a write that does not fit in memory. */
  outOfMemory(): Error;
  /** Copies bytes into linear memory as a key, which is valid until the next place(). */
  place(bytes: Uint8Array): Key;
}
