// Reads and writes the HyperLogLogs that are stored at keys.

import type { CommandKeys } from "../long-look.ts";
import { shareString } from "../shares.ts";
import { findString } from "../string-value.ts";
import { Sketch } from "./sketch.ts";

/**
 * Reads the HyperLogLog at an argument's key. If the key is missing, the sketch is empty and
 * `isThere` is false. Until it is changed, the sketch is valid only up to the next write.
 */
export function readSketch(call: CommandKeys, index: number): { sketch: Sketch; isThere: boolean } {
  const entry = findString(call, index);
  const bytes = entry === 0 ? undefined : call.database.value(entry);
  return { sketch: new Sketch(bytes, call.store.sparseSketchBytes), isThere: entry !== 0 };
}

/** Writes a HyperLogLog to an argument's key, which keeps its expiry. */
export function writeSketch(call: CommandKeys, { bytes }: Sketch, index = 1): void {
  if (shareString(call, index, bytes, "sketch")) return;
  const { database } = call;
  const entry = database.peek(call.key(index));
  const expiry = entry === 0 ? 0 : database.expiry(entry);
  database.write(call.key(index), bytes.length, expiry, true).set(bytes);
}
