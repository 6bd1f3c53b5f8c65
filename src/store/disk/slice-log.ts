// Logs the slices of a long write before the first one takes effect, so that a restart finds
// all of the change or none of it. See src/store/disk/README.md.
//
// Each log record is encoded like a WRITE frame. The stamp and node fields hold the ID of the write,
// and the key holds the record's type (RECORD). The aux field is AUX.part, so that ring members of
// earlier releases skip the record.
// The value of a commit is empty, or is a u64 that replaces the stamps of the slices.

import { ByteWriter } from "../../base/byte-writer.ts";
import { AUX, FRAME_AT } from "../../base/layouts/frames.ts";
import type { Pausable } from "../../base/pausable.ts";
import { decodeWrite, encodeWrite } from "../../link/frame.ts";
import type { EmbeddedStore } from "../embedded-store.ts";
import { slicesOfTrim } from "../slices/long-removal.ts";
import type { SliceWriter, SliceWriters } from "./slice-writer.ts";

export const SLICE_FRAME = 0x3a;

const RECORD = { slice: 0, trim: 1, commit: 2, abort: 3 } as const;
const NO_VALUE = new Uint8Array(0);

/** A change that is in progress. */
interface LoggedChange {
  readonly stamp: bigint;
  readonly node: number;
  readonly records: SliceRecord[];
}

interface SliceRecord {
  readonly kind: number;
  readonly value: Uint8Array;
}

export class SliceLog implements SliceWriters {
  readonly #store: EmbeddedStore;
  readonly #append: (frame: Uint8Array) => void;
  readonly #running = new Set<LoggedChange>();

  /** `append` adds a frame to the next entry of the changes file. */
  constructor(store: EmbeddedStore, append: (frame: Uint8Array) => void) {
    this.#store = store;
    this.#append = append;
  }

  begin(stamp: bigint, node: number): SliceWriter {
    const change: LoggedChange = { stamp, node, records: [] };
    const write = (kind: number, value: Uint8Array = NO_VALUE) => {
      change.records.push({ kind, value });
      this.#append(encodeRecord(change, { kind, value }));
    };
    this.#running.add(change);
    return {
      addTrim: (range) => write(RECORD.trim, range),
      addSlices: (slices, isComplete) => {
        if (this.#store.refusal !== undefined) throw this.#store.outOfMemory();
        for (const slice of slices) write(RECORD.slice, slice);
        if (isComplete) write(RECORD.commit);
      },
      commitAs: (final) => write(RECORD.commit, new ByteWriter().u64(final).done()),
      end: () => {
        const last = change.records.at(-1);
        if (last !== undefined && last.kind !== RECORD.commit) write(RECORD.abort);
        this.#running.delete(change);
      },
    };
  }

  *snapshot(): Generator<Uint8Array[]> {
    for (const change of [...this.#running]) {
      for (const record of change.records) yield [encodeRecord(change, record)];
    }
  }
}

function encodeRecord({ stamp, node }: LoggedChange, { kind, value }: SliceRecord): Uint8Array {
  const key = Uint8Array.of(kind);
  const frame = encodeWrite({ database: 0, flags: 0, stamp, expiry: 0n, node, key, value });
  frame[FRAME_AT.type] = SLICE_FRAME;
  frame[FRAME_AT.aux] = AUX.part;
  return frame;
}

/** Collects the records while a table is loaded. A table file and its changes may repeat records. */
export class SliceLoader {
  /** The slices of committed changes, which the caller must take and apply. */
  readonly committed: Uint8Array[] = [];
  readonly #open = new Map<string, { slices: Uint8Array[]; trim?: Uint8Array }>();

  load(frame: Uint8Array): void {
    const { stamp, node, key, value } = decodeWrite(frame);
    const [kind] = key;
    const id = `${node} ${stamp}`;
    const change = this.#open.get(id) ?? { slices: [] };
    this.#open.set(id, change);
    if (kind === RECORD.slice) change.slices.push(value);
    else if (kind === RECORD.trim) change.trim = value;
    else this.#open.delete(id);
    if (kind !== RECORD.commit) return;
    for (const slice of change.slices) {
      slice.set(value, FRAME_AT.stamp);
      this.committed.push(slice);
    }
  }

  /**
   * Commits the stream trims that a stopped process has left open, and discards its other open
   * changes. Throws OutOfMemory.
   */
  *endRun(store: EmbeddedStore): Pausable<void> {
    for (const { trim } of this.#open.values()) {
      if (trim === undefined) continue;
      for (const slice of slicesOfTrim(store, trim)) {
        this.committed.push(slice);
        yield;
      }
    }
    this.#open.clear();
  }
}
