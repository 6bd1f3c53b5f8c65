// Translates the internal commands with which RediSearch logs changes to its indexes.

import { word } from "../../native-snapshot/commands/command-words.ts";
import type { Command } from "../../native-snapshot/commands/read-commands.ts";
import { keyword } from "./rewrite.ts";

export interface IndexChange {
  readonly command: Command;
  /** If false, the imported keys are correct even if the command fails. */
  readonly deletesKeys: boolean;
}

/** Matches names such as FT.CREATE, FT._CREATEIFNX and _FT._DROPINDEXIFX, in lower case. */
const INDEX_COMMAND =
  /^_?ft\._?(create|alter|drop|dropindex|alias(?:add|del|update)|dict(?:add|del)|synupdate)(?:ifn?x)?$/;

/** Returns undefined if the command does not change an index. `name` is in lower case. */
export function indexChangeOf(name: string, logged: Command): IndexChange | undefined {
  const action = INDEX_COMMAND.exec(name)?.[1];
  if (action === undefined) return undefined;
  const command = logged.with(0, word(`ft.${action}`));
  if (!action.startsWith("drop")) return { command, deletesKeys: false };
  const option = keyword(logged, 2);
  // With this option, the server has logged the deletion of each document separately.
  if (option === "_forcekeepdocs") {
    return { command: [word("FT.DROPINDEX"), logged[1]!], deletesKeys: false };
  }
  return { command, deletesKeys: action === "drop" ? option !== "keepdocs" : option === "dd" };
}
