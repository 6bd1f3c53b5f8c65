/**
 * An in-memory Persistence, used by nodes that persist nothing, by tests, and as the disks of the
 * simulator.
 */
import { compareBytes } from "../base/compare-bytes.ts";
import { RingletError } from "../base/errors.ts";
import type { Change, Entry, Persistence, ScanLimits } from "./persistence.ts";

export class MemoryPersistence implements Persistence {
  /** The entries, sorted by key. */
  #entries: Entry[] = [];
  #usedBytes = 0;
  /**
   * The maximum total size of keys and values. Writes beyond it fail as on a full disk. May be
   * changed.
   */
  maxBytes: number;

  constructor(maxBytes = Number.POSITIVE_INFINITY) {
    this.maxBytes = maxBytes;
  }

  async get(key: Uint8Array): Promise<Uint8Array | undefined> {
    const entry = this.#entries[this.#placeOf(key)];
    return entry !== undefined && compareBytes(entry.key, key) === 0 ? entry.value : undefined;
  }

  async scan(from: Uint8Array, to: Uint8Array, limits: ScanLimits = {}): Promise<readonly Entry[]> {
    const { entries = Number.POSITIVE_INFINITY, bytes = Number.POSITIVE_INFINITY } = limits;
    const found: Entry[] = [];
    let foundBytes = 0;
    for (let i = this.#placeOf(from); i < this.#entries.length; i++) {
      const entry = this.#entries[i]!;
      if (found.length >= entries || foundBytes >= bytes || compareBytes(entry.key, to) >= 0) break;
      found.push(entry);
      foundBytes += sizeOf(entry);
    }
    return found;
  }

  async write(changes: readonly Change[], _sync = false): Promise<void> {
    const usedBefore = this.#usedBytes;
    const before = Number.isFinite(this.maxBytes) ? [...this.#entries] : undefined;
    for (const change of changes) this.#apply(change);
    if (before === undefined || this.#usedBytes <= Math.max(this.maxBytes, usedBefore)) return;
    this.#entries = before;
    this.#usedBytes = usedBefore;
    throw new RingletError(
      "DISK_FULL",
      `there is no space for more than ${this.maxBytes} bytes; nothing was written`,
    );
  }

  async sync(): Promise<void> {}

  async usedBytes(): Promise<number> {
    return this.#usedBytes;
  }

  async close(): Promise<void> {}

  #apply(change: Change): void {
    if (change.kind === "clear") {
      const at = this.#placeOf(change.from);
      this.#replace(at, Math.max(0, this.#placeOf(change.to) - at));
      return;
    }
    const at = this.#placeOf(change.key);
    const entry = this.#entries[at];
    const isThere = entry !== undefined && compareBytes(entry.key, change.key) === 0;
    if (change.kind === "delete") this.#replace(at, isThere ? 1 : 0);
    else
      this.#replace(at, isThere ? 1 : 0, { key: change.key.slice(), value: change.value.slice() });
  }

  #replace(at: number, count: number, ...by: Entry[]): void {
    for (const entry of by) this.#usedBytes += sizeOf(entry);
    for (const entry of this.#entries.splice(at, count, ...by)) this.#usedBytes -= sizeOf(entry);
  }

  /** Returns the index at which a key is stored or would be inserted. */
  #placeOf(key: Uint8Array): number {
    let low = 0;
    let high = this.#entries.length;
    while (low < high) {
      const middle = (low + high) >>> 1;
      if (compareBytes(this.#entries[middle]!.key, key) < 0) low = middle + 1;
      else high = middle;
    }
    return low;
  }
}

const sizeOf = ({ key, value }: Entry): number => key.length + value.length;
