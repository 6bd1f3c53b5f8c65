// The commands that MULTI queues, and the keys that WATCH observes.

import { GrowingBytes } from "../base/growing-bytes.ts";
import { keywordOf, latin1, writeLatin1 } from "../base/latin1.ts";
import {
  ARRAY,
  BULK,
  endLine,
  headLength,
  requestWords,
  writeHead,
} from "../codec/resp-lengths.ts";
import type { RespWriter } from "../codec/resp-writer.ts";
import type { Arguments } from "../store/arguments.ts";
import { CommandError } from "../store/command.ts";
import type { Database, Key } from "../store/database.ts";
import type { EmbeddedStore } from "../store/embedded-store.ts";
import { DATABASES } from "../store/kernel/kernel.ts";
import type { CommandRow } from "./command-table.ts";
import { selectedBy } from "./connection-commands.ts";
import { encodeRequest, type LateWrite } from "./kernel-driver.ts";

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
  /** In strict shards: does the work that follows the commit, and resolves to the final replies. */
  readonly afterCommit?: (
    onKeys: readonly QueuedCommand[],
    replies: readonly Uint8Array[],
  ) => Promise<readonly Uint8Array[]>;
}

/** A command as an array of bulk strings, with its name in lower case. */
export interface EncodedCommand {
  readonly name: string;
  readonly request: Uint8Array;
}

export const encodedCommand = (words: readonly Uint8Array[]): EncodedCommand => ({
  name: keywordOf(words[0]),
  request: encodeRequest(words),
});

/**
 * Runs a queued command on this node and writes its reply. `result` is the reply of a command that
 * has already run elsewhere, and is only counted and written.
 */
export type RunQueued = (command: EncodedCommand, reply: RespWriter, result?: Uint8Array) => void;

/** A transaction whose commands on keys run elsewhere, and whose other commands run afterwards. */
export interface SplitTransaction {
  readonly onKeys: readonly QueuedCommand[];
  /** Returns the reply of EXEC. `replies` belong to `onKeys`; undefined means that WATCH failed. */
  merge(replies: readonly Uint8Array[] | undefined, runQueued: RunQueued): LateWrite;
}

/** Returns the error for a transaction that queues more than `limit` bytes. */
export const transactionTooLong = (limit: number): CommandError =>
  new CommandError(
    `ERR the transaction is longer than ${limit} bytes (client-query-buffer-limit); nothing of it was run`,
  );

/** The estimated memory of a queued command and of a watched key, apart from their text. */
const ENTRY_BYTES = { command: 16, key: 256 } as const;

/** The commands that a client has queued since MULTI. */
export class Transaction {
  /** The queued requests, one after the other, and the offset at which each ends. */
  #requests: GrowingBytes;
  readonly #ends: number[] = [];
  readonly #commands: Uint8Array[][] = [];
  /** The full name of each command, in lower case. */
  readonly names: string[] = [];
  /** The database of each queued SELECT that will succeed. */
  readonly selected: number[] = [];
  /** The position of each of these SELECT commands in the queue. */
  readonly #selectedAt: number[] = [];
  /** Undefined until a ring has seen the first key. */
  owner: KeyOwner | undefined;
  /** In a ring, the hash tag that the keys share so far. */
  tag: Uint8Array | "several" | undefined;
  /** The total size of all queued arguments. */
  bytes = 0;
  /** Whether a command could not be queued, in which case EXEC fails. */
  broken = false;
  /** Whether any queued command has the "write" flag, and whether any has the "denyoom" flag. */
  writes = false;
  denyOom = false;
  runsScripts = false;

  /** `buffer` must be empty. */
  constructor(buffer = new GrowingBytes()) {
    this.#requests = buffer;
  }

  /** The buffer of the requests. Reusing it invalidates all views of the commands. */
  get buffer(): GrowingBytes {
    return this.#requests;
  }

  get memoryBytes(): number {
    return this.#requests.length + this.names.length * ENTRY_BYTES.command;
  }

  /** Views of the arguments of each command. They are created on first use. */
  get commands(): readonly Uint8Array[][] {
    const commands = this.#commands;
    while (commands.length < this.#ends.length) {
      commands.push(requestWords(this.encoded(commands.length).request));
    }
    return commands;
  }

  encoded(index: number): EncodedCommand {
    const start = index === 0 ? 0 : this.#ends[index - 1]!;
    const request = this.#requests.bytes.subarray(start, this.#ends[index]);
    return { name: this.names[index]!, request };
  }

  /** `databases` is the number of databases that SELECT accepts. */
  add(row: CommandRow, args: Arguments, databases: number = DATABASES): void {
    if (this.broken) return;
    this.#append(args);
    this.names.push(row.fullName);
    if (row.fullName === "select") this.#addSelect(args, databases);
    this.bytes += args.totalBytes;
    if (row.write) this.writes = true;
    if (row.denyOom) this.denyOom = true;
    if (row.facts.group === "scripting") this.runsScripts = true;
  }

  /** Returns the database in which each command runs. `database` is selected at the start. */
  databasesFrom(database: number): number[] {
    let selects = 0;
    return this.names.map((_, index) => {
      if (this.#selectedAt[selects] === index) database = this.selected[selects++]!;
      return database;
    });
  }

  #addSelect(args: Arguments, databases: number): void {
    try {
      this.selected.push(selectedBy(args, databases));
      this.#selectedAt.push(this.names.length - 1);
    } catch (error) {
      // EXEC runs the command, and replies with this error.
      if (!(error instanceof CommandError)) throw error;
    }
  }

  #append(args: Arguments): void {
    let length = headLength(args.length);
    for (let i = 0; i < args.length; i++) length += headLength(args.size(i)) + args.size(i) + 2;
    let at = this.#requests.take(length);
    const { bytes } = this.#requests;
    at = writeHead(bytes, at, ARRAY, args.length);
    for (let i = 0; i < args.length; i++) {
      at = endLine(bytes, args.copyTo(i, bytes, writeHead(bytes, at, BULK, args.size(i))));
    }
    this.#ends.push(at);
  }

  /** Separates the commands on keys from the others. `database` is selected at the start. */
  split(
    database: number,
    isOnKeys: (name: string, args: readonly Uint8Array[]) => boolean,
  ): SplitTransaction {
    const onKeys: QueuedCommand[] = [];
    const databases = this.databasesFrom(database);
    const places = this.commands.map((args, index) => {
      const name = this.names[index]!;
      return isOnKeys(name, args)
        ? onKeys.push({ database: databases[index]!, args }) - 1
        : undefined;
    });
    const merge: SplitTransaction["merge"] = (replies, runQueued) => (reply) => {
      if (replies === undefined) return reply.nullArray();
      reply.array(places.length);
      for (const [index, place] of places.entries()) {
        runQueued(this.encoded(index), reply, place === undefined ? undefined : replies[place]);
      }
    };
    return { onKeys, merge };
  }

  /** Marks the transaction as failed and frees its commands. */
  break(): void {
    this.broken = true;
    this.#requests = new GrowingBytes(0);
    this.#ends.length = 0;
    this.#commands.length = 0;
    this.names.length = 0;
    this.selected.length = 0;
    this.#selectedAt.length = 0;
    this.bytes = 0;
  }
}

/**
 * The state of a key at WATCH: its version or, for a missing key, the kernel's count of how often
 * the key has been created.
 */
interface Seen {
  readonly database: number;
  /** The key, with one character per byte. */
  readonly key: string;
  readonly version: bigint | string | undefined;
  readonly made: number;
  /** The name in the store's WatchedStreams, if the key held a stream. */
  readonly stream: string | undefined;
}

/**
 * The keys that a client watches. The owner must call clear() before discarding this object,
 * because the kernel tracks the watched keys that do not exist, and the store the watched streams.
 */
export class WatchedKeys {
  /** The estimated memory of the keys. */
  memoryBytes = 0;
  /** Watched keys in this node's table, indexed by "database:key". */
  readonly #seen = new Map<string, Seen>();
  #store: EmbeddedStore | undefined;
  /** Watched keys that the member running EXEC compares. In a ring, #owner is their replica set. */
  readonly #remote = new Map<string, WatchedKey>();
  #owner: KeyOwner | undefined;
  #release: (() => void)[] = [];
  #isInvalid = false;

  /** At least 1 after invalidateAll(), because the fast paths skip the check if the size is 0. */
  get size(): number {
    return this.#seen.size + this.#remote.size || Number(this.#isInvalid);
  }

  /** The watched keys, each as "database:key". */
  get names(): string[] {
    return [...this.#seen.keys(), ...this.#remote.keys()];
  }

  /** Whether any watched key is in this node's own table. */
  get hasLocal(): boolean {
    return this.#seen.size !== 0;
  }

  /** The watched keys of ring or strict databases. */
  get remote(): readonly WatchedKey[] {
    return this.#remote.size === 0 ? [] : [...this.#remote.values()];
  }

  /** The replica set of the watched keys in a ring. Undefined if no such key is watched. */
  get owner(): KeyOwner | undefined {
    return this.#owner;
  }

  clear(): void {
    for (const { database, key, version, stream } of this.#seen.values()) {
      if (stream !== undefined) this.#store!.watchedStreams.end(stream);
      if (version !== undefined) continue;
      this.#store!.kernel.hostWatch(database, placed(this.#store!, key).pointer, key.length, -1);
    }
    // Clearing a Map allocates, and most transactions watch nothing.
    if (this.#seen.size > 0) this.#seen.clear();
    if (this.#remote.size > 0) this.#remote.clear();
    this.memoryBytes = 0;
    this.#owner = undefined;
    this.#isInvalid = false;
    const release = this.#release;
    this.#release = [];
    for (const task of release) task();
  }

  /** Makes EXEC fail if a key of `database` is watched, because its versions no longer apply. */
  invalidate(database: number): void {
    this.#isInvalid ||= this.remote.some((key) => key.database === database);
  }

  /** Makes EXEC fail, because the client believes that it watches keys that this node does not. */
  invalidateAll(): void {
    this.#isInvalid = true;
  }

  /** Calls `task` when the keys are no longer watched. */
  onceCleared(task: () => void): void {
    this.#release.push(task);
  }

  /** Watches keys of a ring or strict database. A key that is already watched keeps its version. */
  addRemote(keys: readonly WatchedKey[], owner: KeyOwner | undefined): void {
    this.#owner ??= owner;
    for (const watched of keys) {
      const { database, key } = watched;
      const name = `${database}:${latin1(key)}`;
      if (this.#remote.has(name)) continue;
      this.#remote.set(name, watched);
      this.memoryBytes += ENTRY_BYTES.key + 2 * key.length;
    }
  }

  /**
   * Watches the key in argument `index`. A key that is already watched keeps its first state.
   * Throws OutOfMemory.
   */
  add(store: EmbeddedStore, database: number, args: Arguments, index: number): void {
    const text = args.text(index);
    const name = `${database}:${text}`;
    if (this.#seen.has(name)) return;
    this.#store = store;
    const key = { pointer: args.pointer(index), length: args.size(index) };
    const table = store.databases[database]!;
    const entry = table.peek(key);
    const stream = entry !== 0 && table.type(entry) === "stream" ? name : undefined;
    if (stream !== undefined) store.watchedStreams.begin(stream);
    const version = versionOf(store, table, entry, stream);
    const made =
      version === undefined ? store.kernel.hostWatch(database, key.pointer, key.length, 1) : 0;
    if (made < 0) throw store.outOfMemory();
    this.#seen.set(name, { database, key: text, version, made, stream });
    this.memoryBytes += ENTRY_BYTES.key + 2 * text.length;
  }

  /**
   * Returns true if a key has been written, deleted or has expired since WATCH. A key that was
   * created and deleted again also counts as changed.
   */
  haveChanged(): boolean {
    if (this.#isInvalid) return true;
    const store = this.#store!;
    for (const { database, key: text, version, made, stream } of this.#seen.values()) {
      const key = placed(store, text);
      const table = store.databases[database]!;
      if (versionOf(store, table, table.peek(key), stream) !== version) return true;
      if (version !== undefined) continue;
      if (store.kernel.hostWatch(database, key.pointer, key.length, 0) !== made) return true;
    }
    return false;
  }
}

/** Copies a key into kernel memory, where it stays until the next copy. */
function placed(store: EmbeddedStore, key: string): Key {
  const pointer = store.reserveScratch(key.length);
  writeLatin1(store.memory.bytes, pointer, key);
  return { pointer, length: key.length };
}

function versionOf(
  store: EmbeddedStore,
  table: Database,
  entry: number,
  stream: string | undefined,
): Seen["version"] {
  if (entry === 0) return undefined;
  if (stream === undefined) return table.version(entry);
  return store.watchedStreams.versionOf(stream, table.stamp(entry));
}
