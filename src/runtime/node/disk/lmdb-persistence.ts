/**
 * Implements Persistence with an LMDB file. The `lmdb` package is optional, and is loaded only for
 * cluster members and for the directories of releases up to 0.7.0.
 *
 * The writes of one event loop turn form one transaction on LMDB's writer thread. A committed
 * transaction is visible to readers and survives a process restart before it is synced. Pages that
 * it frees are reused only after the sync, so a power loss leaves the last synced state intact.
 */

import { randomBytes } from "node:crypto";
import { mkdirSync, statSync } from "node:fs";
import { join, toNamespacedPath } from "node:path";
import type { RootDatabase } from "lmdb";
import { RingletError } from "../../../base/errors.ts";
import type { Change, Entry, Persistence, ScanLimits } from "../../../store/persistence.ts";
import { isFake } from "../after-turn.ts";
import { removeSync } from "../files/busy-files.ts";
import { isPresent } from "../files/file-errors.ts";
import { lockDirectory } from "./directory-lock.ts";
import { freeBytesIn } from "./free-space.ts";
import { alignHeaders, checkLmdb, lmdbBootId } from "./lmdb-check.ts";

/** Makes the file private. The types of the lmdb package do not list this option. */
const OWNER_ONLY = { permissionsMode: 0o600 };

type Lmdb = Pick<typeof import("lmdb"), "open">;
/**
 * Adds `sync`, which the package's types omit. When it completes, all earlier commits survive a
 * power loss.
 */
type Database = RootDatabase<Uint8Array, Uint8Array> & {
  sync(done: (error?: Error) => void): void;
};

export const LMDB_FILE = "ringlet.mdb";

/**
 * Locks `directory`, and opens or creates the LMDB file in it. Throws DataDamage, or RingletError
 * LMDB_MISSING, DATA_IN_USE or DISK_FAILED. The data is unchanged after an error.
 */
export async function openLmdb(directory: string): Promise<Persistence> {
  try {
    mkdirSync(directory, { recursive: true, mode: 0o700 });
  } catch (cause) {
    throw failed(`${directory} cannot be created`, cause);
  }
  const lock = await lockDirectory(directory);
  try {
    return await openLmdbFile(directory, () => lock.release());
  } catch (error) {
    await lock.release();
    throw error;
  }
}

/**
 * Like openLmdb(), for a directory that is already locked. `closed` is called after the file is
 * closed. The file must have at least `least` transactions.
 */
export async function openLmdbFile(
  directory: string,
  closed: () => Promise<void>,
  least = 0,
): Promise<Persistence> {
  const lmdb = await loadLmdb();
  const path = join(directory, LMDB_FILE);
  const boot = lmdbBootId();
  const exists = isPresent(path) && statSync(path).size > 0;
  // LMDB trusts every page, and may abort the process if one is damaged.
  if (exists) checkLmdb(path, least, boot);
  try {
    if (exists) alignHeaders(path, boot);
    // No other process has the file open, so the lock file is stale.
    removeSync(`${path}-lock`, { force: true });
    const database = lmdb.open({
      // Without the prefix of a namespace, Windows limits a path to 260 characters.
      path: toNamespacedPath(path),
      ...OWNER_ONLY,
      // Without a boot ID, LMDB would discard its unsynced transactions after a process crash.
      overlappingSync: boot !== undefined,
      keyEncoding: "binary",
      encoding: "binary",
      // The package's own batching creates a promise whose rejection cannot be caught.
      eventTurnBatching: false,
    }) as Database;
    return new LmdbPersistence(database, directory, closed);
  } catch (cause) {
    throw failed(`${path} cannot be opened; its data was not changed`, cause);
  }
}

async function loadLmdb(): Promise<Lmdb> {
  try {
    return await import("lmdb");
  } catch (cause) {
    const { code, message } = cause as NodeJS.ErrnoException;
    const need =
      "the data directory of a cluster member, or one that Ringlet 0.7.0 or earlier has created, needs the native package lmdb";
    throw new RingletError(
      "LMDB_MISSING",
      /MODULE_NOT_FOUND$/.test(code ?? "")
        ? `${need}, which was not found. Run "npm install lmdb" where the application runs. A bundle cannot contain it: keep "lmdb" external, or mark "ringlet" as external in the bundler. An executable from "bun build --compile" also needs the flag --compile-autoload-package-json`
        : `${need}, which cannot be loaded. Run "npm install lmdb" where the application runs. A traced build, as of Nuxt or Next.js, omits its binary in node_modules/@lmdb. The reason: ${message}`,
      { cause },
    );
  }
}

class LmdbPersistence implements Persistence {
  readonly #database: Database;
  readonly #directory: string;
  readonly #release: () => Promise<void>;
  /** The writes and syncs in progress. A sync crashes the process if LMDB is closed under it. */
  readonly #pending = new Set<Promise<void>>();
  #isClosing = false;

  constructor(database: Database, directory: string, release: () => Promise<void>) {
    this.#database = database;
    this.#directory = directory;
    this.#release = release;
  }

  async get(key: Uint8Array): Promise<Uint8Array | undefined> {
    const value = this.#database.getBinary(key);
    return value && plain(value);
  }

  async scan(
    from: Uint8Array,
    to: Uint8Array,
    { entries = Number.POSITIVE_INFINITY, bytes = Number.POSITIVE_INFINITY }: ScanLimits = {},
  ): Promise<readonly Entry[]> {
    const found: Entry[] = [];
    let foundBytes = 0;
    for (const { key, value } of this.#database.getRange({ start: from, end: to })) {
      found.push({ key: plain(key), value: plain(value) });
      foundBytes += key.length + value.length;
      if (found.length >= entries || foundBytes >= bytes) break;
    }
    return found;
  }

  write(changes: readonly Change[], sync: boolean): Promise<void> {
    return this.#whileOpen(() => this.#write(changes, sync));
  }

  sync(): Promise<void> {
    return this.#whileOpen(() => this.#sync());
  }

  /** Runs `work`, for which close() then waits. */
  async #whileOpen(work: () => Promise<void>): Promise<void> {
    if (this.#isClosing) throw failed("nothing was written", "the file is closed");
    const done = work();
    this.#pending.add(done);
    try {
      await done;
    } finally {
      this.#pending.delete(done);
    }
  }

  async #write(changes: readonly Change[], sync: boolean): Promise<void> {
    try {
      await this.#commit(changes);
    } catch (error) {
      const reason = await this.#reasonOf(error, sizeOf(changes));
      // Space from the latest deletions becomes reusable only after another transaction. Commit a
      // tiny one, which can fit where a large one does not.
      const step = { kind: "put", key: STEP, value: randomBytes(1) } as const;
      await this.#commit([step]).catch((also) => this.#reasonOf(also, 1));
      throw reason;
    }
    if (sync) await this.#sync();
  }

  #commit(changes: readonly Change[]): Promise<unknown> {
    const database = this.#database;
    const make = () => {
      for (const change of changes) this.#make(change);
    };
    // Clearing a range needs a transaction callback, which sees all earlier writes.
    const hasClear = changes.some(({ kind }) => kind === "clear");
    return withoutFakeImmediate(() =>
      hasClear ? database.transaction(make) : database.batch(make),
    );
  }

  #make(change: Change): void {
    const database = this.#database;
    if (change.kind === "put") database.put(change.key, change.value);
    else if (change.kind === "delete") database.remove(change.key);
    else {
      const keys = [...database.getKeys({ start: change.from, end: change.to })];
      for (const key of keys) database.remove(key);
    }
  }

  #sync(): Promise<void> {
    // The package's `flushed` promise never settles after a failed transaction.
    return new Promise((resolve, reject) => {
      this.#database.sync((error) => {
        if (error) reject(failed("syncing the writes to disk failed", error));
        else resolve();
      });
    });
  }

  /** Converts the error from a write of `bytes` bytes to DISK_FULL or DISK_FAILED. */
  async #reasonOf(error: unknown, bytes: number): Promise<RingletError> {
    const { commitError } = error as { commitError?: Promise<never> };
    const cause = commitError === undefined ? error : await commitError.catch((reason) => reason);
    // LMDB reports a short write on a full disk as an I/O error, so check the free space.
    const freeBytes = await Promise.resolve(this.#directory)
      .then(freeBytesIn)
      .catch(() => Number.POSITIVE_INFINITY);
    return freeBytes < 2 * bytes + MARGIN_BYTES
      ? new RingletError("DISK_FULL", "the disk is full; nothing was written", {
          cause,
        })
      : failed("the disk failed; nothing was written", cause);
  }

  async usedBytes(): Promise<number> {
    const { lastPageNumber } = this.#database.getStats() as { lastPageNumber: number };
    return lastPageNumber * PAGE_BYTES;
  }

  async close(): Promise<void> {
    this.#isClosing = true;
    await Promise.allSettled(this.#pending);
    await this.#database.close();
    await this.#release();
  }
}

/** A key that sorts after all key areas. See write(). */
const STEP = Uint8Array.of(0xff);
const PAGE_BYTES = 4096;
/** An allowance for transaction overhead and for space that file systems reserve. */
const MARGIN_BYTES = 1024 * 1024;

/**
 * Runs `queue`, which queues a write. The package starts the commit with the global setImmediate(),
 * and has no option to start it at once. So a fake is replaced for the duration of the call.
 */
function withoutFakeImmediate<T>(queue: () => T): T {
  const current = globalThis.setImmediate;
  if (typeof current !== "function" || !isFake(current)) return queue();
  Object.assign(globalThis, { setImmediate: (start: () => void) => void start() });
  try {
    return queue();
  } finally {
    globalThis.setImmediate = current;
  }
}

/**
 * Converts a Buffer to a plain Uint8Array. Callers expect slice() to copy, and Buffer's does not.
 */
const plain = ({ buffer, byteOffset, length }: Uint8Array): Uint8Array =>
  new Uint8Array(buffer, byteOffset, length);

function sizeOf(changes: readonly Change[]): number {
  let bytes = 0;
  for (const change of changes) if (change.kind === "put") bytes += change.value.length;
  return bytes;
}

const failed = (what: string, cause: unknown) =>
  new RingletError("DISK_FAILED", `${what}: ${cause instanceof Error ? cause.message : cause}`, {
    cause,
  });
