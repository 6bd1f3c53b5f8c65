// Follows the primary of one shard of a Redis Cluster, and writes only the keys of its slots.
//
// The shards therefore never touch each other's keys on the target. While a slot moves, the writes
// at its new primary are ignored, and the deletions at its old primary are applied. The slot is
// complete again when cluster-follower.ts has copied the shards whose slots have changed.

import { shown } from "../../../backup/aof/replay.ts";
import { keyword } from "../../../backup/aof/rewrite.ts";
import { indexChangeOf } from "../../../backup/aof/search-commands.ts";
import { MigrationError } from "../../../backup/migration-errors.ts";
import { MARKER_KEY } from "../../../backup/migration-marker.ts";
import { Progress } from "../../../backup/progress.ts";
import type { NodeConnection } from "../../../backup/rdb/node-connection.ts";
import { deleteKeys } from "../../../backup/rdb/node-data.ts";
import { keySlot, SLOTS } from "../../../base/key-slot.ts";
import { latin1 } from "../../../base/latin1.ts";
import { type Command, selected } from "../../../native-snapshot/commands/read-commands.ts";
import type { ByteStream } from "../../../transport/stream.ts";
import { Follower, type Part, type Target, type TargetWork } from "../follower.ts";
import type { Source } from "../source-connection.ts";
import type { LinkParts } from "../source-link.ts";
import { type ClusterPrimary, sourceFor } from "./layout.ts";
import { Libraries } from "./libraries.ts";

/** The dependencies that are common to all shards of one migration. */
export interface ShardParts extends Pick<LinkParts, "codec" | "progress" | "retriesFirstAttempt"> {
  readonly seed: Source;
  readonly target: Pick<Target, "connect" | "resume" | "adjust" | "noteCommand" | "shift">;
  /** Runs `load` when no other shard loads its snapshot. */
  inTurn<T>(load: () => Promise<T>): Promise<T>;
  /** Empties the target once. Resolves to true if it has no keys of `shard`. */
  prepare(node: NodeConnection, shard: Shard): Promise<boolean>;
  /** Returns a promise while the shards must not write. */
  held(): Promise<void> | undefined;
}

/** The replicated commands whose first key is their second argument. */
const KEY_IS_SECOND: ReadonlySet<string> = new Set(["bitop", "xgroup", "msetex", "lmpop", "zmpop"]);
const KEYLESS: ReadonlySet<string> = new Set(["ping", "publish", "spublish"]);
const STATUS_MS = 100;

export class Shard implements Target, Part {
  readonly isRead = false;
  readonly tickMs = 100;
  readonly part = this;
  readonly follower: Follower;
  readonly libraries = new Libraries();
  /** Resolves when the follower has ended. */
  readonly ended: Promise<void>;
  primary: ClusterPrimary;
  /** The error that has ended the follower. */
  failure: unknown;
  /** The progress of the copy. */
  status = "waiting for the snapshot";
  /** True while the follower waits for held(), with no command in flight. */
  isHeld = false;
  /** True if the primary had keys outside its slots, as it does while it imports a slot. */
  hasIgnoredKeys = false;
  readonly #parts: ShardParts;
  #source: Source;
  #stream: ByteStream | undefined;
  #database = 0;

  constructor(primary: ClusterPrimary, parts: ShardParts) {
    this.primary = primary;
    this.#parts = parts;
    this.#source = sourceFor(parts.seed, primary);
    const shard = this;
    const source: Source = {
      ...parts.seed,
      get at() {
        return shard.at;
      },
      dial: () => this.#dial(),
    };
    const progress = new Progress({
      firstMs: 0,
      everyMs: STATUS_MS,
      show: (line) => {
        this.status = line;
      },
      note: (line) => parts.progress.note(line.includes(this.at) ? line : `${this.at}: ${line}`),
    });
    this.follower = new Follower({ ...parts, source, progress, port: 0 }, this);
    this.ended = this.follower.runOnce().catch((error: unknown) => {
      this.failure = error;
    });
  }

  get at(): string {
    return this.#source.at;
  }

  /**
   * Follows another node, or the same node at a new address. After a failover, the new primary
   * continues the stream if it has every write that was received.
   */
  moveTo(primary: ClusterPrimary): void {
    const source = sourceFor(this.#parts.seed, primary);
    const isSame = primary.id === this.primary.id && source.at === this.at;
    this.primary = primary;
    if (isSame) return;
    this.#source = source;
    this.#stream?.destroy();
  }

  async #dial(): Promise<ByteStream> {
    for (;;) {
      const source = this.#source;
      this.#stream = await source.dial();
      if (source === this.#source) return this.#stream;
      this.#stream.destroy();
    }
  }

  // ---- Target -----------------------------------------------------------------------------------

  connect(): Promise<NodeConnection> {
    return this.#parts.target.connect();
  }

  async resume(): Promise<NodeConnection | undefined> {
    return this.#parts.target.resume?.();
  }

  get shift(): Target["shift"] {
    return this.#parts.target.shift;
  }

  adjust(name: string, command: Command, database?: number): Command {
    return this.#parts.target.adjust?.(name, command, database) ?? command;
  }

  noteCommand(database: number, name: string, command: Command): void {
    this.#parts.target.noteCommand?.(database, name, command);
  }

  replacing(work: () => Promise<void>): Promise<void> {
    return work();
  }

  async tick(): Promise<boolean> {
    for (let held = this.#parts.held(); held !== undefined; held = this.#parts.held()) {
      this.isHeld = true;
      await held;
    }
    this.isHeld = false;
    return false;
  }

  // ---- Part -------------------------------------------------------------------------------------

  inTurn<T>(load: () => Promise<T>): Promise<T> {
    this.status = "waiting for the other primaries";
    return this.#parts.inTurn(load);
  }

  async reset(node: NodeConnection, functions: readonly Uint8Array[]): Promise<void> {
    this.hasIgnoredKeys = false;
    this.libraries.replaceAll(functions);
    this.#database = 0;
    if (!(await this.#parts.prepare(node, this))) await this.#delete(node, this.primary.slots);
  }

  get slots(): Uint8Array {
    return this.primary.slots;
  }

  has(key: Uint8Array): boolean {
    if (this.primary.slots[keySlot(key)] === 1) return true;
    this.hasIgnoredKeys = true;
    return false;
  }

  route(name: string, command: Command): boolean | TargetWork {
    const { slots } = this.primary;
    switch (name) {
      case "select":
        this.#database = selected(command);
        return true;
      case "flushall":
        return (node) => this.#delete(node, slots);
      case "flushdb":
        return (node) => this.#delete(node, slots, this.#database);
      case "function":
        this.libraries.apply(command);
        return false;
      // The atomic slot migrations of Redis 8.4 and Valkey 9 replicate these commands.
      case "cluster":
      case "trimslots":
      case "sflush": {
        const emptied = emptiedSlots(name, command).map((one, slot) => one & slots[slot]!);
        return emptied.includes(1) && ((node) => this.#delete(node, emptied));
      }
    }
    if (KEYLESS.has(name)) return true;
    const change = name.includes("ft.") ? indexChangeOf(name, command) : undefined;
    if (change?.deletesKeys) {
      throw new MigrationError(
        "MIGRATION_COMMAND_REFUSED",
        `the target cannot apply ${shown(command)}, which deletes the documents of one shard`,
      );
    }
    // Every primary replicates the same change to a search index, and none is migrated.
    if (change !== undefined) return false;
    const key = command[KEY_IS_SECOND.has(name) ? 2 : 1];
    return key === undefined || this.has(key);
  }

  async #delete(node: NodeConnection, slots: Uint8Array, database?: number): Promise<void> {
    this.status = "deleting its keys on the target";
    const isDoomed = (key: Uint8Array) => slots[keySlot(key)] === 1 && latin1(key) !== MARKER_KEY;
    await deleteKeys(node, isDoomed, database);
    await node.require("SELECT", this.#database);
  }
}

/** Returns a 1 for each slot that CLUSTER FLUSHSLOT, TRIMSLOTS or SFLUSH empties. */
function emptiedSlots(name: string, command: Command): Uint8Array {
  const slots = new Uint8Array(SLOTS);
  const number = (at: number) => Number.parseInt(keyword(command, at), 10);
  if (name === "cluster") {
    if (keyword(command, 1) === "flushslot") slots[number(2)] = 1;
    return slots;
  }
  // TRIMSLOTS has RANGES and their number before the ranges.
  for (let at = name === "trimslots" ? 3 : 1; at + 1 < command.length; at += 2) {
    slots.fill(1, number(at), number(at + 1) + 1);
  }
  return slots;
}
