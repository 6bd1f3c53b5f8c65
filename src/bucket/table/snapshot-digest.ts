/**
 * Computes the digest of a snapshot of a table that did not change while it was read. Such a snapshot
 * has the frames of each key in a row, so a few keys at a time are loaded, digested and discarded.
 */
import { sameBytes } from "../../base/same-bytes.ts";
import { addDigests, type TableDigest, TableDigester } from "../../digest/table-digest.ts";
import { FRAME, frameHead, frameKey, frameLength } from "../../link/frame.ts";
import type { LoadedTable } from "../archived-table.ts";
import type { TableLoader } from "./table-loader.ts";

const GROUP_BYTES = 16 * 1024 * 1024;

export class SnapshotDigest implements LoadedTable {
  readonly #loader: TableLoader;
  readonly #horizon: number;
  #digest: TableDigest | undefined;
  #bytes = 0;
  #lastKey: Uint8Array = new Uint8Array(0);

  /** Nothing may expire in `loader`. */
  constructor(loader: TableLoader, horizon: number) {
    this.#loader = loader;
    this.#horizon = horizon;
  }

  reset(): void {
    this.#loader.reset();
    this.#digest = undefined;
    this.#bytes = 0;
  }

  take(frames: Uint8Array): void {
    if (this.#bytes >= GROUP_BYTES && !sameBytes(keyOf(frames), this.#lastKey)) this.#addGroup();
    this.#loader.take(frames);
    this.#bytes += frames.length;
    let last = 0;
    for (let at = 0; at < frames.length; at += frameLength(frames, at)) last = at;
    this.#lastKey = keyOf(frames.subarray(last)).slice();
  }

  async matches(digest: TableDigest): Promise<boolean> {
    this.#addGroup();
    return this.#digest === digest;
  }

  #addGroup(): void {
    const digester = new TableDigester(this.#loader.store, this.#horizon);
    const digest = digester.step(Number.POSITIVE_INFINITY)!;
    this.#digest = this.#digest === undefined ? digest : addDigests(this.#digest, digest);
    this.#loader.reset();
    this.#bytes = 0;
  }
}

/** Returns the key of the first frame, or no bytes if it has none. */
const keyOf = (frames: Uint8Array): Uint8Array =>
  frameHead(frames).type === FRAME.write ? frameKey(frames) : frames.subarray(0, 0);
