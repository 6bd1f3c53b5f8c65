/**
 * Values in Redis's own format, as DUMP and RESTORE need them. Nodes in Workers do without its
 * code.
 */
import type { Call } from "../commands/command.ts";

export interface ValueFormat {
  /** Replies what is at a key (argument 1), or null. */
  dump(call: Call): void;
  /**
   * RESTORE: gives a key (argument 1) the value that argument 3 is. Throws CommandError, with
   * nothing changed.
   */
  restore(call: Call): void;
  /** What FUNCTION DUMP replies. */
  dumpFunctions(codes: Iterable<Uint8Array>): Uint8Array;
  /**
   * The codes in that; undefined: it is none. Throws RdbError for a payload with something else in
   * it.
   */
  readFunctions(payload: Uint8Array): Uint8Array[] | undefined;
}
