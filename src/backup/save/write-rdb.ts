// Runs the RDB export inside a node. Databases that the node stores completely are read from its
// table as of one point in time. All others are read over an in-process connection.

import { ftruncateSync } from "node:fs";
import type { FileHandle } from "node:fs/promises";
import { ClientConnections } from "../../client/client-connections.ts";
import type { ServedNode } from "../../doors/served-node.ts";
import { RdbError } from "../../rdb/rdb-error.ts";
import { withDenialAdvice } from "../../runtime/node/files/named-file.ts";
import { loadClientCodec } from "../../runtime/node/wasm/client-codec.ts";
import { loadRdbModule } from "../../runtime/node/wasm/rdb.ts";
import type { RunningExport } from "../../server/serving-state.ts";
import { expiryTime } from "../../store/far-expiry.ts";
import { peekRecord } from "../../store/records.ts";
import { readMarker, requireNoMigration } from "../migration-marker.ts";
import { progressIn } from "../progress.ts";
import { NO_EXPIRY, NO_KEY } from "../rdb/census-check.ts";
import type { SavedFile } from "../rdb/export-at-node.ts";
import { writeAt } from "../rdb/export-file.ts";
import { describeSaved, type ExportOptions, saveKeys } from "../rdb/export-rdb.ts";
import type { WritableFile } from "../rdb/files.ts";
import { NodeConnection } from "../rdb/node-connection.ts";
import { RdbFile } from "../rdb/rdb-file.ts";
import { fieldsOf } from "./file-identity.ts";
import type { FreeSpace } from "./free-space.ts";
import { type TableSource, writePointInTime } from "./point-in-time.ts";

interface WriteOptions {
  /** The directory for temporary files. */
  readonly folder: string;
  readonly space: FreeSpace;
  /** How long to wait for an unavailable cluster, if not for the default time. */
  readonly maxOutageMs?: number | undefined;
  /** See SaveMark. */
  readonly appendOnlyBytes: number;
  readonly signal?: AbortSignal | undefined;
  /** Set for `ringlet snapshot export`, whose file has no SaveMark. */
  readonly exported?: RunningExport | undefined;
}

/** Writes all data to an empty file that is also open for reading. */
export async function writeRdb(
  served: ServedNode,
  { fd }: FileHandle,
  { folder, space, maxOutageMs, appendOnlyBytes, signal, exported }: WriteOptions,
): Promise<SavedFile> {
  const { log, settings, store, keyspaces, ring, statistics } = served.dispatcher;
  signal?.throwIfAborted();
  const parts = { ...served.clientParts(loadClientCodec()), name: "save" };
  const client = new ClientConnections(parts).open({});
  const node = new NodeConnection(client, "the node", progressIn(log, "RDB file"));
  if (maxOutageMs !== undefined) node.outages.maxMs = maxOutageMs;
  signal?.addEventListener("abort", () => node.close());
  let end = 0;
  const file: WritableFile = {
    path: folder,
    append: (bytes) => {
      space.require(bytes.length);
      writeAt(fd, bytes, end);
      end += bytes.length;
    },
    truncate: (size) => {
      ftruncateSync(fd, size);
      end = size;
    },
    readBack: async (head) => {
      writeAt(fd, head, 0);
      return new RdbFile(fd);
    },
    finish: (head) => writeAt(fd, head, 0),
    abandon: () => {},
  };
  statistics.activity.saving.add(node.progress);
  try {
    const target = exported ? exported.target : settings.get("rdbTarget");
    const saved = await saveKeys([node], file, target, "saving", {
      module: loadRdbModule(),
      fields: exported ? {} : fieldsOf({ savedAt: Date.now(), appendOnlyBytes }),
      skipsFunctions: exported?.skipsFunctions === true,
      needsDefinitions: true,
      check: async () => requireNoMigration(await readMarker(node)),
      skipsIndexes: !ring && keyspaces.all.length === 1 && store.indexCatalog === undefined,
      direct: wholeDatabases(served, node, { folder, space, target }),
    });
    if (saved.warning !== "") log.warn(`the RDB file was written; ${saved.warning}`);
    return describeSaved(saved);
  } finally {
    statistics.activity.saving.delete(node.progress);
    node.close();
  }
}

function wholeDatabases(
  { dispatcher }: ServedNode,
  node: NodeConnection,
  { folder, space, target }: Pick<TableSource, "folder" | "space" | "target">,
): ExportOptions["direct"] {
  const { keyspaces, ring, strict, state, runtime } = dispatcher;
  const whole = [ring ? [] : keyspaces.all[0]!, strict && !strict.shards ? strict : []].flat();
  const all = Array.from({ length: keyspaces.count }, (_, index) => index);
  const sources = whole
    .map((keyspace) => ({ keyspace, databases: all.filter((at) => keyspaces.of(at) === keyspace) }))
    .filter(({ databases }) => databases.length > 0);
  const check = () => {
    if (node.client.isClosed) {
      throw new RdbError("RDB_REFUSED", "the node is stopping");
    }
    // A replica that is loading has only a part of its data.
    const refusal = state.primary?.refusal(false);
    if (refusal !== undefined) throw new RdbError("RDB_REFUSED", refusal);
  };
  return {
    databases: sources.flatMap(({ databases }) => databases),
    // The export has run DBSIZE, so a strict member has applied all earlier writes.
    async write(writer, tally) {
      const { progress } = node;
      const before = progress.done;
      let total = before;
      for (const { keyspace, databases } of sources) {
        for (const at of databases) total += keyspace.store?.databases[at]?.size ?? 0;
      }
      let keys = 0;
      const count = (written: number) =>
        progress.count("saving", before + keys + written, total, "keys");
      count(0);
      for (const source of sources) {
        keys += await writePointInTime(
          { ...source, runtime, folder, space, target, tally, check, count },
          writer,
        );
      }
      return keys;
    },
    // A command would count as a hit in the statistics of the node.
    expiryOf(database, key) {
      const store = sources.find(({ databases }) => databases.includes(database))?.keyspace.store;
      if (store === undefined) return undefined;
      const entry = peekRecord(store, database, store.place(key));
      if (entry === 0) return NO_KEY;
      return expiryTime(store.databases[database]!.expiry(entry)) || NO_EXPIRY;
    },
  };
}

export const isDiskError = (error: unknown): boolean =>
  error instanceof Error &&
  ("syscall" in error || ("code" in error && /^DISK_/.test(String(error.code))));

/** Adds the remedy to an error of the file system. */
export function withDiskAdvice(cause: unknown, folder: string): Error {
  if (!(cause instanceof Error && "syscall" in cause)) return cause as Error;
  return new RdbError(
    "DISK_FAILED",
    `${withDenialAdvice(cause.message, cause)}. Make sure that ${folder} is writable, and has free space for twice the size of the file`,
    { cause },
  );
}
