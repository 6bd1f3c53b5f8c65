/**
 * Tracks the changed strings that are too long for the change feed. Their values stay in the table
 * until the changes are sealed, so each is copied once, however often it has been written.
 */
import { latin1 } from "../../base/latin1.ts";
import { frameHead, frameKey } from "../../link/frame.ts";
import { withoutCeiling } from "../../store/disk/ceiling.ts";
import type { EmbeddedStore } from "../../store/embedded-store.ts";
import { isUnchangedSince, peekRecord } from "../../store/records.ts";
import { recordFrames } from "../../store/replication/record-frames.ts";

interface LongString {
  readonly database: number;
  readonly key: Uint8Array;
  bytes: number;
}

export class LongStrings {
  /** The total size of the keys and values when they were last measured. */
  bytes = 0;
  readonly #changed = new Map<string, LongString>();
  readonly #unmeasured = new Set<LongString>();

  get isEmpty(): boolean {
    return this.#changed.size === 0;
  }

  /** Notes the key of a frame without a value. It does not use the kernel, which may be busy. */
  add(frame: Uint8Array): void {
    const { database } = frameHead(frame);
    const key = frameKey(frame);
    const name = `${database}:${latin1(key)}`;
    const changed = this.#changed.get(name) ?? { database, key: key.slice(), bytes: 0 };
    this.#changed.set(name, changed);
    this.#unmeasured.add(changed);
  }

  /** Updates `bytes`. Throws OutOfMemory. */
  measure(store: EmbeddedStore): void {
    for (const changed of this.#unmeasured) {
      const bytes = sizeOf(store, changed);
      this.bytes += bytes - changed.bytes;
      changed.bytes = bytes;
    }
    this.#unmeasured.clear();
  }

  /** Returns true if all strings still exist, with stamps up to `stamp`. Throws OutOfMemory. */
  areUnchangedSince(store: EmbeddedStore, stamp: bigint): boolean {
    return withoutCeiling(store.kernel, () =>
      [...this.#changed.values()].every(({ database, key }) =>
        isUnchangedSince(store, database, key, stamp),
      ),
    );
  }

  /** Yields the frames with the current values, and forgets the keys. Throws OutOfMemory. */
  *take(store: EmbeddedStore): Generator<Uint8Array> {
    for (const changed of this.#changed.values()) {
      if (sizeOf(store, changed) !== 0) yield* recordFrames(store, changed.database, changed.key);
    }
    this.clear();
  }

  clear(): void {
    this.#changed.clear();
    this.#unmeasured.clear();
    this.bytes = 0;
  }
}

/** Returns 0 if the key no longer holds a string. The feed has reported that change in full. */
function sizeOf(store: EmbeddedStore, { database, key }: LongString): number {
  const placed = withoutCeiling(store.kernel, () => store.place(key));
  const entry = peekRecord(store, database, placed);
  const table = store.databases[database]!;
  return entry === 0 || table.isObject(entry) ? 0 : key.length + table.length(entry);
}
