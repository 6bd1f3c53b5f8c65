// A table of numbers that can be archived and loaded. A frame sets one key.
import type { Runtime } from "../../../src/base/runtime.ts";
import type { ArchivedTable, Cut, LoadedTable } from "../../../src/bucket/archived-table.ts";

export const KEYS = 48;
const KEYS_PER_PAGE = 12;
const FRAME_BYTES = 8;

export class SimTable implements ArchivedTable, LoadedTable {
  readonly #runtime: Runtime;
  readonly values: number[] = new Array(KEYS).fill(0);
  #frames: Uint8Array[] = [];
  #listener: (() => void) | undefined;
  #onUnchanged: (() => void) | undefined;
  #isCollecting = true;
  hasGap = false;
  raftIndex: number | undefined;
  /** While a script runs, a cut returns nothing, and the pages wait. */
  isHeld = false;
  pagePauseMs = 1;

  constructor(runtime: Runtime) {
    this.#runtime = runtime;
  }

  /** Sets the keys as one transaction. `bytes` is the size of each key's frame. */
  write(keys: readonly number[], value: number, bytes = FRAME_BYTES): void {
    const wasEmpty = this.#frames.length === 0;
    if (wasEmpty) this.#onUnchanged?.();
    for (const key of keys) {
      this.values[key] = value;
      if (this.#isCollecting && !this.hasGap) this.#frames.push(frameOf(key, value, bytes));
    }
    if (wasEmpty) this.#listener?.();
  }

  loseChanges(): void {
    this.hasGap = true;
    this.#frames = [];
    this.#listener?.();
  }

  get pendingBytes(): number {
    return this.#frames.reduce((sum, { length }) => sum + length, 0);
  }

  onChange(listener: () => void): void {
    this.#listener = listener;
  }

  onUnchanged(listener: () => void): void {
    this.#onUnchanged = listener;
  }

  cut(): Cut {
    return { frames: this.isHeld ? [] : this.#frames.splice(0), raftIndex: this.raftIndex };
  }

  restart(): void {
    this.#frames = [];
    this.hasGap = false;
    this.#isCollecting = true;
  }

  async *pages(atOnce = false): AsyncGenerator<Uint8Array> {
    const pause = () => new Promise<void>((done) => this.#runtime.after(this.pagePauseMs, done));
    let values = this.values;
    for (let first = 0; first < KEYS; first += KEYS_PER_PAGE) {
      while (this.isHeld) await pause();
      if (atOnce && first === 0) values = [...values];
      const page = values.slice(first, first + KEYS_PER_PAGE);
      yield Uint8Array.from(
        page.flatMap((value, i) => [...frameOf(first + i, value, FRAME_BYTES)]),
      );
      await pause();
    }
  }

  close(): void {
    this.#frames = [];
    this.#isCollecting = false;
  }

  reset(): void {
    this.values.fill(0);
  }

  take(frames: Uint8Array): void {
    const view = new DataView(frames.buffer, frames.byteOffset, frames.length);
    for (let at = 0; at < frames.length; at += view.getUint32(at) >>> 8) {
      this.values[view.getUint8(at + 3)] = view.getUint32(at + 4);
    }
  }
}

/** Returns a u24 length, a u8 key, a u32 value, and padding. */
function frameOf(key: number, value: number, bytes: number): Uint8Array {
  const frame = new Uint8Array(bytes);
  const view = new DataView(frame.buffer);
  view.setUint32(0, bytes * 256 + key);
  view.setUint32(4, value);
  return frame;
}
