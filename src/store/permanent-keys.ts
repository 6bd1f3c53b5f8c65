/**
 * Estimates which share of a table's memory belongs to keys without an expiry, which a volatile
 * policy cannot evict. The kernel counts both kinds of keys, but not their sizes. Their mean sizes
 * come from a scan in small steps, whose hash order makes each part of it a random sample.
 */
import type { Database } from "./database.ts";

/** The parts of an EmbeddedStore that the scan uses. */
interface ScannedTable {
  readonly usedDatabases: readonly Database[];
  counter(name: "changes"): number;
}

/** The steps of Database.walk() in one call, each of which covers 16 slots of the index. */
const STEPS = 64;

const newSample = () => ({
  permanent: { keys: 0, bytes: 0 },
  expiring: { keys: 0, bytes: 0 },
});

export class PermanentKeys {
  readonly #store: ScannedTable;
  #database = 0;
  #cursor = 0;
  #sample = newSample();
  /** The latest complete scan, and the table's counter of changes at its start. */
  #complete: ReturnType<typeof newSample> | undefined;
  #changes = { atStart: -1, ofComplete: -1 };

  constructor(store: ScannedTable) {
    this.#store = store;
  }

  /** Continues the scan, and returns the share, from 0 to 1. */
  share(): number {
    let [keys, expiring] = [0, 0];
    for (const { size, volatileSize } of this.#store.usedDatabases) {
      keys += size;
      expiring += volatileSize;
    }
    if (expiring === 0) return 1;
    if (expiring >= keys) return 0;
    this.#scan();
    const sample = this.#complete ?? this.#sample;
    const [ofPermanent, ofExpiring] = [meanOf(sample.permanent), meanOf(sample.expiring)];
    const permanentBytes = (keys - expiring) * (ofPermanent ?? ofExpiring ?? 1);
    const expiringBytes = expiring * (ofExpiring ?? ofPermanent ?? 1);
    return permanentBytes / (permanentBytes + expiringBytes);
  }

  #scan(): void {
    const databases = this.#store.usedDatabases;
    if (this.#database === 0 && this.#cursor === 0) {
      this.#changes.atStart = this.#store.counter("changes");
      if (this.#changes.atStart === this.#changes.ofComplete) return;
    }
    for (let step = 0; step < STEPS; step++) {
      const database = databases[this.#database]!;
      const { entries, next } =
        database.size === 0 ? { entries: [], next: 0 } : database.walkAll(this.#cursor);
      for (const entry of entries) {
        const kind = database.expiry(entry) === 0 ? this.#sample.permanent : this.#sample.expiring;
        kind.keys++;
        kind.bytes += database.recordBytes(entry) + database.objectBytes(entry);
      }
      this.#cursor = next;
      if (next !== 0 || ++this.#database < databases.length) continue;
      this.#database = 0;
      this.#complete = this.#sample;
      this.#sample = newSample();
      this.#changes.ofComplete = this.#changes.atStart;
      return;
    }
  }
}

const meanOf = ({ keys, bytes }: { keys: number; bytes: number }): number | undefined =>
  keys === 0 ? undefined : bytes / keys;
