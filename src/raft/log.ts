/**
 * The log of one member, as far as it is in memory: the entries behind the last that was compacted away. It knows how far the log
 * is durable here, committed, and handed out to be applied.
 */
import type { Configuration } from "./configuration.ts";
import { type Entry, type Snapshot, sizeOf } from "./entry.ts";
import { RaftError } from "./error.ts";
import type { LogIndex, Position, Term } from "./position.ts";

/** The last entry that is being made durable; it goes down where the log is cut off. */
export interface DurableMark {
  index: LogIndex;
}

/** Where the bytes of commands lie as long as they are in a log. */
export interface EntryMemory {
  /** A copy of the command of an entry. */
  keep(command: Uint8Array, index: LogIndex): Uint8Array;
  /** Entries up to `index` are gone from the log; messages that were made before may still have them. */
  free(index: LogIndex): void;
  /** All are gone, and others may have them for long. */
  forget(): void;
}

const NO_ENTRIES: readonly Entry[] = [];

export class Log {
  /** Entries from #start.index + 1 on. */
  #entries: Entry[];
  #start: Position;
  /** Where the configuration changed, oldest first; the first one holds at #start. */
  #configurations: { readonly from: LogIndex; readonly configuration: Configuration }[];
  #committed: LogIndex;
  #applied: LogIndex;
  #durable: LogIndex;
  /** Last index that is being made durable. */
  #written: LogIndex;
  readonly #isVolatile: boolean;
  readonly #memory: EntryMemory | undefined;
  /** What is being made durable beside all else. */
  readonly #marks = new Set<DurableMark>();

  /**
   * `entries`: those behind the snapshot, all durable; `committed`: as it was known last. `isVolatile`: nothing outlives the process, so
   * what is in the log is as durable as it will ever be. `memory`: has the commands copied; left out: they must not change.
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
    this.#push(entries);
    this.#durable = this.last.index;
    this.#written = this.last.index;
    this.commit(Math.min(committed, this.last.index));
  }

  get last(): Position {
    return this.#entries.at(-1) ?? this.#start;
  }

  /** The last entry that is gone; those behind it are here. */
  get start(): Position {
    return this.#start;
  }

  get committed(): LogIndex {
    return this.#committed;
  }

  get applied(): LogIndex {
    return this.#applied;
  }

  /** Up to here the log is durable on this member. */
  get durable(): LogIndex {
    return this.#isVolatile ? this.last.index : this.#durable;
  }

  /** The newest in the log, committed or not. */
  get configuration(): Configuration {
    return this.#configurations.at(-1)!.configuration;
  }

  /** Where it came into the log. */
  get configurationIndex(): LogIndex {
    return this.#configurations.at(-1)!.from;
  }

  configurationAt(index: LogIndex): Configuration {
    return this.#configurations.findLast(({ from }) => from <= index)!.configuration;
  }

  /** Undefined for what is gone or not there yet. */
  termAt(index: LogIndex): Term | undefined {
    if (index === this.#start.index) return this.#start.term;
    return this.#entries[index - this.#start.index - 1]?.term;
  }

  holds({ index, term }: Position): boolean {
    return this.termAt(index) === term;
  }

  /** Throws where another log has something else at a place that is committed here. */
  check(other: Position): void {
    const isHere = other.index >= this.#start.index && other.index <= this.#committed;
    if (isHere && !this.holds(other)) this.#contradicts(other.index);
  }

  /** Entries from `from` on, at most `maxBytes` of them, but one at least where there is one. */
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

  /** Bytes of the entries behind `after`, up to `to`. */
  bytesBetween(after: LogIndex, to: LogIndex): number {
    const start = this.#start.index;
    let bytes = 0;
    for (let at = after - start; at < to - start; at++) bytes += sizeOf(this.#entries[at]!);
    return bytes;
  }

  /** Takes entries that follow each other and an entry that is here. Those that are here already stay, those that contradict go. */
  append(entries: readonly Entry[]): void {
    const isNew = (entry: Entry): boolean => !this.holds(entry);
    const first = entries.findIndex(isNew);
    if (first === -1) return;
    const { index } = entries[first]!;
    if (index <= this.last.index) this.#truncate(index);
    this.#push(first === 0 ? entries : entries.slice(first));
  }

  /** The newest place at or before `index` whose term is not above `term`: where logs that differ there may agree at best. */
  latestUpTo(index: LogIndex, term: Term): Position {
    let at = Math.min(index, this.last.index);
    while (at > this.#start.index && this.termAt(at)! > term) at--;
    return { index: at, term: this.termAt(at) ?? 0 };
  }

  /** Everything up to `index` is committed. */
  commit(index: LogIndex): void {
    if (index <= this.#committed) return;
    if (index > this.last.index) {
      throw new RaftError(
        "RAFT_COMMIT_BEYOND_LOG",
        `${index} is committed, and the log ends at ${this.last.index}`,
      );
    }
    this.#committed = index;
  }

  /** Entries that are to be made durable; until madeDurable(), there are no others. */
  takeUnwritten(): readonly Entry[] {
    if (this.#written === this.last.index) return NO_ENTRIES;
    const entries = this.#entries.slice(this.#written - this.#start.index);
    this.#written = this.last.index;
    return entries;
  }

  /** What was taken is durable, as far as it is still in the log. */
  madeDurable(): void {
    this.#durable = this.#written;
  }

  /** All that was taken until now is being made durable: what it is to be told of then. */
  beginDurable(): DurableMark {
    const mark = { index: this.#written };
    this.#marks.add(mark);
    return mark;
  }

  /** What was taken until a mark is durable, as far as it is still in the log. */
  durableUpTo(mark: DurableMark): void {
    this.#marks.delete(mark);
    this.#durable = Math.max(this.#durable, mark.index);
  }

  /** Entries that are committed and were not handed out to be applied. */
  takeCommitted(maxBytes: number): readonly Entry[] {
    if (this.#applied === this.#committed) return NO_ENTRIES;
    const entries = this.slice(this.#applied + 1, maxBytes, this.#committed);
    this.#applied += entries.length;
    return entries;
  }

  /** Lets go of what a snapshot stands for, up to `index`, which has been applied. */
  compact(index: LogIndex): void {
    if (index <= this.#start.index) return;
    if (index > this.#applied || index > this.durable) {
      throw new RaftError("RAFT_COMPACTION_TOO_EARLY", `${index} is not applied and durable yet`);
    }
    const configuration = this.configurationAt(index);
    const start = { index, term: this.termAt(index)! };
    this.#entries = this.#entries.slice(index - this.#start.index);
    this.#start = start;
    this.#memory?.free(index);
    this.#configurations = [
      { from: index, configuration },
      ...this.#configurations.filter(({ from }) => from > index),
    ];
  }

  /** The state is that of a snapshot from now on, and nothing of the log is left. */
  restore({ at, configuration }: Snapshot): void {
    this.#start = at;
    this.#entries = [];
    this.#memory?.forget();
    this.#configurations = [{ from: at.index, configuration }];
    this.#committed = at.index;
    this.#applied = at.index;
    this.#durable = at.index;
    this.#written = at.index;
    for (const mark of this.#marks) mark.index = 0;
  }

  #push(entries: readonly Entry[]): void {
    for (const entry of entries) {
      this.#entries.push(this.#memory === undefined ? entry : kept(entry, this.#memory));
      if (entry.kind !== "configuration") continue;
      this.#configurations.push({ from: entry.index, configuration: entry.configuration });
    }
  }

  /** Takes out everything from `from` on: another leader's log has won there. */
  #truncate(from: LogIndex): void {
    if (from <= this.#committed) this.#contradicts(from);
    this.#entries.length = from - this.#start.index - 1;
    this.#configurations = this.#configurations.filter((change) => change.from < from);
    this.#durable = Math.min(this.#durable, from - 1);
    this.#written = Math.min(this.#written, from - 1);
    for (const mark of this.#marks) mark.index = Math.min(mark.index, from - 1);
  }

  #contradicts(index: LogIndex): never {
    throw new RaftError(
      "RAFT_COMMITTED_LOST",
      `entry ${index} is committed here, but the leader has another one: two groups have the same name. If an operator has recovered the group without this member, start its node without data, so that it joins again`,
    );
  }
}

function kept(entry: Entry, memory: EntryMemory): Entry {
  if (entry.kind !== "command") return entry;
  const { index, term, kind, command } = entry;
  return { index, term, kind, command: memory.keep(command, index) };
}
