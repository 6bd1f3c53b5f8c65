// The error for a key of a snapshot that cannot be imported, although the keys around it can.

import { RingletError } from "../base/errors.ts";
import { shownKey } from "../base/shown-key.ts";
import { ObjectStateError } from "../store/replication/object-state-error.ts";
import type { KeyInDatabase } from "./collection-slices.ts";

export class UnreadableKey extends RingletError {
  readonly database: number;
  readonly key: Uint8Array;

  /** `finding` continues a sentence that begins with the key. */
  constructor({ database, key }: KeyInDatabase, finding: string, cause?: unknown) {
    super("BAD_FRAME", `the key ${shownKey(key)} of database ${database} ${finding}`, { cause });
    this.database = database;
    this.key = key.slice();
  }
}

/** Runs `read`, and turns a RingletError about the value of a key into UnreadableKey. */
export function readingKey<T>(place: KeyInDatabase, read: () => T): T {
  try {
    return read();
  } catch (error) {
    if (!(error instanceof RingletError) || error instanceof UnreadableKey) throw error;
    const reason = error instanceof ObjectStateError ? "its merge state is invalid" : error.message;
    throw new UnreadableKey(place, `cannot be read: ${reason}`, error);
  }
}
