import type { Arguments } from "../store/arguments.ts";

/** Whether the third argument is missing, SYNC or ASYNC: both forget at once. */
export const readFlushMode = (args: Arguments): boolean =>
  args.length < 3 || ["sync", "async"].includes(args.word(2));
