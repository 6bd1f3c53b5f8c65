// Records the real sync calls in a directory. Killing a process cannot reveal a missing sync,
// because the operating system still writes its cache.
import fs from "node:fs";
import type { FileHandle } from "node:fs/promises";
import { syncBuiltinESMExports } from "node:module";
import { tmpdir } from "node:os";
import { join, relative } from "node:path";
import { setTimeout } from "node:timers/promises";
import { onTestFinished, vi } from "vitest";
import type { Persistence } from "../../../../../src/store/persistence.ts";
import { FilePersistence } from "../../../../../src/store/records-file/file-persistence.ts";

/** An asynchronous sync takes this much longer, so that a caller that does not wait overtakes it. */
const SYNC_DELAY_MS = 10;

export const RECORDS_SYNC = "sync the records";

/** Returns the events for synced directories. Windows cannot sync a directory. */
export const directorySyncs = (...names: string[]): string[] =>
  process.platform === "win32" ? [] : names.map((name) => `sync ${name}`);

/**
 * Creates a directory, and traces it until the test ends. The event "sync <name>" marks the end of a
 * sync, and "publish <name>" the start of a rename or a link. The directory itself is named ".".
 */
export async function traceSyncs() {
  const folder = fs.realpathSync(fs.mkdtempSync(join(tmpdir(), "ringlet-syncs-")));
  const events: string[] = [];
  const trace = {
    folder,
    /** Makes the syncs in the directory fail with EIO. */
    isFailing: false,
    /** The size of each file when its last sync began. */
    syncedBytes: new Map<string, number>(),
    note: (event: string) => void events.push(event),
    /** Returns the events since the last call. */
    take: () => events.splice(0),
  };

  /** Returns a function that records the end of the sync. */
  function beginSync(file: number): () => void {
    const { ino, size } = fs.fstatSync(file, { bigint: true });
    const inodeOf = (name: string) =>
      fs.statSync(join(folder, name), { bigint: true, throwIfNoEntry: false })?.ino;
    const name = [".", ...fs.readdirSync(folder, { recursive: true, encoding: "utf8" })]
      .find((entry) => inodeOf(entry) === ino)
      ?.replaceAll("\\", "/");
    return () => {
      if (name === undefined) return;
      if (trace.isFailing) throw Object.assign(new Error("EIO"), { code: "EIO" });
      events.push(`sync ${name}`);
      trace.syncedBytes.set(name, Number(size));
    };
  }

  const { fsyncSync } = fs;
  async function syncSlowly(file: number): Promise<void> {
    const end = beginSync(file);
    fsyncSync(file);
    await setTimeout(SYNC_DELAY_MS);
    end();
  }

  const publishing =
    <T>(call: (from: fs.PathLike, to: fs.PathLike) => T) =>
    (from: fs.PathLike, to: fs.PathLike): T => {
      events.push(`publish ${relative(folder, String(to)).replaceAll("\\", "/")}`);
      return call(from, to);
    };

  const handle = await fs.promises.open(import.meta.filename);
  await handle.close();
  vi.spyOn(Object.getPrototypeOf(handle), "sync").mockImplementation(function (this: FileHandle) {
    return syncSlowly(this.fd);
  });
  for (const name of ["fsync", "fdatasync"] as const) {
    vi.spyOn(fs, name).mockImplementation((file, done) => {
      syncSlowly(file).then(() => done(null), done);
    });
    vi.spyOn(fs, `${name}Sync`).mockImplementation((file) => {
      const end = beginSync(file);
      fsyncSync(file);
      end();
    });
  }
  const [{ renameSync }, { rename, link }] = [fs, fs.promises];
  vi.spyOn(fs, "renameSync").mockImplementation(publishing(renameSync));
  vi.spyOn(fs.promises, "rename").mockImplementation(publishing(rename));
  vi.spyOn(fs.promises, "link").mockImplementation(publishing(link));
  syncBuiltinESMExports();
  onTestFinished(() => {
    vi.restoreAllMocks();
    syncBuiltinESMExports();
    fs.rmSync(folder, { recursive: true, maxRetries: 10 });
  });
  return trace;
}

/**
 * Like traceSyncs(), and also traces the records. The event "commit <area>" marks the start of a write, by
 * the area of its first key. RECORDS_SYNC marks the end of a sync or of a durable write.
 */
export async function traceSyncsAndRecords() {
  const trace = await traceSyncs();
  traceRecords(FilePersistence.prototype, trace);
  return trace;
}

function traceRecords(prototype: Persistence, trace: { note(event: string): void }): void {
  const { write, sync } = prototype;
  vi.spyOn(prototype, "sync").mockImplementation(async function (this: Persistence) {
    await sync.call(this);
    await setTimeout(SYNC_DELAY_MS);
    trace.note(RECORDS_SYNC);
  });
  vi.spyOn(prototype, "write").mockImplementation(async function (
    this: Persistence,
    changes,
    isDurable,
  ) {
    const [first] = changes;
    if (first) trace.note(`commit ${(first.kind === "clear" ? first.from : first.key)[0]}`);
    await write.call(this, changes, false);
    if (isDurable) await this.sync();
  });
}
