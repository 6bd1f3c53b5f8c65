// Packs records into self-contained streams of limited size.

import type { StreamBytes } from "./snapshot.ts";
import { StagedBytes, type Staging } from "./staged-bytes.ts";

/** Bytes that must not be split across streams. */
export interface Unit {
  readonly bytes: Uint8Array | readonly Uint8Array[];
  /** The prefix that a stream needs if this is its first unit. */
  readonly start: Uint8Array;
  /** True if the unit must go into the same stream as the previous unit. */
  readonly continues?: boolean;
}

/**
 * Yields streams of at most `maxBytes`, unless a single unit is larger. If there are no units,
 * yields one stream that contains `empty`.
 */
export async function* inStreams(
  units: AsyncIterable<Unit>,
  maxBytes: number,
  staging: Staging,
  empty: Uint8Array,
): AsyncGenerator<StreamBytes> {
  let stage: StagedBytes | undefined;
  try {
    for await (const { bytes, start, continues = false } of units) {
      const pieces = bytes instanceof Uint8Array ? [bytes] : bytes;
      const size = pieces.reduce((sum, { length }) => sum + length, 0);
      if (stage !== undefined && !continues && stage.size + size > maxBytes) {
        await stage.settled();
        yield stage;
        stage.release();
        stage = undefined;
      }
      if (stage === undefined) {
        stage = new StagedBytes(staging);
        stage.add(start);
      }
      for (const piece of pieces) stage.add(piece);
      if (stage.isFull) await stage.settled();
    }
    if (stage === undefined) {
      stage = new StagedBytes(staging);
      stage.add(empty);
    }
    await stage.settled();
    yield stage;
  } finally {
    stage?.release();
  }
}
