// Keeps a target equal to a Redis or Valkey server: it loads the snapshot, and then applies the
// command stream. `ringlet migrate` and REPLICAOF both use it.
//
// Each command is applied exactly once. If the outcome of a command is unknown, the follower
// starts again with a new snapshot. The target's data is replaced only after the whole snapshot has
// arrived and has been checked, and from then on the source is not needed to complete it.

import { readLoggedCommands } from "../../backup/aof/logged-commands.ts";
import { keyword } from "../../backup/aof/rewrite.ts";
import type { CrossSlot } from "../../backup/cross-slot.ts";
import { MigrationError } from "../../backup/migration-errors.ts";
import { requireFit } from "../../backup/rdb/fit.ts";
import { requireMemory, requireMemoryWhenEmpty } from "../../backup/rdb/fit-memory.ts";
import { loadFunctions, modulesNote, watchEvictions } from "../../backup/rdb/import-checked.ts";
import { type ExpiryShift, KeyReader } from "../../backup/rdb/key-reader.ts";
import { dividedCommandsOf } from "../../backup/rdb/long-values.ts";
import { type CheckedFile, lookThrough } from "../../backup/rdb/look-through.ts";
import { NoAnswerError, type NodeConnection } from "../../backup/rdb/node-connection.ts";
import { clear } from "../../backup/rdb/node-data.ts";
import type { RdbFile } from "../../backup/rdb/rdb-file.ts";
import { TimeSlice } from "../../backup/time-slice.ts";
import { latin1 } from "../../base/latin1.ts";
import { concat } from "../../codec/concat.ts";
import { selecting, weightOf } from "../../native-snapshot/commands/command-words.ts";
import { type Command, nameOf, selected } from "../../native-snapshot/commands/read-commands.ts";
import { RdbInput } from "../../rdb/rdb-input.ts";
import { clearTimeout, performance, setTimeout, sleep } from "../../runtime/node/real-time.ts";
import { loadKernelOf } from "../../runtime/node/wasm/kernel.ts";
import { loadRdbModule } from "../../runtime/node/wasm/rdb.ts";
import { Recovery } from "./recovery.ts";
import { HELLO_CHANNEL } from "./sentinels.ts";
import { SnapshotCheck } from "./snapshot-check.ts";
import { type Copy, type LinkParts, SourceLink } from "./source-link.ts";
import { TargetWriter } from "./target-writer.ts";
import { translate } from "./translate.ts";

/** What differs between the users of a follower. */
export interface Target {
  /** Opens the connection for the data. Called again after an unknown outcome. */
  connect(): Promise<NodeConnection>;
  /**
   * Replaces a connection that was lost while no write was in flight. Resolves to undefined if the
   * target may have lost data.
   */
  resume?(): Promise<NodeConnection | undefined>;
  /**
   * True if clients read the target. A transaction is then applied atomically, and a snapshot is
   * verified before it is served.
   */
  readonly isRead: boolean;
  /**
   * Returns the command to send in place of a command. `name` is in lower case. The commands of a
   * snapshot have no `database`.
   */
  adjust?(name: string, command: Command, database?: number): Command;
  /** Called before a command of the stream is applied. `name` is in lower case. */
  noteCommand?(database: number, name: string, command: Command): void;
  /** Has the effect of adjust() on the keys of a snapshot that rdb.wasm reads. */
  readonly shift?: ExpiryShift | undefined;
  /** Runs `work`, which empties or swaps databases. It swaps database 0 with `swapped`, if given. */
  replacing(work: () => Promise<void>, swapped?: number): Promise<void>;
  /** Runs `load`, which replaces all data with `snapshot`, and resolves to whether it finished. */
  loading?(snapshot: RdbFile, load: () => Promise<boolean>): Promise<boolean>;
  /** Called when the target has the whole snapshot. */
  loaded?(): Promise<void>;
  /** Called every `tickMs` while no command is in flight. Resolves to true to stop following. */
  tick?(node: NodeConnection): Promise<boolean>;
  readonly tickMs: number;
  /** Set if the source has only a part of the target's keys. */
  readonly part?: Part;
  /** Set if the target cannot run a write on keys of several slots. */
  readonly crossSlot?: CrossSlot | undefined;
}

/** Changes the target while no command is in flight, and leaves the same database selected. */
export type TargetWork = (node: NodeConnection) => Promise<void>;

/** The keys that one follower may write, if several followers share a target. */
export interface Part {
  /** Runs `load`, which loads a snapshot, when the target is ready for it. */
  inTurn<T>(load: () => Promise<T>): Promise<T>;
  /** Deletes the keys of the part, before a snapshot with these function libraries is loaded. */
  reset(node: NodeConnection, functions: readonly Uint8Array[]): Promise<void>;
  /** A byte for each hash slot, which is 1 if has() is true for the slot's keys. */
  readonly slots: Uint8Array;
  has(key: Uint8Array): boolean;
  /** Returns whether to apply a command of the stream, or the work that replaces it. */
  route(name: string, command: Command): boolean | TargetWork;
}

/** Bytes of commands per batch. One batch is prepared while the target applies the previous one. */
const BATCH_BYTES = 128 * 1024;
/** The time for a snapshot. No key counts as expired: the source decides that, and sends a DEL. */
const NOW = 0;
const REPLACES_DATABASES: ReadonlySet<string> = new Set(["flushall", "flushdb", "swapdb"]);

export class Follower {
  readonly link: SourceLink;
  /** The copy that the target has completely, up to its `applied` offset. */
  copy: Copy | undefined;
  /**
   * What the target has: its earlier data, a part of a snapshot, the source's data as of one point
   * in time, or that data without some of the latest writes.
   */
  content: "earlier" | "partial" | "complete" | "inexact" = "earlier";
  /** The snapshot that was loaded last. `startedAt` is from performance.now(). */
  load = { startedAt: 0, loadedBytes: 0, totalBytes: 0, keys: 0 };
  /** The number of commands from the stream that may have changed data. */
  writes = 0;
  /** When the stream last had a message of a Sentinel, from performance.now(). */
  sentinelHeardAt = Number.NEGATIVE_INFINITY;
  readonly #parts: Omit<LinkParts, "changed">;
  readonly #target: Target;
  readonly #recovery: Recovery;
  #node!: NodeConnection;
  #writer!: TargetWriter;
  #countEvictions: (() => Promise<number>) | undefined;
  /** Resolves when the previous batch has been applied. */
  #inFlight: Promise<void> = Promise.resolve();
  #wake: (() => void) | undefined;
  #tickAt = 0;
  /** The database that the stream has selected. */
  #database = 0;
  #isLoading = false;
  #isFinishing = false;
  #isStopped = false;

  constructor(parts: Omit<LinkParts, "changed">, target: Target) {
    this.#parts = parts;
    this.#target = target;
    this.#recovery = new Recovery(parts.progress);
    this.link = new SourceLink({ ...parts, changed: () => this.#wake?.() });
  }

  /** True from the moment at which the target is first emptied. */
  get hasWritten(): boolean {
    return this.content !== "earlier";
  }

  /** Follows the source until stop() is called or tick() says so. Rejects with RingletError. */
  async run(): Promise<void> {
    try {
      while (!this.#isStopped) {
        try {
          await this.#attempt();
        } catch (error) {
          this.copy = undefined;
          if (this.#isFinishing) throw error;
          await this.#recovery.after(error, () => this.link.startOver());
        }
      }
    } finally {
      this.link.close();
    }
  }

  /** Like run(), but also rejects if the outcome of a command is unknown. */
  async runOnce(): Promise<void> {
    try {
      await this.#attempt();
    } finally {
      this.copy = undefined;
      this.link.close();
    }
  }

  /** Calls the target's tick() as soon as no command is in flight. */
  tickSoon(): void {
    this.#tickAt = 0;
    this.#wake?.();
  }

  /** Makes run() resolve. The target is left between two transactions of the source. */
  stop(): void {
    this.#isStopped = true;
    this.#wake?.();
  }

  /** Like stop(), but first completes a snapshot that is being loaded, and applies what has arrived. */
  finish(): void {
    this.#isFinishing = true;
    this.link.close();
    this.#wake?.();
  }

  async #attempt(): Promise<void> {
    this.#node = await this.#target.connect();
    this.#writer = new TargetWriter(this.#node.client);
    this.#inFlight = Promise.resolve();
    this.#countEvictions = undefined;
    try {
      while (!this.#isStopped) {
        if (this.link.hasNewCopy) await this.#follow(this.link.takeCopy());
        else if (this.#isFinishing) this.stop();
        else await this.#idle();
        await this.#tickIfDue();
      }
    } finally {
      // Commands that are still in flight must not take effect after the target has been emptied.
      await this.#writer.confirm().catch(() => {});
      if (this.#writer.failure !== undefined) this.#noteInexact();
      this.#node.close();
    }
  }

  #noteInexact(): void {
    if (this.content === "complete") this.content = "inexact";
  }

  get #isInterrupted(): boolean {
    return this.#isStopped || this.link.hasNewCopy;
  }

  async #follow(copy: Copy): Promise<void> {
    const offset = copy.received - copy.backlog.bytes;
    try {
      const load = () => this.#load(copy);
      if (this.#target.part !== undefined) this.copy = undefined;
      this.#isLoading = true;
      const loaded = this.#target.part?.inTurn(load) ?? load();
      const isLoaded = await loaded.finally(() => {
        this.#isLoading = false;
        copy.snapshot.close();
      });
      if (!isLoaded) return;
      this.content = "complete";
      await this.#target.loaded?.();
      copy.applied = offset;
      this.copy = copy;
      await this.#stream(copy, offset);
    } finally {
      copy.backlog.clear();
    }
  }

  /** Replaces the target's data with the snapshot. Resolves to false if it was interrupted. */
  async #load({ snapshot }: Copy): Promise<boolean> {
    if (this.#isInterrupted) return false;
    const node = this.#node;
    const { part } = this.#target;
    const source = { file: snapshot, now: NOW, module: loadRdbModule() };
    const checked = await lookThrough(source, this.#parts.progress);
    const { contents } = checked;
    contents.unsupported.refuse();
    await requireFit(node, contents);
    const fit = [node, checked, loadKernelOf] as const;
    const untilFree = part ? () => requireMemory(...fit) : await requireMemoryWhenEmpty(...fit);
    if (this.#isInterrupted || this.#isFinishing) return false;
    const load = async () => {
      // Only the target can check the libraries. If it refuses one, nothing has changed.
      if (part === undefined) await loadFunctions(node, contents.functions, "required", "FLUSH");
      this.copy = undefined;
      this.content = "partial";
      const { keys } = contents;
      this.load = { startedAt: performance.now(), loadedBytes: 0, totalBytes: snapshot.size, keys };
      await this.#target.replacing(() => part?.reset(node, contents.functions) ?? clear(node));
      await untilFree();
      this.#countEvictions = await watchEvictions(node);
      await loadFunctions(node, contents.functions, "required");
      return this.#writeKeys(checked);
    };
    return this.#target.loading?.(snapshot, load) ?? load();
  }

  async #writeKeys({ file, contents, module }: CheckedFile): Promise<boolean> {
    const { progress } = this.#parts;
    const { part: own, shift } = this.#target;
    const reader = new KeyReader(file, { module, now: NOW, slots: own?.slots, shift });
    const check = this.#target.isRead ? new SnapshotCheck(this.#node) : undefined;
    reader.computesDigests = check !== undefined;
    let database: number | undefined;
    let keys = 0;
    let bytes = 0;
    const slice = new TimeSlice();
    const select = (wanted: number) => {
      if (wanted === database) return;
      if (database !== undefined) check?.request(database);
      this.#writer.send(selecting(wanted));
      database = wanted;
    };
    const endBatch = () => {
      bytes = 0;
      this.load.loadedBytes = reader.input.position;
      progress.count("copying", keys, contents.keys, "keys");
      return this.#endBatch();
    };
    for (const part of reader.parts()) {
      if (slice.isOver) await slice.next();
      if (this.#isStopped) return false;
      if (part.is === "keys") {
        select(part.database);
        this.#writer.sendRun(part);
        check?.addRun(part);
        keys += part.keys;
        bytes += part.requests.length;
        if (bytes >= BATCH_BYTES) await endBatch();
      }
      if (part.is !== "key") continue;
      const value = check && reader.input.fork();
      const commands = dividedCommandsOf(file, reader.input, part, NOW, false);
      if (own?.has(part.key) === false) {
        // The value must be read to get to the next key.
        while (part.kind !== "module" && commands.next().done !== true);
        continue;
      }
      select(part.database);
      for (const command of commands) {
        this.#writer.send(this.#adjusted(nameOf(command), command));
        bytes += weightOf(command);
        if (bytes < BATCH_BYTES) continue;
        await endBatch();
        if (this.#isStopped) return false;
      }
      await check?.addKey(part, value!, slice);
      keys++;
    }
    if (database !== undefined) check?.request(database);
    this.#database = 0;
    this.#writer.send(selecting(0));
    await this.#writer.confirm();
    check?.finish(contents.keys - keys);
    progress.note(`copied ${keys} keys${modulesNote([...contents.modules])}`);
    return true;
  }

  /** Applies the command stream, which starts after the replication offset `start`. */
  async #stream(copy: Copy, start: number): Promise<void> {
    let offset = start;
    /** The bytes of an incomplete command. */
    let rest: Uint8Array = new Uint8Array(0);
    let transaction: Command[] | undefined;
    while (!this.#isInterrupted) {
      if (copy.backlog.bytes === 0) {
        if (this.#isFinishing) break;
        if (copy.applied === copy.received) this.#recovery.reset();
        await this.#idle();
        await this.#tickIfDue();
        continue;
      }
      if (this.#node.client.isClosed) await this.#tick();
      // A long command is gathered in large steps, because each step copies it.
      if (rest.length > Math.max(BATCH_BYTES, copy.backlog.bytes))
        await sleep(rest.length / 2 ** 20);
      const bytes = concat([rest, ...copy.backlog.take(Math.max(BATCH_BYTES, rest.length))]);
      const { commands, end } = parse(bytes);
      rest = bytes.subarray(end);
      offset += end;
      let wantsAck = false;
      try {
        for (const command of commands) {
          const name = nameOf(command);
          if (name === "replconf") wantsAck = true;
          else if (name === "multi") transaction = [];
          else if (name === "exec") {
            await this.#applyTransaction(transaction ?? []);
            transaction = undefined;
          } else if (transaction !== undefined) transaction.push(command);
          else {
            const applying = this.#apply(name, command);
            if (applying !== undefined) await applying;
          }
        }
      } catch (error) {
        this.#noteInexact();
        throw error;
      }
      const applied = transaction === undefined ? offset : undefined;
      await this.#endBatch(() => {
        copy.applied = applied ?? copy.applied;
        if (wantsAck) this.link.acknowledge();
      });
    }
    await this.#inFlight;
  }

  /** Applies a command. Returns a promise if the next command must wait for it. */
  #apply(name: string, command: Command): Promise<void> | undefined {
    const { part, crossSlot } = this.#target;
    this.#target.noteCommand?.(this.#database, name, command);
    const route = part?.route(name, command) ?? true;
    if (route !== true) {
      this.writes++;
      return route ? this.#writer.confirm().then(() => route(this.#node)) : undefined;
    }
    if (REPLACES_DATABASES.has(name)) return this.#replace(name, command);
    if (crossSlot?.spans(name, command)) {
      this.writes++;
      return crossSlot.apply(name, command, this.#writer);
    }
    this.#send(name, command);
    return undefined;
  }

  #send(name: string, original: Command): void {
    for (const command of this.#translate(name, original)) this.#writer.send(command, original);
  }

  async #applyTransaction(originals: readonly Command[]): Promise<void> {
    if (!this.#target.isRead) {
      // Without MULTI, the keys may have different owners in a ring.
      for (const command of originals) {
        const applying = this.#apply(nameOf(command), command);
        if (applying !== undefined) await applying;
      }
      return;
    }
    const commands = originals.flatMap((original) =>
      this.#translate(nameOf(original), original).map((command) => [command, original] as const),
    );
    if (commands.length > 0) this.#writer.sendAtomically(commands);
  }

  /** Sends a command that concerns whole databases, with no other command in flight. */
  async #replace(name: string, command: Command): Promise<void> {
    await this.#writer.confirm();
    const work = () => {
      this.#send(name, command);
      return this.#writer.confirm();
    };
    const pair = name === "swapdb" ? [1, 2].map((at) => Number(keyword(command, at))) : [];
    await this.#target.replacing(work, pair.includes(0) ? Math.max(...pair) : undefined);
  }

  /** Returns the commands that have the effect of one of the source's commands on the target. */
  #translate(name: string, original: Command): readonly Command[] {
    if (name === "ping") return [];
    if (name === "publish" && latin1(original[1]!) === HELLO_CHANNEL) {
      this.sentinelHeardAt = performance.now();
    }
    if (name === "select") this.#database = selected(original);
    if (name === "select" || name === "publish" || name === "spublish") return [original];
    this.writes++;
    const commands = translate(name, original);
    if (commands[0] === original) return [this.#adjusted(name, original, this.#database)];
    return commands.map((command) => this.#adjusted(nameOf(command), command, this.#database));
  }

  #adjusted(name: string, command: Command, database?: number): Command {
    return this.#target.adjust?.(name, command, database) ?? command;
  }

  /** Waits for the previous batch. `applied` is called when the current batch has been applied. */
  async #endBatch(applied?: () => void): Promise<void> {
    const previous = this.#inFlight;
    this.#inFlight = this.#writer.confirm().then(applied);
    // The next batch or tick reports the failure.
    this.#inFlight.catch(() => {});
    await previous;
    await this.#tickIfDue();
  }

  /** Waits until the link has news or the next tick is due. */
  async #idle(): Promise<void> {
    const timer = setTimeout(() => this.#wake?.(), Math.max(1, this.#tickAt - performance.now()));
    await new Promise<void>((resolve) => {
      this.#wake = resolve;
    });
    clearTimeout(timer);
  }

  async #tickIfDue(): Promise<void> {
    // A snapshot that is being loaded is completed without the link.
    if (this.link.failure !== undefined && !this.#isLoading) throw this.link.failure;
    if (!this.#isStopped && performance.now() >= this.#tickAt) await this.#tick();
  }

  async #tick(): Promise<void> {
    await this.#inFlight;
    try {
      await this.#requireNoEvictions();
      if (await this.#target.tick?.(this.#node)) this.stop();
    } catch (error) {
      if (!(error instanceof NoAnswerError && (await this.#resume()))) throw error;
    }
    this.#tickAt = performance.now() + this.#target.tickMs;
  }

  async #requireNoEvictions(): Promise<void> {
    const evicted = (await this.#countEvictions?.()) ?? 0;
    if (evicted <= 0) return;
    this.#noteInexact();
    throw new MigrationError(
      "MIGRATION_EVICTED",
      `the target reached its memory limit and evicted ${evicted} keys. Give it a higher --maxmemory`,
    );
  }

  /** Continues over a new connection, if the copy is intact. No command may be in flight. */
  async #resume(): Promise<boolean> {
    const next = this.copy && (await this.#target.resume?.());
    if (next === undefined) return false;
    this.#node.close();
    this.#node.client = next.client;
    this.#writer = new TargetWriter(next.client);
    // A lost SELECT changes no data, and the next tick notices the closed connection.
    await next.ask(...selecting(this.#database)).catch(() => {});
    return true;
  }
}

/** Parses the complete commands in `bytes`. `end` is the number of bytes that they take. */
function parse(bytes: Uint8Array): { commands: Command[]; end: number } {
  const commands: Command[] = [];
  const reader = readLoggedCommands(RdbInput.of(bytes));
  try {
    for (let next = reader.next(); ; next = reader.next()) {
      if (next.done === true) return { commands, end: next.value };
      commands.push(next.value.command);
    }
  } catch (cause) {
    throw new MigrationError(
      "MIGRATION_BAD_STREAM",
      "the source's replication stream has something other than a command",
      { cause },
    );
  }
}
