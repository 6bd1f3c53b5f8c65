/**
 * Tracks the clients that are blocked on keys (BLPOP, XREAD and others), in the order in which they
 * blocked. After each command or transaction, the clients of the keys that it wrote retry their
 * commands. A retry may itself write a key and serve further clients.
 */

import { areEqualBytes } from "../../base/compare-bytes.ts";
import { READY } from "../../base/layouts/table.ts";
import type { Database } from "../database.ts";
import { MAX_DATABASES } from "../kernel/kernel.ts";
import type { Table } from "../table.ts";
import type { AwaitedType } from "./wait-request.ts";

export interface KeyWait {
  readonly database: number;
  readonly keys: readonly Uint8Array[];
  readonly type: AwaitedType;
  /** True if the client must also retry when a key is deleted or changes its type. */
  readonly mindsRemoval: boolean;
  /** Retries the command. Returns true if the retry succeeded. Never throws. */
  readonly retry: () => boolean;
  /** If set, called instead of `retry` when a key is ready. The retry then happens in resume(). */
  readonly defer?: (() => void) | undefined;
}

/** The table that holds the keys. */
export interface AwaitedTable extends Pick<Table, "types" | "memory" | "place"> {
  readonly databases: readonly Pick<Database, "peek" | "type">[];
}

/** A key and the clients that are blocked on it. */
interface AwaitedKey {
  readonly database: number;
  readonly key: Uint8Array;
  readonly hash: number;
  readonly waits: Set<KeyWait>;
}

/**
 * The number of keys with blocked clients, and how many of them have a client with `mindsRemoval`.
 */
export interface AwaitedCounts {
  readonly keys: number;
  readonly withRemoval: number;
}

export class KeyWaits {
  readonly #store: AwaitedTable;
  /** The awaited keys by hash and database. See nameOf(). */
  readonly #keys = new Map<number, AwaitedKey[]>();
  /**
   * The keys that were written and whose clients have not retried yet, in the order of the writes.
   */
  readonly #ready = new Set<AwaitedKey>();
  /** Deferred waits that retry with the next serve(). */
  readonly #resumed = new Set<KeyWait>();
  /** True while no client may be served, because an atomic operation is running. */
  #isHeld = false;
  /** True while a client's retry is running. */
  #isTrying = false;

  constructor(store: AwaitedTable) {
    this.#store = store;
  }

  /** True if no client is blocked. */
  get isEmpty(): boolean {
    return this.#keys.size === 0;
  }

  /** Returns true if a client is blocked on the key. */
  has(database: number, key: Uint8Array): boolean {
    const places = this.#keys.get(nameOf(database, this.#hashOf(key)));
    return places?.some((place) => areEqualBytes(place.key, key)) === true;
  }

  get counts(): AwaitedCounts {
    const places = [...this.#keys.values()].flat();
    const withRemoval = places.filter(({ waits }) => [...waits].some((wait) => wait.mindsRemoval));
    return { keys: places.length, withRemoval: withRemoval.length };
  }

  /** Adds a wait after all existing ones. Returns a function that removes it. */
  begin(wait: KeyWait): () => void {
    const places = wait.keys.map((key) => this.#placeOf(wait.database, key));
    for (const { waits } of places) waits.add(wait);
    return () => {
      this.#resumed.delete(wait);
      for (const place of places) {
        if (place.waits.delete(wait) && place.waits.size === 0) this.#forget(place);
      }
    };
  }

  /** Retries a deferred wait that has not ended, if one of its keys is still ready. */
  resume(wait: KeyWait): void {
    this.#resumed.add(wait);
    this.serve();
  }

  /** Retries all clients at the keys of a wait that has not ended, as if the keys had been written. */
  wake({ database, keys }: KeyWait): void {
    for (const key of keys) this.#ready.add(this.#placeOf(database, key));
    this.serve();
  }

  /** Runs `task` atomically: no client is served until it has finished. */
  asOne<Result>(task: () => Result): Result {
    const before = this.#isHeld;
    this.#isHeld = true;
    try {
      return task();
    } finally {
      this.#isHeld = before;
    }
  }

  /** Suspends or resumes serving, for an atomic operation that spans several event loop turns. */
  hold(isHeld: boolean): void {
    this.#isHeld = isHeld;
  }

  /** True during a transaction or a script. */
  get isHeld(): boolean {
    return this.#isHeld;
  }

  /** Retries the clients whose keys have been written since the last call. */
  serve(): void {
    if (this.#isTrying) return;
    this.#gather();
    if (this.#isHeld || this.#ready.size + this.#resumed.size === 0) return;
    this.asOne(() => {
      for (const wait of this.#resumed) {
        this.#resumed.delete(wait);
        const hasType = (key: Uint8Array) => this.#typeAt(wait.database, key) === wait.type;
        if (wait.mindsRemoval || wait.keys.some(hasType)) this.#hasFound(wait);
      }
      // Keys that a retry writes are appended to the set, and are served in this loop too.
      for (const place of this.#ready) {
        this.#ready.delete(place);
        this.#serveAt(place);
      }
    });
  }

  /** Discards the writes since the last serve(), so that they wake no client. */
  passOver(): void {
    this.#gather();
    this.#ready.clear();
  }

  /** Marks all awaited keys as written, so that the next serve() looks at each of them. */
  noteAll(): void {
    for (const places of this.#keys.values()) for (const place of places) this.#ready.add(place);
  }

  #serveAt({ database, key, waits }: AwaitedKey): void {
    let type = this.#typeAt(database, key);
    for (const wait of waits) {
      if (type !== wait.type && !wait.mindsRemoval) continue;
      if (wait.defer !== undefined) wait.defer();
      else if (this.#hasFound(wait)) type = this.#typeAt(database, key);
    }
  }

  /** Retries a client's command. Returns true if the retry succeeded. */
  #hasFound(wait: KeyWait): boolean {
    this.#isTrying = true;
    const hasFound = wait.retry();
    this.#isTrying = false;
    // A retry that found nothing may still have updated its consumer's last-seen time. That must
    // not wake other clients, or they would wake each other forever.
    if (hasFound) this.#gather();
    else this.#store.types.takeReady();
    return hasFound;
  }

  #typeAt(index: number, key: Uint8Array): string | undefined {
    const database = this.#store.databases[index]!;
    const entry = database.peek(this.#store.place(key));
    return entry === 0 ? undefined : database.type(entry);
  }

  /** Fetches the written keys from the kernel and marks them as ready. */
  #gather(): void {
    const { types, memory } = this.#store;
    const count = types?.takeReady() ?? 0;
    if (count > READY.room) {
      this.noteAll();
      return;
    }
    for (let i = 0, at = count === 0 ? 0 : types.readyKeys() >>> 2; i < count; i++, at += 2) {
      const name = nameOf(memory.words[at]!, memory.words[at + 1]!);
      for (const place of this.#keys.get(name) ?? []) this.#ready.add(place);
    }
  }

  #hashOf(key: Uint8Array): number {
    const { pointer, length } = this.#store.place(key);
    return this.#store.types.hashOfKey(pointer, length) >>> 0;
  }

  #placeOf(database: number, key: Uint8Array): AwaitedKey {
    const hash = this.#hashOf(key);
    const name = nameOf(database, hash);
    const places = this.#keys.get(name) ?? [];
    const found = places.find((place) => areEqualBytes(place.key, key));
    if (found !== undefined) return found;
    const place = { database, key, hash, waits: new Set<KeyWait>() };
    places.push(place);
    this.#keys.set(name, places);
    this.#store.types.awaitHash(hash, 1);
    return place;
  }

  #forget(place: AwaitedKey): void {
    const name = nameOf(place.database, place.hash);
    const others = this.#keys.get(name)!.filter((other) => other !== place);
    if (others.length === 0) this.#keys.delete(name);
    else this.#keys.set(name, others);
    this.#ready.delete(place);
    this.#store.types.awaitHash(place.hash, -1);
  }
}

const nameOf = (database: number, hash: number): number => hash * MAX_DATABASES + database;
