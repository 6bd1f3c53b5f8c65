import { RingletError } from "../../base/errors.ts";

/**
 * What is wrong with values, or a file, in Redis's own format. `code`:
 *
 *   RDB_BROKEN    they are cut off, or were changed
 *   RDB_UNKNOWN   a newer release has written them
 *   RDB_MODULE    they belong to a module of Redis
 *
 * The import and export commands add codes of their own, which docs/snapshots.md lists.
 */
export class RdbError extends RingletError {}

export const broken = (what: string): RdbError => new RdbError("RDB_BROKEN", what);
