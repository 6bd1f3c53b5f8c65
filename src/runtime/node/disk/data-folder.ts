/** Opens and locks the data directory (`--data`). Only one node can use a directory at a time. */

import {
  accessSync,
  chmodSync,
  constants,
  existsSync,
  lstatSync,
  mkdirSync,
  readdirSync,
  statSync,
} from "node:fs";
import { dirname, join, sep } from "node:path";
import { RingletError } from "../../../base/errors.ts";
import type { Logger } from "../../../base/logger.ts";
import { HOW_TO_CHANGE_MODE } from "../../../base/mode-advice.ts";
import {
  type Keeping,
  openTableInSlices,
  type PersistedStore,
} from "../../../node-lifecycle/open-disk-table.ts";
import { persistFunctions } from "../../../scripts/persisted-functions.ts";
import type { Scripts } from "../../../scripts/scripts.ts";
import { DataDamage } from "../../../store/disk/damage.ts";
import type { Disk } from "../../../store/disk/disk.ts";
import { persistedFiles } from "../../../store/disk/files.ts";
import { Manifest, readManifest } from "../../../store/disk/manifest.ts";
import { storedOwner } from "../../../store/disk/stored-owner.ts";
import { AREA, type Persistence } from "../../../store/persistence.ts";
import { RECORDS_FILE } from "../../../store/records-file/record-entries.ts";
import { refuseLeftOut } from "../../../strict/left-out.ts";
import { recordStrict, storedStrict } from "../../../strict/stored-mode.ts";
import { isOutOfDescriptors, isPresent, tooManyOpenFiles } from "../files/file-errors.ts";
import { whyNot } from "../files/named-file.ts";
import { assignDirectoryId, checkDirectoryId } from "./directory-id.ts";
import { type DirectoryLock, LOCK_NAME, lockDirectory } from "./directory-lock.ts";
import { DiskFolder } from "./disk-folder.ts";
import { ImportRecord } from "./import-record.ts";
import { isDataFolder, LMDB_FILE } from "./placeholder.ts";
import { openRecordsFile } from "./records-file.ts";
import { finishReplacement, type Replacement } from "./replacement.ts";

export interface DataFolder {
  /** The disk on which openTable() persists the keys. */
  readonly disk: Disk;
  openTable(node: Keeping): Promise<PersistedStore>;
  /** The storage for everything except the table. */
  readonly persistence: Persistence;
  /**
   * Rejects with RingletError STRICT_LEFT_OUT if the directory holds strict databases. Called when
   * the node is started without any.
   */
  refuseStrict(): Promise<void>;
  /**
   * Resolves to the value of `--strict` for a start without that flag: the databases of a Raft log,
   * "" for another member's directory, and undefined if the directory does not decide.
   */
  storedStrict(): Promise<string | undefined>;
  /** Records the value of `--strict` for storedStrict(). */
  recordStrict(strict: string): Promise<void>;
  /** Loads the stored function libraries, and persists later changes to them. */
  persistFunctions(scripts: Scripts): Promise<void>;
  /** True if the node has stopped while it was loading the snapshot of a primary. */
  readonly hasPendingSnapshot: boolean;
  /** Called after the node has started. Marks the directory as containing table files. */
  begun(): Promise<void>;
  /** Sets the data aside after the node has closed. See OldDirectory.refillsSince. */
  setAside(refillsSince?: number): Promise<void>;
  /** Closes the files and releases the lock. */
  close(): Promise<void>;
}

export interface DataFolderOptions {
  readonly log: Logger;
  /** True if the cluster has other members, from which the metadata can be recovered. */
  readonly hasOthers: boolean;
  /** True if the node should start with whatever data is still readable. */
  readonly acceptsLoss: boolean;
  /** True if the node knows where Redis's files are, and can repeat an unfinished import. */
  readonly canImport?: boolean | undefined;
  /** Set if the files of a member are about to replace those of a standalone node. */
  readonly replacement?: Pick<Replacement, "install"> | undefined;
}

/** The file that marks the data directory of `ringlet serve --members`. */
export const MEMBERS_FILE = "members.json";
/** The snapshot that a replica is loading. While it exists, the keys may be incomplete. */
export const PENDING_SNAPSHOT = "redis-import.snapshot";
/** Matches the files that a node creates. */
export const OURS =
  /^(table-|changes-|strict-|redis-import\.|manifest|reserve$|owner\.sock$|ringlet\.(mdb|records))/;
/** Matches entries that an otherwise empty directory may contain. */
export const IGNORED_ENTRIES =
  /^(\.|(lost\+found|desktop\.ini|Thumbs\.db|System Volume Information|\$RECYCLE\.BIN)$)/i;

/**
 * Opens `folder`, and creates it if necessary. Throws DataDamage, or RingletError DATA_IN_USE,
 * DATA_FOREIGN, DATA_MEMBERS, DATA_NEWER, DISK_FAILED, DISK_FULL or REDIS_IMPORT_UNFINISHED.
 */
export async function openDataFolder(
  folder: string,
  options: DataFolderOptions,
): Promise<DataFolder> {
  let names: string[];
  try {
    makeFolder(folder, 0o700);
    names = readdirSync(folder);
  } catch (cause) {
    throw unusable(folder, cause);
  }
  if (names.includes(MEMBERS_FILE) || names.includes("member-0")) {
    throw new RingletError(
      "DATA_MEMBERS",
      `${folder} holds the data of several members; nothing was changed. Start it with ringlet serve --members auto, which uses the stored number of members. ${HOW_TO_CHANGE_MODE}`,
    );
  }
  const foreign = names.find((name) => !IGNORED_ENTRIES.test(name) && !OURS.test(name));
  if (foreign !== undefined && !names.some((name) => OURS.test(name))) {
    throw new RingletError(
      "DATA_FOREIGN",
      `${folder} contains ${foreign}, which is not a Ringlet data file; nothing was changed. Use an empty directory, or one that does not exist yet`,
    );
  }
  const lock = await lockDirectory(folder).catch((cause) => {
    throw unusable(folder, cause);
  });
  try {
    await (options.replacement?.install() ?? finishReplacement(folder));
    return await openLocked(folder, lock, options);
  } catch (error) {
    await lock.release();
    throw unusable(folder, error);
  }
}

/**
 * Checks that a node could use this directory, without creating or changing anything. Throws
 * DISK_FAILED as openDataFolder() does.
 */
export function checkDataFolder(folder: string): void {
  let there = folder;
  while (!existsSync(there) && dirname(there) !== there) there = dirname(there);
  try {
    readdirSync(there);
    accessSync(there, constants.W_OK | constants.X_OK);
  } catch (cause) {
    throw unusable(folder, cause);
  }
}

/** Wraps a system call error in a readable DISK_FAILED error. Returns other errors unchanged. */
export function unusable(folder: string, cause: unknown): unknown {
  if (!(cause instanceof Error && "syscall" in cause)) return cause;
  if (isOutOfDescriptors(cause)) return tooManyOpenFiles(folder, cause);
  const { code, path = folder } = cause as NodeJS.ErrnoException;
  const isOfEntry = code === "EACCES" && path.startsWith(join(folder, sep)) && existsSync(path);
  const reason = isOfEntry
    ? `${whyNot(path, cause)}; make this user the owner of the directory and of all files in it`
    : `${whyNot(folder, cause)}; set --data to a directory that this user can write to`;
  return new RingletError("DISK_FAILED", `${folder} cannot be used for data: ${reason}`, { cause });
}

/** Throws RingletError REDIS_IMPORT_UNFINISHED. Call it if the import cannot be repeated. */
export function refuseUnfinishedImport(folder: string): void {
  if (new ImportRecord(folder).isUnfinished) {
    throw new RingletError(
      "REDIS_IMPORT_UNFINISHED",
      `${folder} holds an unfinished import of Redis's files; nothing was changed. Start the node with its redis.conf or --dir to repeat the import, or delete ${folder} to start empty`,
    );
  }
}

async function openLocked(
  folder: string,
  lock: DirectoryLock,
  { log, hasOthers, acceptsLoss, canImport }: DataFolderOptions,
): Promise<DataFolder> {
  if (!canImport) refuseUnfinishedImport(folder);
  const hasPendingSnapshot = isPresent(join(folder, PENDING_SNAPSHOT));
  const disk = new DiskFolder(folder);
  disk.noteLogs();
  const found = readManifest(disk);
  const isFirst = !isDataFolder(folder);
  let hasBegun = false;
  let held: Pick<DirectoryLock, "release"> = lock;
  const file = await openRecordsFile(disk, found, {
    log,
    acceptsLoss,
    isBackedUp: hasOthers,
    closed: async () => {
      // A failure is harmless: the manifest then keeps an older transaction ID.
      if (hasBegun && !disk.checkLost()) await noteTransaction(disk).catch(() => {});
      await held.release();
    },
  });
  const { persistence, isConverted } = file;
  const records = { disk, persistence, name: isConverted ? LMDB_FILE : RECORDS_FILE };
  let wasMarked: Uint8Array | undefined;
  try {
    disk.anchorTo(LMDB_FILE);
    held = disk.guard(lock, log);
    await checkDirectoryId(records, found, { acceptsLoss, log });
    wasMarked = await persistence.get(MARK.key);
    const isUnused =
      wasMarked === undefined &&
      (!isConverted || (await persistence.get(CREATED_KEY)) !== undefined);
    // Without a manifest, only the marker record shows that table files are missing.
    if (!isUnused && found.state === "none" && persistedFiles(disk.names()).length === 0) {
      const mayContinue = wasMarked === undefined || hasOthers || acceptsLoss;
      reportMissingTable(folder, log, mayContinue);
    }
    // An existing directory gets its ID only in begun(), because a refused start changes nothing.
    if (isFirst) await assignDirectoryId(records);
  } catch (error) {
    // An application may try again in the same process.
    await persistence.close();
    throw error;
  }
  return {
    disk,
    persistence,
    openTable: (node) => openTableInSlices(disk, node),
    hasPendingSnapshot,
    refuseStrict: () => refuseLeftOut(persistence),
    storedStrict: async () =>
      (await storedStrict(persistence)) ?? (storedOwner(disk) === "member" ? "" : undefined),
    recordStrict: (strict) => recordStrict(persistence, strict),
    persistFunctions: (scripts) => persistFunctions(scripts, persistence),
    begun: async () => {
      hasBegun = true;
      file.begun();
      try {
        restrictModes(folder, log);
      } catch (cause) {
        throw unusable(folder, cause);
      }
      if (wasMarked === undefined) await persistence.write([{ kind: "put", ...MARK }], false);
      await assignDirectoryId(records);
    },
    setAside: async (refillsSince) => {
      const { setOldFilesAside } = await import("./old-files.ts");
      const rollback = await import("../../../ring/old-directories/records.ts");
      hasBegun = false;
      await persistence.sync();
      const aside = await setOldFilesAside(folder, refillsSince !== undefined).catch((cause) => {
        throw unusable(folder, cause);
      });
      await persistence.write([{ kind: "delete", key: MARK.key }], false);
      if (refillsSince === undefined) await rollback.forgetOldRecords(persistence);
      else await rollback.forgetOldTable(persistence, refillsSince);
      log.warn(
        "The old files were set aside, and the other members supply the data. Delete the old files when the cluster is healthy.",
        { folder: aside },
      );
    },
    close: async () => {
      await persistence.sync().catch(() => {});
      await persistence.close();
    },
  };
}

async function noteTransaction(disk: Disk): Promise<void> {
  await new Manifest(disk).save({});
}

/** Removes access for other users, which directories from older releases and copies may grant. */
function restrictModes(folder: string, log: Logger): void {
  if (process.platform === "win32") return;
  const names = readdirSync(folder).filter((name) => !LOCK_NAME.test(name));
  for (const name of names.filter((name) => OURS.test(name))) {
    const path = join(folder, name);
    try {
      const stats = lstatSync(path, { throwIfNoEntry: false });
      if (stats?.isFile() && (stats.mode & OTHER_USERS) !== 0) chmodSync(path, 0o600);
    } catch (error) {
      log.warn("Other users can access a data file, and its mode cannot be changed to 0600.", {
        path,
        reason: (error as Error).message,
      });
    }
  }
  // Leave the directory's mode alone if it holds other files or is shared like /tmp.
  const { mode } = statSync(folder);
  const isOurs = names.every((name) => OURS.test(name)) && (mode & STICKY) === 0;
  try {
    if (isOurs && (mode & OTHER_USERS) !== 0) chmodSync(folder, 0o700);
  } catch {
    // A mounted volume often belongs to another user. The modes of the files protect the data.
  }
}

/** File mode bits. */
const OTHER_USERS = 0o077;
const STICKY = 0o1000;

/**
 * Reports that the table files of a previously used directory are missing. Throws unless
 * `mayContinue` is true.
 */
function reportMissingTable(folder: string, log: Logger, mayContinue: boolean): void {
  if (!mayContinue) {
    throw new DataDamage(
      "DATA_CORRUPT",
      `the data files with the node's keys are missing from ${folder}`,
    );
  }
  log.warn(
    "The data files with the keys are missing from this previously used directory. The node starts without keys, and copies them from the other members if it is in a ring. To restore them yourself, stop the node and replace the directory with a complete copy.",
    { folder },
  );
}

/** The record which indicates that the directory also has table files. */
const MARK = { key: Uint8Array.of(AREA.identity), value: Uint8Array.of(2) };
/**
 * Without MARK, this record indicates that every start failed before it created table files. Only
 * an LMDB database has it, because the first release wrote no MARK.
 */
const CREATED_KEY = Uint8Array.of(AREA.identity, 0xff);

/**
 * Creates a directory and its parents. mkdirSync() with `recursive` is avoided, because it never
 * returns on file systems such as /proc that cannot create directories.
 */
export function makeFolder(folder: string, mode: number): void {
  if (existsSync(folder)) return;
  const above = dirname(folder);
  if (above !== folder) makeFolder(above, 0o777);
  try {
    mkdirSync(folder, { mode });
  } catch (error) {
    // Another node may be starting at the same time.
    if ((error as NodeJS.ErrnoException).code !== "EEXIST") throw error;
  }
}
