/**
 * Persists a member's Raft log and snapshots in the files that records.ts describes. The term and
 * the vote are always synced before any message depends on them. Entries are synced according to
 * --fsync. Once the member has started, operations wait for a failing disk instead of rejecting.
 */

import { type Crc32, crc32With } from "../../base/crc32.ts";
import type { Logger } from "../../base/logger.ts";
import { runInSlices } from "../../base/pausable.ts";
import { retainedBytesFor } from "../../base/retained-log.ts";
import type { Runtime } from "../../base/runtime.ts";
import { writeEntry, writeSnapshot } from "../../group/links/packets.ts";
import { DiskRetries } from "../../group/storage/disk-retries.ts";
import { GroupStore, type PersistedState } from "../../group/storage/group-store.ts";
import type { MemberStore } from "../../group/storage/persisted-group.ts";
import type { Configuration } from "../../raft/configuration.ts";
import type { Snapshot } from "../../raft/entry.ts";
import { type LogIndex, type NodeId, START } from "../../raft/position.ts";
import type { HardState, Persist } from "../../raft/ready.ts";
import { isDiskError } from "../../store/disk/damage.ts";
import type { Disk, DiskFile } from "../../store/disk/disk.ts";
import { abandonFile, recreateFile, removeIfPresent } from "../../store/disk/leftovers.ts";
import type { FsyncMode } from "../../store/disk/persisted-table.ts";
import type { Persistence } from "../../store/persistence.ts";
import type { StatePart } from "../transfer/moving-state.ts";
import { Slices, type SlicesRuntime } from "../transfer/slices.ts";
import { FailedEntries } from "./failed-entries.ts";
import { type FoundLog, readLog, writeBegin } from "./found-log.ts";
import { type SnapshotSource, standing } from "./going-state.ts";
import { LogFile } from "./log-file.ts";
import { LogSpace } from "./log-space.ts";
import { NotedLogs } from "./noted-logs.ts";
import {
  DRAFT_END,
  HEAD,
  isDraft,
  RECORD,
  RecordWriter,
  strictFiles,
  strictName,
  writeHardState,
} from "./records.ts";

export interface StrictStoreParts {
  readonly disk: Disk;
  /** Stores the recorded length of the log. Earlier releases stored the whole log here. */
  readonly persistence: Persistence;
  readonly fullName: string;
  readonly runtime: SlicesRuntime & Pick<Runtime, "buffers" | "crc32">;
  readonly log: Logger;
  readonly fsync: () => FsyncMode;
  /** Whether this node is the only founder, so that no other member may have the log. */
  readonly isSoleFounder: boolean;
  /** Whether to continue with the data on disk even if some may be missing (--accept-data-loss). */
  readonly acceptsLoss: boolean;
  /** Replaces the limit for the entries that are loaded into memory at startup. For tests. */
  readonly maxLoadedBytes?: number | undefined;
}

/** The sync interval of "everysec", in ms. */
const SYNC_MS = 1000;
/**
 * A state file is synced after this many bytes. The log is synced concurrently, and its syncs would
 * otherwise wait for all unsynced data of the state file.
 */
const STATE_SYNC_BYTES = 4 * 1024 * 1024;
/**
 * The suffix of files that may lack acknowledged entries. They remain until the member has received
 * the log from the other members.
 */
const UNSURE_END = ".unsure";
/** The name of the empty file that marks a copy. It is followed by the id of a split. */
const COPY_START = "strict-copy-";

export class StrictStore implements MemberStore {
  readonly #parts: StrictStoreParts;
  readonly retries: DiskRetries;
  readonly failedEntries: FailedEntries;
  readonly space: LogSpace;
  readonly #noted: NotedLogs;
  readonly #checksum: Crc32;
  readonly #records: RecordWriter;
  #who: { id: NodeId; founders: Configuration; base: Snapshot } | undefined;
  #state: HardState = { term: START.term, vote: undefined, committed: START.index };
  #log: LogFile | undefined;
  /**
   * The highest index ever written to the current log file. #older has the same for earlier files.
   */
  #last: LogIndex = 0;
  #older: { readonly number: number; readonly last: LogIndex }[] = [];
  #isSafe = true;
  /**
   * Records buffered while the previous log file is synced. #turned resolves once they are written.
   */
  #held: Uint8Array[] | undefined;
  #turned: Promise<void> | undefined;
  #syncAt = 0;
  #hasSetAsideFiles: boolean;
  #copyOf: number | undefined;

  constructor(parts: StrictStoreParts) {
    this.#parts = parts;
    this.#checksum = crc32With(parts.runtime.crc32);
    this.#records = new RecordWriter(this.#checksum, parts.runtime.buffers);
    this.retries = new DiskRetries(parts.runtime);
    this.failedEntries = new FailedEntries(parts.disk, this.retries);
    this.space = new LogSpace(parts.disk, parts.runtime);
    this.#noted = new NotedLogs(parts.persistence, parts.fullName);
    const names = parts.disk.names();
    this.#hasSetAsideFiles = names.some((name) => name.endsWith(UNSURE_END));
    const marker = names.find((name) => name.startsWith(COPY_START));
    this.#copyOf = marker === undefined ? undefined : Number(marker.slice(COPY_START.length));
  }

  // ---- Startup ----

  /**
   * Loads the persisted log and state. Returns undefined if this node is not a member yet, or must
   * rejoin as a new member because it may have lost acknowledged entries.
   * Throws DataDamage, or RingletError DISK_FAILED or DISK_FULL.
   */
  load(): Promise<FoundLog | undefined> {
    return this.retries.run(() => this.#load());
  }

  async #load(): Promise<FoundLog | undefined> {
    const { disk, log, isSoleFounder, acceptsLoss } = this.#parts;
    // Remove files that were still being written when the node stopped.
    for (const name of disk.names()) if (isDraft(name)) disk.remove(name);
    this.failedEntries.load(acceptsLoss);
    if (acceptsLoss) await this.#takeBack();
    if (await this.#migrateEarlier()) return this.#read(false);
    const found = await this.#read(false);
    if (found === undefined) return undefined;
    const isSoleVoter = isSoleFounder && found.founders.voters.length !== 2;
    if (found.mayLack && !isSoleVoter && !acceptsLoss) {
      await this.#setAside();
      log.error(
        "The machine lost its power, and this node may be missing the last writes to the strict databases because --fsync is not set to always. It will copy them from the other members. If a majority of the members lost power, the strict databases stay unavailable: start all members once with --accept-data-loss yes to continue with the newest log.",
      );
      return undefined;
    }
    if (found.mayLack) {
      log.warn(
        "The machine lost its power: the last writes to the strict databases may be missing because --fsync is not set to always.",
      );
    }
    await this.#goOn(found);
    return found;
  }

  /** Loads the readable part of damaged files. Returns undefined if nothing can be recovered. */
  async salvage(): Promise<FoundLog | undefined> {
    try {
      const found = await this.#read(true);
      if (found !== undefined) await this.#goOn(found);
      return found;
    } catch (error) {
      // The files may be readable at the next start.
      if (isDiskError(error)) throw error;
      await this.forget();
      return undefined;
    }
  }

  async #read(isLenient: boolean): Promise<FoundLog | undefined> {
    const { disk, runtime, maxLoadedBytes: fixed } = this.#parts;
    // A copy is forked at an entry that must be in the Raft log, even if later ones are committed.
    const maxLoadedBytes = (filesBytes: number) =>
      this.#copyOf === undefined
        ? (fixed ?? retainedBytesFor(filesBytes))
        : Number.POSITIVE_INFINITY;
    const [noted, checksum] = [await this.#noted.read(), this.#checksum];
    return runInSlices(runtime, readLog({ disk, checksum, noted, isLenient, maxLoadedBytes }));
  }

  async forget(): Promise<void> {
    const { disk } = this.#parts;
    for (const { name } of strictFiles(disk.names())) disk.remove(name);
    await disk.syncNames();
    await this.#noted.clear();
  }

  /**
   * Persists this member's identity and starts its log. `state`, if given, is an empty state whose
   * snapshot says where the log starts.
   */
  async begin(id: NodeId, founders: Configuration, state?: PersistedState): Promise<void> {
    const base = state?.snapshot ?? { at: START, configuration: founders };
    this.#who = { id, founders, base };
    this.#state = { term: START.term, vote: undefined, committed: base.at.index };
    await this.#beginLog();
  }

  async #goOn(found: FoundLog): Promise<void> {
    const { id, founders, base, state, logs, length } = found;
    this.#who = { id, founders, base };
    this.#state = state;
    this.#older = [...logs];
    const { disk } = this.#parts;
    // Remove obsolete log files, and files that were created but never used.
    const rest = strictFiles(disk.names()).filter(
      ({ kind, number }) => kind === "log" && !logs.some((log) => log.number === number),
    );
    for (const { name } of rest) disk.remove(name);
    // After a crash, the end of the last file may not be durable yet, but the member relies on it.
    await disk.sync(strictName("log", logs.at(-1)!.number));
    await this.#beginLog(length);
  }

  /**
   * Migrates a log that an earlier release stored in Persistence to log and state files. Returns
   * false if there is none.
   */
  async #migrateEarlier(): Promise<boolean> {
    const { persistence, fullName, log } = this.#parts;
    const earlier = new GroupStore(persistence, fullName);
    if (await earlier.isStray()) return false;
    const persisted = (await earlier.load())!;
    // An earlier migration may have been interrupted, so start over.
    const { disk } = this.#parts;
    for (const { name } of strictFiles(disk.names())) disk.remove(name);
    const { id, founders, state, snapshot, parts, entries } = persisted;
    this.#who = { id, founders, base: snapshot };
    this.#state = state;
    await this.#beginLog();
    if (parts.length !== 0) {
      await this.#turnOver();
      await this.#writeState(standing({ snapshot, parts }), true);
    }
    this.append({ state, entries, snapshot: undefined, isOptional: false });
    await this.sync();
    await earlier.forget();
    await this.#noted.clear();
    await this.#noteLength();
    log.info("Migrated the Raft log of the strict databases to separate files.");
    return true;
  }

  // ---- Members that may have lost entries ----

  /**
   * Whether this member has set its old files aside. If so, it must not help to found a new group.
   */
  get hasSetAsideFiles(): boolean {
    return this.#hasSetAsideFiles;
  }

  /** Deletes the files that were set aside, once this member has the log of the other members. */
  dropUnsure(): void {
    const { disk } = this.#parts;
    try {
      for (const name of disk.names()) if (name.endsWith(UNSURE_END)) disk.remove(name);
      this.#hasSetAsideFiles = false;
    } catch (error) {
      // The member calls again at its next tick.
      ignoreDiskError(error);
    }
  }

  async #setAside(): Promise<void> {
    const { disk } = this.#parts;
    for (const { name } of strictFiles(disk.names())) disk.rename(name, `${name}${UNSURE_END}`);
    this.#hasSetAsideFiles = true;
    await disk.syncNames();
    await this.#noted.write({ number: 0, written: 0, synced: 0 });
  }

  async #takeBack(): Promise<void> {
    if (!this.hasSetAsideFiles) return;
    // Nothing written since the files were set aside was ever enough to answer a client.
    await this.forget();
    const { disk } = this.#parts;
    for (const name of disk.names()) {
      if (name.endsWith(UNSURE_END)) disk.rename(name, name.slice(0, -UNSURE_END.length));
    }
    this.#hasSetAsideFiles = false;
    await disk.syncNames();
  }

  // ---- Copies of a shard that is being split ----

  /** The id of the split for which the files are a copy. Undefined if they are this member's own. */
  get copyOf(): number | undefined {
    return this.#copyOf;
  }

  /** Sets `copyOf`, or clears it. Resolves when the change would survive a power loss. */
  async markCopy(split: number | undefined): Promise<void> {
    const { disk } = this.#parts;
    const name = `${COPY_START}${split ?? this.#copyOf}`;
    await this.retries.run(async () => {
      removeIfPresent(disk, name);
      if (split !== undefined) disk.create(name).close();
      await disk.syncNames();
    });
    this.#copyOf = split;
  }

  /** Closes and deletes the log and the state. A new log can then be started with begin(). */
  async discard(): Promise<void> {
    await this.close();
    this.#older = [];
    await this.retries.run(() => this.forget());
  }

  /**
   * A copy is synced in every --fsync mode. Its members will be the only ones with the keys that
   * move, and must not lose entries that were acknowledged long before.
   */
  #syncsAlways(): boolean {
    return this.#copyOf !== undefined || this.#parts.fsync() === "always";
  }

  // ---- Normal operation ----

  /**
   * Writes Raft state and entries. Returns true if the caller must await sync() before it
   * acknowledges them. For `replayable`, see RECORD.write. The highest value so far counts.
   */
  append({ state, entries }: Persist, replayable: LogIndex = 0): boolean {
    const log = this.#log!;
    const isSafe = this.#syncsAlways();
    const isHeld = this.#held !== undefined;
    const isNewMode = !isHeld && isSafe !== this.#isSafe;
    if (isNewMode) {
      this.#records.begin(RECORD.mode).u8(isSafe ? 1 : 0);
      log.append(this.#records.done());
      this.#isSafe = isSafe;
    }
    const record = this.#records.begin(RECORD.write);
    writeHardState(record, state);
    record.u32(entries.length);
    for (const entry of entries) writeEntry(record, entry);
    record.integer(replayable);
    const bytes = this.#records.done();
    if (this.#held === undefined) log.append(bytes);
    else this.#held.push(bytes.slice());
    this.space.logged(bytes.length);
    this.#records.release();
    const { term, vote } = this.#state;
    this.#state = state;
    this.#last = Math.max(this.#last, entries.at(-1)?.index ?? 0);
    return (
      isSafe || isHeld || log.isStalled || isNewMode || term !== state.term || vote !== state.vote
    );
  }

  /** Resolves when all writes so far would survive a power loss. Rejects like LogFile.sync(). */
  async sync(): Promise<void> {
    await this.#turned;
    await this.#log!.sync();
  }

  /** Like sync(), but resolves to false if it fails, or if a restart would not find the log. */
  confirmSync(): Promise<boolean> {
    return this.retries.unlessFailing(this.sync()).then(
      () => this.#parts.disk.checkLost?.() !== true,
      () => false,
    );
  }

  /** See Disk.isLost. */
  get isLost(): boolean {
    return this.#parts.disk.isLost === true;
  }

  /** Must be called several times per second. Rejects like sync(). */
  async tick(): Promise<void> {
    const { runtime, fsync } = this.#parts;
    const now = runtime.monotonic();
    if (this.#log === undefined || now < this.#syncAt) return;
    if (this.retries.lastingError !== undefined) return;
    this.#syncAt = now + SYNC_MS;
    if (fsync() === "everysec" && !this.#syncsAlways()) await this.sync();
    await this.#noteLength();
  }

  /**
   * Writes a snapshot and deletes the log files that it covers. Resolves to the snapshot's
   * metadata, or to undefined if the write was cancelled or the disk refused it.
   */
  async compact(state: SnapshotSource): Promise<Snapshot | undefined> {
    try {
      await this.#turnOver();
      return await this.#writeState(state, false);
    } catch (error) {
      if (!isDiskError(error)) throw error;
      this.snapshotFailed(error);
      return undefined;
    }
  }

  snapshotFailed({ message: reason }: Error): void {
    this.space.failedSnapshots++;
    this.#parts.log.warn(
      "Could not write a snapshot of the strict databases. The Raft log remains in use, and no data is lost. The log grows until a snapshot succeeds.",
      { reason },
    );
  }

  /**
   * Writes a snapshot received from another member, which replaces the whole log. Each attempt
   * iterates over the parts again.
   */
  async replace(persist: Persist, state: PersistedState): Promise<void> {
    // Until the snapshot is stored, a restart finds the old entries, which may conflict with it. The
    // new commit index would commit them.
    this.#state = { ...persist.state, committed: this.#state.committed };
    await this.retries.run(() => this.#turnOver());
    await this.retries.run(() => this.#writeState(standing(state), true));
    this.#state = persist.state;
    if (persist.entries.length !== 0) this.append(persist);
    await this.sync();
  }

  /** Syncs the log and marks a clean shutdown, so that nothing is lost in any --fsync mode. */
  async close(): Promise<void> {
    const log = this.#log;
    if (log === undefined) return;
    this.#log = undefined;
    try {
      await log.sync();
      this.#records.begin(RECORD.end);
      log.append(this.#records.done());
      await log.sync();
    } finally {
      log.close();
    }
  }

  /** A failure is harmless, because the recorded length is a lower bound. */
  async #noteLength(): Promise<void> {
    // A restart ignores a file without its first record, unless the file has been recorded.
    if (this.#log === undefined || this.#log.synced === 0) return;
    const { number, written, synced } = this.#log;
    await this.#noted.write({ number, written, synced }).catch(ignoreDiskError);
  }

  /** Starts a new log file. `before` is the valid length of the previous file. */
  async #beginLog(before = 0): Promise<void> {
    const { disk } = this.#parts;
    let number: number | undefined;
    await this.retries.run(async () => {
      number ??= (strictFiles(disk.names()).at(-1)?.number ?? 0) + 1;
      const name = strictName("log", number);
      this.#enter(number, recreateFile(disk, name, HEAD), before);
      const log = this.#log!;
      try {
        await this.sync();
        await disk.syncNames();
      } catch (error) {
        this.#log = undefined;
        abandonFile(disk, name, log);
        throw error;
      }
    });
    this.space.filesChanged();
    await this.#noteLength();
  }

  /** Makes `file`, which already contains HEAD, the current log file. */
  #enter(number: number, file: DiskFile, before: number): void {
    this.#isSafe = this.#syncsAlways();
    const [previous = 0] = this.#older.slice(-1).map((log) => log.number);
    const { power } = this.#parts.disk;
    const record = this.#records.begin(RECORD.begin);
    const own = { state: this.#state, power, isSafe: this.#isSafe, previous, before };
    writeBegin(record, { ...this.#who!, ...own });
    this.#log = new LogFile(this.#parts.disk, this.retries, number, file);
    this.#log.append(this.#records.done());
    this.#last = 0;
  }

  /**
   * Switches to a new log file after syncing the current one. Only the last file may end in a torn
   * record.
   */
  async #turnOver(): Promise<void> {
    const { disk } = this.#parts;
    const old = this.#log!;
    const number = old.number + 1;
    const name = strictName("log", number);
    const file = recreateFile(disk, name, HEAD);
    try {
      await file.sync();
      await disk.syncNames();
      await old.sync();
    } catch (error) {
      abandonFile(disk, name, file);
      throw error;
    }
    // Under load there are always new writes during a sync, so buffer further writes for the new
    // file.
    this.#held = [];
    this.#older.push({ number: old.number, last: this.#last });
    this.#last = 0;
    this.#turned = old.sync().then(() => {
      const [held, last] = [this.#held!, this.#last];
      this.#held = undefined;
      this.#turned = undefined;
      this.#enter(number, file, old.written);
      for (const bytes of held) this.#log!.append(bytes);
      this.#last = last;
      old.close();
    });
    await this.#turned;
  }

  /** Writes a state file after #turnOver(). With `isNew`, all earlier log files become obsolete. */
  async #writeState(state: SnapshotSource, isNew: boolean): Promise<Snapshot | undefined> {
    try {
      const snapshot = await this.#replaceFiles(state, isNew);
      this.space.draftEnded(snapshot === undefined ? "abandoned" : "written");
      return snapshot;
    } catch (error) {
      const isFull = isDiskError(error) && error.code === "DISK_FULL";
      this.space.draftEnded(isFull ? "disk full" : "abandoned");
      throw error;
    }
  }

  async #replaceFiles(state: SnapshotSource, isNew: boolean): Promise<Snapshot | undefined> {
    const { disk, runtime } = this.#parts;
    const { number } = this.#log!;
    const name = strictName("state", number);
    const draft = `${name}${DRAFT_END}`;
    const records = new RecordWriter(this.#checksum, runtime.buffers);
    // An earlier attempt may have been unable to remove its draft.
    for (const old of disk.names())
      if (isDraft(old) && old.startsWith("strict-state-")) disk.remove(old);
    const file = disk.create(draft);
    this.space.draftBegun();
    let snapshot: Snapshot;
    /** The number of the oldest log file that has entries after the snapshot. */
    let since: number;
    try {
      file.append(HEAD);
      let count = 0;
      let unsynced = 0;
      const write = ({ kind, bytes }: StatePart): void => {
        records.begin(RECORD_OF[kind]).bytes(bytes);
        const record = records.done();
        if (!isNew) this.space.requireForDraft(record.length);
        file.append(record);
        this.space.drafted(record.length, kind === "change");
        count++;
        unsynced += bytes.length;
      };
      const slices = new Slices(runtime);
      slices.begin();
      for (const part of state.parts) {
        write(part);
        if (!slices.isOver()) continue;
        if (unsynced >= STATE_SYNC_BYTES) {
          await file.sync();
          unsynced = 0;
        }
        await new Promise<void>((done) => slices.goOn(done));
        slices.begin();
      }
      for (let delay = state.delay?.(); delay !== undefined; delay = state.delay?.()) await delay;
      const end = state.end();
      if (end === undefined) {
        disk.remove(draft);
        return undefined;
      }
      for (const part of end.parts) write(part);
      snapshot = end.snapshot;
      const older = isNew ? undefined : this.#older.find(({ last }) => last > snapshot.at.index);
      since = older?.number ?? number;
      const record = records.begin(RECORD.state);
      writeSnapshot(record, snapshot);
      record.integer(since);
      file.append(records.done());
      records.begin(RECORD.end).u32(count);
      file.append(records.done());
      // The snapshot is useless without the first record of the log that continues it.
      await Promise.all([file.sync(), this.#log?.sync()]);
      disk.rename(draft, name);
    } catch (error) {
      abandonFile(disk, draft, file);
      throw error;
    } finally {
      records.release();
      file.close();
    }
    await disk.syncNames();
    this.#older = this.#older.filter((log) => log.number >= since);
    for (const old of strictFiles(disk.names())) {
      if (old.number >= (old.kind === "log" ? since : number)) continue;
      disk.remove(old.name, this.space.isTight);
    }
    return snapshot;
  }
}

function ignoreDiskError(error: unknown): void {
  if (!isDiskError(error)) throw error;
}

const RECORD_OF = { page: RECORD.part, change: RECORD.change, head: RECORD.head } as const;
