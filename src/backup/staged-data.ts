// Holds the data of a bucket in this process, and converts it from and to RDB files.

import { FieldWriter } from "../base/fields.ts";
import { u32At } from "../base/little-endian.ts";
import { SILENT } from "../base/logger.ts";
import { Settings } from "../base/settings/settings.ts";
import type { LoadedTable } from "../bucket/archived-table.ts";
import type { RestoreOptions } from "../bucket/restore.ts";
import { SnapshotDigest } from "../bucket/table/snapshot-digest.ts";
import { type LoadedData, TableLoader } from "../bucket/table/table-loader.ts";
import { TableDigester } from "../digest/table-digest.ts";
import { FRAME_BYTES } from "../link/frame.ts";
import { TYPE } from "../rdb/value-types.ts";
import { loadCodec } from "../runtime/node/codec.ts";
import { nodeRuntime } from "../runtime/node/node-runtime.ts";
import { loadTypes } from "../runtime/node/wasm/kernel.ts";
import { loadRdbModule } from "../runtime/node/wasm/rdb.ts";
import type { Scripts } from "../scripts/scripts.ts";
import type { Database, Entry } from "../store/database.ts";
import type { EmbeddedStore } from "../store/embedded-store.ts";
import { StagingNode } from "./aof/staging-node.ts";
import type { Progress } from "./progress.ts";
import { hasPassed } from "./rdb/commands-of.ts";
import { saveKeys } from "./rdb/export-rdb.ts";
import type { WritableFile } from "./rdb/files.ts";
import type { ExportTarget } from "./rdb/for-server.ts";
import { checkRdb, importRdb } from "./rdb/import-rdb.ts";
import type { ImportSource } from "./rdb/import-source.ts";
import { TimeSlice } from "./time-slice.ts";

interface Job {
  readonly progress: Progress;
  readonly signal: AbortSignal;
  /** Returns the time by which expiry is judged, in ms since the epoch. Default: the system clock. */
  readonly now?: () => number;
}

const BEFORE_ALL_EXPIRY = 1;
/** The bytes that are loaded or written between two checks of the time, unless a frame is longer. */
const RUN_BYTES = 64 * 1024;

/** Returns a loader in which nothing expires, so that the expired keys can be counted. */
export function newLoader(): TableLoader {
  const runtime = { ...nodeRuntime, now: () => BEFORE_ALL_EXPIRY };
  const parts = { kernel: loadTypes(), runtime, log: SILENT, settings: new Settings({}) };
  return new TableLoader({ ...parts, maxVerifiedKeys: Number.POSITIVE_INFINITY });
}

/** Returns the options with which writeRestored() verifies the copy of a table that does not change. */
export function verifiedBy(store: () => EmbeddedStore): Pick<RestoreOptions, "verification"> {
  return {
    verification() {
      const digester = new TableDigester(store());
      const digest = digester.step(Number.POSITIVE_INFINITY)!;
      return { digest, table: new SnapshotDigest(newLoader(), digester.horizon) };
    },
  };
}

/** Loads a table in slices of time, and reports its bytes as the progress of `step`. */
export function withProgress(table: LoadedTable, { progress }: Job, step: string): LoadedTable {
  const slice = new TimeSlice();
  let bytes = 0;
  return {
    reset: () => table.reset(),
    matches: async (digest) => table.matches?.(digest),
    async take(frames) {
      for (const run of runsOf(frames)) {
        await table.take(run);
        if (slice.isOver) await slice.next();
      }
      bytes += frames.length;
      progress.count(step, bytes, undefined, "bytes");
    },
  };
}

/** Splits between frames. The last run has any malformed rest, which the table refuses. */
function* runsOf(frames: Uint8Array): Generator<Uint8Array> {
  let from = 0;
  for (let at = 0; at + FRAME_BYTES.header <= frames.length;) {
    if (at - from >= RUN_BYTES) {
      yield frames.subarray(from, at);
      from = at;
    }
    const length = u32At(frames, at);
    if (length < FRAME_BYTES.header) break;
    at += length;
  }
  yield frames.subarray(from);
}

/** Sets the table's clock to `time`, and counts the live keys and those with memcached flags. */
export async function countKeys(store: EmbeddedStore, time: number) {
  const counts = { keys: 0, withFlags: 0 };
  store.setNow(time);
  await walk(store, (database, entries) => {
    counts.keys += entries.length;
    for (const entry of entries) if (database.tag(entry) !== 0) counts.withFlags++;
  });
  return counts;
}

/** Deletes the keys that have expired at `time`, which a snapshot would otherwise include. */
export async function deleteExpired(store: EmbeddedStore, time: number): Promise<void> {
  store.setNow(BEFORE_ALL_EXPIRY);
  await walk(store, (database, entries) => {
    const expired = entries.filter((entry) => hasPassed(database.expiry(entry), time));
    for (const key of expired.map((entry) => database.key(entry))) {
      database.remove(store.place(key));
    }
  });
}

async function walk(
  store: EmbeddedStore,
  visit: (database: Database, entries: Entry[]) => void,
): Promise<void> {
  const slice = new TimeSlice();
  for (const database of store.databases) {
    let cursor = 0;
    do {
      const { entries, next } = database.walk(cursor);
      visit(database, entries);
      cursor = next;
      if (slice.isOver) await slice.next();
    } while (cursor !== 0);
  }
}

/** Writes the keys, functions and search definitions to an RDB file. The data is used up. */
export async function writeRdb(
  data: LoadedData,
  file: WritableFile,
  server: ExportTarget | undefined,
  job: Job,
): Promise<{ readonly keys: number; readonly size: number; readonly version: number }> {
  // A node builds the indexes that it knows, so the definitions go to a node without keys.
  const definitions = newLoader();
  for (const frame of data.store.indexCatalog?.snapshot() ?? []) definitions.take(frame);
  data.store.indexCatalog = undefined;
  const parts = [{ ...definitions.finish(), values: data.values }, data];
  const nodes = parts.map((part) => stage(part, job));
  try {
    const connections = nodes.map(({ connection }) => connection);
    const options = { module: loadRdbModule(), needsDefinitions: true };
    return await saveKeys(connections, file, server, "writing", options);
  } finally {
    await Promise.all(nodes.map((node) => node.close()));
  }
}

/**
 * Imports an RDB or append-only file. The summary names `url` as the place of the keys. `omissions`
 * names the parts of the file that the data lacks.
 */
export async function readRdb(
  source: ImportSource,
  url: string,
  job: Job,
): Promise<{ readonly data: LoadedData; readonly summary: string; readonly omissions: string[] }> {
  const checked = await checkRdb(source, job.progress);
  const empty = newLoader().finish();
  const node = stage(empty, job);
  node.connection.at = url;
  try {
    const omissions: string[] = [];
    const onOmission = (what: string) => void omissions.push(what);
    const options = { codec: loadCodec(), functions: "required", onOmission } as const;
    const summary = await importRdb(source, checked, node.connection, options);
    const { codes } = (empty.store.scripts as Scripts).libraries;
    const values = { functions: new FieldWriter().list(codes).done() };
    return { data: { ...empty, values }, summary, omissions };
  } finally {
    await node.close();
  }
}

function stage(data: LoadedData, { progress, signal, now }: Job) {
  signal.throwIfAborted();
  const node = new StagingNode(loadCodec(), TYPE.stream2, progress, data, now);
  // Nothing is replayed here, so keys and fields expire as on any node.
  data.store.setLoading(false);
  const abort = () => node.connection.close();
  signal.addEventListener("abort", abort);
  const close = () => {
    // The listener would keep the node's memory from being freed.
    signal.removeEventListener("abort", abort);
    return node.close();
  };
  return { connection: node.connection, close };
}
