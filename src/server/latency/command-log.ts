// One of the logs of COMMANDLOG: the most recent commands that reached a threshold.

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

/** The memory limit of one log, whatever its maximum length. */
const MAX_LOG_BYTES = 16 * 1024 * 1024;
/** The estimated memory of an entry and of a word, in addition to their text. */
const ENTRY_BYTES = 128;
const WORD_BYTES = 24;

export class CommandLog {
  /** The smallest value that is logged. Infinity if the log is disabled. */
  threshold = Number.POSITIVE_INFINITY;
  #maxEntries = 0;
  /** The entries by ID. The IDs are consecutive, and end before #nextId. */
  readonly #entries = new Map<number, LogEntry>();
  #nextId = 0;
  #bytes = 0;

  get length(): number {
    return this.#entries.size;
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

  /** Adds an entry if its value reaches the threshold. */
  offer(value: number, command: Omit<LogEntry, "id" | "value">): void {
    if (value < this.threshold) return;
    const entry = { id: this.#nextId++, value, ...command };
    this.#entries.set(entry.id, entry);
    this.#bytes += bytesOf(entry);
    this.#trim();
  }

  /** Returns up to `count` entries, newest first. */
  newest(count: number): LogEntry[] {
    const length = Math.min(count, this.length);
    return Array.from({ length }, (_, age) => this.#entries.get(this.#nextId - 1 - age)!);
  }

  reset(): void {
    this.#entries.clear();
    this.#bytes = 0;
  }

  #trim(): void {
    while (this.length > this.#maxEntries || this.#bytes > MAX_LOG_BYTES) {
      const oldest = this.#nextId - this.length;
      this.#bytes -= bytesOf(this.#entries.get(oldest)!);
      this.#entries.delete(oldest);
    }
  }
}

const bytesOf = ({ words, clientName }: LogEntry): number =>
  words.reduce((sum, word) => sum + word.length + WORD_BYTES, ENTRY_BYTES + clientName.length);
