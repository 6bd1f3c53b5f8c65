/**
 * The interface through which DUMP, RESTORE and FUNCTION use the RDB format. It lets nodes in
 * Workers leave the implementation out of their bundle.
 */
import type { Call } from "./command.ts";

export interface ValueFormat {
  /** Runs DUMP: replies with the value of the key in argument 1, or with null. */
  dump(call: Call): void;
  /** Runs MDUMP, or MEXPORT with `hasDigests`. */
  dumpSeveral(call: Call, hasDigests?: boolean): void;
  /** Runs DUMPPART. Only servers have it. */
  dumpPart?(call: Call): void;
  /** Returns the memory that the cursors of DUMPPART hold outside the kernel. */
  cursorBytes?(): number;
  /** Runs MDIGEST. */
  digestSeveral(call: Call): void;
  /**
   * Runs RESTORE: writes the value in argument 3 to the key in argument 1. Throws CommandError,
   * with nothing changed.
   */
  restore(call: Call): void;
  /** Returns the payload of FUNCTION DUMP. */
  dumpFunctions(codes: Iterable<Uint8Array>): Uint8Array;
  /**
   * Returns the source code of each library in such a payload, or undefined if the version or
   * checksum is wrong. Throws RdbError if the payload contains anything other than libraries.
   */
  readFunctions(payload: Uint8Array): Uint8Array[] | undefined;
}
