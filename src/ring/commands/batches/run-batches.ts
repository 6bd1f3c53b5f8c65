// Forwards the runs of this member's clients to their executors. All runs of one turn of the event
// loop that have the same replicas and level are sent as one batch. A batch costs up to ten messages
// whatever its size, so while one batch is in flight the next briefly collects further runs.

import { MIN_POOLED_BYTES } from "../../../base/buffer-pool.ts";
import { COMMAND_NUMBERS } from "../../../base/command-numbers.ts";
import { FieldReader } from "../../../base/fields.ts";
import { GrowingBytes } from "../../../base/growing-bytes.ts";
import { CONNECTION_AT, GATE } from "../../../base/layouts/calls.ts";
import type { Timer } from "../../../base/runtime.ts";
import { sleep } from "../../../base/sleep.ts";
import { isSameSet } from "../../../cluster/command-keys.ts";
import { groupsOfSets } from "../../../cluster/placement/executors.ts";
import type { Member, ReplicaSet } from "../../../cluster/placement/topology.ts";
import { isSafe, LEVELS } from "../../../cluster/quorum/levels.ts";
import { mayBeRead, NoReplicaFailure } from "../../../cluster/quorum/quorum.ts";
import { errorReply } from "../../../engine/encoded-replies.ts";
import { type ForwardedRun, type LaterReply, lateBytes } from "../../../engine/kernel-driver.ts";
import type { Origin } from "../../../engine/origin.ts";
import { markRefusal } from "../../../engine/refusals.ts";
import type { WatchedKey, WatchedKeys } from "../../../engine/transaction.ts";
import { view } from "../../../link/frame.ts";
import { countFailure } from "../failure-counts.ts";
import type { Forwarding } from "../requests/forwarding.ts";
import type { RingContext } from "../ring-context.ts";
import { failureText } from "../ring-error.ts";
import type { EntryReplies, EntryRoute, EntrySender, KeyedEntry, RoutedEntry } from "./entries.ts";
import { failsRunOf, requireClients } from "./gone-clients.ts";
import { HostRunWriter } from "./host-run.ts";
import type { RunExecutor } from "./run-executor.ts";
import {
  appendRun,
  appendWatched,
  RESULT_HEADER_BYTES,
  RUN_HEADER_BYTES,
  readFailures,
  runResultAt,
} from "./run-format.ts";
import { runKernelOf } from "./run-kernel.ts";
import { failedReplies, isAborted, queuedRequests, type Unanswered } from "./run-transactions.ts";
import { SEVERAL_GROUPS, SplitRun } from "./split-run.ts";

/** A batch takes no further runs once it has this many bytes. */
const FULL_BATCH_BYTES = 128 * 1024;

/** The longest time that a batch waits for the previous batch to be answered, in ms. */
const MAX_DELAY_MS = 4;

/** How long a batch waits for all members to learn of a range's new owner, in ms per attempt. */
const MOVE_PAUSE_MS = 10;

/** The batches with the same replicas and level that either all write or all only read. */
interface Lane {
  /** The batch that is collecting runs, and the timer that limits its delay. */
  open: Batch | undefined;
  timer: Timer | undefined;
  inFlight: number;
  /** The buffer of an answered batch, which the next batch reuses. */
  spare: GrowingBytes | undefined;
}

/** Where a batch is sent. */
interface Destination {
  readonly set: ReplicaSet;
  readonly level: number;
  readonly writes: boolean;
  /** The replica that is asked for a read before the executor. */
  readonly first?: Member | undefined;
}

interface Batch {
  /** Replaces the timeout for a command that is sent again, in ms of Runtime.monotonic(). */
  deadline?: number;
  readonly to: Destination;
  readonly bytes: GrowingBytes;
  hostRuns: HostRunWriter | undefined;
  readonly runs: WaitingRun[];
  /** The Runtime.monotonic() time at which the first run was added. */
  readonly openedAt: number;
}

interface WaitingRun {
  readonly commands: number;
  /** The offsets of the run's requests in the batch. */
  readonly start: number;
  readonly end: number;
  readonly answer: Answer;
  readonly origin: Origin | undefined;
  /** The entries of a host run. */
  readonly entries?: readonly KeyedEntry[];
  /** True for a transaction with watched keys. */
  readonly isWatched?: boolean;
  /** Receives the error of a failed batch. By default, it becomes the reply to every command. */
  readonly fail?: (error: unknown) => void;
}

/**
 * Receives the replies to a run. `unrun` has the requests that the executor did not run, and with
 * `toHost` the first of them must go through the host.
 */
type Answer = (replies: Uint8Array, unrun?: Uint8Array, toHost?: boolean) => void;

/** Runs single commands and transactions of a run through the host. */
export type RunAlone = (run: ForwardedRun) => Unanswered<Promise<Uint8Array>>;

export interface RunBatchesParts {
  readonly executor: RunExecutor;
  readonly forwarding: Forwarding;
  readonly runAlone: RunAlone;
  /** Counts a failed call of a script. `reply` is the start of the error reply. */
  readonly countScriptFailure: ((name: string, reply: Uint8Array) => void) | undefined;
}

export class RunBatches implements EntrySender {
  readonly #context: RingContext;
  readonly #executor: RunExecutor;
  readonly #forwarding: Forwarding;
  readonly #runAlone: RunAlone;
  readonly #countScriptFailure: RunBatchesParts["countScriptFailure"];
  /** The lanes of each set, indexed by kindOf() and by the member that is asked first. */
  readonly #lanes = new WeakMap<ReplicaSet, Lane[]>();
  /** For each list of sets, maps a set to the first one with the same members. */
  readonly #groups = new WeakMap<readonly ReplicaSet[], Map<ReplicaSet, ReplicaSet>>();

  constructor(context: RingContext, parts: RunBatchesParts) {
    this.#context = context;
    this.#executor = parts.executor;
    this.#forwarding = parts.forwarding;
    this.#runAlone = parts.runAlone;
    this.#countScriptFailure = parts.countScriptFailure;
  }

  /** Keeps the scripts of a connection out of later runs. Returns false if that was already so. */
  excludeScripts(connection: number): boolean {
    const { bytes } = this.#context.store.memory;
    const at = connection + CONNECTION_AT.gate;
    const wasExcluded = (bytes[at]! & GATE.hostScripts) !== 0;
    bytes[at]! |= GATE.hostScripts;
    return !wasExcluded;
  }

  /** Makes a connection's transaction a run by itself, until the watched keys are cleared. */
  noteWatching(connection: number, watched: WatchedKeys): void {
    const { memory } = this.#context.store;
    const at = connection + CONNECTION_AT.gate;
    if (memory.bytes[at]! & GATE.watching) return;
    memory.bytes[at]! |= GATE.watching;
    watched.onceCleared(() => {
      memory.bytes[at]! &= ~GATE.watching;
    });
  }

  /** Forwards a run. `after` resolves when the client's earlier commands have been answered. */
  add(run: ForwardedRun, after: Promise<void> | undefined): LaterReply {
    if (run.group === SEVERAL_GROUPS) return this.#addSplit(run, after);
    const set = this.#context.port.sets[run.group]!;
    const { level, writes } = run;
    const readsOnHost = !writes && runKernelOf(this.#context.store).hasHostReads() !== 0;
    const first = readsOnHost ? this.#readerOf({ set, level: LEVELS[level]!, writes }) : undefined;
    const to = { set, level, writes, first };
    if (after === undefined) return this.#addWhole(to, run);
    const copy = { ...run, requests: run.requests.slice() };
    return after.then(() => this.#addWhole(to, copy));
  }

  /**
   * Like add(), for a transaction after WATCH. The host keeps the transactions that fail in advance,
   * or that count as cross-tag commands.
   */
  addWatched(
    run: ForwardedRun,
    watched: WatchedKeys,
    after: Promise<void> | undefined,
  ): LaterReply {
    const { port, store } = this.#context;
    const set = port.sets[run.group]!;
    const keys = watched.remote;
    const owner = watched.owner as ReplicaSet | undefined;
    const { byteOffset: start, length } = run.requests;
    // Placing a key may grow the kernel's memory, which invalidates its views.
    const requests = () => store.memory.bytes.subarray(start, start + length);
    const hasOneTag = () => {
      const key = store.place(keys[0]!.key);
      return runKernelOf(store).hasOnlyTagOf(start, start + length, key.pointer, key.length) !== 0;
    };
    const isPlain =
      owner !== undefined &&
      port.sets.includes(owner) &&
      isSameSet(owner, set) &&
      !watched.hasLocal &&
      !watched.haveChanged() &&
      keys.every(({ database }) => database === run.database) &&
      hasOneTag();
    if (!isPlain) return this.decline(run, requests().slice());
    const to = { set, level: run.level, writes: true, first: undefined };
    if (after === undefined) return this.#addWhole(to, { ...run, requests: requests() }, watched);
    const copy = { ...run, requests: requests().slice() };
    return after.then(() =>
      watched.size === 0 || watched.haveChanged()
        ? this.decline(copy, copy.requests)
        : this.#addWhole(to, copy, watched),
    );
  }

  /** Returns a run to its connection without running it. The host then runs its first command. */
  decline(run: ForwardedRun, requests: Uint8Array): LaterReply {
    const unrun = () => this.#giveBack(run, requests, true);
    return Promise.resolve(Object.assign(() => {}, { unrun }));
  }

  #addWhole(to: Destination, run: ForwardedRun, watched?: WatchedKeys): LaterReply {
    return new Promise((resolve) => {
      const answer: Answer = (replies, left, toHost) => {
        const write = lateBytes(replies, this.#context.store.buffers);
        if (left === undefined) {
          watched?.clear();
          return resolve(write);
        }
        resolve(Object.assign(write, { unrun: () => this.#giveBack(run, left, toHost === true) }));
      };
      this.#add(to, run, answer, watched?.remote);
    });
  }

  async #addSplit(run: ForwardedRun, after: Promise<void> | undefined): LaterReply {
    const { port, store } = this.#context;
    const split = new SplitRun(store, port.sets, run, this.#runAlone(run));
    if (after !== undefined) await after;
    await new Promise<void>((resolve) => {
      let waiting = split.parts.length;
      for (const part of split.parts) {
        const { set, commands, requests } = part;
        const to = { set, level: run.level, writes: run.writes };
        this.#add(to, { ...run, commands, requests: requests.taken }, (replies) => {
          part.replies = replies;
          if (--waiting === 0) resolve();
        });
      }
    });
    return split.replies();
  }

  groupOf({ set, keys }: RoutedEntry): ReplicaSet {
    const { port } = this.#context;
    const { sets } = port;
    let groups = this.#groups.get(sets);
    if (groups === undefined) {
      groups = new Map(groupsOfSets(sets).map((group, i) => [sets[i]!, sets[group]!]));
      this.#groups.set(sets, groups);
    }
    // A membership change replaces the sets.
    const now = groups.has(set) ? set : keys[0] ? port.replicasOf(keys[0].key) : sets[0]!;
    return groups.get(now) ?? now;
  }

  addEntries(
    route: EntryRoute,
    entries: readonly KeyedEntry[],
    isAlone: boolean,
    deadline?: number,
  ): Promise<EntryReplies> {
    const { set, writes } = route;
    const to = { set, writes, level: LEVELS.indexOf(route.level), first: this.#readerOf(route) };
    const lane = isAlone ? newLane() : this.#laneOf(to);
    if (isAlone && writes && hasOneShortKey(entries)) {
      lane.spare = new GrowingBytes(2048, undefined, this.#context.store.buffers, MIN_POOLED_BYTES);
    }
    const batch = this.#batchOf(lane, to);
    if (deadline !== undefined) batch.deadline = deadline;
    const place = appendHostRun(batch, entries);
    const origin = entries.every((entry) => entry.origin !== undefined)
      ? entries[0]!.origin
      : undefined;
    return new Promise((resolve, fail) => {
      const answer: Answer = (encoded, _, isNextAlone = false) => {
        const replies = [];
        for (const reader = new FieldReader(encoded); !reader.isAtEnd;)
          replies.push(reader.bytes());
        const until = isNextAlone && replies.length === 0 ? this.#deadlineOf(batch) : undefined;
        // A reply after the deadline means that slow scripts have renewed the timeout.
        const isKept = until !== undefined && until > this.#context.runtime.monotonic();
        resolve({ replies, isNextAlone, keptDeadline: isKept ? until : undefined });
      };
      batch.runs.push({
        commands: entries.length,
        start: place.start,
        end: place.end,
        answer,
        origin,
        fail,
        entries,
      });
    });
  }

  /**
   * Returns the replica that should run the host's reads. That is this node if it can, because
   * the replies may be long. Only the executor answers safe reads.
   */
  #readerOf({ set, level, writes, reader }: EntryRoute): Member | undefined {
    const { port } = this.#context;
    const { self } = port.topology;
    if (writes || reader !== undefined) return reader;
    return !isSafe(level) && set.local.includes(self) && mayBeRead(port, self) ? self : undefined;
  }

  #add(to: Destination, run: ForwardedRun, answer: Answer, watched?: readonly WatchedKey[]): void {
    const { bytes, runs } = this.#batchOf(this.#laneOf(to), to);
    const { commands, requests } = run;
    appendRun(bytes, run.database, run.flags, () => {
      if (watched !== undefined) appendWatched(bytes, watched);
      bytes.add(requests);
    });
    const end = bytes.length;
    runs.push({
      commands,
      start: end - requests.length,
      end,
      answer,
      origin: run.origin,
      isWatched: watched !== undefined,
    });
  }

  #laneOf(to: Destination): Lane {
    let lanes = this.#lanes.get(to.set);
    if (lanes === undefined) {
      lanes = [];
      this.#lanes.set(to.set, lanes);
    }
    const index = kindOf(to) + KINDS * ((to.first?.index ?? -1) + 1);
    lanes[index] ??= newLane();
    return lanes[index];
  }

  /** Returns the batch that takes the next run of a lane. */
  #batchOf(lane: Lane, to: Destination): Batch {
    const { runtime } = this.#context;
    const full = lane.open;
    if (full !== undefined && full.bytes.length >= FULL_BATCH_BYTES) {
      this.#close(lane);
      // Sending uses the kernel's memory, which still holds the requests that are being added.
      void Promise.resolve().then(() => this.#complete(lane, full));
    }
    if (lane.open !== undefined) return lane.open;
    const bytes = lane.spare ?? new GrowingBytes(2048);
    lane.spare = undefined;
    lane.open = { to, bytes, hostRuns: undefined, runs: [], openedAt: runtime.monotonic() };
    if (lane.inFlight === 0) runtime.endOfTurn(() => this.#flush(lane));
    else lane.timer = runtime.after(MAX_DELAY_MS, () => this.#flush(lane));
    return lane.open;
  }

  /** Sends the open batch of a lane, if there is one. */
  #flush(lane: Lane): void {
    const { open } = lane;
    this.#close(lane);
    if (open !== undefined) void this.#complete(lane, open);
  }

  #close(lane: Lane): void {
    if (lane.open !== undefined) lane.inFlight++;
    lane.timer?.cancel();
    lane.open = undefined;
    lane.timer = undefined;
  }

  #deadlineOf({ deadline, openedAt }: Batch): number {
    return deadline ?? openedAt + this.#context.requestTimeoutMs();
  }

  async #complete(lane: Lane, batch: Batch): Promise<void> {
    const { runtime, store } = this.#context;
    const commands = batch.runs.reduce(
      (sum, run) => sum + (run.origin?.isProbe ? 0 : run.commands),
      0,
    );
    const deadline = this.#deadlineOf(batch);
    for (let left = batch; left.runs.length !== 0;) {
      try {
        this.#answer(left, await this.#sendToCurrent(left, deadline));
        recycle(lane, left);
        break;
      } catch (error) {
        const isFailed = ({ origin }: WaitingRun) => failsRunOf(origin, error, deadline);
        const failed = { ...left, runs: left.runs.filter(isFailed) };
        left = without(left, isFailed);
        this.#fail(failed, error, deadline);
      }
    }
    lane.inFlight--;
    this.#flush(lane);
    runKernelOf(store).countLatency(
      kindOf(batch.to),
      (runtime.monotonic() - batch.openedAt) * 64,
      commands,
    );
  }

  /**
   * Sends a batch, and sends it again if every replica refuses it during a membership change. That
   * happens when all replicas of a range are replaced at once: either this node still routes to the
   * former owners, or the new owners have not yet learned that they own the range.
   */
  #sendToCurrent(batch: Batch, deadline: number): Promise<Uint8Array> {
    const { to, bytes } = batch;
    const { port, runtime } = this.#context;
    const runs = bytes.taken;
    const answers = (member: Member) => port.isUp(member) && !port.responsiveness?.isSilent(member);
    const attempt = (now: Destination): Promise<Uint8Array> =>
      this.#send(now, batch, deadline).catch(async (error: unknown) => {
        const { set } = now;
        const isMoving = set.beside !== undefined && set.local.every(answers);
        const mayHaveMoved =
          error instanceof NoReplicaFailure && (isMoving || !port.sets.includes(set));
        if (!mayHaveMoved || runtime.monotonic() + MOVE_PAUSE_MS >= deadline) throw error;
        await sleep(runtime, MOVE_PAUSE_MS);
        return attempt({ ...now, first: undefined, set: this.#executor.replicasOf(runs) ?? set });
      });
    return attempt(to);
  }

  #send(to: Destination, batch: Batch, deadline: number): Promise<Uint8Array> {
    const runs = batch.bytes.taken;
    const confirm = () => requireClients(batch.runs, deadline);
    const { set, writes, first } = to;
    const level = LEVELS[to.level]!;
    // Forwarding replaces `startBy` in a copy, which is ten times slower if the field is missing.
    const options = {
      database: 0,
      protocol: 2,
      noTouch: false,
      level,
      startBy: undefined,
    } as const;
    const here = () => this.#executor.execute({ runs, writes, level, deadline, confirm });
    const isHere = (first ?? this.#forwarding.executorOf(set)) === this.#context.port.topology.self;
    const offer = isHere ? undefined : this.#executor.offerFor({ runs, writes, level }, set);
    return writes
      ? this.#forwarding.write(
          { kind: "writeRuns", options, runs, offer },
          { set, deadline, confirm },
          here,
        )
      : this.#forwarding.read({ kind: "readRuns", options, runs, offer }, set, deadline, {
          first,
          here,
        });
  }

  #answer(batch: Batch, result: Uint8Array): void {
    const data = view(result);
    let at = 0;
    for (const run of batch.runs) {
      const { ran, toHost, end } = runResultAt(data, at);
      const replies = result.subarray(at + RESULT_HEADER_BYTES, end);
      at = end;
      if (run.entries === undefined) markRefusal(run.origin, replies);
      if (run.isWatched && ran !== 0) this.#uncountIfAborted(batch, run, replies);
      if (run.start + ran === run.end) run.answer(replies, undefined, toHost);
      else run.answer(replies, batch.bytes.bytes.slice(run.start + ran, run.end), toHost);
    }
    if (at === result.length) return;
    const kernel = runKernelOf(this.#context.store);
    readFailures(
      result,
      at,
      (command, letter) => kernel.failCall(command, letter),
      (command, reply) => this.#countScriptFailure?.(COMMAND_NUMBERS[command]!, reply),
    );
  }

  /** Subtracts the calls of the queued commands if a change of a watched key has kept them from running. */
  #uncountIfAborted(
    { bytes }: Batch,
    { commands, start, end }: WaitingRun,
    replies: Uint8Array,
  ): void {
    const queued = commands - 2;
    if (!isAborted(replies, queued)) return;
    const { store } = this.#context;
    const { pointer, length } = store.place(
      queuedRequests(bytes.bytes.subarray(start, end), queued),
    );
    runKernelOf(store).returnRun(0, pointer, pointer + length, false);
  }

  /** Prepares the connection to feed requests again that the executor did not run. */
  #giveBack({ connection }: ForwardedRun, requests: Uint8Array, toHost: boolean): Uint8Array {
    const { store } = this.#context;
    const { pointer, length } = store.place(requests);
    runKernelOf(store).returnRun(connection, pointer, pointer + length, toHost);
    return requests;
  }

  /** Answers every command and transaction of a batch with the same error. */
  #fail({ runs, bytes }: Batch, error: unknown, deadline: number): void {
    const { store, log } = this.#context;
    let reply: Uint8Array | undefined;
    for (const { start, end, answer, fail, origin } of runs) {
      if (fail !== undefined) {
        fail(error);
        continue;
      }
      reply ??= errorReply(failureText(error, "a batch of commands", log));
      markRefusal(origin, reply);
      const requests = bytes.bytes.subarray(start, end);
      const countedReply = () => {
        countFailure(this.#context, error, deadline);
        return reply!;
      };
      answer(failedReplies(requests, countedReply));
      const { pointer, length } = store.place(requests);
      runKernelOf(store).countRunFailed(pointer, pointer + length, reply[1]!);
    }
  }
}

function appendHostRun(batch: Batch, entries: readonly KeyedEntry[]) {
  const start = batch.bytes.length + RUN_HEADER_BYTES;
  batch.hostRuns ??= new HostRunWriter(batch.bytes);
  appendRun(batch.bytes, 0, 0, () => batch.hostRuns!.append(entries));
  return { start, end: batch.bytes.length };
}

/** Returns a new batch with the runs of `batch` that `isDropped` does not select. */
function without(batch: Batch, isDropped: (run: WaitingRun) => boolean): Batch {
  const left: Batch = { ...batch, bytes: new GrowingBytes(), hostRuns: undefined, runs: [] };
  for (const [index, run] of batch.runs.entries()) {
    if (isDropped(run)) continue;
    // A host run may refer to words that an earlier run has defined, so it is encoded again.
    if (run.entries !== undefined) {
      left.runs.push({ ...run, ...appendHostRun(left, run.entries) });
      continue;
    }
    left.bytes.add(batch.bytes.bytes.subarray(batch.runs[index - 1]?.end ?? 0, run.end));
    const end = left.bytes.length;
    left.runs.push({ ...run, start: end - (run.end - run.start), end });
  }
  return left;
}

/** Returns true for one command whose key list, which needs zeros, precedes any borrowed buffer. */
const hasOneShortKey = ([first, second]: readonly KeyedEntry[]): boolean =>
  second === undefined &&
  first?.entry.kind === "command" &&
  first.keys.length === 1 &&
  first.keys[0]!.key.length < MIN_POOLED_BYTES / 4;

const newLane = (): Lane => ({ open: undefined, timer: undefined, inFlight: 0, spare: undefined });

/**
 * Keeps the buffer of an answered batch, unless something may still refer to it: a read that was
 * also given to another replica, or the arguments of the entries of a host run.
 */
function recycle(lane: Lane, { to, bytes, hostRuns }: Batch): void {
  const { length } = bytes;
  // Only the batch of a single write borrows its buffer.
  if (bytes.isLong) bytes.release();
  if (!to.writes || hostRuns !== undefined || length > FULL_BATCH_BYTES) return;
  // The key lists of host runs need zeros.
  bytes.bytes.fill(0, 0, length);
  bytes.length = 0;
  lane.spare = bytes;
}

const KINDS = 2 * LEVELS.length;

/** Numbers the combinations of level and access as the kernel's latency histograms do. */
const kindOf = ({ level, writes }: Destination): number => level * 2 + (writes ? 1 : 0);
