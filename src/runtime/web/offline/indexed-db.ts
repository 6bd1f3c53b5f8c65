/** Stores the data and the queued writes of an offline page in IndexedDB. */
import { RingletError } from "../../../base/errors.ts";
import type { PageStore, StoreTransaction } from "../../../offline/platform.ts";
import { realTimer } from "../real-time.ts";

/** The version of the database's layout. */
const VERSION = 1;

/**
 * The maximum time to open a database, in ms. A request that is queued after a blocked upgrade or
 * deletion receives no event, so only a timeout can detect it.
 */
const OPEN_TIMEOUT_MS = 10_000;

/**
 * Opens or creates a database. Rejects with RingletError STORE_BLOCKED, STORE_TOO_NEW, STORE_FULL
 * or STORE_FAILED.
 */
export async function openIndexedDb(name: string): Promise<PageStore> {
  return new IndexedDbStore(await connect(name, true));
}

class IndexedDbStore implements PageStore {
  readonly #name: string;
  /**
   * The name of the only object store. It is random, so that a database that was deleted and then
   * created again by another tab is not mistaken for the original.
   */
  readonly #entries: string;
  /** Undefined if the browser has closed the connection. The next transaction opens a new one. */
  #connection: Promise<IDBDatabase> | undefined;
  /** The reason why no more transactions are possible. */
  #ended: RingletError | undefined;
  #onDeleted: (() => void) | undefined;

  constructor(database: IDBDatabase) {
    this.#name = database.name;
    this.#entries = database.objectStoreNames[0]!;
    this.#connection = Promise.resolve(this.#watch(database));
  }

  async transact<T>(
    mode: "read" | "write",
    body: (transaction: StoreTransaction) => Promise<T>,
  ): Promise<T> {
    const transaction = await this.#begin(mode);
    const failure = new Promise<RingletError | undefined>((resolve) => {
      transaction.oncomplete = () => resolve(undefined);
      transaction.onabort = () => resolve(storeError(transaction.error));
    });
    let result: T;
    try {
      result = await body(operationsOf(transaction.objectStore(this.#entries)));
    } catch (error) {
      // A failed request has already aborted the transaction, and abort() would throw.
      attempt(() => transaction.abort());
      await failure;
      throw error instanceof DOMException ? storeError(transaction.error ?? error) : error;
    }
    // An explicit commit no longer depends on this tab, which may be frozen or closed next.
    attempt(() => transaction.commit());
    const error = await failure;
    if (error !== undefined) throw error;
    return result;
  }

  onDeleted(listener: () => void): void {
    this.#onDeleted = listener;
  }

  close(): void {
    this.#end(new RingletError("CLOSED", "the page is closed"));
  }

  async #begin(mode: "read" | "write", mayRetry = true): Promise<IDBTransaction> {
    const connection = this.#connected();
    const database = await connection;
    if (this.#ended !== undefined) throw this.#ended;
    try {
      const wanted = mode === "read" ? "readonly" : "readwrite";
      // By default, browsers report a commit before the data has reached the disk.
      const begin = () => database.transaction(this.#entries, wanted, { durability: "strict" });
      const transaction = begin();
      // After the quota was exceeded, Firefox gives the next transaction the mode "cleanup", which
      // can only delete. That transaction stays empty.
      return transaction.mode === wanted ? transaction : begin();
    } catch (error) {
      // Safari can lose a connection without a "close" event.
      database.close();
      if (this.#connection === connection) this.#connection = undefined;
      // No transaction has started, so a second attempt cannot repeat a write.
      if (mayRetry) return this.#begin(mode, false);
      throw storeError(error);
    }
  }

  #connected(): Promise<IDBDatabase> {
    if (this.#ended !== undefined) return Promise.reject(this.#ended);
    this.#connection ??= this.#reconnect();
    return this.#connection;
  }

  async #reconnect(): Promise<IDBDatabase> {
    try {
      const database = await connect(this.#name, false);
      if (database.objectStoreNames.contains(this.#entries)) return this.#watch(database);
      database.close();
      throw deleted();
    } catch (error) {
      this.#connection = undefined;
      if ((error as RingletError).code === "STORE_DELETED") this.#wasDeleted();
      throw error;
    }
  }

  #watch(database: IDBDatabase): IDBDatabase {
    // An open connection would block the other tab's deletion or upgrade.
    database.onversionchange = ({ newVersion }) => {
      database.close();
      if (newVersion === null) this.#wasDeleted();
      else this.#end(tooNew());
    };
    // The browser closes the connection when the user clears the site's data, but also after an
    // internal error. Reconnecting shows whether the data still exists.
    database.onclose = () => {
      this.#connection = undefined;
      this.#connected().catch(() => {});
    };
    return database;
  }

  #wasDeleted(): void {
    if (this.#ended !== undefined) return;
    this.#end(deleted());
    this.#onDeleted?.();
  }

  #end(reason: RingletError): void {
    this.#ended ??= reason;
    this.#connection?.then((database) => database.close()).catch(() => {});
  }
}

/** Opens a connection. Unless `mayCreate` is true, a missing database is reported as deleted. */
function connect(name: string, mayCreate: boolean): Promise<IDBDatabase> {
  return new Promise((resolve, reject) => {
    let request: IDBOpenDBRequest;
    try {
      request = indexedDB.open(name, VERSION);
    } catch (error) {
      throw storeError(error);
    }
    const timer = realTimer(OPEN_TIMEOUT_MS, () => {
      request.onsuccess = () => request.result.close();
      reject(blocked(name));
    });
    request.onupgradeneeded = () => {
      if (mayCreate) {
        request.result.createObjectStore(`entries-${crypto.randomUUID()}`);
      } else {
        reject(deleted());
        request.transaction!.abort();
      }
    };
    request.onsuccess = () => {
      timer.cancel();
      resolve(request.result);
    };
    request.onerror = () => {
      timer.cancel();
      reject(storeError(request.error));
    };
  });
}

function operationsOf(entries: IDBObjectStore): StoreTransaction {
  return {
    get: (key) => resultOf(entries.get(key)),
    async getAll() {
      const [keys, values] = await Promise.all([
        resultOf(entries.getAllKeys()),
        resultOf(entries.getAll()),
      ]);
      return keys.map((key, i) => [key as string, values[i]]);
    },
    put: (key, value) => void entries.put(value, key),
    delete: (key) => void entries.delete(key),
    clear: () => void entries.clear(),
  };
}

function resultOf<T>(request: IDBRequest<T>): Promise<T> {
  return new Promise((resolve, reject) => {
    request.onsuccess = () => resolve(request.result);
    request.onerror = () => reject(request.error);
  });
}

/** Calls a method of a transaction that throws if the transaction has already finished. */
function attempt(finish: () => void): void {
  try {
    finish();
  } catch {
    // The transaction's "complete" or "abort" event reports the outcome.
  }
}

function storeError(cause: unknown): RingletError {
  const name = (cause as DOMException | null)?.name;
  if (name === "VersionError") return tooNew();
  if (name === "QuotaExceededError") {
    return new RingletError(
      "STORE_FULL",
      "the browser's storage for this site is full, so the change was not stored. Writes that were queued earlier are safe. Free some disk space, or delete other data of this site, and try again",
      { cause },
    );
  }
  return new RingletError(
    "STORE_FAILED",
    `IndexedDB failed, so nothing was changed (${cause ?? "the transaction was aborted"}). Check that the browser allows this site to store data, and try again`,
    { cause },
  );
}

const deleted = (): RingletError =>
  new RingletError(
    "STORE_DELETED",
    "the page's IndexedDB database was deleted, including any writes that were not sent yet. Open the page again to load the keys from the server",
  );

const tooNew = (): RingletError =>
  new RingletError(
    "STORE_TOO_NEW",
    "a newer version of Ringlet has upgraded the page's IndexedDB database. Queued writes are safe. Reload the page to get the newer version",
  );

const blocked = (name: string): RingletError =>
  new RingletError(
    "STORE_BLOCKED",
    `the IndexedDB database "${name}" did not open within ${OPEN_TIMEOUT_MS / 1000} s, probably because another tab blocks its upgrade or deletion. Nothing was changed. Close the other tabs of this site, and try again`,
  );
