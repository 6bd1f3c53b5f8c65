// Manages the data directory of `--members`. It has a directory for each member, and a file that
// records which members hold data, so that no start can leave one of them out.

import { existsSync, readdirSync, readFileSync } from "node:fs";
import { join } from "node:path";
import { SILENT } from "../../base/logger.ts";
import { HOW_TO_CHANGE_MODE } from "../../base/mode-advice.ts";
import {
  IGNORED_ENTRIES,
  MEMBERS_FILE,
  makeFolder,
  OURS,
  unusable,
} from "../../runtime/node/disk/data-folder.ts";
import {
  type DirectoryLock,
  lockDirectory,
  SUPERVISOR_LOCK,
} from "../../runtime/node/disk/directory-lock.ts";
import { fileIdOf } from "../../runtime/node/disk/disk-folder.ts";
import { LockGuard } from "../../runtime/node/disk/lock-guard.ts";
import { isDataFolder } from "../../runtime/node/disk/placeholder.ts";
import { renameSync } from "../../runtime/node/files/busy-files.ts";
import { replaceFile } from "../../runtime/node/files/replace-file.ts";
import { CannotServeError } from "../refusals.ts";

/** The contents of MEMBERS_FILE. */
interface Contents {
  /** The number of members, which `--members auto` uses. */
  readonly members: number;
  /** The members that belong to a cluster that has formed. */
  readonly placed: readonly number[];
  readonly isAlone: boolean;
}

const IMPORT_RECORD = /^redis-import\./;
const MEMBER_FOLDER = /^member-(\d+)$/;

export class MembersFolder {
  readonly path: string;
  readonly #lock: LockGuard;
  #contents: Contents | undefined;

  private constructor(path: string, lock: LockGuard, contents: Contents | undefined) {
    this.path = path;
    this.#lock = lock;
    this.#contents = contents;
  }

  /** Creates and locks the directory. Throws CannotServeError or RingletError. */
  static async open(path: string, isAlone: boolean): Promise<MembersFolder> {
    let lock: DirectoryLock | undefined;
    try {
      makeFolder(path, 0o700);
      refuseOthers(path);
      makeFolder(join(path, SUPERVISOR_LOCK), 0o700);
      lock = await lockDirectory(join(path, SUPERVISOR_LOCK));
      const contents = readContents(path, isAlone);
      if (contents?.placed.length && contents.isAlone !== isAlone) throw otherKind(path, contents);
      return new MembersFolder(path, guard(lock, join(path, SUPERVISOR_LOCK)), contents);
    } catch (error) {
      await lock?.release();
      if (error instanceof Error) error.message = error.message.replace(`/${SUPERVISOR_LOCK}`, "");
      throw unusable(path, error);
    }
  }

  /** The stored number of members. Undefined until the cluster has formed. */
  get members(): number | undefined {
    return this.placed.length === 0 ? undefined : this.#contents!.members;
  }

  get placed(): readonly number[] {
    return this.#contents?.placed ?? [];
  }

  pathOf(index: number): string {
    return join(this.path, `member-${index}`);
  }

  /** Throws CannotServeError if a start with this many members would miss stored keys. */
  check(members: number, acceptsLoss: boolean): void {
    const needed = Math.max(-1, ...this.placed) + 1;
    if (members < needed) throw tooFewMembers(this.path, needed, members);
    // In a cluster, a member copies its keys from the other machines.
    if (this.#contents?.isAlone !== true || acceptsLoss) return;
    const lost = this.placed.find((index) => !isDataFolder(this.pathOf(index)));
    if (lost === undefined) return;
    throw new CannotServeError(
      `the data of member ${lost} is missing from ${this.pathOf(lost)}; nothing was changed. Restore that directory, or start once with --accept-data-loss yes to go on without its keys`,
    );
  }

  /** Records the start, before any member creates its directory. */
  begin(members: number, isAlone: boolean): void {
    this.#write({ members, placed: this.placed, isAlone });
  }

  notePlaced(index: number): void {
    if (this.placed.includes(index)) return;
    this.#write({ ...this.#contents!, placed: [...this.placed, index].sort((a, b) => a - b) });
  }

  /**
   * Forgets a member that has left the cluster. Its directory is renamed, so that a later member
   * with the same number starts empty. Returns the new path.
   */
  noteLeft(index: number): string {
    const placed = this.placed.filter((one) => one !== index);
    const path = `${this.pathOf(index)}.left-${Date.now()}`;
    this.#write({ ...this.#contents!, members: Math.max(0, ...placed) + 1, placed });
    renameSync(this.pathOf(index), path);
    return path;
  }

  close(): Promise<void> {
    return this.#lock.release();
  }

  #write(contents: Contents): void {
    const text = JSON.stringify(contents);
    // An unchanged file is not written, so that a server can restart on a full disk.
    const path = join(this.path, MEMBERS_FILE);
    if (text === JSON.stringify(this.#contents) && existsSync(path)) return;
    try {
      replaceFile(path, Buffer.from(`${text}\n`));
    } catch (error) {
      throw unusable(this.path, error);
    }
    this.#contents = contents;
  }
}

export const tooFewMembers = (holder: string, needed: number, members: number) =>
  new CannotServeError(
    `${holder} holds the data of ${needed} members, and --members ${members} would hide some of the keys; nothing was changed. Start with --members ${needed}. If you want fewer, first remove the last members with ringlet leave`,
  );

/** Throws if the directory belongs to a single node or to another program. */
function refuseOthers(path: string): void {
  const names = readdirSync(path).filter((name) => !IGNORED_ENTRIES.test(name));
  if (names.some((name) => OURS.test(name) && !IMPORT_RECORD.test(name))) {
    throw new CannotServeError(
      `${path} holds the data of a node that was started without --members; nothing was changed. ${HOW_TO_CHANGE_MODE}`,
    );
  }
  const isOurs = (name: string) => name.startsWith(MEMBERS_FILE) || MEMBER_FOLDER.test(name);
  if (names.length === 0 || names.some(isOurs)) return;
  throw new CannotServeError(
    `${path} contains ${names[0]}, which is not a Ringlet data file; nothing was changed. Use an empty directory, or one that does not exist yet`,
  );
}

/** Reads the file. If it is missing, every member directory is assumed to hold data. */
function readContents(folder: string, isAlone: boolean): Contents | undefined {
  const path = join(folder, MEMBERS_FILE);
  if (!existsSync(path)) {
    const placed = readdirSync(folder).flatMap((name) => MEMBER_FOLDER.exec(name)?.[1] ?? []);
    const members = Math.max(...placed.map(Number)) + 1;
    return placed.length === 0 ? undefined : { members, placed: placed.map(Number), isAlone };
  }
  const text = readFileSync(path, "utf8");
  try {
    const contents: Contents = JSON.parse(text);
    const isWhole = [contents.members - 1, ...contents.placed].every(
      (number) => Number.isInteger(number) && number >= 0,
    );
    if (isWhole && typeof contents.isAlone === "boolean") return contents;
  } catch {
    // The error below has the remedy.
  }
  throw new CannotServeError(
    `${path} is damaged; nothing was changed. Delete it, and the server counts the member directories instead`,
  );
}

function otherKind(path: string, { isAlone }: Contents): CannotServeError {
  return new CannotServeError(
    isAlone
      ? `${path} holds the data of a single machine, which cannot become part of a cluster; nothing was changed. Start it without --peers and --join. ${HOW_TO_CHANGE_MODE}`
      : `${path} belongs to a cluster of several machines; nothing was changed. Start it with its --peers or --join. ${HOW_TO_CHANGE_MODE}`,
  );
}

/** Keeps the supervisor's lock. The members guard their own data, and log deleted locks. */
function guard(lock: DirectoryLock, place: string): LockGuard {
  const id = fileIdOf(place);
  const isReplaced = () => fileIdOf(place) !== id;
  return new LockGuard(lock, { place, isReplaced, hasForeignWrites: () => false }, SILENT);
}
