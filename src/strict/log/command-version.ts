/** Refuses commands that belong to a newer log version than the one in use. */
import { CommandError, type CommandFacts } from "../../store/command.ts";

/** Throws CommandError for a command that the log's version does not have. */
export function requireLogVersion(
  { fullName, facts }: { readonly fullName: string; readonly facts: CommandFacts },
  logVersion: number,
): void {
  if (facts.logVersion === undefined || facts.logVersion <= logVersion) return;
  throw new CommandError(
    `ERR '${fullName}' needs log version ${facts.logVersion}, and the strict databases use version ${logVersion} until all members are upgraded and running, and none postpones the switch; nothing was done`,
  );
}
