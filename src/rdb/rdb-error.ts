// The error type for data in the RDB format.

import { RingletError } from "../base/errors.ts";

/**
 * An error in an RDB file or a DUMP payload. The codes are:
 *
 * - RDB_BROKEN: the data is truncated or corrupt.
 * - RDB_UNKNOWN: a newer release of Redis or Valkey wrote the data.
 * - RDB_MODULE: the data belongs to a Redis module.
 *
 * The import and export commands add codes of their own, which docs/reference/snapshots.md lists.
 */
export class RdbError extends RingletError {}

export const broken = (what: string): RdbError => new RdbError("RDB_BROKEN", what);
