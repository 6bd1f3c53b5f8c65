// What a database works with: the kernel's table, the objects of the host, and how entries and keys
// are named.

import type { KernelExports } from "./kernel/kernel.ts";
import type { TypesKernelExports } from "./kernel/kernel-types.ts";
import type { KernelMemory } from "./kernel/memory.ts";
import type { RecordLayout } from "./kernel/record-layout.ts";

/**
 * Address of a live entry's record in linear memory; 0 for none. Valid until the next write of any
 * kind.
 */
export type Entry = number;

/**
 * A key where it lies in linear memory: an argument of the command, or scratch
 * (EmbeddedStore.place).
 */
export interface Key {
  readonly pointer: number;
  readonly length: number;
}

/** What the databases of a store share. */
export interface Table {
  readonly kernel: KernelExports;
  readonly memory: KernelMemory;
  readonly records: RecordLayout;

  /** The kernel's functions on collections. */
  readonly types: TypesKernelExports;
  /** True for kernel.wasm, whose collections have a merge state. False for types.wasm. */
  readonly hasRingKernel: boolean;
  /** True if the table is one of several replicas, so that removals leave tombstones. */
  readonly replicated: boolean;
  /** The time the kernel works with, in ms since the epoch. */
  readonly now: number;
  readonly expiredUpTo: number;
  /** Up to which size lists are "listpack". */
  readonly listListpackSize: number;
  /** A page of linear memory that walk() has the kernel write to. */
  readonly walkArea: number;
  /** Whether find() counts as an access (CLIENT NO-TOUCH). */
  readonly countsAccesses: boolean;
  /** Whether look-ups count as hits and misses of the keyspace. */
  readonly countsHits: boolean;
  hostHits: number;
  hostMisses: number;
  /** The error of a write that did not fit. */
  outOfMemory(): Error;
  /** Writes bytes into linear memory as a key; valid until the next place(). */
  place(bytes: Uint8Array): Key;
}
