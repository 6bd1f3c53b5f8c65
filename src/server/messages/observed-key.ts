/**
 * Detects whether a command has changed a key, for keyspace notifications.
 *
 * Normally every change gives the key a new stamp. A ring has two exceptions: all writes of a
 * transaction or script share one stamp, and adding an existing member stamps that member again.
 */

import { StreamValue } from "../../commands/stream/stream-value.ts";
import type { WatchedCommand } from "../../store/command-watch.ts";
import type { Key } from "../../store/database.ts";
import { Elements } from "../../store/elements.ts";
import type { EmbeddedStore } from "../../store/embedded-store.ts";

/** Commands that stamp the members they name again in a ring, even if nothing changes. */
const RESTAMPING: ReadonlySet<string> = new Set(["geoadd", "sadd", "smove", "zadd", "zincrby"]);

/** Commands that may only acknowledge entries, for which there is no event. */
const ACKNOWLEDGING: ReadonlySet<string> = new Set(["xackdel", "xdelex"]);

/** A key, and whether it existed before and after a write. */
export interface KeyChange {
  readonly database: number;
  readonly key: Uint8Array;
  readonly existed: boolean;
  readonly exists: boolean;
}

/** A key of a command that is about to run. */
export class ObservedKey implements KeyChange {
  readonly database: number;
  readonly isReadOnly: boolean;
  readonly #watched: WatchedCommand<EmbeddedStore>;
  /** The key's place among the arguments, in the kernel's memory. Undefined after detach(). */
  #argument: Key | undefined;
  #key: Uint8Array | undefined;
  #before: bigint | string | undefined;
  /** The store's number of writes, if any further write means that this key was written. */
  #writes: number | undefined;

  /** `index` is that of the argument. `position` is that of the key among the command's `count` keys. */
  constructor(
    watched: WatchedCommand<EmbeddedStore>,
    { database, index }: { readonly database: number; readonly index: number },
    position: number,
    count: number,
  ) {
    const { store, command, args } = watched;
    this.database = database;
    this.#argument = { pointer: args.pointer(index), length: args.size(index) };
    this.#watched = watched;
    this.#before = this.#state();
    const flags = command.keyFlags?.[position] ?? command.keyFlags?.at(-1) ?? [];
    this.isReadOnly = flags.includes("RO");
    if (!store.replicated) return;
    // A pop or a deletion with several keys may leave some of them alone.
    const isTarget = !this.isReadOnly && (count === 1 || !flags.includes("delete"));
    const writesSilently = RESTAMPING.has(command.name) || ACKNOWLEDGING.has(command.name);
    const counts = isTarget && !writesSilently;
    this.#writes = counts ? store.counter("changes") : undefined;
  }

  /** Copies the key, so that it can be observed after the arguments have been released. */
  detach(): void {
    this.#key = this.key;
    this.#argument = undefined;
  }

  /** Ignores all changes so far. */
  restart(): void {
    this.#before = this.#state();
    if (this.#writes !== undefined) this.#writes = this.#watched.store.counter("changes");
  }

  snapshot(): KeyChange {
    const { database, key, existed, exists } = this;
    return { database, key, existed, exists };
  }

  get key(): Uint8Array {
    if (this.#key !== undefined) return this.#key;
    const { pointer, length } = this.#argument!;
    this.#key = this.#watched.store.memory.bytes.slice(pointer, pointer + length);
    return this.#key;
  }

  get existed(): boolean {
    return this.#before !== undefined;
  }

  /** The number of entries, or 0 if the key holds no stream. */
  get streamLength(): number {
    return StreamValue.peek(this.#watched.store, this.database, this.key)?.length ?? 0;
  }

  get exists(): boolean {
    return this.#entry() !== 0;
  }

  get hasExpiry(): boolean {
    const entry = this.#entry();
    return entry !== 0 && this.#watched.store.databases[this.database]!.expiry(entry) !== 0;
  }

  get hasChanged(): boolean {
    if (this.#state() !== this.#before) return true;
    const { store } = this.#watched;
    return this.existed && this.#writes !== undefined && store.counter("changes") !== this.#writes;
  }

  get #placed(): Key {
    return this.#argument ?? this.#watched.store.place(this.key);
  }

  #entry(): number {
    const { store } = this.#watched;
    return store.databases[this.database]?.peek(this.#placed) ?? 0;
  }

  /** Returns a value that differs after a change, or undefined if the key does not exist. */
  #state(): bigint | string | undefined {
    const { store, command, args } = this.#watched;
    const entry = this.#entry();
    if (entry === 0) return undefined;
    if (ACKNOWLEDGING.has(command.name)) return String(this.streamLength);
    if (!store.replicated) return store.databases[this.database]!.stamp(entry);
    const placed = this.#placed;
    if (!RESTAMPING.has(command.name)) {
      return store.kernel.keyVersion(this.database, placed.pointer, placed.length, 0);
    }
    // Options and scores are looked up like members, which does no harm.
    const members = Array.from({ length: args.length - 2 }, (_, i) => args.text(i + 2));
    return new Elements(store, this.database, placed).scores(members).join();
  }
}
