// Detects that another program has changed Redis's files. The data directory records a fingerprint
// of each file that the node has imported, saved or accepted. Fingerprints depend only on the
// contents, so they also hold for a copy of the directory.

import { createHash } from "node:crypto";
import {
  closeSync,
  fstatSync,
  openSync,
  readdirSync,
  readFileSync,
  readSync,
  statSync,
} from "node:fs";
import { dirname, join } from "node:path";
import { ImportRecord } from "../runtime/node/disk/import-record.ts";
import { replaceFile } from "../runtime/node/files/replace-file.ts";
import type { RedisFiles } from "../runtime/node/redis-files-option.ts";
import { findAppendOnly } from "./find.ts";
import { readCreationTime, readSaveMark, SaveRecord } from "./save/file-identity.ts";
import { targetOf } from "./save/target.ts";

const RECORD = "redis-import.files";
/**
 * A fingerprint covers this much of each end of a file. An RDB file has its time of creation at the
 * start and its checksum at the end, and an append-only file changes at its end.
 */
const END_BYTES = 64 * 1024;

interface Fingerprints {
  readonly rdb: readonly string[];
  readonly aof: readonly string[];
}

/** The state of Redis's files, compared with the record. */
export interface Survey {
  /** The path of a file that another program has changed or put in place. */
  readonly changed: string | undefined;
  /** True if the record covers all files. */
  readonly isKnown: boolean;
  /** Records the surveyed files as known. */
  accept(): void;
}

export class KnownFiles {
  readonly #files: RedisFiles;
  readonly #folder: string;
  readonly #path: string;

  constructor(files: RedisFiles, folder: string) {
    this.#files = files;
    this.#folder = folder;
    this.#path = join(folder, RECORD);
  }

  /** `usedAt` is the result of lastUseOf() before the start. Throws the errors of the file system. */
  survey(usedAt: number): Survey {
    const { path, modifiedAtStart } = targetOf({ files: this.#files, folder: "", isMember: false });
    const appendOnly = findAppendOnly(dirname(path), this.#files);
    const rdb = modifiedAtStart === undefined ? [] : fingerprintsOf([path]);
    const aof = fingerprintsOf(appendOnly?.parts ?? []);
    const known = this.#read();
    const saves = new SaveRecord(path, this.#folder);
    const isRdbKnown = rdb.every((one) => known?.rdb.includes(one));
    const isAofKnown = aof.every((one) => known?.aof.includes(one));
    // The save of a node that shares `dir`, but has its own data directory, is not meant for this one.
    const isRdbSaved = saves.isOwnFile || saves.otherDataFolder !== undefined;
    let hasRdbChanged = !isRdbKnown && !isRdbSaved;
    let hasAofChanged = !isAofKnown;
    if (known === undefined) {
      // Without a record, only the contents of the RDB file can prove a change.
      const mark = saves.isOwnFile ? readSaveMark(path) : undefined;
      hasRdbChanged &&= this.#isWrittenLater(path, modifiedAtStart!, usedAt);
      hasAofChanged &&=
        mark !== undefined &&
        appendOnly!.bytes !== mark.appendOnlyBytes &&
        appendOnly!.modifiedAt > mark.savedAt;
    }
    return {
      changed: hasRdbChanged ? path : hasAofChanged ? appendOnly!.path : undefined,
      isKnown: known !== undefined && isRdbKnown && isAofKnown,
      // A file that was moved away stays known, in case it is moved back.
      accept: () =>
        this.#write({
          rdb: rdb.length > 0 ? rdb : (known?.rdb ?? []),
          aof: aof.length > 0 ? aof : (known?.aof ?? []),
        }),
    };
  }

  /** Records the RDB file at `path`, which the node has saved. Never throws. */
  noteSaved(path: string): void {
    const known = this.#read();
    try {
      if (known !== undefined) this.#write({ ...known, rdb: fingerprintsOf([path]) });
    } catch {
      // The SaveRecord beside the file covers it too.
    }
  }

  /** Returns true if Redis has created the RDB file after the node got its data. */
  #isWrittenLater(path: string, modifiedAt: number, usedAt: number): boolean {
    const record = new ImportRecord(this.#folder);
    const importedAt = record.imported.modifiedAt;
    if (modifiedAt === importedAt || readSaveMark(path) !== undefined) return false;
    const since = record.isDone ? Math.max(importedAt ?? 0, statSync(record.path).mtimeMs) : usedAt;
    return (readCreationTime(path) ?? 0) > since;
  }

  #read(): Fingerprints | undefined {
    try {
      const { rdb, aof } = JSON.parse(readFileSync(this.#path, "utf8"));
      return { rdb: [...rdb], aof: [...aof] };
    } catch {
      return undefined;
    }
  }

  #write(known: Fingerprints): void {
    if (JSON.stringify(known) === JSON.stringify(this.#read())) return;
    try {
      replaceFile(this.#path, Buffer.from(`${JSON.stringify(known)}\n`));
    } catch {
      // A node must be able to start on a full disk. The next start writes the record.
    }
  }
}

/** Returns the time of the last change to a data directory, in ms since the epoch. */
export function lastUseOf(folder: string): number {
  try {
    return Math.max(...readdirSync(folder).map((name) => statSync(join(folder, name)).mtimeMs));
  } catch {
    return Number.POSITIVE_INFINITY;
  }
}

/** Returns the fingerprints of the files that are not empty. */
function fingerprintsOf(paths: readonly string[]): string[] {
  return paths.flatMap((path) => {
    const file = openSync(path, "r");
    try {
      const { size } = fstatSync(file);
      const hash = createHash("sha256");
      const bytes = Buffer.alloc(Math.min(size, END_BYTES));
      for (const position of [0, size - bytes.length]) {
        hash.update(bytes.subarray(0, readSync(file, bytes, 0, bytes.length, position)));
      }
      return size === 0 ? [] : [`${size}:${hash.digest("hex")}`];
    } finally {
      closeSync(file);
    }
  });
}
