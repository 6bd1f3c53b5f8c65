/** Encodes the records of strings and small objects as frames. */

import type { EmbeddedStore } from "../../../src/store/embedded-store.ts";
import { recordFrames } from "../../../src/store/replication/record-frames.ts";

/** Returns the WRITE frame with a key's full record or tombstone, or undefined if there is none. */
export function recordFrame(
  store: EmbeddedStore,
  database: number,
  key: Uint8Array,
): Uint8Array | undefined {
  const [frame, ...more] = recordFrames(store, database, key);
  if (more.length !== 0) throw new Error("the record takes several frames");
  return frame;
}
