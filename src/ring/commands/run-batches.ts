// Forwards the runs of this member's clients to their executors. All runs of one turn of the event
// loop that have the same replicas and level are sent as one batch.

import { GrowingBytes } from "../../base/growing-bytes.ts";
import {
  type ForwardedRun,
  type LaterReply,
  type LateWrite,
  lateBytes,
} from "../../engine/kernel-driver.ts";
import { view } from "../../link/frame.ts";
import type { ReplicaSet } from "../placement/topology.ts";
import { LEVELS } from "../quorum/levels.ts";
import type { Forwarding } from "./forwarding.ts";
import { errorReply } from "./reply-parts.ts";
import type { RingContext } from "./ring-context.ts";
import { failureText } from "./ring-error.ts";
import type { RunExecutor } from "./run-executor.ts";
import { appendRun, RESULT_HEADER_BYTES, RUN_HEADER_BYTES, runResultAt } from "./run-format.ts";
import { runKernelOf } from "./run-kernel.ts";

/** Further runs start a new batch once a batch has this many bytes. */
const FULL_BATCH_BYTES = 128 * 1024;

interface Batch {
  readonly set: ReplicaSet;
  readonly level: number;
  readonly writes: boolean;
  readonly bytes: GrowingBytes;
  readonly runs: WaitingRun[];
  /** The Runtime.monotonic() time at which the first run was added. */
  readonly openedAt: number;
}

interface WaitingRun {
  readonly connection: number;
  readonly commands: number;
  /** The offsets of the run's requests in the batch. */
  readonly start: number;
  readonly end: number;
  readonly answer: (write: LateWrite) => void;
}

export class RunBatches {
  readonly #context: RingContext;
  readonly #executor: RunExecutor;
  readonly #forwarding: Forwarding;
  /** The batches of this turn. */
  #open = new Map<ReplicaSet, Batch[]>();

  constructor(context: RingContext, executor: RunExecutor, forwarding: Forwarding) {
    this.#context = context;
    this.#executor = executor;
    this.#forwarding = forwarding;
  }

  /** Forwards a run. `after` resolves when the client's earlier commands have been answered. */
  add(run: ForwardedRun, after: Promise<void> | undefined): LaterReply {
    const set = this.#context.port.sets[run.group]!;
    if (after === undefined) return this.#add(set, run);
    const copy = { ...run, requests: run.requests.slice() };
    return after.then(() => this.#add(set, copy));
  }

  #add(set: ReplicaSet, run: ForwardedRun): LaterReply {
    const { connection, commands } = run;
    const batch = this.#batchFor(set, run);
    const start = batch.bytes.length + RUN_HEADER_BYTES;
    appendRun(batch.bytes, run.database, run.flags, run.requests);
    return new Promise((answer) => {
      batch.runs.push({ connection, commands, start, end: batch.bytes.length, answer });
    });
  }

  #batchFor(set: ReplicaSet, { level, writes }: ForwardedRun): Batch {
    const { runtime } = this.#context;
    if (this.#open.size === 0) runtime.endOfTurn(() => this.#sendAll());
    let batches = this.#open.get(set);
    if (batches === undefined) {
      batches = [];
      this.#open.set(set, batches);
    }
    const open = batches.findLast((batch) => batch.level === level && batch.writes === writes);
    if (open !== undefined && open.bytes.length < FULL_BATCH_BYTES) return open;
    const bytes = new GrowingBytes(4096);
    const batch = { set, level, writes, bytes, runs: [], openedAt: runtime.monotonic() };
    batches.push(batch);
    return batch;
  }

  #sendAll(): void {
    const open = this.#open;
    this.#open = new Map();
    for (const batches of open.values()) for (const batch of batches) void this.#complete(batch);
  }

  async #complete(batch: Batch): Promise<void> {
    const { runtime, store, log } = this.#context;
    try {
      this.#answer(batch, await this.#send(batch));
    } catch (error) {
      this.#fail(batch, errorReply(failureText(error, "a batch of commands", log)));
    }
    runKernelOf(store).countLatency(
      batch.level * 2 + (batch.writes ? 1 : 0),
      (runtime.monotonic() - batch.openedAt) * 64,
      batch.runs.reduce((sum, { commands }) => sum + commands, 0),
    );
  }

  #send({ set, writes, bytes, level: levelNumber, openedAt }: Batch): Promise<Uint8Array> {
    const runs = bytes.taken;
    const level = LEVELS[levelNumber]!;
    const deadline = openedAt + this.#context.requestTimeoutMs();
    const options = { database: 0, protocol: 2, noTouch: false, level } as const;
    const here = () => this.#executor.execute({ runs, writes, level, deadline });
    return writes
      ? this.#forwarding.write({ kind: "writeRuns", options, runs }, { set, deadline }, here)
      : this.#forwarding.read({ kind: "readRuns", options, runs }, set, deadline, { here });
  }

  #answer(batch: Batch, result: Uint8Array): void {
    const data = view(result);
    let at = 0;
    for (const run of batch.runs) {
      const { ran, toHost, end } = runResultAt(data, at);
      const write = lateBytes(result.subarray(at + RESULT_HEADER_BYTES, end));
      at = end;
      if (run.start + ran === run.end) run.answer(write);
      else {
        const unrun = () =>
          this.#giveBack(run, batch.bytes.bytes.slice(run.start + ran, run.end), toHost);
        run.answer(Object.assign(write, { unrun }));
      }
    }
    const kernel = runKernelOf(this.#context.store);
    for (; at < result.length; at += 2) kernel.failCall(result[at]!, result[at + 1]!);
  }

  /** Prepares the connection to feed requests again that the executor did not run. */
  #giveBack({ connection }: WaitingRun, requests: Uint8Array, toHost: boolean): Uint8Array {
    const { store } = this.#context;
    const { pointer, length } = store.place(requests);
    runKernelOf(store).returnRun(connection, pointer, pointer + length, toHost);
    return requests;
  }

  /** Answers every command of a batch with the same error. */
  #fail({ runs, bytes }: Batch, error: Uint8Array): void {
    const { store } = this.#context;
    for (const { commands, start, end, answer } of runs) {
      answer((reply) => {
        for (let i = 0; i < commands; i++) reply.raw(error);
        const { pointer, length } = store.place(bytes.bytes.subarray(start, end));
        runKernelOf(store).countRunFailed(pointer, pointer + length, error[1]!);
      });
    }
  }
}
