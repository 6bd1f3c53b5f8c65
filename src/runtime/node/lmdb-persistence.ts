/**
 * What outlives a process, in a file of LMDB. The package `lmdb` is optional: it is loaded when a node is to keep something. Writes of a
 * turn are one transaction of its own thread. A transaction is there for readers and later runs of the process before it is synced; pages
 * that it frees are used again only after that, so a loss of power leaves the last state that was synced.
 */
import { randomBytes } from "node:crypto";
import { existsSync, mkdirSync, rmSync, statSync } from "node:fs";
import { statfs } from "node:fs/promises";
import { join } from "node:path";
import type { RootDatabase } from "lmdb";
import { RingletError } from "../../base/errors.ts";
import type { Change, Entry, Persistence, ScanLimits } from "../../store/persistence.ts";
import { lockDirectory } from "./directory-lock.ts";
import { checkLmdb } from "./lmdb-check.ts";

/** Makes the file private. The types of the lmdb package do not list this option. */
const OWNER_ONLY = { permissionsMode: 0o600 };

type Lmdb = Pick<typeof import("lmdb"), "open">;
/** Its types leave `sync` out: behind it, all that was committed before it outlives a loss of power. */
type Database = RootDatabase<Uint8Array, Uint8Array> & {
  sync(done: (error?: Error) => void): void;
};

export const LMDB_FILE = "ringlet.mdb";

/**
 * Opens the one in `directory`, or makes it. Throws RingletError LMDB_MISSING, DATA_IN_USE, DISK_FAILED (with the reason; the file is as it
 * was), and DataDamage.
 */
export async function openLmdb(directory: string): Promise<Persistence> {
  try {
    mkdirSync(directory, { recursive: true, mode: 0o700 });
  } catch (cause) {
    throw failed(`${directory} cannot be made`, cause);
  }
  const lock = await lockDirectory(directory);
  try {
    return await openLmdbFile(directory, () => lock.release());
  } catch (error) {
    await lock.release();
    throw error;
  }
}

/** The same in a directory that this process has already; `closed` is called behind its end. `least`: transactions that it must have had. */
export async function openLmdbFile(
  directory: string,
  closed: () => Promise<void>,
  least = 0,
): Promise<Persistence> {
  const lmdb = await loadLmdb();
  const path = join(directory, LMDB_FILE);
  // LMDB relies on each page, to the point of ending the process.
  if (existsSync(path) && statSync(path).size > 0) checkLmdb(path, least);
  try {
    // Nobody else has it open, and what this says of those who had is as old.
    rmSync(`${path}-lock`, { force: true });
    const database = lmdb.open({
      path,
      ...OWNER_ONLY,
      keyEncoding: "binary",
      encoding: "binary",
      // Its own batch of a turn makes a promise that nobody can catch when a transaction fails.
      eventTurnBatching: false,
    }) as Database;
    return new LmdbPersistence(database, directory, closed);
  } catch (cause) {
    throw failed(`${path} cannot be opened; it was not changed`, cause);
  }
}

async function loadLmdb(): Promise<Lmdb> {
  try {
    return await import("lmdb");
  } catch (cause) {
    const { code, message } = cause as NodeJS.ErrnoException;
    throw new RingletError(
      "LMDB_MISSING",
      /MODULE_NOT_FOUND$/.test(code ?? "")
        ? 'the data folder needs the native package lmdb, which was not found. Run "npm install lmdb" where the application runs. A bundle cannot contain it: keep "lmdb" external, or mark "ringlet" as external in the bundler'
        : `the data folder needs the native package lmdb, which cannot be loaded (in a bundled application, mark "ringlet" as external): ${message}`,
      { cause },
    );
  }
}

class LmdbPersistence implements Persistence {
  readonly #database: Database;
  readonly #directory: string;
  readonly #release: () => Promise<void>;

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

  async write(changes: readonly Change[], sync: boolean): Promise<void> {
    try {
      await this.#commit(changes);
    } catch (error) {
      const reason = await this.#reasonOf(error, sizeOf(changes));
      // What was deleted last gives its room back only behind one more transaction, and a short one fits where a long one does not.
      const step = { kind: "put", key: STEP, value: randomBytes(1) } as const;
      await this.#commit([step]).catch((also) => this.#reasonOf(also, 1));
      throw reason;
    }
    if (sync) await this.sync();
  }

  #commit(changes: readonly Change[]): Promise<unknown> {
    const database = this.#database;
    const make = () => {
      for (const change of changes) this.#make(change);
    };
    // What a range holds is known only when all that was written before is there.
    return changes.some(({ kind }) => kind === "clear")
      ? database.transaction(make)
      : database.batch(make);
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

  sync(): Promise<void> {
    // `flushed` of the package never comes behind a transaction that has failed.
    return new Promise((resolve, reject) => {
      this.#database.sync((error) => {
        if (error) reject(failed("the disk has not confirmed that it has all writes", error));
        else resolve();
      });
    });
  }

  /** The error of a write of so many bytes, as a Persistence tells it. */
  async #reasonOf(error: unknown, bytes: number): Promise<RingletError> {
    const { commitError } = error as { commitError?: Promise<never> };
    const cause = commitError === undefined ? error : await commitError.catch((reason) => reason);
    // LMDB calls a write that was cut short for lack of room an error of input and output.
    const { bavail, bsize } = await statfs(this.#directory);
    return bavail * bsize < 2 * bytes + MARGIN_BYTES
      ? new RingletError("DISK_FULL", "there is no room on the disk; nothing was written", {
          cause,
        })
      : failed("the disk failed; nothing was written", cause);
  }

  async usedBytes(): Promise<number> {
    const { lastPageNumber } = this.#database.getStats() as { lastPageNumber: number };
    return lastPageNumber * PAGE_BYTES;
  }

  async close(): Promise<void> {
    await this.#database.close();
    await this.#release();
  }
}

/** A key behind all areas: see write(). */
const STEP = Uint8Array.of(0xff);
const PAGE_BYTES = 4096;
/** What a transaction may need besides its values, and what file systems keep back. */
const MARGIN_BYTES = 1024 * 1024;

/** A Buffer, whose slice() copies nothing, as the Uint8Array that was promised. */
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
