// Decides what a starting node does with the data files of Redis or Valkey in `dir`. A node without
// data imports them. In every other case, the node logs why it does not, or refuses to start.

import { existsSync } from "node:fs";
import { join, relative, resolve, sep } from "node:path";
import { RingletError } from "../base/errors.ts";
import type { Logger } from "../base/logger.ts";
import type { ServedNode } from "../doors/served-node.ts";
import { ImportRecord } from "../runtime/node/disk/import-record.ts";
import { isDataFolder, LMDB_FILE } from "../runtime/node/disk/placeholder.ts";
import { localWord } from "../runtime/node/local-shell.ts";
import type { RedisFiles } from "../runtime/node/redis-files-option.ts";
import { type FoundFiles, findRedisFiles, findSimilarNames, namesOf } from "./find.ts";
import { KnownFiles, lastUseOf, type Survey } from "./known-files.ts";
import { isNewerThan, SaveRecord } from "./save/file-identity.ts";
import { serveSaves } from "./save/saves.ts";

export interface StartingNode {
  /** The data directory, or "" without persistence. */
  readonly folder: string;
  /** True if no node has used `folder` yet. By default, the files in it show that. */
  readonly isNew?: boolean;
  readonly isMember: boolean;
  readonly hasBackend: boolean;
  readonly log: Logger;
}

export class FirstStart {
  readonly #files: RedisFiles;
  readonly #node: StartingNode;
  readonly #record: ImportRecord | undefined;
  /** True if no node has used the data directory yet, or if there is no persistence. */
  readonly #isNew: boolean;
  /** When the data directory was last changed before this start. */
  readonly #usedAt: number;
  /** Set once the import is complete. Returns true if a client has connected since then. */
  #hasServed: (() => boolean) | undefined;

  /**
   * Call this before the data directory is opened. Throws RingletError REDIS_FILES_IN_CLUSTER,
   * REDIS_FILES_MISMATCH or REDIS_FILES_UNREADABLE.
   */
  constructor(files: RedisFiles, node: StartingNode) {
    this.#files = files;
    this.#node = node;
    const { folder, isMember, hasBackend } = node;
    this.#record = folder === "" ? undefined : new ImportRecord(folder);
    this.#isNew = node.isNew ?? (folder === "" || !isDataFolder(folder));
    this.#usedAt = lastUseOf(folder);
    this.#refuseOtherServer();
    if (!isMember || hasBackend || !this.#isNew) return;
    const found = findRedisFiles(files);
    if (found === undefined || found.isSaved) return;
    throw new RingletError(
      "REDIS_FILES_IN_CLUSTER",
      `${found.path} holds data of Redis, which a cluster member does not import at startup, because each member would overwrite the cluster's data with its own copy; nothing was changed. Set --dir to an empty directory on every member, start the cluster, and then run this once: ${importCommand(found)}`,
    );
  }

  /**
   * Imports the files if that is due, and resolves when the data is durable. Call it before any
   * listener is opened. Rejects with RingletError.
   */
  async load(served: ServedNode): Promise<void> {
    const { folder, isMember, hasBackend, log } = this.#node;
    const record = this.#record;
    const survey = this.#survey();
    if (isMember || hasBackend || record?.isDone) {
      this.#refuseChanged(survey);
      this.#reportSkipped(survey?.isKnown === true);
      return;
    }
    if (record === undefined) this.#warnOfUnusedFolder();
    const found = findRedisFiles(this.#files);
    if (found === undefined) {
      if (this.#isNew) this.#warnOfOtherNames();
      survey?.accept();
      if (!record?.isUnfinished) return;
      throw new RingletError(
        "REDIS_IMPORT_UNFINISHED",
        `${folder} holds an unfinished import, and Redis's files are no longer in ${this.#files.dir ?? "the current directory"}. Put them back to repeat the import, or delete ${folder} to start empty`,
      );
    }
    const { loadFiles } = await import("./load-files.ts");
    if (!(await loadFiles(served, found, record, survey?.accept))) {
      this.#refuseChanged(survey);
      log.warn(
        `Redis's files were not imported, because the node already has data. To replace its data with them, stop the node, move ${folder} away, and start it again. To add their keys, run: ${importCommand(found)}. Otherwise move them away to silence this warning.`,
        { data: folder },
      );
      return;
    }
    const { statistics } = served.dispatcher;
    const accepted = statistics.acceptedClients;
    this.#hasServed = () => statistics.acceptedClients > accepted;
  }

  /** Lets the node write the RDB file. Call it after load(). */
  serveSaves(served: ServedNode, closed: Promise<unknown>): void {
    const { folder, isMember, hasBackend } = this.#node;
    if (!hasBackend) serveSaves(served, { files: this.#files, folder, isMember }, closed);
  }

  /**
   * Makes the next start repeat the import, after this start has failed without serving a client.
   * The usual cause is that Redis still holds the port, in which case its files will change again.
   */
  async abandon(): Promise<void> {
    if (this.#hasServed?.() === false) await this.#record?.reopen().catch(() => {});
  }

  /** Returns undefined if the node never imports files into a data directory, or cannot read them. */
  #survey(): Survey | undefined {
    const { folder, isMember, hasBackend } = this.#node;
    if (folder === "" || isMember || hasBackend) return undefined;
    try {
      return new KnownFiles(this.#files, folder).survey(this.#usedAt);
    } catch {
      // The import or #reportSkipped() gives the reason.
      return undefined;
    }
  }

  /** Throws RingletError REDIS_FILES_CHANGED, or else accepts the files as they are. */
  #refuseChanged(survey: Survey | undefined): void {
    if (survey?.changed === undefined) {
      survey?.accept();
      return;
    }
    const { changed: path } = survey;
    const { folder } = this.#node;
    throw new RingletError(
      "REDIS_FILES_CHANGED",
      `another program has changed or replaced ${path}, and the node's own data in ${folder} does not have those changes; nothing was changed. To use Redis's files, move ${folder} away, together with the RDB file or the append-only files if they are outdated. To keep the node's data, move the changed files away. You can then add their keys with ringlet snapshot import`,
    );
  }

  /**
   * Throws if the data directory was imported from another server's files. Several servers may
   * share a `dir` under different file names, which gives them the same default data directory.
   */
  #refuseOtherServer(): void {
    const { path, names } = this.#record?.imported ?? {};
    if (path === undefined || names === undefined) return;
    let found: FoundFiles | undefined;
    try {
      found = findRedisFiles(this.#files);
    } catch {
      // load() logs the reason.
      return;
    }
    if (found === undefined || found.names === names) return;
    if (path.endsWith(sep + relative(this.#files.dir ?? ".", found.path))) return;
    throw new RingletError(
      "REDIS_FILES_MISMATCH",
      `${this.#node.folder} holds the data that was imported from ${path}, but this configuration names ${found.path}; nothing was changed. If several servers share this dir, give each its own --data directory. To use the data that was already imported, move ${found.path} away`,
    );
  }

  #warnOfOtherNames(): void {
    const names = findSimilarNames(this.#files);
    if (names.length === 0) return;
    this.#node.log.warn(
      `The node starts empty, because no file with the configured names has data. To import ${names.slice(0, 5).join(" or ")}, set dbfilename, appendfilename or appenddirname, and restart the node before clients write to it.`,
      { dir: this.#files.dir ?? "." },
    );
  }

  /** `isKnown` is true if the contents of the files are known to be unchanged. */
  #reportSkipped(isKnown: boolean): void {
    const { folder, isMember, hasBackend, log } = this.#node;
    let found: FoundFiles | undefined;
    try {
      found = findRedisFiles(this.#files);
    } catch (error) {
      // The node does not need the files, so this does not stop the start.
      log.warn("The node could not check Redis's files.", { reason: (error as Error).message });
    }
    if (found === undefined) return;
    const { path } = found;
    const rdb = resolve(this.#files.dir ?? ".", namesOf(this.#files).rdb);
    const saves = new SaveRecord(rdb, folder);
    // A backup that was put in place may be older than the imported file, or equal to the saved one.
    const isPutInPlace = isNewerThan(rdb, saves.path, this.#record?.path ?? saves.path);
    const isOwnFile = path === rdb && saves.isOwnFile;
    if (!this.#isNew && isOwnFile && !isPutInPlace) return;
    const importedAt = this.#record?.imported.modifiedAt ?? 0;
    if (hasBackend) {
      log.warn("Redis's files were not imported: in proxy mode, the backend stores the data.", {
        path,
      });
    } else if (isMember && found.isSaved) {
      log.warn(
        `A cluster member does not load the RDB file, and gets its data from the other members. If the whole cluster has lost its data, copy the file before the next save replaces it, and run this once: ${importCommand(found)}`,
      );
    } else if (isMember) {
      log.warn(
        `A cluster member does not import Redis's files at startup. If the cluster does not have their keys yet, run this once: ${importCommand(found)}. Move them away to silence this warning.`,
      );
    } else if (isOwnFile || (isPutInPlace && found.modifiedAt <= importedAt)) {
      log.warn(
        `The RDB file was not loaded, because the node has its own data in ${folder}. To restore the file as a backup, stop the node, move that directory and any append-only files away, and start it again. To add its keys, run: ${importCommand({ path: rdb })}`,
      );
    } else if (!isKnown && found.modifiedAt !== importedAt) {
      log.warn(
        `Redis's files may have changed since they were imported, and the node does not have such changes. To replace the node's data with them, stop the node, delete ${folder}, and start it again. If the changes are in append-only files, move the RDB file away before that start. To add their keys, run: ${importCommand(found)}`,
      );
    }
  }

  #warnOfUnusedFolder(): void {
    const data = join(this.#files.dir ?? ".", "ringlet");
    if (!existsSync(join(data, LMDB_FILE))) return;
    this.#node.log.warn(
      "Persistence is off, so the node does not load the data that it stored earlier. Set appendonly yes to load it.",
      { data },
    );
  }
}

function importCommand({ path }: Pick<FoundFiles, "path">): string {
  return `ringlet snapshot import ${localWord(path)} --node <host:port>`;
}
