// Finds the data files in the working directory of Redis or Valkey, and chooses among them.

import { lstatSync, readdirSync, statSync } from "node:fs";
import { join, resolve } from "node:path";
import { RingletError } from "../base/errors.ts";
import { whyNot } from "../runtime/node/files/named-file.ts";
import type { RedisFiles } from "../runtime/node/redis-files-option.ts";
import { readSaveMark } from "./save/file-identity.ts";

/** An RDB file, or all append-only files. */
interface DataSet {
  /** The file to import. For an append-only directory, this is its manifest. */
  readonly path: string;
  /** The time of the last change to any of the files, in ms since the epoch. */
  readonly modifiedAt: number;
  /** The total size of the files. */
  readonly bytes: number;
  /** The paths of all files. */
  readonly parts: readonly string[];
}

export interface FoundFiles extends DataSet {
  /** Explains the choice if it may surprise the user. */
  readonly warning: string | undefined;
  /** The configured file names. They distinguish servers that share a directory. */
  readonly names: string;
  /** True for an RDB file that a Ringlet node has saved. */
  readonly isSaved: boolean;
}

export const namesOf = ({ dbfilename, appenddirname, appendfilename }: RedisFiles) => ({
  rdb: dbfilename || "dump.rdb",
  aofFolder: appenddirname || "appendonlydir",
  aof: appendfilename || "appendonly.aof",
});

/**
 * Returns the files that the server would load. If it would start empty although the other kind of
 * file exists, returns that kind. `modifiedAt` covers both kinds. Append-only files are ignored if
 * Ringlet has saved the RDB file since their last change. Throws RingletError
 * REDIS_FILES_UNREADABLE.
 */
export function findRedisFiles(files: RedisFiles): FoundFiles | undefined {
  const dir = resolve(files.dir ?? ".");
  let rdb: DataSet | undefined;
  let aof: DataSet | undefined;
  try {
    rdb = fileAt(join(dir, namesOf(files).rdb));
    aof = findAppendOnly(dir, files);
  } catch (cause) {
    throw unreadable(dir, cause);
  }
  const names = Object.values(namesOf(files)).join("/");
  const mark = rdb && readSaveMark(rdb.path);
  // A copy of the append-only files has a new modification time, but the same size.
  if (
    rdb &&
    mark &&
    (!aof || aof.bytes === mark.appendOnlyBytes || aof.modifiedAt <= mark.savedAt)
  ) {
    const warning =
      aof &&
      "The node imports the RDB file, because Ringlet saved it after Redis last changed the append-only files. To restore the append-only files instead, stop the node, move the RDB file and the data directory away, and start it again.";
    return { ...rdb, warning, names, isSaved: true };
  }
  const [preferred, other] = files.appendonly ? [aof, rdb] : [rdb, aof];
  const chosen = preferred ?? other;
  if (chosen === undefined) return undefined;
  const modifiedAt = Math.max(chosen.modifiedAt, other?.modifiedAt ?? 0);
  let warning: string | undefined;
  if (preferred === undefined) {
    warning = files.appendonly
      ? "appendonly is yes, but there are no append-only files, so the node imports the RDB file."
      : "There is no RDB file, so the node imports the append-only files, although appendonly is not yes.";
  } else if (chosen === rdb && modifiedAt > chosen.modifiedAt) {
    warning =
      "The append-only files are newer than the RDB file. The node imports the RDB file, as Redis does unless appendonly is yes.";
  } else if (modifiedAt > chosen.modifiedAt) {
    warning =
      "The RDB file is newer than the append-only files. The node imports the append-only files, as Redis does with appendonly yes. If the RDB file is a backup to restore, stop the node, move the append-only files and the data directory away, and start it again.";
  }
  return { ...chosen, modifiedAt, warning, names, isSaved: false };
}

/** Returns the entries of `dir` that look like Redis's data, but do not have a configured name. */
export function findSimilarNames(files: RedisFiles): string[] {
  const configured = Object.values(namesOf(files));
  try {
    return readdirSync(files.dir ?? ".")
      .filter((name) => /\.(rdb|aof)$|^appendonlydir/i.test(name) && !configured.includes(name))
      .sort();
  } catch {
    return [];
  }
}

/** Wraps an error of the file system. `path` is used if the error names no file. */
export function unreadable(path: string, cause: unknown): RingletError {
  const failed = (cause as NodeJS.ErrnoException).path ?? path;
  return new RingletError(
    "REDIS_FILES_UNREADABLE",
    `Redis's data in ${failed} cannot be read: ${whyNot(failed, cause)}. Run Ringlet as a user that can read it, such as the user that ran Redis, or set dir to a directory with a copy`,
    { cause },
  );
}

/** Throws the errors of the file system. */
export function findAppendOnly(dir: string, files: RedisFiles): DataSet | undefined {
  const { aof: name, aofFolder } = namesOf(files);
  const folder = join(dir, aofFolder);
  const parts = (exists(folder) ? readdirSync(folder).sort() : [])
    .filter((part) => part === name || part.startsWith(`${name}.`))
    .map((part) => join(folder, part));
  if (parts.length === 0) {
    // Redis 6 and earlier write a single file.
    const single = join(dir, name);
    return exists(single) && statSync(single).size > 0 ? fileAt(single) : undefined;
  }
  const manifest = join(folder, `${name}.manifest`);
  return {
    // Without a manifest, the import refuses the part and gives the reason.
    path: parts.includes(manifest) ? manifest : parts[0]!,
    modifiedAt: Math.max(...parts.map((part) => statSync(part).mtimeMs)),
    bytes: parts.reduce((sum, part) => sum + statSync(part).size, 0),
    parts,
  };
}

function fileAt(path: string): DataSet | undefined {
  if (!exists(path)) return undefined;
  const { mtimeMs, size } = statSync(path);
  return { path, modifiedAt: mtimeMs, bytes: size, parts: [path] };
}

/** Unlike existsSync(), this counts a dangling link, and throws if access is denied. */
const exists = (path: string): boolean => lstatSync(path, { throwIfNoEntry: false }) !== undefined;
