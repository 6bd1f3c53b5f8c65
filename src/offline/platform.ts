/**
 * The interfaces that an offline page needs from its platform. A browser implements them with
 * IndexedDB, Web Locks and BroadcastChannel. They contain no logic of their own, so that tests and
 * the simulator run everything that decides correctness.
 */
import type { Runtime } from "../base/runtime.ts";
import type { ClientCodec } from "../codec/client-codec.ts";
import type { KernelExports } from "../store/kernel/kernel.ts";
import type { ByteStream } from "../transport/stream.ts";

/** Everything that one tab needs. Tabs with the same `name` share the store, lock and channel. */
export interface PagePlatform {
  readonly runtime: Pick<
    Runtime,
    "now" | "monotonic" | "randomBytes" | "after" | "every" | "application"
  >;
  readonly codec: ClientCodec;
  /** A new instance of types.wasm. */
  readonly kernel: KernelExports;
  readonly store: PageStore;
  readonly lock: PageLock;
  readonly channel: PageChannel;
  readonly witness: PageWitness;
  /** Opens a stream to the server, or rejects with a RingletError. */
  readonly dial: (address: string) => Promise<ByteStream>;
  /**
   * Calls `woken` when the tab may have been suspended or the network may have changed. Returns a
   * function that removes the listener.
   */
  readonly onWake: (woken: () => void) => () => void;
}

/** A durable, ordered key-value store. Values are anything that structuredClone() can copy. */
export interface PageStore {
  /**
   * Runs `body` in a transaction, and resolves to its result after the changes are durable.
   * Transactions of all tabs are serializable. `body` awaits only the promises of `transaction`.
   *
   * If the call rejects, nothing was changed. It rejects with the error that `body` threw, or with
   * RingletError STORE_FULL (the quota is used up), STORE_DELETED (the store was deleted while it
   * was open), STORE_TOO_NEW (a newer version has upgraded it) or STORE_FAILED (any other reason;
   * a later call may succeed).
   */
  transact<T>(
    mode: "read" | "write",
    body: (transaction: StoreTransaction) => Promise<T>,
  ): Promise<T>;
  /** Sets a listener that is called when the store is deleted while it is open. */
  onDeleted(listener: () => void): void;
  close(): void;
}

/** The operations of a transaction. They take effect in the order of the calls. */
export interface StoreTransaction {
  /** Resolves to undefined if the key does not exist. */
  get(key: string): Promise<unknown>;
  /** Resolves to all keys and values in the store, in any order. */
  getAll(): Promise<(readonly [key: string, value: unknown])[]>;
  put(key: string, value: unknown): void;
  delete(key: string): void;
  /** Deletes all keys. */
  clear(): void;
}

/** The lock that selects the tab with the connection. A tab that closes releases the lock. */
export interface PageLock {
  /** Requests the lock. Returns a function that releases the lock or cancels the request. */
  request(request: LockRequest): () => void;
}

export interface LockRequest {
  /** Takes the lock from its holder immediately, instead of waiting in the queue. */
  readonly steal: boolean;
  /** Called asynchronously when this tab holds the lock. */
  granted(): void;
  /** Called when another tab has stolen the lock. This ends the request. */
  lost(): void;
}

/** Messages between tabs. They may be delayed or lost, and the sender does not receive its own. */
export interface PageChannel {
  /** `message` is anything that structuredClone() can copy. */
  post(message: unknown): void;
  onMessage(listener: (message: unknown) => void): void;
  close(): void;
}

/**
 * A short text that is stored apart from the PageStore, as in localStorage. It reveals that a store
 * with pending writes was deleted while no tab was open. Neither method throws.
 */
export interface PageWitness {
  read(): string | undefined;
  /** Removes the text if `text` is undefined. */
  write(text: string | undefined): void;
}
