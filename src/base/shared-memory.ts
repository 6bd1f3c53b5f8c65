/**
 * A memory budget shared by several nodes, in which each node may use what the others leave free. A
 * node checks the budget before doing any work, so two nodes never claim the same bytes. A node
 * that stops reporting is assumed to have exited.
 *
 * Idle nodes and the Lua interpreters of other nodes do not limit a node, because both can be
 * rebuilt. They are released, least recently used first, when the total nears the budget.
 */
import { hasCode, RingletError } from "./errors.ts";
import type { Runtime } from "./runtime.ts";
import { sleep } from "./sleep.ts";

/** The memory that a node needs to start, to run a script, and to accept its first writes. */
const FIRST_BYTES = 8 * 1024 * 1024;
/**
 * A node that has not reported for this many ms is assumed to have exited. The platform removes an
 * idle Durable Object after 10 s without telling it, and an object that stays awake reports often.
 */
const SILENT_MS = 15_000;
/** The size to which a node grows with its first keys. */
const SMALL_BYTES = 3 * 1024 * 1024;
/** Clients can always buffer this much, so that a full node still serves reads and deletions. */
export const MIN_CLIENT_BYTES = 1024 * 1024;
/** For this many ms after its start, a busy node is expected to grow to SMALL_BYTES. */
const NEW_MS = 1000;
/**
 * A node that waits for memory polls, because one Durable Object cannot resume another. The wait is
 * counted in polls, so it is longer while the isolate works through many starts.
 */
const POLL_MS = 20;
const MAX_POLLS = 250;
/** How long after a poll the other nodes are asked to close, in ms. */
const WANTED_MS = 10 * POLL_MS;

export class SharedMemory {
  readonly #shares = new Map<string | symbol, MemoryShare>();
  /** Identifies this budget by the first node that has joined it. */
  #id: string | undefined;
  /** The last time at which a node waited for memory. */
  #wantedAt = Number.NEGATIVE_INFINITY;

  /**
   * Like join(), and returns the result of `load`, which loads the node's data. If busy nodes hold
   * the memory, waits for them, and may call `load` again after it has thrown RingletError OOM.
   */
  async admit<T>(
    limitBytes: number,
    runtime: Pick<Runtime, "monotonic" | "after">,
    id: string,
    load: (share: MemoryShare) => T,
  ): Promise<T> {
    const now = () => runtime.monotonic();
    this.#shares.delete(id);
    let neededBytes = FIRST_BYTES;
    for (let polls = 0; ; polls++) {
      const isLast = polls === MAX_POLLS;
      const taken = this.#busyBytes(undefined, now(), isLast ? 0 : SMALL_BYTES);
      if (taken === 0 || taken + neededBytes <= limitBytes) {
        const share = this.join(limitBytes, now, id);
        try {
          return load(share);
        } catch (error) {
          share.leave();
          if (taken === 0 || !hasCode(error, "OOM")) throw error;
          neededBytes = limitBytes - taken + FIRST_BYTES;
        }
      }
      if (isLast) throw refusal(taken, limitBytes);
      this.#wantedAt = now();
      await sleep(runtime, POLL_MS);
    }
  }

  /**
   * Adds a node. `limitBytes` is the total budget as this node sees it, and `now` is a monotonic
   * clock in ms. A node replaces an earlier node with the same `id`, which must have stopped.
   * Throws RingletError MEMORY_SHARED if too little memory is left.
   */
  join(limitBytes: number, now: () => number, id: string | symbol = Symbol()): MemoryShare {
    const shares = this.#shares;
    shares.delete(id);
    this.#id ??= String(id);
    let hasLeft = false;
    const share = new MemoryShare(limitBytes, now, {
      id: this.#id,
      others: () => this.#busyBytes(share, now()),
      isWaiting: () => now() - this.#wantedAt < WANTED_MS,
      report: (extraBytes) => {
        if (hasLeft) return;
        if (!shares.has(id)) shares.set(id, share);
        this.#unloadIdle(share, extraBytes);
        this.#releaseInterpreters(share);
      },
      leave: () => {
        hasLeft = true;
        if (shares.get(id) === share) shares.delete(id);
      },
    });
    const taken = this.#busyBytes(share, now());
    if (taken + FIRST_BYTES > limitBytes) throw refusal(taken, limitBytes);
    shares.set(id, share);
    return share;
  }

  /**
   * Returns the memory of the busy nodes other than `share`, and removes the silent nodes. A new
   * node counts as at least `newBytes`.
   */
  #busyBytes(share: MemoryShare | undefined, now: number, newBytes = 0): number {
    let bytes = 0;
    for (const [id, other] of this.#shares) {
      if (other === share) continue;
      if (now - other.heardAt > SILENT_MS) {
        // The object may still exist, and must not hold memory that is no longer counted.
        if (other.isIdle) other.unload();
        this.#shares.delete(id);
      } else if (!other.isIdle) {
        bytes += Math.max(other.bytes, now - other.joinedAt < NEW_MS ? newBytes : 0);
      }
    }
    return bytes;
  }

  /**
   * Unloads idle nodes other than `share`, until `extraBytes` fit its budget. The remaining nodes
   * could still write if all of them became busy at once.
   */
  #unloadIdle(share: MemoryShare, extraBytes: number): void {
    let excess = extraBytes + share.interpreterBytes + FIRST_BYTES - share.limitBytes;
    for (const each of this.#shares.values()) excess += Math.max(each.bytes, SMALL_BYTES);
    if (excess <= 0) return;
    const idle = [...this.#shares.values()].filter((each) => each !== share && each.isIdle);
    for (const each of idle.sort((one, other) => one.heardAt - other.heardAt)) {
      excess -= Math.max(each.bytes, SMALL_BYTES);
      each.unload();
      if (excess <= 0) return;
    }
  }

  /** Frees other nodes' Lua interpreters until the total memory is within the budget of `share`. */
  #releaseInterpreters(share: MemoryShare): void {
    for (;;) {
      let total = 0;
      let oldest: MemoryShare | undefined;
      for (const each of this.#shares.values()) {
        const { interpreterBytes } = each;
        total += each.bytes + interpreterBytes;
        if (each === share || interpreterBytes === 0) continue;
        if (oldest === undefined || each.heardAt < oldest.heardAt) oldest = each;
      }
      if (total <= share.limitBytes || oldest === undefined) return;
      oldest.releaseInterpreter();
    }
  }
}

const refusal = (takenBytes: number, limitBytes: number): RingletError =>
  new RingletError(
    "MEMORY_SHARED",
    `nothing was started, and the stored data is unchanged: other nodes of this isolate are busy, and use ${takenBytes} of ${limitBytes} bytes (isolateMemoryBytes). Try again after some have become idle, or lower maxMemoryBytes`,
  );

interface Neighbours {
  readonly id: string;
  /** Returns the memory that the other nodes cannot release. */
  others(): number;
  /** Returns true if a node waits for memory to start. */
  isWaiting(): boolean;
  /** Releases memory of the other nodes, until this node and `extraBytes` fit the budget. */
  report(extraBytes: number): void;
  leave(): void;
}

/** A node that can be loaded again. Other nodes use this interface, so it must do no I/O. */
export interface Unloadable {
  /** True if the node has stored all its state, and has no work in progress. */
  isIdle(): boolean;
  /** Drops all references to the idle node, which never runs again. */
  unload(): void;
}

/** The memory of a node's scripts. No other node may run while one of these scripts is running. */
export interface ScriptMemory {
  /** The size of the source code of the cached scripts and the libraries. */
  readonly codeBytes: number;
  /** The size of the interpreter's linear memory, or 0 if there is no interpreter. */
  readonly interpreterBytes: number;
  /** Discards the interpreter. The next script creates a new one. */
  releaseInterpreter(): void;
}

/** One node's share of the budget. */
export class MemoryShare {
  readonly limitBytes: number;
  readonly #now: () => number;
  readonly #neighbours: Neighbours;
  /** Returns the size of the node's linear memory. It is measured on demand because it grows. */
  #linearBytes = (): number => FIRST_BYTES;
  /** The size of values stored on the host, and of client buffers. */
  #valueBytes = 0;
  #clientBytes = 0;
  #scripts: ScriptMemory | undefined;
  #node: Unloadable | undefined;
  #isReportDue = false;
  readonly joinedAt: number;
  heardAt: number;

  /** Use SharedMemory.join() instead. */
  constructor(limitBytes: number, now: () => number, neighbours: Neighbours) {
    this.limitBytes = limitBytes;
    this.#now = now;
    this.#neighbours = neighbours;
    this.joinedAt = now();
    this.heardAt = this.joinedAt;
  }

  /**
   * The memory that one command may use for intermediate results. By default, the budget leaves 32
   * MiB of an isolate free, and a command that builds a result needs it up to twice.
   */
  get workBytes(): number {
    return Math.floor(this.limitBytes / 6);
  }

  /** The memory that a busy node cannot release, which is everything except its interpreter. */
  get bytes(): number {
    const codeBytes = this.#scripts?.codeBytes ?? 0;
    return this.#linearBytes() + this.#valueBytes + this.#clientBytes + codeBytes;
  }

  /** The fields of INFO with which an import finds the nodes that compete for memory. */
  get facts(): [string, string | number][] {
    return [
      ["isolate_id", this.#neighbours.id],
      ["isolate_free_bytes", Math.max(0, this.#left)],
    ];
  }

  /** Sets the function that measures the node's linear memory. */
  begin(linearBytes: () => number): void {
    this.#linearBytes = linearBytes;
  }

  /**
   * Records the size of the values stored on the host, and returns the current limit for the node's
   * linear memory.
   */
  linearBudget(valueBytes: number): number {
    this.heardAt = this.#now();
    this.#valueBytes = valueBytes;
    const budget = Math.max(0, this.#left + this.#linearBytes());
    this.#neighbours.report(0);
    if (!this.#isReportDue) void this.#reportGrowth();
    return budget;
  }

  /** Unloads the idle nodes whose memory this node is about to take, before they can wake. */
  async #reportGrowth(): Promise<void> {
    const before = this.#linearBytes();
    this.#isReportDue = true;
    await Promise.resolve();
    this.#isReportDue = false;
    if (this.#linearBytes() > before) this.#neighbours.report(0);
  }

  /** Frees memory of the other nodes for `bytes` that the share does not count. */
  makeRoom(bytes: number): void {
    this.#neighbours.report(bytes);
  }

  /** Records the total size of the node's client buffers. */
  holdForClients(bytes: number): void {
    this.#clientBytes = bytes;
  }

  /** The current limit for the total size of client buffers. */
  get clientBudget(): number {
    return Math.max(MIN_CLIENT_BYTES, this.#left + this.#clientBytes);
  }

  /** True if too little is left for a small request and its reply. */
  get isExhausted(): boolean {
    return this.#left < 2 * MIN_CLIENT_BYTES;
  }

  /** Counts the memory of the node's scripts from now on. */
  holdForScripts(scripts: ScriptMemory): void {
    this.#scripts = scripts;
  }

  get interpreterBytes(): number {
    return this.#scripts?.interpreterBytes ?? 0;
  }

  /** The current limit for the interpreter's linear memory. */
  get interpreterBudget(): number {
    return Math.max(0, this.#left + this.interpreterBytes);
  }

  releaseInterpreter(): void {
    this.#scripts?.releaseInterpreter();
  }

  /** Lets the other nodes unload this node while it is idle. */
  allowUnloading(node: Unloadable): void {
    this.#node = node;
  }

  get isIdle(): boolean {
    return this.#node?.isIdle() === true;
  }

  /** True if other nodes are short of memory. An idle ring member should then close itself. */
  get isWanted(): boolean {
    const neighbours = this.#neighbours;
    return neighbours.isWaiting() || (this.#left < FIRST_BYTES && neighbours.others() > 0);
  }

  /** Unloads the node, which must be idle. */
  unload(): void {
    this.leave();
    this.#node!.unload();
  }

  /** Releases the share when the node closes. */
  leave(): void {
    this.#neighbours.leave();
  }

  get #left(): number {
    return this.limitBytes - this.#neighbours.others() - this.bytes - this.interpreterBytes;
  }
}
