// Identifies the commands of Dynomite's clients that are forwarded to the backend unchanged. Either
// the effects of such a command cannot be replicated as stamped values, or the command concerns the
// backend itself.

import { COMMANDS_ABOUT_SERVERS } from "../../base/generated/commands.ts";
import { keywordOf } from "../../base/latin1.ts";
import { keyIndexes } from "../../store/key-indexes.ts";
import type { CommandTable } from "../commands/local-commands.ts";

export interface PassedOnCommand {
  readonly writes: boolean;
  readonly keys: readonly Uint8Array[];
}

/** Returns the metadata of a command that is forwarded unchanged, or undefined for any other. */
export function passedOnCommand(
  commands: CommandTable,
  args: readonly Uint8Array[],
): PassedOnCommand | undefined {
  const name = keywordOf(args[0]);
  const found = commands.get(name);
  if (found?.command.dynomite?.isPassedOn) {
    const keys = keyIndexes(found.command, args).map((index) => args[index]!);
    return { writes: found.writes, keys };
  }
  const isAboutServer = [name, `${name} ${keywordOf(args[1])}`].some((one) =>
    COMMANDS_ABOUT_SERVERS.includes(one),
  );
  return isAboutServer ? { writes: false, keys: [] } : undefined;
}
