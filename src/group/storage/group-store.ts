/**
 * Persists a member's Raft state, log and snapshot in the groups area of a Persistence.
 *
 * A key consists of the area, the length-prefixed group name and the record kind. Entries and
 * snapshot parts add their number, big-endian. Every value is sealed with a checksum, except for
 * snapshot parts. Parts are stored exactly as they are sent to other members, and their checksums
 * are at the end of the snapshot record.
 */

import { crc32 } from "../../base/crc32.ts";
import { RingletError } from "../../base/errors.ts";
import { FieldReader, FieldWriter } from "../../base/fields.ts";
import { decodeUtf8 } from "../../base/utf8.ts";
import type { Configuration } from "../../raft/configuration.ts";
import type { Entry, Snapshot } from "../../raft/entry.ts";
import { type LogIndex, type NodeId, START } from "../../raft/position.ts";
import type { HardState, Persist } from "../../raft/ready.ts";
import { DataDamage, isDiskError } from "../../store/disk/damage.ts";
import { AREA, type Change, type Persistence } from "../../store/persistence.ts";
import { isSealed, isSound, sealed } from "../../store/sealed.ts";
import {
  readConfiguration,
  readEntry,
  readSnapshot,
  writeConfiguration,
  writeEntry,
  writeSnapshot,
} from "../links/packets.ts";
import type { DiskRetries } from "./disk-retries.ts";

/** The state that a member loads at startup. */
export interface PersistedGroup {
  readonly id: NodeId;
  /** The group's initial configuration. */
  readonly founders: Configuration;
  readonly state: HardState;
  readonly snapshot: Snapshot;
  /** The serialized state machines of the snapshot. Empty for a snapshot at START. */
  readonly parts: readonly Uint8Array[];
  /** The log entries after the snapshot. */
  readonly entries: readonly Entry[];
}

/** A snapshot's metadata and its serialized state. */
export interface PersistedState {
  readonly snapshot: Snapshot;
  readonly parts: Iterable<Uint8Array>;
}

const KEY = { identity: 1, state: 2, snapshot: 3, entry: 4, part: 5 } as const;
/** The number of bytes to read or write at a time. */
const PAGE_BYTES = 4 * 1024 * 1024;

const isDiskFull = (error: unknown): error is RingletError =>
  error instanceof RingletError && error.code === "DISK_FULL";

export class GroupStore {
  /** Undefined if failed writes are not repeated. */
  readonly retries: DiskRetries | undefined;
  readonly #persistence: Persistence;
  readonly #prefix: Uint8Array;
  readonly #group: string;
  /** The index of the last persisted entry. */
  #last: LogIndex = START.index;
  /**
   * The generation of the current snapshot's parts. They stay on disk until the next snapshot is
   * complete.
   */
  #generation = 0;

  constructor(persistence: Persistence, group: string, retries?: DiskRetries) {
    this.retries = retries;
    const name = new TextEncoder().encode(group);
    this.#persistence = persistence;
    this.#group = group;
    this.#prefix = Uint8Array.of(AREA.groups, name.length, ...name);
  }

  /** Returns the full names of all persisted groups. */
  static async namesIn(persistence: Persistence): Promise<readonly string[]> {
    const names: string[] = [];
    for (let from = Uint8Array.of(AREA.groups); ;) {
      const [entry] = await persistence.scan(from, Uint8Array.of(AREA.groups + 1), { entries: 1 });
      if (entry === undefined) return names;
      const end = 2 + entry.key[1]!;
      names.push(decodeUtf8(entry.key.subarray(2, end)));
      // Skip the remaining keys of this group.
      from = Uint8Array.of(...entry.key.subarray(0, end), 0xff);
    }
  }

  /**
   * Loads the group. Returns undefined if this node was never a member. Throws DataDamage if a
   * record is missing or corrupt.
   */
  async load(): Promise<PersistedGroup | undefined> {
    const identity = await this.#get(KEY.identity);
    if (identity === undefined) {
      if (await this.#isEmpty()) return undefined;
      throw this.#damage("its member id");
    }
    try {
      const { last, ...persisted } = await this.#loadLog(identity);
      const state = await this.#get(KEY.state);
      const wasPersisted = persisted.entries.length > 0 || isSealed(identity);
      if (state === undefined && wasPersisted) throw this.#damage("its vote");
      const { noted = last, ...hardState } = readState(state);
      if (noted !== last) throw this.#damage(`entry ${last + 1} of its log`);
      this.#last = last;
      return { ...persisted, state: hardState };
    } catch (cause) {
      const isUndecodable = cause instanceof RingletError && !(cause instanceof DataDamage);
      if (!isUndecodable || isDiskError(cause)) throw cause;
      throw this.#damage("an unreadable record");
    }
  }

  /**
   * Recovers what it can from a damaged group that no other node has, by truncating the log before
   * the first unreadable entry. If the identity or the snapshot is unreadable too, deletes the
   * group and returns undefined.
   */
  async salvage(): Promise<PersistedGroup | undefined> {
    try {
      const { last, ...persisted } = await this.#loadLog((await this.#get(KEY.identity))!, true);
      const before = await this.#get(KEY.state).then(readState, () => readState(undefined));
      const state = {
        term: Math.max(before.term, persisted.entries.at(-1)?.term ?? persisted.snapshot.at.term),
        vote: before.vote,
        committed: Math.min(before.committed, last),
      };
      this.#last = last;
      const changes = [
        this.#clear(KEY.entry, last + 1),
        this.#put(KEY.state, encodeState(state, last)),
      ];
      await this.#write(changes, true);
      return { ...persisted, state };
    } catch (error) {
      if (isDiskError(error)) throw error;
      await this.forget();
      return undefined;
    }
  }

  /** If `allowsTruncation` is true, a damaged entry ends the log instead of causing an error. */
  async #loadLog(identity: Uint8Array, allowsTruncation = false) {
    const reader = new FieldReader(identity);
    const who = { id: reader.text(), founders: readConfiguration(reader) };
    const persisted = await this.#loadSnapshot(await this.#get(KEY.snapshot), who.founders);
    const entries = await this.#loadEntries(persisted.snapshot.at.index, allowsTruncation);
    const last = entries.at(-1)?.index ?? persisted.snapshot.at.index;
    return { ...who, ...persisted, entries, last };
  }

  /** Returns true if the group has records on disk but no identity record. */
  async isStray(): Promise<boolean> {
    return (await this.#persistence.get(this.#keyOf(KEY.identity))) === undefined;
  }

  /** Deletes all records of the group. */
  forget(): Promise<void> {
    const [from, to] = this.#all;
    this.#last = START.index;
    return this.#write([{ kind: "clear", from, to }], true);
  }

  /** Waits while the disk is full. Other errors are final, because they may come from a sync. */
  #write(changes: readonly Change[], sync: boolean): Promise<void> {
    const write = () => this.#persistence.write(changes, sync);
    return this.retries?.run(write, isDiskFull) ?? write();
  }

  get #all(): readonly [from: Uint8Array, to: Uint8Array] {
    return [this.#prefix, Uint8Array.of(...this.#prefix, 0xff)];
  }

  async #isEmpty(): Promise<boolean> {
    return (await this.#persistence.scan(...this.#all, { entries: 1 })).length === 0;
  }

  async #get(kind: number): Promise<Uint8Array | undefined> {
    const key = this.#keyOf(kind);
    const value = await this.#persistence.get(key);
    if (value !== undefined && !isSound(key, value)) throw this.#damage("a value");
    return value;
  }

  #damage(what: string): DataDamage {
    return new DataDamage(
      "DATA_CORRUPT",
      `this node's stored copy of the group ${this.#group} is damaged (${what})`,
    );
  }

  /**
   * Persists this member's identity, and `state` if the log does not begin at START. This must be
   * the group's first write.
   */
  async begin(id: NodeId, founders: Configuration, state?: PersistedState): Promise<void> {
    const writer = new FieldWriter().text(id);
    writeConfiguration(writer, founders);
    this.#last = state?.snapshot.at.index ?? START.index;
    const hardState = { term: START.term, vote: undefined, committed: this.#last };
    const changes = [
      this.#put(KEY.identity, writer),
      this.#put(KEY.state, encodeState(hardState, this.#last)),
    ];
    if (state !== undefined) changes.push(...(await this.#writeParts(state)));
    await this.#write(changes, true);
  }

  /**
   * Persists the hard state and new entries. `state` holds the contents of `persist.snapshot`, if
   * there is one.
   */
  async persist(persist: Persist, state: PersistedState | undefined): Promise<void> {
    if (state !== undefined) this.#last = state.snapshot.at.index;
    this.#last = persist.entries.at(-1)?.index ?? this.#last;
    const changes: Change[] = [this.#put(KEY.state, encodeState(persist.state, this.#last))];
    if (state !== undefined) {
      changes.push(...(await this.#writeParts(state)), this.#clear(KEY.entry));
    }
    const [first] = persist.entries;
    if (first !== undefined) changes.push(this.#clear(KEY.entry, first.index));
    for (const entry of persist.entries) {
      const writer = new FieldWriter();
      writeEntry(writer, entry);
      changes.push(this.#put(KEY.entry, writer, entry.index));
    }
    await this.#write(changes, true);
  }

  /** Persists a snapshot and deletes the entries before `from`. */
  async compact(state: PersistedState, from: LogIndex): Promise<void> {
    const changes = await this.#writeParts(state);
    changes.push(this.#clear(KEY.entry, 0, from));
    await this.#write(changes, true);
  }

  async #loadSnapshot(bytes: Uint8Array | undefined, founders: Configuration) {
    if (bytes === undefined) return { snapshot: { at: START, configuration: founders }, parts: [] };
    const reader = new FieldReader(bytes);
    this.#generation = reader.u32();
    const count = reader.u32();
    const snapshot = readSnapshot(reader);
    // Snapshots from older releases have no checksums.
    const sums = reader.isAtEnd ? undefined : Array.from({ length: count }, () => reader.u32());
    const parts: Uint8Array[] = [];
    for (let part = 0; part < count; part++) {
      const value = await this.#persistence.get(this.#partKey(this.#generation, part));
      if (value === undefined || (sums !== undefined && crc32(value) !== sums[part])) {
        throw this.#damage(`part ${part} of its snapshot`);
      }
      parts.push(value);
    }
    return { snapshot, parts };
  }

  async #loadEntries(after: LogIndex, allowsTruncation: boolean): Promise<readonly Entry[]> {
    const entries: Entry[] = [];
    for (let from = after + 1; ; from = entries.at(-1)!.index + 1) {
      const page = await this.#persistence.scan(
        this.#keyOf(KEY.entry, from),
        this.#keyOf(KEY.entry + 1),
        { bytes: PAGE_BYTES },
      );
      if (page.length === 0) return entries;
      for (const { key, value } of page) {
        const next = (entries.at(-1)?.index ?? after) + 1;
        const entry = isSound(key, value) ? readEntry(new FieldReader(value)) : undefined;
        if (entry?.index !== next) {
          if (allowsTruncation) return entries;
          throw this.#damage(`entry ${next} of its log`);
        }
        entries.push(entry);
      }
    }
  }

  /**
   * Writes the parts of a snapshot, and returns the final changes that make it the current
   * snapshot.
   */
  async #writeParts({ snapshot, parts }: PersistedState): Promise<Change[]> {
    const before = this.#generation;
    const generation = before + 1;
    const sums: number[] = [];
    let changes: Change[] = [];
    let bytes = 0;
    for (const value of parts) {
      changes.push({ kind: "put", key: this.#partKey(generation, sums.length), value });
      sums.push(crc32(value));
      bytes += value.length;
      if (bytes < PAGE_BYTES) continue;
      await this.#write(changes, false);
      changes = [];
      bytes = 0;
    }
    this.#generation = generation;
    const writer = new FieldWriter().u32(generation).u32(sums.length);
    writeSnapshot(writer, snapshot);
    for (const sum of sums) writer.u32(sum);
    return [
      ...changes,
      this.#put(KEY.snapshot, writer),
      { kind: "clear", from: this.#partKey(0, 0), to: this.#partKey(generation, 0) },
    ];
  }

  #put(kind: number, writer: FieldWriter, number?: number): Change {
    const key = this.#keyOf(kind, number);
    return { kind: "put", key, value: sealed(key, writer) };
  }

  #clear(kind: number, from?: number, to?: number): Change {
    const end = to === undefined ? this.#keyOf(kind + 1) : this.#keyOf(kind, to);
    return { kind: "clear", from: this.#keyOf(kind, from), to: end };
  }

  #keyOf(kind: number, number?: number): Uint8Array {
    const { length } = this.#prefix;
    const key = new Uint8Array(length + 1 + (number === undefined ? 0 : 8));
    key.set(this.#prefix);
    key[length] = kind;
    if (number !== undefined) new DataView(key.buffer).setBigUint64(length + 1, BigInt(number));
    return key;
  }

  #partKey = (generation: number, part: number): Uint8Array =>
    this.#keyOf(KEY.part, generation * 2 ** 20 + part);
}

const NO_VOTE = "";

/** `last` is the index of the last log entry. */
function encodeState({ term, vote, committed }: HardState, last: LogIndex): FieldWriter {
  return new FieldWriter()
    .integer(term)
    .text(vote ?? NO_VOTE)
    .integer(committed)
    .integer(last);
}

/**
 * Decodes the hard state. `noted` is the expected index of the last log entry. Older releases did
 * not write it.
 */
function readState(bytes: Uint8Array | undefined): HardState & { readonly noted?: LogIndex } {
  if (bytes === undefined) return { term: 0, vote: undefined, committed: 0 };
  const reader = new FieldReader(bytes);
  const term = reader.integer();
  const vote = reader.text();
  const state = { term, vote: vote === NO_VOTE ? undefined : vote, committed: reader.integer() };
  return reader.isAtEnd ? state : { ...state, noted: reader.integer() };
}
