/**
 * The committed entries that a member has not applied yet, in order. After a restart, the oldest of
 * them are still on the disk, and are read one piece at a time.
 */
import type { Entry } from "../../raft/entry.ts";
import type { StoredEntries } from "../disk/stored-entries.ts";

export class ApplyQueue {
  readonly #committed: (entry: Entry) => void;
  /** The entries from #next on have not been applied yet. */
  #entries: Entry[] = [];
  #next = 0;
  /** Undefined once all pieces have been read. `later` has the entries that follow them. */
  #disk: { readonly stored: StoredEntries; piece: number; readonly later: Entry[] } | undefined;

  /** `committed` is called for each entry, in order, before it is available as `first`. */
  constructor(committed: (entry: Entry) => void) {
    this.#committed = committed;
  }

  get isEmpty(): boolean {
    return this.#next === this.#entries.length && this.#disk === undefined;
  }

  /** Whether readPiece() has more to read. */
  get isOnDisk(): boolean {
    return this.#disk !== undefined;
  }

  /** Undefined if the queue is empty, or if its first entry is still on the disk. */
  get first(): Entry | undefined {
    return this.#entries[this.#next];
  }

  /** Empties the queue. It then starts with the `stored` entries, if any. */
  reset(stored?: StoredEntries): void {
    this.#entries = [];
    this.#next = 0;
    this.#disk = stored?.pieces ? { stored, piece: 0, later: [] } : undefined;
  }

  add(entries: readonly Entry[]): void {
    if (this.#disk === undefined) this.#push(entries);
    else for (const entry of entries) this.#disk.later.push(entry);
  }

  removeFirst(): void {
    if (++this.#next * 2 <= this.#entries.length) return;
    this.#entries = this.#entries.slice(this.#next);
    this.#next = 0;
  }

  /** Reads the next piece, if there is one. Throws like StoredEntries.read(), and can be repeated. */
  readPiece(): void {
    const disk = this.#disk;
    if (disk === undefined) return;
    this.#push(disk.stored.read(disk.piece));
    if (++disk.piece < disk.stored.pieces) return;
    this.#disk = undefined;
    this.#push(disk.later);
  }

  #push(entries: readonly Entry[]): void {
    for (const entry of entries) {
      this.#entries.push(entry);
      this.#committed(entry);
    }
  }
}
