/**
 * Delays this member's reads of a key while one of its woken clients pops from that key.
 *
 * In Redis, a client that pushes and then reads never sees an element that a blocked client takes.
 * The wake-up reaches this member before the reply to the push, so this gives the same result when
 * both clients use one member. Writes are not delayed, so that producers keep their speed.
 */
import { latin1 } from "../../base/latin1.ts";
import type { EmbeddedStore } from "../../store/embedded-store.ts";

/** See assembly/kernel/ring/coordinate/served-keys.ts. */
interface ServedKeysExports {
  countServed(hash: number, by: number): void;
}

/**
 * BLMOVE can wake a further client. A read waits for this many rounds of attempts, and no longer,
 * because the attempts on a busy queue never stop.
 */
const MAX_ROUNDS = 3;

export class ServedKeys {
  readonly #store: EmbeddedStore;
  /** The attempts in flight, by database and key. */
  readonly #attempts = new Map<string, Set<Promise<unknown>>>();

  constructor(store: EmbeddedStore) {
    this.#store = store;
  }

  get isEmpty(): boolean {
    return this.#attempts.size === 0;
  }

  /** Marks the keys as served until `attempt` has finished, and returns its result. */
  async during<T>(database: number, keys: readonly Uint8Array[], attempt: Promise<T>): Promise<T> {
    const store = this.#store;
    const kernel = store.kernel as unknown as ServedKeysExports;
    const hashes = keys.map((key) => store.types.hashOfKey(store.place(key).pointer, key.length));
    const names = keys.map((key) => nameOf(database, key));
    for (const hash of hashes) kernel.countServed(hash, 1);
    for (const name of names) {
      this.#attempts.set(name, (this.#attempts.get(name) ?? new Set()).add(attempt));
    }
    try {
      return await attempt;
    } finally {
      for (const hash of hashes) kernel.countServed(hash, -1);
      for (const name of names) {
        const attempts = this.#attempts.get(name);
        if (attempts?.delete(attempt) && attempts.size === 0) this.#attempts.delete(name);
      }
    }
  }

  /** Resolves when the attempts on these keys have finished. */
  async settled(database: number, keys: readonly Uint8Array[]): Promise<void> {
    const names = keys.map((key) => nameOf(database, key));
    for (let round = 0; round < MAX_ROUNDS; round++) {
      const attempts = names.flatMap((name) => [...(this.#attempts.get(name) ?? [])]);
      if (attempts.length === 0) return;
      await Promise.allSettled(attempts);
    }
  }
}

const nameOf = (database: number, key: Uint8Array): string => `${database} ${latin1(key)}`;
