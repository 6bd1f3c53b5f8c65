// Executes a batch of runs at a replica of its keys. The kernel or the host does the work for each
// command, and the batch as a whole needs one look and one replicated frame.

import { RingletError } from "../../../base/errors.ts";
import { FieldWriter } from "../../../base/fields.ts";
import { GrowingBytes } from "../../../base/growing-bytes.ts";
import { isSameSet, ownersOfAll } from "../../../cluster/command-keys.ts";
import type { ReplicaSet } from "../../../cluster/placement/topology.ts";
import {
  type ConsistencyLevel,
  majority,
  readLevelOfWrite,
} from "../../../cluster/quorum/levels.ts";
import type { Reach } from "../../../cluster/quorum/quorum.ts";
import { concat } from "../../../codec/concat.ts";
import { OutOfMemory } from "../../../store/embedded-store.ts";
import { DECLINED } from "../../../store/slices/long-removal.ts";
import { maxBatchBytes } from "../../quorum/replication-frames.ts";
import { groupsOfKeys, KEY_LIST_FACTOR } from "../claims/key-lists.ts";
import type { LookingExecutor } from "../claims/looking-executor.ts";
import { type EarlyResult, MAX_EARLY_RESULT_BYTES } from "../claims/receipts.ts";
import type { RingContext } from "../ring-context.ts";
import { crossOwnerTransaction, notHere } from "../ring-error.ts";
import { allowsUndeclaredKeys } from "../script-reach.ts";
import { BatchChanges } from "./batch-changes.ts";
import type { HostEntry } from "./entries.ts";
import { type BatchPlace, EntryRunner, limited } from "./entry-runner.ts";
import { HostRunReader, hasWatchedKeys, isHostRun, keysOfHostRun } from "./host-run.ts";
import { KernelRuns, type RunOutput } from "./kernel-runs.ts";
import { RunContext } from "./run-context.ts";
import {
  endRunResult,
  MAX_BYTES_BEFORE_ENTRY,
  RESULT_HEADER_BYTES,
  type RunPlace,
  runsOf,
} from "./run-format.ts";
import { runKernelOf } from "./run-kernel.ts";
import { SlicedWrite } from "./sliced-write.ts";

/** A batch of runs with the same replicas and level, in the format of run-format.ts. */
export interface RunBatch {
  readonly runs: Uint8Array;
  /** The sender's answer to the look (see looks.ts), if it has one. */
  readonly offer?: Uint8Array | undefined;
  readonly writes: boolean;
  readonly level: ConsistencyLevel;
  /** The Runtime.monotonic() time by which the batch must be answered. */
  readonly deadline: number;
  /** The time after which a batch that writes must not start, in ms since the epoch. */
  readonly startBy?: number | undefined;
  readonly confirm?: Reach["confirm"];
  /** True if the batch comes from another member, so that its result must fit into a frame. */
  readonly isForwarded?: boolean;
  /** Set if the sender wants a receipt. */
  readonly early?: EarlyResult<Uint8Array> | undefined;
}

/** No further entries start once a batch has run for this many ms, so that its replies can be sent. */
const MAX_BATCH_MS = 20;

/** The part of a frame that is left for headers, and for the outcomes of runs that do not start. */
const AROUND_RESULT_BYTES = 64 * 1024;

/** A longer result is collected in a borrowed buffer. */
const MAX_OWN_RESULT_BYTES = 64 * 1024;

/** A batch that is being executed. */
interface Execution extends BatchPlace {
  readonly batch: Uint8Array;
  readonly runs: readonly RunPlace[];
  /** The entries of each run, or undefined for a run that the kernel executes. */
  readonly entries: readonly (readonly HostEntry[] | undefined)[];
  readonly keys: Uint8Array;
  readonly writes: boolean;
  /** True if the batch has one entry, whose failure is the failure of the batch. */
  readonly isAlone: boolean;
  readonly maxResultBytes: number;
  /** Set if the only entry is a long removal, which has not run. */
  isDeclined: boolean;
}

export class RunExecutor {
  readonly #entries: EntryRunner;
  readonly #kernelContext: RunContext;
  readonly #context: RingContext;
  readonly #executor: LookingExecutor | undefined;
  readonly #kernelRuns: KernelRuns;
  readonly #changes: BatchChanges;
  /** The buffer for the next result. A batch with a long read holds it for several turns. */
  #spare: GrowingBytes | undefined;

  constructor(context: RingContext, executor: LookingExecutor | undefined) {
    this.#context = context;
    this.#executor = executor;
    this.#changes = new BatchChanges(maxBatchBytes(context.maxFrameBytes()), context.store.buffers);
    this.#entries = new EntryRunner(context);
    this.#kernelContext = new RunContext(context.store);
    this.#kernelRuns = new KernelRuns(context, this.#kernelContext);
  }

  /** Resolves to the encoded result. Rejects with RingletError. */
  async execute({
    runs: batch,
    offer,
    writes,
    isForwarded,
    level,
    deadline,
    startBy,
    confirm,
    early,
  }: RunBatch): Promise<Uint8Array> {
    const { port, store } = this.#context;
    const runs = runsOf(batch);
    const executor = this.#executor;
    const reader = new HostRunReader();
    const entries = runs.map((run) =>
      isHostRun(batch, run) ? reader.entriesOf(batch, run) : undefined,
    );
    const isAlone = entries.length === 1 && entries[0]?.length === 1;
    // The sender may know of the switch, or of a membership change, before this node does.
    if (executor === undefined || !(store.hasAllTypes || isAlone))
      return allReturned(runs, entries);
    const list = this.#listOf(batch, runs);
    if (list === undefined) {
      if (isAlone) throw crossOwnerTransaction(port.topology.hashTag !== undefined);
      return allReturned(runs, entries);
    }
    const { keys, set } = list;
    if (!set.local.includes(port.topology.self)) {
      throw notHere("the target node is not a replica of the keys");
    }
    const lock = this.#lockOn({ keys, entries, set, level });
    if (lock !== undefined) {
      // A command waits alone, so that it delays no other keys. It is then routed again.
      if (isAlone) await lock;
      return allReturned(runs, entries);
    }
    const maxResultBytes = isForwarded
      ? this.#context.maxFrameBytes() - AROUND_RESULT_BYTES
      : Number.POSITIVE_INFINITY;
    const execution = {
      batch,
      runs,
      entries,
      keys,
      set,
      level,
      writes,
      isAlone,
      maxResultBytes,
      isDeclined: false,
    };
    // An offer does not cover the tombstones that WATCH depends on.
    const needsTombstones = runs.some((run) =>
      isHostRun(batch, run) ? hasWatchedKeys(batch, run) : run.watched !== undefined,
    );
    const reach = { set, level, deadline, startBy, needsTombstones, confirm };
    const running = this.#start(execution, reach, offer, early);
    const entry = isAlone && writes ? entries[0]![0]! : undefined;
    if (entry?.kind !== "command") return running;
    const result = await running;
    if (!execution.isDeclined) return result;
    return this.#writeInSlices(
      execution,
      reach,
      new SlicedWrite(this.#context, entry.args, entry.options),
    );
  }

  /** Returns the release of a lock that the batch must wait for. KernelRuns checks its own scripts. */
  #lockOn(batch: Pick<Execution, "keys" | "entries" | "set" | "level">): Promise<void> | undefined {
    const { locks } = this.#executor!.claims;
    if (locks.isEmpty) return undefined;
    const hasScript = batch.entries.flat().some((entry) => {
      if (entry === undefined || entry.kind === "versions") return false;
      const commands = entry.kind === "command" ? [entry] : entry.commands;
      return commands.some(({ args }) => this.#context.local.find(args)?.isScript);
    });
    return locks.on(batch.keys, hasScript && allowsUndeclaredKeys(batch));
  }

  #start(execution: Execution, reach: Reach, offer: RunBatch["offer"], early: RunBatch["early"]) {
    const { port, sole } = this.#context;
    const { batch, runs, keys, set, writes } = execution;
    const executor = this.#executor!;
    if (set === sole.set) {
      const work = () => this.#runAll(execution);
      return writes ? executor.writeAlone(reach, work) : sole.run(work);
    }
    if (!writes) return executor.read(keys, reach, () => this.#runAll(execution), offer);
    const { sets } = port;
    const write = () => {
      // The list omits keys of blind writes, which a split of their range may have moved elsewhere.
      if (port.sets !== sets && this.#listOf(batch, runs) === undefined) {
        throw notHere("the keys have different owners now");
      }
      try {
        return { result: this.#runAll(execution), changes: this.#changes.take() };
      } catch (error) {
        // The changes of a failed batch must not become part of the next batch.
        this.#changes.take();
        throw error;
      }
    };
    const usableOffer = reach.needsTombstones ? undefined : offer;
    return executor.write(keys, reach, write, usableOffer, (result, receipt) => {
      const isComplete = result instanceof Uint8Array && !execution.isDeclined;
      if (isComplete && result.length <= MAX_EARLY_RESULT_BYTES) early?.(result, receipt);
    });
  }

  /** Executes a batch whose only entry is a long removal, or the copy of a large filter. */
  async #writeInSlices(
    execution: Execution,
    reach: Reach,
    write: SlicedWrite,
  ): Promise<Uint8Array> {
    const { keys, runs, entries, maxResultBytes } = execution;
    const executor = this.#executor!;
    const { locks } = executor.claims;
    const reply = await executor.write(keys, reach, () =>
      locks.on(keys) === undefined ? write.start(locks, reach.set) : { result: [], changes: [] },
    );
    if (reply.length === 0) return allReturned(runs, entries);
    const result = new GrowingBytes();
    const header = result.take(RESULT_HEADER_BYTES);
    new FieldWriter(result).bytes(
      limited(concat(reply), maxResultBytes - result.length, this.#context.store.advice),
    );
    endRunResult(result, header, runs[0]!.end - runs[0]!.start, false);
    return result.taken;
  }

  /** Returns this node's offer for a batch that it is about to forward, if the offer can be used. */
  offerFor(
    { runs: batch, writes, level }: Omit<RunBatch, "deadline">,
    set: ReplicaSet,
  ): Uint8Array | undefined {
    const { port } = this.#context;
    const isUsable =
      (writes ? readLevelOfWrite(level) : level) === "DC_QUORUM" &&
      majority(set.local.length) === 2;
    if (!isUsable || port.isFenced || !set.local.includes(port.topology.self)) return undefined;
    const list = this.#listOf(batch, runsOf(batch));
    // The membership may have changed since the runs were gathered.
    if (list?.set !== set) return undefined;
    return this.#executor?.looks.offer(list.keys, port.sets.indexOf(set));
  }

  /** Returns the current replicas of a batch's keys. Undefined if the keys have different replicas. */
  replicasOf(batch: Uint8Array): ReplicaSet | undefined {
    return this.#listOf(batch, runsOf(batch))?.set;
  }

  /** Returns the key list of a batch and its replicas, unless the keys have different replicas. */
  #listOf(batch: Uint8Array, runs: readonly RunPlace[]) {
    const { port, store } = this.#context;
    const keys = this.#keysOf(batch, runs);
    if (keys === undefined) return undefined;
    const sets = groupsOfKeys(store, keys).map((group) => port.sets[group]!);
    // Scripts and transactions can be without keys.
    const set = sets[0] ?? ownersOfAll(port);
    return set && sets.every((other) => isSameSet(set, other)) ? { keys, set } : undefined;
  }

  /** Returns the key list of a batch, or undefined if there is no memory for it. */
  #keysOf(batch: Uint8Array, runs: readonly RunPlace[]): Uint8Array | undefined {
    const { store } = this.#context;
    const kernel = runKernelOf(store);
    const lists: Uint8Array[] = [];
    const ofKernel: RunPlace[] = [];
    for (const run of runs) {
      if (isHostRun(batch, run)) lists.push(keysOfHostRun(batch, run));
      else ofKernel.push(run);
      if (run.watched !== undefined) lists.push(run.watched.list);
    }
    if (ofKernel.length === 0) return concat(lists);
    try {
      const input = this.#kernelContext.place(batch);
      const list = store.reserveScratch(batch.length * KEY_LIST_FACTOR);
      let out = list;
      for (const { database, start, end } of ofKernel) {
        out = kernel.listRunKeys(database, input + start, input + end, list, out, false) >>> 0;
      }
      return concat([store.memory.bytes.subarray(list, out), ...lists]);
    } catch (error) {
      if (error instanceof OutOfMemory) return undefined;
      throw error;
    }
  }

  /** Executes the runs, and adds what they write to #changes. Returns the encoded result. */
  #runAll(execution: Execution): Uint8Array | Promise<Uint8Array> {
    const { runtime, store } = this.#context;
    const { batch, runs, entries, writes, set, level, maxResultBytes } = execution;
    // A key may have been locked during the look.
    if (this.#lockOn(execution)) return allReturned(runs, entries);
    const result =
      this.#spare ?? new GrowingBytes(undefined, undefined, store.buffers, MAX_OWN_RESULT_BYTES);
    this.#spare = undefined;
    result.length = 0;
    const failures: number[] = [];
    const changes = this.#changes;
    const endsAt = runtime.monotonic() + MAX_BATCH_MS;
    const output = { result, changes, failures, endsAt, maxResultBytes, set, level };
    let next = 0;
    const finish = (): Uint8Array => {
      for (; next < runs.length; next++) appendUnrun(result, runs[next]!, entries[next], false);
      if (failures.length > 0) result.add(Uint8Array.from(failures));
      const { taken } = result;
      if (!writes && result.isLong && runs.length === 1 && (entries[0]?.length ?? 1) === 1) {
        // Only one client gets a part of this result.
        return store.buffers?.passOn(taken) ?? taken;
      }
      // The result of a write is cached, and must not keep the larger buffer alive.
      const copy = taken.slice();
      result.release();
      if (result.bytes.length <= MAX_BYTES_BEFORE_ENTRY) this.#spare = result;
      return copy;
    };
    while (next < runs.length) {
      const first = next++;
      if (entries[first] === undefined) {
        while (next < runs.length && entries[next] === undefined) next++;
        this.#kernelRuns.execute(batch, runs.slice(first, next), writes, output);
        continue;
      }
      // The runs after a long read are returned, because their writes could not be replicated.
      const reading = this.#runEntries(execution, first, output);
      if (reading !== undefined) return reading.then(finish);
    }
    return finish();
  }

  /**
   * Executes as much of a host run as possible, and appends the outcome. Returns a promise if the
   * last entry that ran is a long read. The sender counts the errors.
   */
  #runEntries(execution: Execution, index: number, output: RunOutput): Promise<void> | undefined {
    const { runtime } = this.#context;
    const { result, changes, endsAt } = output;
    const { start, end } = execution.runs[index]!;
    const replies = new FieldWriter(result);
    const header = result.take(RESULT_HEADER_BYTES);
    const finish = (isNextAlone: boolean) => {
      endRunResult(result, header, end - start, isNextAlone);
      return undefined;
    };
    for (const [i, entry] of execution.entries[index]!.entries()) {
      const isFirst = index === 0 && i === 0;
      if (!isFirst && (result.length > MAX_BYTES_BEFORE_ENTRY || runtime.monotonic() > endsAt))
        break;
      const limitBytes = execution.maxResultBytes - result.length;
      let reply: ReturnType<EntryRunner["run"]>;
      try {
        reply = this.#entries.run(entry, execution, limitBytes, changes);
      } catch (error) {
        if (!(error instanceof RingletError) || error.code !== "NOT_HERE") throw error;
        if (!execution.isAlone) return finish(true);
        // This node is full, so another replica may take over.
        this.#executor!.claims.release(execution.keys);
        throw error;
      }
      if (reply === DECLINED) {
        execution.isDeclined = execution.isAlone;
        return finish(true);
      }
      if (reply instanceof Promise) {
        return reply.then((bytes) => {
          replies.bytes(bytes);
          finish(false);
        });
      }
      replies.bytes(reply);
    }
    return finish(false);
  }
}

/** Appends the outcome of a run of which nothing was executed. */
function appendUnrun(
  result: GrowingBytes,
  { start, end }: RunPlace,
  entries: readonly HostEntry[] | undefined,
  isRefused: boolean,
): void {
  const ran = entries === undefined ? 0 : end - start;
  endRunResult(result, result.take(RESULT_HEADER_BYTES), ran, isRefused);
}

/** Returns the result of a batch whose commands must be sent one by one. */
function allReturned(runs: readonly RunPlace[], entries: Execution["entries"]): Uint8Array {
  const result = new GrowingBytes();
  for (const [i, run] of runs.entries()) appendUnrun(result, run, entries[i], true);
  return result.taken;
}
