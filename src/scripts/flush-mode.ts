// Validates the mode argument of SCRIPT FLUSH and FUNCTION FLUSH.

import type { Arguments } from "../store/arguments.ts";

/** Returns true if the mode is absent, SYNC or ASYNC. Both modes flush immediately. */
export const readFlushMode = (args: Arguments): boolean =>
  args.length < 3 || ["sync", "async"].includes(args.word(2));
