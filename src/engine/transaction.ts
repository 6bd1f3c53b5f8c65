// The commands that MULTI queues, and the keys that WATCH observes.

import { fromLatin1, latin1 } from "../base/latin1.ts";
import type { RespWriter } from "../codec/resp-writer.ts";
import type { Arguments } from "../store/arguments.ts";
import { CommandError } from "../store/commands/command.ts";
import type { Key } from "../store/database.ts";
import type { EmbeddedStore } from "../store/embedded-store.ts";
import type { CommandRow } from "./command-table.ts";
import type { LateWrite } from "./kernel-driver.ts";

/** A queued command on keys, with the database that is selected when it runs. */
export interface QueuedCommand {
  readonly database: number;
  readonly args: readonly Uint8Array[];
}

/** A watched key of a ring or strict database. The member that runs EXEC compares the version. */
export interface WatchedKey {
  readonly database: number;
  readonly key: Uint8Array;
  /** For a ring, see src/store/replication/versions.ts. */
  readonly version: string;
}

/** Identifies who must run a transaction. In a ring, it is the replica set of the keys. */
export type KeyOwner = object;

/** A transaction at EXEC, after it has been detached from its client. */
export interface EndedTransaction {
  readonly queue: Transaction;
  readonly watched: readonly WatchedKey[];
  /** Whether keys in the node's own table were watched as well. They are unchanged. */
  readonly watchesLocalKeys: boolean;
  readonly owner: KeyOwner | undefined;
}

/** Runs a queued command on this node and writes its reply. */
export type RunQueued = (command: readonly Uint8Array[], reply: RespWriter) => void;

/** A transaction whose commands on keys run elsewhere, and whose other commands run afterwards. */
export interface SplitTransaction {
  readonly onKeys: readonly QueuedCommand[];
  /** Returns the reply of EXEC. `replies` belong to `onKeys`; undefined means that WATCH failed. */
  merge(replies: readonly Uint8Array[] | undefined, runQueued: RunQueued): LateWrite;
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
  /** Undefined until a ring has seen the first key. */
  owner: KeyOwner | undefined;
  /** Bytes of all their arguments. */
  bytes = 0;
  /** A command was wrong: EXEC will refuse. */
  broken = false;
  /** Whether one of them writes; whether one may be refused for want of memory. */
  writes = false;
  denyOom = false;

  add(row: CommandRow, args: Arguments): void {
    if (this.broken) return;
    this.commands.push(args.copy());
    this.names.push(row.fullName);
    this.bytes += args.totalBytes;
    if (row.write) this.writes = true;
    if (row.denyOom) this.denyOom = true;
  }

  /** Returns the database after each queued SELECT, starting from `database`. */
  selected(database: number): number[] {
    return this.names.flatMap((name, index) => {
      if (name !== "select") return [];
      database = databaseAfter(this.commands[index]!, database);
      return [database];
    });
  }

  /** Separates the commands on keys from the others. `database` is selected at the start. */
  split(
    database: number,
    isOnKeys: (name: string, args: readonly Uint8Array[]) => boolean,
  ): SplitTransaction {
    const onKeys: QueuedCommand[] = [];
    const places = this.commands.map((args, index) => {
      const name = this.names[index]!;
      if (name === "select") database = databaseAfter(args, database);
      return isOnKeys(name, args) ? onKeys.push({ database, args }) - 1 : undefined;
    });
    const merge: SplitTransaction["merge"] = (replies, runQueued) => (reply) => {
      if (replies === undefined) return reply.nullArray();
      reply.array(places.length);
      for (const [index, place] of places.entries()) {
        if (place === undefined) runQueued(this.commands[index]!, reply);
        else reply.raw(replies[place]!);
      }
    };
    return { onKeys, merge };
  }

  /** Lets go of the commands: the transaction cannot be run any more. */
  break(): void {
    this.broken = true;
    this.commands.length = 0;
    this.names.length = 0;
    this.bytes = 0;
  }
}

/** Returns the database in which the client's next command will run, counting a queued SELECT. */
export function nextDatabase(client: {
  database: number;
  transaction: Transaction | undefined;
}): number {
  const { database, transaction } = client;
  const index = transaction?.names.lastIndexOf("select") ?? -1;
  return index < 0 ? database : databaseAfter(transaction!.commands[index]!, database);
}

/** Returns the database that a SELECT names, or `before` if that SELECT will fail. */
function databaseAfter(args: readonly Uint8Array[], before: number): number {
  const text = latin1(args[1]!);
  return /^(?:[0-9]|1[0-5])$/.test(text) ? Number(text) : before;
}

/** What a key was like when a client began to watch it: its version, or, where it was missing, how often it had been made. */
type Seen = { readonly version: bigint | string } | { readonly made: number };

/** The keys that a client watches. Who lets go of it must clear() it: the kernel looks after those that are missing. */
export class WatchedKeys {
  /** By database and key. */
  readonly #seen = new Map<string, Seen>();
  #store: EmbeddedStore | undefined;
  /** The same in a ring, where their executor compares them, and the replicas that all of them have. */
  readonly #remote = new Map<string, WatchedKey>();
  #owner: KeyOwner | undefined;
  #release: (() => void)[] = [];

  get size(): number {
    return this.#seen.size + this.#remote.size;
  }

  /** Whether keys are watched that the table of this node alone has. */
  get hasLocal(): boolean {
    return this.#seen.size !== 0;
  }

  /** In a ring: the keys that are watched. */
  get remote(): readonly WatchedKey[] {
    return [...this.#remote.values()];
  }

  /** In a ring: the replicas of the keys, undefined where none is watched. */
  get owner(): KeyOwner | undefined {
    return this.#owner;
  }

  clear(): void {
    for (const [name, seen] of this.#seen) {
      if ("version" in seen) continue;
      const { kernel, index, key } = placed(this.#store!, name);
      kernel.hostWatch(index, key.pointer, key.length, -1);
    }
    this.#seen.clear();
    this.#remote.clear();
    this.#owner = undefined;
    const release = this.#release;
    this.#release = [];
    for (const task of release) task();
  }

  /** Calls `task` when the keys are watched no more. */
  onceCleared(task: () => void): void {
    this.#release.push(task);
  }

  /** Watches keys in a ring, all of `set`; those that are watched already keep their versions. */
  addRemote(keys: readonly WatchedKey[], owner: KeyOwner | undefined): void {
    this.#owner ??= owner;
    for (const watched of keys) {
      const { database, key } = watched;
      const name = `${database}:${latin1(key)}`;
      if (!this.#remote.has(name)) this.#remote.set(name, watched);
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
  haveChanged(): boolean {
    const store = this.#store!;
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
