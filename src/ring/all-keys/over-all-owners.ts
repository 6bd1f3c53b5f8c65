// Dispatches the commands that operate on all keys of a ring: DBSIZE, RANDOMKEY, KEYS, SCAN,
// FLUSHDB and FLUSHALL.

import { readCursor, readScanOptions } from "../../commands/scan-options.ts";
import { errorReply } from "../../engine/encoded-replies.ts";
import { ListedArguments } from "../../store/arguments.ts";
import { CommandError } from "../../store/command.ts";
import type { KeyspaceCommand } from "../commands/local-commands.ts";
import type { Flush } from "./flush.ts";
import type { Gather, GatherOptions } from "./gather.ts";

/**
 * Runs a command on the whole ring. `here` runs the command on this node only. `deadline` is in ms
 * of Runtime.monotonic().
 */
export async function runOverAll(
  { gather, flush }: { readonly gather: Gather; readonly flush: Flush },
  { name }: KeyspaceCommand,
  args: readonly Uint8Array[],
  options: GatherOptions,
  deadline: number,
  here: () => Uint8Array,
): Promise<Uint8Array> {
  switch (name) {
    case "dbsize":
      return gather.withStableOwners(deadline, () => gather.size(options, deadline));
    case "randomkey":
      return gather.withStableOwners(deadline, () => gather.random(options, deadline));
    case "keys":
      return gather.withStableOwners(deadline, () => gather.keys(options, deadline, args[1]!));
    case "scan":
      try {
        const listed = new ListedArguments(args);
        const cursor = readCursor(listed, 1);
        return await gather.scan(options, deadline, cursor, readScanOptions(listed, 2, "type"));
      } catch (error) {
        if (error instanceof CommandError) return errorReply(error.message);
        throw error;
      }
    default:
      return flush.run(options.level, deadline, here);
  }
}
