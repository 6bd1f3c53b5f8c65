// The TypeScript interface of the kernel's functions for runs and looks
// (assembly/kernel/ring/execute/exports.ts). All addresses are in linear memory.

import type { EmbeddedStore } from "../../../store/embedded-store.ts";

export interface RunKernelExports {
  /** Sets whether runs may contain the commands of run-commands.ts, and scripts and WATCH too. */
  allowRunCommands(allows: boolean): void;
  /** Defines one of those commands, by copying its entry in the kernel's table. */
  defineRunCommand(number: number, entry: number): void;
  /** Sets whether the kernel leaves the writes that it does not forward to the host. */
  observeWrites(observes: boolean): void;
  /** Returns 1 if the run that was gathered last has reads that the host runs. */
  hasHostReads(): number;
  /** Returns 1 if that run may contain EVAL or EVAL_RO. */
  hasScriptSources(): number;
  /** Returns 1 if a connection's run from `start` to `end` is a transaction after WATCH. */
  isWatchedRun(connection: number, start: number, end: number): number;
  /** Returns 1 if all keys of the commands from `at` to `end` have the hash tag of `key`. */
  hasOnlyTagOf(at: number, end: number, key: number, length: number): number;
  /** Runs the commands from `at` to `end`. Returns one of EXECUTE. */
  executeRun(
    context: number,
    database: number,
    flags: number,
    at: number,
    end: number,
    stopsAtWrites: boolean,
  ): number;
  /** Returns 1 if the state of this node lets it act as a sole replica (sole-replica.ts). */
  mayBeSole(): number;
  /** Returns 0 unless this node is the sole replica of a key. */
  soleSetOfKey(key: number, length: number): number;
  /** Returns 0 if no client is blocked on a key with this hash. */
  mayBeAwaited(hash: number): number;
  /** Adds a locked key with this hash if `by` is 1, and removes one if it is -1. */
  countLocked(hash: number, by: number): void;
  /** Starts or ends work that this node runs as the sole replica of its keys. */
  setSoleRun(enabled: boolean): void;
  /** Adds to one of RING_COUNTER. */
  addToCounter(counter: number, by: number): void;
  /**
   * Appends the keys of a run to the key list from `list` to `out`. Returns the new end. Without
   * `listsAll`, it omits the keys that a look need not compare.
   */
  listRunKeys(
    database: number,
    at: number,
    end: number,
    list: number,
    out: number,
    listsAll: boolean,
  ): number;
  /** Returns the address of two u32 for each command of a run: its group, and the offset of its end. */
  listRunGroups(start: number, end: number): number;
  /** Writes this node's version of each key into a key list. */
  fillVersions(list: number, length: number, withRemoved: boolean): void;
  /** Returns a digest of this node's versions of the keys in a list, ignoring tombstones. */
  digestVersions(list: number, length: number): bigint;
  /**
   * Replaces a key list with the offsets (u32) of the entries whose versions differ from this
   * node's. Returns their number, or -1 if this node cannot compare the list.
   */
  compareVersions(list: number, length: number, withRemoved: boolean): number;
  /** Replaces a key list or WRITE frames with the groups (u32) of the keys. Returns their number. */
  findGroups(frames: number, length: number): number;
  /** Counts a call as failed with an error whose code starts with the byte `letter`. */
  failCall(command: number, letter: number): void;
  /** Calls failCall() for the commands of a run. Of a transaction, only EXEC fails. */
  countRunFailed(at: number, end: number, letter: number): void;
  /** Prepares a connection to feed the commands from `at` to `end` again. */
  returnRun(connection: number, at: number, end: number, toHost: boolean): void;
  /** Adds `times` requests that took `units` / 64 ms to the latency histogram `kind`. */
  countLatency(kind: number, units: number, times: number): void;
}

export const runKernelOf = ({ kernel }: EmbeddedStore): RunKernelExports =>
  kernel as unknown as RunKernelExports;
