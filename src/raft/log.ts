/**
 * The in-memory Raft log of one member: the entries after the last compaction. It tracks how far
 * the log is durable on this member, committed, and handed out to be applied.
 */
import type { Configuration } from "./configuration.ts";
import { type Entry, type Snapshot, sizeOf } from "./entry.ts";
import { RaftError } from "./error.ts";
import { LARGE_ENTRY_BYTES } from "./limits.ts";
import type { LogIndex, Position, Term } from "./position.ts";

/** The last index of a pending disk write. The index is lowered if the log is truncated. */
export interface DurableMark {
  index: LogIndex;
}

/** Storage for the command bytes of the entries in a log. */
export interface EntryMemory {
  /** Returns a copy of an entry's command. */
  keep(command: Uint8Array, index: LogIndex): Uint8Array;
  /** Releases the entries up to `index`. Messages created earlier may still refer to them. */
  free(index: LogIndex): void;
  /** Drops all entries. Other code may keep referring to them for a long time. */
  forget(): void;
}

const NO_ENTRIES: readonly Entry[] = [];

export class Log {
  /** The entries from #start.index + 1 onwards. */
  #entries: Entry[];
  #bytes = 0;
  #lastLarge: LogIndex = 0;
  #start: Position;
  /** The configuration changes, oldest first. The first is the configuration at #start. */
  #configurations: { readonly from: LogIndex; readonly configuration: Configuration }[];
  #committed: LogIndex;
  #applied: LogIndex;
  #durable: LogIndex;
  /** The last index that has been handed to the host for persisting. */
  #written: LogIndex;
  readonly #isVolatile: boolean;
  readonly #memory: EntryMemory | undefined;
  /** The pending disk writes that complete in the background. */
  readonly #marks = new Set<DurableMark>();

  /**
   * Creates a log from its persisted parts.
   * - `entries` are the entries after the snapshot. All of them are durable.
   * - `committed` is the last known commit index.
   * - `isVolatile` means that nothing is persisted, so entries count as durable once appended.
   * - `memory` stores copies of appended commands. Without it, callers must not modify them.
   */
  constructor(
    snapshot: Snapshot,
    entries: readonly Entry[],
    committed: LogIndex,
    isVolatile = false,
    memory?: EntryMemory,
  ) {
    this.#isVolatile = isVolatile;
    this.#memory = memory;
    this.#start = snapshot.at;
    this.#entries = [];
    this.#configurations = [{ from: snapshot.at.index, configuration: snapshot.configuration }];
    this.#applied = snapshot.at.index;
    this.#committed = snapshot.at.index;
    // Persisted entries are not copied into `memory`, which would double their size at startup.
    this.#push(entries);
    this.#durable = this.last.index;
    this.#written = this.last.index;
    this.commit(Math.min(committed, this.last.index));
  }

  get last(): Position {
    return this.#entries.at(-1) ?? this.#start;
  }

  /** The position of the last compacted entry. All later entries are in memory. */
  get start(): Position {
    return this.#start;
  }

  /** The size of all entries in memory. */
  get bytes(): number {
    return this.#bytes;
  }

  /** No entry after this index is larger than LARGE_ENTRY_BYTES. */
  get lastLarge(): LogIndex {
    return this.#lastLarge;
  }

  get committed(): LogIndex {
    return this.#committed;
  }

  get applied(): LogIndex {
    return this.#applied;
  }

  /** The index up to which the log is durable on this member. */
  get durable(): LogIndex {
    return this.#isVolatile ? this.last.index : this.#durable;
  }

  /** The latest configuration in the log, whether or not it is committed. */
  get configuration(): Configuration {
    return this.#configurations.at(-1)!.configuration;
  }

  /** The index at which the latest configuration was appended. */
  get configurationIndex(): LogIndex {
    return this.#configurations.at(-1)!.from;
  }

  configurationAt(index: LogIndex): Configuration {
    return this.#configurations.findLast(({ from }) => from <= index)!.configuration;
  }

  /** Returns the term of an entry, or undefined if the entry is compacted or beyond the log. */
  termAt(index: LogIndex): Term | undefined {
    if (index === this.#start.index) return this.#start.term;
    return this.#entries[index - this.#start.index - 1]?.term;
  }

  holds({ index, term }: Position): boolean {
    return this.termAt(index) === term;
  }

  /**
   * Throws RaftError if a position in another log conflicts with an entry that is committed here.
   */
  check(other: Position): void {
    const isHere = other.index >= this.#start.index && other.index <= this.#committed;
    if (isHere && !this.holds(other)) this.#contradicts(other.index);
  }

  /** Returns entries starting at `from`, up to `maxBytes` but at least one if any exists. */
  slice(from: LogIndex, maxBytes: number, to: LogIndex = this.last.index): readonly Entry[] {
    const first = from - this.#start.index - 1;
    let end = first;
    let bytes = 0;
    while (end < to - this.#start.index) {
      bytes += sizeOf(this.#entries[end]!);
      if (bytes > maxBytes && end > first) break;
      end++;
    }
    return end <= first ? NO_ENTRIES : this.#entries.slice(first, end);
  }

  /** Returns the size of the entries in (after, to]. */
  bytesBetween(after: LogIndex, to: LogIndex): number {
    const start = this.#start.index;
    let bytes = 0;
    for (let at = after - start; at < to - start; at++) bytes += sizeOf(this.#entries[at]!);
    return bytes;
  }

  /**
   * Appends consecutive entries that follow an entry in this log. Entries that are already present
   * are skipped, and conflicting entries are truncated.
   */
  append(entries: readonly Entry[]): void {
    let first = 0;
    while (first < entries.length && this.holds(entries[first]!)) first++;
    if (first === entries.length) return;
    const { index } = entries[first]!;
    if (index <= this.last.index) this.#truncate(index);
    this.#push(first === 0 ? entries : entries.slice(first), this.#memory);
  }

  /**
   * Returns the last position at or before `index` whose term is at most `term`. Two logs that
   * conflict at `index` can match up to this position at best.
   */
  latestUpTo(index: LogIndex, term: Term): Position {
    let at = Math.min(index, this.last.index);
    while (at > this.#start.index && this.termAt(at)! > term) at--;
    return { index: at, term: this.termAt(at) ?? 0 };
  }

  /** Advances the commit index to `index`. */
  commit(index: LogIndex): void {
    if (index <= this.#committed) return;
    if (index > this.last.index) {
      throw new RaftError(
        "RAFT_COMMIT_BEYOND_LOG",
        `commit index ${index} is beyond the last log index ${this.last.index}`,
      );
    }
    this.#committed = index;
  }

  /** Whether takeUnwritten() or takeCommitted() would return entries. */
  get hasPending(): boolean {
    const last = this.#start.index + this.#entries.length;
    return this.#written !== last || this.#applied !== this.#committed;
  }

  /** Returns the entries that the host has to persist. Each entry is returned only once. */
  takeUnwritten(): readonly Entry[] {
    if (this.#written === this.last.index) return NO_ENTRIES;
    const entries = this.#entries.slice(this.#written - this.#start.index);
    this.#written = this.last.index;
    return entries;
  }

  /** Marks the entries from takeUnwritten() as durable, unless they have been truncated since. */
  madeDurable(): void {
    this.#durable = this.#written;
  }

  /**
   * Returns a mark for all entries taken so far. Pass it to durableUpTo() when they are durable.
   */
  beginDurable(): DurableMark {
    const mark = { index: this.#written };
    this.#marks.add(mark);
    return mark;
  }

  /** Marks the entries up to `mark` as durable, unless they have been truncated since. */
  durableUpTo(mark: DurableMark): void {
    this.#marks.delete(mark);
    this.#durable = Math.max(this.#durable, mark.index);
  }

  /** Returns committed entries that have not been handed out yet, and counts them as applied. */
  takeCommitted(maxBytes: number): readonly Entry[] {
    if (this.#applied === this.#committed) return NO_ENTRIES;
    const entries = this.slice(this.#applied + 1, maxBytes, this.#committed);
    this.#applied += entries.length;
    return entries;
  }

  /** Discards the entries up to `index`, which must be applied and covered by a snapshot. */
  compact(index: LogIndex): void {
    if (index <= this.#start.index) return;
    if (index > this.#applied || index > this.durable) {
      throw new RaftError(
        "RAFT_COMPACTION_TOO_EARLY",
        `entry ${index} is not yet applied and durable`,
      );
    }
    const configuration = this.configurationAt(index);
    const start = { index, term: this.termAt(index)! };
    this.#bytes -= this.bytesBetween(this.#start.index, index);
    this.#entries = this.#entries.slice(index - this.#start.index);
    this.#start = start;
    this.#memory?.free(index);
    this.#configurations = [
      { from: index, configuration },
      ...this.#configurations.filter(({ from }) => from > index),
    ];
  }

  /** Replaces the whole log with a snapshot. */
  restore({ at, configuration }: Snapshot): void {
    this.#start = at;
    this.#entries = [];
    this.#bytes = 0;
    this.#lastLarge = 0;
    this.#memory?.forget();
    this.#configurations = [{ from: at.index, configuration }];
    this.#committed = at.index;
    this.#applied = at.index;
    this.#durable = at.index;
    this.#written = at.index;
    for (const mark of this.#marks) mark.index = 0;
  }

  #push(entries: readonly Entry[], memory?: EntryMemory): void {
    for (const entry of entries) {
      this.#entries.push(memory === undefined ? entry : withStoredCommand(entry, memory));
      this.#bytes += sizeOf(entry);
      if (sizeOf(entry) > LARGE_ENTRY_BYTES) this.#lastLarge = entry.index;
      if (entry.kind !== "configuration") continue;
      this.#configurations.push({ from: entry.index, configuration: entry.configuration });
    }
  }

  /** Removes the entries from `from` onwards, because they conflict with a newer leader's log. */
  #truncate(from: LogIndex): void {
    if (from <= this.#committed) this.#contradicts(from);
    this.#bytes -= this.bytesBetween(from - 1, this.last.index);
    this.#entries.length = from - this.#start.index - 1;
    this.#configurations = this.#configurations.filter((change) => change.from < from);
    this.#durable = Math.min(this.#durable, from - 1);
    this.#lastLarge = Math.min(this.#lastLarge, from - 1);
    this.#written = Math.min(this.#written, from - 1);
    for (const mark of this.#marks) mark.index = Math.min(mark.index, from - 1);
  }

  #contradicts(index: LogIndex): never {
    throw new RaftError(
      "RAFT_COMMITTED_LOST",
      `entry ${index} is committed here, but the leader has a different entry at that index: two groups have the same name. If an operator has recovered the group without this member, restart this node without its data so that it rejoins`,
    );
  }
}

function withStoredCommand(entry: Entry, memory: EntryMemory): Entry {
  if (entry.kind !== "command") return entry;
  const { index, term, kind, command } = entry;
  return { index, term, kind, command: memory.keep(command, index) };
}
