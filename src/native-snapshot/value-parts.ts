/**
 * Stores plain collections that consist of several frames. The first frame replaces the key, and the
 * others add to it under the same stamp. A client's write in between would give the key a newer
 * stamp, so the parts are applied together up to a size, and watched beyond it.
 */

import { shownKey } from "../base/shown-key.ts";
import { decodeWrite, type WriteFrame } from "../link/frame.ts";
import type { EmbeddedStore } from "../store/embedded-store.ts";
import { recordStamp } from "../store/replication/record-frames.ts";
import { EntropyError } from "./entropy-error.ts";
import { continuesValue } from "./marks.ts";
import { inParts } from "./old-files/whole-frames.ts";

/** Frames that are applied in a single step. */
export interface FrameBatch {
  readonly frames: readonly Uint8Array[];
  /** Set if all frames are parts of one value. It is the same object for all batches of the value. */
  readonly value?: WriteFrame | undefined;
}

/** Converts a number of a batch's frames to records. All parts of a value are one record. */
export const asRecords = ({ frames, value }: FrameBatch, count: number): number =>
  value === undefined ? count : Math.min(count, continuesValue(frames[0]!) ? 0 : 1);

/** Gives each value in parts its own batches, which end at `maxBytes`. Divides large collections. */
export async function* inValueBatches(
  batches: AsyncIterable<readonly Uint8Array[]>,
  maxBytes: number,
): AsyncGenerator<FrameBatch> {
  let frames: Uint8Array[] = [];
  let value: WriteFrame | undefined;
  let bytes = 0;
  for await (const batch of batches) {
    for (const frame of inParts(batch)) {
      const continues = continuesValue(frame);
      if (continues && value === undefined) {
        const first = frames.pop() ?? frame;
        if (frames.length > 0) yield { frames };
        [frames, value, bytes] = [first === frame ? [] : [first], decodeWrite(first), first.length];
      } else if (value !== undefined && (!continues || bytes + frame.length > maxBytes)) {
        yield { frames, value };
        [frames, value, bytes] = [[], continues ? value : undefined, 0];
      }
      frames.push(frame);
      bytes += frame.length;
    }
    // The last frame may be the first part of a value.
    if (value === undefined && frames.length > 1)
      yield { frames: frames.splice(0, frames.length - 1) };
  }
  if (frames.length > 0) yield { frames, value };
}

/** Follows the values of a stream through a table without merge states. */
export class ValueWatch {
  /** The value of which some parts have been stored. */
  #begun: WriteFrame | undefined;

  /**
   * Takes the number of frames of a batch that were new. Throws EntropyError ENTROPY_NOT_APPLIED if
   * a client has changed the value since its earlier parts were stored.
   */
  applied(store: EmbeddedStore | undefined, { frames, value }: FrameBatch, applied: number): void {
    const isContinued = value !== undefined && value === this.#begun;
    if (isContinued && applied < frames.length && store !== undefined && isChanged(store, value)) {
      throw new EntropyError(
        "ENTROPY_NOT_APPLIED",
        `a client changed ${keyText(value)} while its parts were being imported, so it may lack elements. Delete the key, and import the snapshot again while no client writes to it`,
      );
    }
    if (!isContinued) this.#begun = applied > 0 ? value : undefined;
  }

  /** Returns true if earlier batches have stored a part of this batch's value. */
  hasBegun({ value }: FrameBatch): boolean {
    return value !== undefined && value === this.#begun;
  }
}

export const keyText = ({ database, key }: Pick<WriteFrame, "database" | "key">): string =>
  `the key ${shownKey(key)} of database ${database}`;

/** Returns true if the key has the stamp of a frame. */
export function hasStampOf(store: EmbeddedStore, write: WriteFrame): boolean {
  const held = recordStamp(store, write.database, write.key);
  return held?.stamp === write.stamp && held.node === write.node;
}

function isChanged(store: EmbeddedStore, value: WriteFrame): boolean {
  const database = store.databases[value.database]!;
  const entry = database.peek(store.place(value.key));
  return entry !== 0 && database.isObject(entry) && !hasStampOf(store, value);
}
