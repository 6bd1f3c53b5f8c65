// The keys that a cut-over must compare in its pause, within a bounded amount of memory.

import { fromLatin1, latin1 } from "../../../base/latin1.ts";
import { Findings, type Mismatch } from "../../compare/findings.ts";
import { isMarker } from "../../compare/running-migration.ts";

/**
 * - busy: the key has been written, or could not be read.
 * - differs: it did not match, and has not been written since the comparison began.
 * - unreplicated: the same, for a stream that differs only in what a source does not replicate.
 */
export type OpenReason = "busy" | "differs" | "unreplicated";

/** If the names take more memory than this, whole databases are compared again instead. */
const MAX_BYTES = 128 * 1024 * 1024;
/** The approximate memory of an open key, without its name. */
const KEY_BYTES = 80;
const BATCH_KEYS = 1000;

/** As the findings of a comparison, it collects the keys that were not equal. */
export class OpenKeys extends Findings {
  size = 0;
  /** The databases in which any key may have changed. */
  readonly staleDatabases = new Set<number>();
  readonly #reasons = new Map<number, Map<string, OpenReason>>();
  #bytes = 0;

  constructor() {
    super(0);
  }

  override add(_: string, database: number | undefined, key: Uint8Array, { kind }: Mismatch) {
    this.open(database!, key, kind in this.differences.counts ? "differs" : "busy");
    return undefined;
  }

  /** Adds a key, or changes its reason. A busy key stays busy. */
  open(database: number, key: Uint8Array, reason: OpenReason): void {
    if (isMarker(database, key)) return;
    const reasons = this.#reasons.get(database) ?? new Map<string, OpenReason>();
    const name = latin1(key);
    const before = reasons.get(name);
    if (before === undefined) {
      if (this.#bytes > MAX_BYTES) return void this.staleDatabases.add(database);
      this.size++;
      this.#bytes += KEY_BYTES + key.length;
    }
    if (before !== "busy") this.#reasons.set(database, reasons.set(name, reason));
  }

  reasonOf(database: number, key: Uint8Array): OpenReason {
    if (this.staleDatabases.has(database)) return "busy";
    return this.#reasons.get(database)?.get(latin1(key)) ?? "busy";
  }

  /** Yields the keys outside the stale databases, or only those with one reason. */
  *batches(reason?: OpenReason): Generator<readonly [database: number, keys: Uint8Array[]]> {
    for (const [database, reasons] of this.#reasons) {
      if (this.staleDatabases.has(database)) continue;
      const names = [...reasons.keys()];
      const left = reason ? names.filter((name) => reasons.get(name) === reason) : names;
      while (left.length > 0) yield [database, left.splice(-BATCH_KEYS).map(fromLatin1)];
    }
  }
}
