// One of the logs of COMMANDLOG: the most recent commands that reached a threshold.
// Commands that have only waited cannot displace the newest of the commands that made them wait.

export interface LogEntry {
  readonly id: number;
  /** The time of the entry, in ms since the epoch. */
  readonly timeMs: number;
  /** The duration in microseconds, or the size in bytes. */
  readonly value: number;
  /** The command, with one character per byte. See loggedWords(). */
  readonly words: readonly string[];
  readonly address: string;
  readonly clientName: string;
}

export type LoggedCommand = Omit<LogEntry, "id" | "value">;

/** The memory limit of one log, whatever its maximum length. */
const MAX_LOG_BYTES = 16 * 1024 * 1024;
/** The estimated memory of an entry and of a word, in addition to their text. */
const ENTRY_BYTES = 128;
const WORD_BYTES = 24;

export class CommandLog {
  /** The smallest value that is logged. Infinity if the log is disabled. */
  threshold = Number.POSITIVE_INFINITY;
  #maxEntries = 0;
  /** The entries whose value may be only a wait for other commands, and all other entries. */
  readonly #waits = new EntryQueue();
  readonly #others = new EntryQueue();
  #nextId = 0;
  #bytes = 0;

  get length(): number {
    return this.#waits.length + this.#others.length;
  }

  get maxEntries(): number {
    return this.#maxEntries;
  }

  /** The number of commands that have reached the threshold since the node started. */
  get total(): number {
    return this.#nextId;
  }

  /** Applies the settings. A negative threshold disables the log. */
  configure(threshold: number, maxEntries: number): void {
    this.threshold = threshold < 0 ? Number.POSITIVE_INFINITY : threshold;
    this.#maxEntries = maxEntries;
    this.#trim();
  }

  /** Adds an entry if its value reaches the threshold, and returns the entry. */
  offer(value: number, command: LoggedCommand, isWait = false): LogEntry | undefined {
    if (value < this.threshold) return undefined;
    const entry = { id: this.#nextId++, value, ...command };
    (isWait ? this.#waits : this.#others).push(entry);
    this.#bytes += bytesOf(entry);
    this.#trim();
    return entry;
  }

  /** Changes an entry that is not a wait. Returns false if the entry has been dropped. */
  amend(entry: LogEntry, value: number, command: LoggedCommand): boolean {
    if (entry.id < (this.#others.oldest?.id ?? this.#nextId)) return false;
    this.#bytes -= bytesOf(entry);
    this.#bytes += bytesOf(Object.assign(entry, command, { value }));
    this.#trim();
    return true;
  }

  /** Returns up to `count` entries, newest first. */
  newest(count: number): LogEntry[] {
    const entries = [...this.#waits.newest(count), ...this.#others.newest(count)];
    return entries.sort((one, other) => other.id - one.id).slice(0, count);
  }

  reset(): void {
    this.#waits.clear();
    this.#others.clear();
    this.#bytes = 0;
  }

  /** Drops the oldest entries. While at least half of the entries are waits, it drops only those. */
  #trim(): void {
    const [waits, others] = [this.#waits, this.#others];
    while (this.length > this.#maxEntries || this.#bytes > MAX_LOG_BYTES) {
      const dropsWait =
        waits.length >= others.length || (waits.oldest?.id ?? this.#nextId) < others.oldest!.id;
      this.#bytes -= bytesOf((dropsWait ? waits : others).shift());
    }
  }
}

class EntryQueue {
  /** The entries by consecutive numbers, which end before #end. */
  readonly #entries = new Map<number, LogEntry>();
  #end = 0;

  get length(): number {
    return this.#entries.size;
  }

  get oldest(): LogEntry | undefined {
    return this.#entries.get(this.#end - this.length);
  }

  push(entry: LogEntry): void {
    this.#entries.set(this.#end++, entry);
  }

  shift(): LogEntry {
    const { oldest } = this;
    this.#entries.delete(this.#end - this.length);
    return oldest!;
  }

  newest(count: number): LogEntry[] {
    const length = Math.min(count, this.length);
    return Array.from({ length }, (_, age) => this.#entries.get(this.#end - 1 - age)!);
  }

  clear(): void {
    this.#entries.clear();
  }
}

const bytesOf = ({ words, clientName }: LogEntry): number =>
  words.reduce((sum, word) => sum + word.length + WORD_BYTES, ENTRY_BYTES + clientName.length);
