// Writes databases to an RDB file as of one point in time, without a fork and without pausing
// clients. It runs a TableCopy in time slices, and then writes the newest copy of each key.

import type { FileHandle } from "node:fs/promises";
import { ENCODED_AT, RDB_PART } from "../../base/layouts/rdb.ts";
import type { Runtime } from "../../base/runtime.ts";
import { view } from "../../link/frame.ts";
import { KnownKeys } from "../../native-snapshot/commands/known-keys.ts";
import { RdbError } from "../../rdb/rdb-error.ts";
import { type EncodedValues, ValueBatch } from "../../rdb/value-batch.ts";
import { OLDEST_VERSION } from "../../rdb/value-types.ts";
import { nextTurn, performance, sleep } from "../../runtime/node/real-time.ts";
import { loadRdbModule } from "../../runtime/node/wasm/rdb.ts";
import type { EmbeddedStore } from "../../store/embedded-store.ts";
import { expiryTime } from "../../store/far-expiry.ts";
import { type ExportTarget, forServer } from "../rdb/for-server.ts";
import type { KeyTally } from "../rdb/key-tally.ts";
import { PartWriter } from "../rdb/part-writer.ts";
import type { RdbWriter } from "../rdb/rdb-writer.ts";
import type { FreeSpace } from "./free-space.ts";
import { isInParts, PartSpool } from "./part-spool.ts";
import { openNameless, runIn, Spool } from "./spool.ts";
import { type Spools, TableCopy } from "./table-copy.ts";

export interface TableSource {
  readonly keyspace: { readonly store: EmbeddedStore | undefined };
  readonly databases: readonly number[];
  readonly runtime: Runtime;
  /** The directory for temporary files. */
  readonly folder: string;
  readonly space: FreeSpace;
  /** Without a target, values keep the node's encoding. */
  readonly target: ExportTarget | undefined;
  /** Counts the keys that are written. */
  readonly tally: KeyTally;
  /** Throws if the save must not continue. */
  check(): void;
  /** Reports how many keys have been written. */
  count?(keys: number): void;
}

const SLICE_MS = 4;

/** Resolves to the number of keys. Rejects with RdbError or an error of the file system. */
export async function writePointInTime(source: TableSource, writer: RdbWriter): Promise<number> {
  const files: FileHandle[] = [];
  const open = async () => {
    files.push(await openNameless(source.folder));
    return files.at(-1)!;
  };
  try {
    const spools = {
      scanned: new Spool(await open(), source.space),
      changed: new Spool(await open(), source.space),
      parts: new PartSpool(await open(), source.space),
    };
    return await writeNewest(source, await copyTable(source, spools), spools, writer);
  } finally {
    await Promise.all(files.map((file) => file.close()));
  }
}

async function copyTable(source: TableSource, spools: Spools): Promise<TableCopy> {
  const { keyspace, databases, runtime, target } = source;
  const { store } = keyspace;
  if (store === undefined) throw isCopying();
  const batch = new ValueBatch(loadRdbModule());
  const copy = new TableCopy(store, databases, spools, batch, target, (task) =>
    runtime.endOfTurn(task),
  );
  const steps = copy.steps();
  try {
    for (;;) {
      source.check();
      if (keyspace.store !== store) throw isCopying();
      // A long script or transaction is partly applied.
      if (store.changes.isHeld) {
        await sleep(1);
        continue;
      }
      copy.catchUp();
      const endAt = performance.now() + SLICE_MS;
      do {
        if (steps.next().done) return copy;
      } while (performance.now() < endAt);
      await Promise.all([...Object.values(spools).map((spool) => spool.flush()), nextTurn()]);
    }
  } finally {
    steps.return();
  }
}

async function writeNewest(
  { check, count, target, tally, databases }: TableSource,
  copy: TableCopy,
  { changed, scanned, parts }: Spools,
  writer: RdbWriter,
): Promise<number> {
  const known = new KnownKeys(Math.floor(Math.random() * 2 ** 32));
  const partWriter = new PartWriter(writer, target);
  let hasChanges = false;
  let keys = 0;
  let recordsRead = 0;
  for (const spool of [changed, scanned]) {
    for await (const records of spool.newestFirst()) {
      check();
      count?.(keys);
      recordsRead += records.length;
      for (const record of records) {
        const { database, key, expiry } = record;
        if (copy.isFlushed(record)) continue;
        const run = runIn(record);
        if (run !== undefined) {
          keys += writeUnchanged(database, run, hasChanges ? known : undefined, writer, tally);
          continue;
        }
        hasChanges ||= spool === changed;
        const isNewest = spool === changed ? known.add(database, key) : !known.has(database, key);
        if (!isNewest || record.body.length === 0) continue;
        keys++;
        if (!isInParts(record)) {
          const value = target ? forServer(target, key, record) : record;
          writer.key(database, key, expiryTime(expiry), value);
          writer.digest(database, key, expiryTime(expiry), record.digest);
          tally.addKey(database, key, expiryTime(expiry));
          continue;
        }
        for await (const part of parts.partsOf(record, expiryTime(expiry))) {
          check();
          partWriter.add(database, { key, part }, tally);
        }
      }
    }
  }
  if (recordsRead !== copy.records) {
    throw incomplete(`the temporary files have ${recordsRead} of ${copy.records} records`);
  }
  const lasting = databases.reduce((sum, database) => {
    const { keys = 0, expires = 0 } = tally.databases.get(database) ?? {};
    return sum + keys - expires;
  }, 0);
  if (lasting < copy.lastingKeys) {
    throw incomplete(
      `the copy has ${lasting} keys without an expiry, but the node had at least ${copy.lastingKeys}`,
    );
  }
  return keys;
}

const incomplete = (finding: string) =>
  new RdbError(
    "VERIFICATION_FAILED",
    `${finding}. The file was discarded, and an earlier file is unchanged. Try again, and report the fault if it remains`,
  );

/** Writes the keys of a run that are not in `changed`, and returns their number. */
function writeUnchanged(
  database: number,
  { bytes, index }: EncodedValues,
  changed: KnownKeys | undefined,
  writer: RdbWriter,
  tally: KeyTally,
): number {
  writer.select(database);
  const written: number[] = [];
  // The unchanged keys from `start` up to `end` are not written yet.
  let [start, end] = [0, 0];
  for (let at = 0; at < index.byteLength; at += ENCODED_AT.next) {
    const keyStart = index.getUint32(at + ENCODED_AT.keyStart, true);
    const keyEnd = index.getUint32(at + ENCODED_AT.keyEnd, true);
    const next = index.getUint32(at + ENCODED_AT.end, true);
    if (changed?.has(database, bytes, keyStart, keyEnd)) {
      writer.parts(bytes.subarray(start, end), OLDEST_VERSION);
      start = next;
    } else {
      written.push(at);
      const hasExpiry = bytes[end] === RDB_PART.expiryMs;
      if (tally.add(database, keyEnd - keyStart, hasExpiry)) {
        const expiry = hasExpiry ? view(bytes).getBigUint64(end + 1, true) : 0n;
        tally.sample(bytes.subarray(keyStart, keyEnd), expiry);
      }
    }
    end = next;
  }
  writer.parts(bytes.subarray(start, end), OLDEST_VERSION);
  writer.seals(database, { bytes, index }, written);
  return written.length;
}

const isCopying = () =>
  new RdbError(
    "RDB_REFUSED",
    "this member is copying the strict databases from another member. Save again when it has finished",
  );
