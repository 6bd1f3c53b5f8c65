/**
 * Who waits at keys (BLPOP, XREAD …), in the order of asking. When a command is done, or a
 * transaction as a whole, those are served whose keys it has written: each tries again what it has
 * not found. What a try writes may serve others.
 */
import { areEqualBytes } from "../../base/compare-bytes.ts";
import type { Database } from "../database.ts";
import { READY } from "../kernel/kernel-types.ts";
import type { Table } from "../table.ts";
import type { AwaitedType } from "./wait-request.ts";

export interface KeyWait {
  readonly database: number;
  readonly keys: readonly Uint8Array[];
  readonly type: AwaitedType;
  /** Whether it must hear, too, that a key is gone, or has another type. */
  readonly mindsRemoval: boolean;
  /** Tries again; whether it waits no more. Never throws. */
  readonly retry: () => boolean;
  /** If present, it is called instead of `retry` when a key is ready, and resume() then retries. */
  readonly defer?: (() => void) | undefined;
}

/** Where the keys are. */
export interface AwaitedTable extends Pick<Table, "types" | "memory" | "place"> {
  readonly databases: readonly Pick<Database, "peek" | "type">[];
}

/** A key with those who wait at it. */
interface AwaitedKey {
  readonly database: number;
  readonly key: Uint8Array;
  readonly hash: number;
  readonly waits: Set<KeyWait>;
}

/** Keys that somebody waits at, and those of them where somebody hears, too, that they are gone. */
export interface AwaitedCounts {
  readonly keys: number;
  readonly withRemoval: number;
}

export class KeyWaits {
  readonly #store: AwaitedTable;
  /** By hash and database: see nameOf(). */
  readonly #keys = new Map<number, AwaitedKey[]>();
  /** Those that were written and have not been looked at, in the order of that. */
  readonly #ready = new Set<AwaitedKey>();
  /** Deferred waits that retry with the next serve(). */
  readonly #resumed = new Set<KeyWait>();
  /** Nobody is served before what runs now is done. */
  #isHeld = false;
  /** One of those who wait tries again. */
  #isTrying = false;

  constructor(store: AwaitedTable) {
    this.#store = store;
  }

  /** Whether nobody waits. */
  get isEmpty(): boolean {
    return this.#keys.size === 0;
  }

  get counts(): AwaitedCounts {
    const places = [...this.#keys.values()].flat();
    const withRemoval = places.filter(({ waits }) => [...waits].some((wait) => wait.mindsRemoval));
    return { keys: places.length, withRemoval: withRemoval.length };
  }

  /** Has somebody wait, behind all who do; returns what ends that. */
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

  /** Runs `task`, which is one command to everybody else: nobody is served in between. */
  asOne<Result>(task: () => Result): Result {
    const before = this.#isHeld;
    this.#isHeld = true;
    try {
      return task();
    } finally {
      this.#isHeld = before;
    }
  }

  /** Has nobody served until this is called with false: what runs goes on in a later turn. */
  hold(isHeld: boolean): void {
    this.#isHeld = isHeld;
  }

  /** Serves those whose keys have been written since it was called last. */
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
      // What is written meanwhile comes behind those that are there.
      for (const place of this.#ready) {
        this.#ready.delete(place);
        this.#serveAt(place);
      }
    });
  }

  /** What was written since the last serve() is nothing for those who wait. */
  passOver(): void {
    this.#gather();
    this.#ready.clear();
  }

  /** Any key may have been written: with the next serve() all who wait try again. */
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

  /** Has somebody try again; whether that was of use. */
  #hasFound(wait: KeyWait): boolean {
    this.#isTrying = true;
    const hasFound = wait.retry();
    this.#isTrying = false;
    // Who has found nothing may have noted that it asked, which is nothing for others, and would go
    // on for ever.
    if (hasFound) this.#gather();
    else this.#store.types.takeReady();
    return hasFound;
  }

  #typeAt(index: number, key: Uint8Array): string | undefined {
    const database = this.#store.databases[index]!;
    const entry = database.peek(this.#store.place(key));
    return entry === 0 ? undefined : database.type(entry);
  }

  /** Takes note of what the kernel says has been written. */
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

  #placeOf(database: number, key: Uint8Array): AwaitedKey {
    const { types } = this.#store;
    const { pointer, length } = this.#store.place(key);
    const hash = types.hashOfKey(pointer, length) >>> 0;
    const name = nameOf(database, hash);
    const places = this.#keys.get(name) ?? [];
    const found = places.find((place) => areEqualBytes(place.key, key));
    if (found !== undefined) return found;
    const place = { database, key, hash, waits: new Set<KeyWait>() };
    places.push(place);
    this.#keys.set(name, places);
    types.awaitHash(hash, 1);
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

const nameOf = (database: number, hash: number): number => hash * 16 + database;
