// What MULTI has begun, and the keys that WATCH looks after.

import { fromLatin1, latin1 } from "../base/latin1.ts";
import type { WatchedKey } from "../ring/commands/execute-request.ts";
import type { ReplicaSet } from "../ring/placement/topology.ts";
import type { Arguments } from "../store/arguments.ts";
import { CommandError } from "../store/commands/command.ts";
import type { Key } from "../store/database.ts";
import type { EmbeddedStore } from "../store/embedded-store.ts";

/** What a transaction must know of a command. */
export interface QueuedFlags {
  /** In lower case; of a subcommand behind its parent's. */
  readonly fullName: string;
  readonly write: boolean;
  readonly denyOom: boolean;
}

/** `limit`: bytes that a client may queue. */
export const transactionTooLong = (limit: number): CommandError =>
  new CommandError(
    `ERR the transaction is longer than ${limit} bytes (client-query-buffer-limit); nothing of it was run`,
  );

/** The commands that a client has queued since MULTI. */
export class Transaction {
  /** As they came. */
  readonly commands: Uint8Array[][] = [];
  /** Their names, in lower case. */
  readonly names: string[] = [];
  /** In a ring: the replicas that the keys so far have, undefined before the first one. */
  set: ReplicaSet | undefined;
  /** Bytes of all their arguments. */
  bytes = 0;
  /** A command was wrong: EXEC will refuse. */
  broken = false;
  /** Whether one of them writes; whether one may be refused for want of memory. */
  writes = false;
  denyOom = false;

  /** `flags`: of the command; `bytes`: of all arguments. */
  add(flags: QueuedFlags, args: Arguments, bytes: number): void {
    if (this.broken) return;
    this.commands.push(Array.from({ length: args.length }, (_, index) => args.bytes(index)));
    this.names.push(flags.fullName);
    this.bytes += bytes;
    if (flags.write) this.writes = true;
    if (flags.denyOom) this.denyOom = true;
  }

  /** Lets go of the commands: the transaction cannot be run any more. */
  break(): void {
    this.broken = true;
    this.commands.length = 0;
    this.names.length = 0;
    this.bytes = 0;
  }
}

/** What a key was like when a client began to watch it: its version, or, where it was missing, how often it had been made. */
type Seen = { readonly version: bigint | string } | { readonly made: number };

/** The keys that a client watches. Who lets go of it must clear() it: the kernel looks after those that are missing. */
export class WatchedKeys {
  /** By database and key. */
  readonly #seen = new Map<string, Seen>();
  #store: EmbeddedStore | undefined;
  /** The same in a ring, where their executor compares them, and the replicas that all of them have. */
  readonly #inRing = new Map<string, WatchedKey>();
  #set: ReplicaSet | undefined;
  #release: (() => void)[] = [];

  get size(): number {
    return this.#seen.size + this.#inRing.size;
  }

  /** Whether keys are watched that the table of this node alone has. */
  get areHere(): boolean {
    return this.#seen.size !== 0;
  }

  /** In a ring: the keys that are watched. */
  get inRing(): readonly WatchedKey[] {
    return [...this.#inRing.values()];
  }

  /** In a ring: the replicas of the keys, undefined where none is watched. */
  get set(): ReplicaSet | undefined {
    return this.#set;
  }

  clear(): void {
    for (const [name, seen] of this.#seen) {
      if ("version" in seen) continue;
      const { kernel, index, key } = placed(this.#store!, name);
      kernel.hostWatch(index, key.pointer, key.length, -1);
    }
    this.#seen.clear();
    this.#inRing.clear();
    this.#set = undefined;
    const release = this.#release;
    this.#release = [];
    for (const task of release) task();
  }

  /** Calls `task` when the keys are watched no more. */
  onceCleared(task: () => void): void {
    this.#release.push(task);
  }

  /** Watches keys in a ring, all of `set`; those that are watched already keep their versions. */
  addInRing(keys: readonly WatchedKey[], set: ReplicaSet | undefined): void {
    this.#set ??= set;
    for (const watched of keys) {
      const { database, key } = watched;
      const name = `${database}:${latin1(key)}`;
      if (!this.#inRing.has(name)) this.#inRing.set(name, watched);
    }
  }

  /** Watches the key that an argument is; of one that is watched already the first state counts. Throws OutOfMemory. */
  add(store: EmbeddedStore, database: number, args: Arguments, index: number): void {
    const name = `${database}:${args.text(index)}`;
    if (this.#seen.has(name)) return;
    this.#store = store;
    const key = { pointer: args.pointer(index), length: args.size(index) };
    const version = versionOf(store, database, key);
    if (version !== undefined) {
      this.#seen.set(name, { version });
      return;
    }
    const made = store.kernel.hostWatch(database, key.pointer, key.length, 1);
    if (made < 0) throw store.outOfMemory();
    this.#seen.set(name, { made });
  }

  /** Whether a key is not as it was: written, removed or expired since, or made, though it may be missing again. */
  haveChanged(store: EmbeddedStore): boolean {
    for (const [name, seen] of this.#seen) {
      const { kernel, index, key } = placed(store, name);
      const version = versionOf(store, index, key);
      if ("version" in seen) {
        if (version !== seen.version) return true;
      } else if (
        version !== undefined ||
        kernel.hostWatch(index, key.pointer, key.length, 0) !== seen.made
      ) {
        return true;
      }
    }
    return false;
  }
}

/** The key of a name, where the kernel can read it until the next one is placed. */
function placed(store: EmbeddedStore, name: string) {
  const colon = name.indexOf(":");
  const key = store.place(fromLatin1(name.slice(colon + 1)));
  return { kernel: store.kernel, index: Number(name.slice(0, colon)), key };
}

function versionOf(store: EmbeddedStore, index: number, key: Key): bigint | string | undefined {
  const database = store.databases[index]!;
  const entry = database.peek(key);
  return entry === 0 ? undefined : database.version(entry);
}
