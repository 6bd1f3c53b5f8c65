// Gives a RINGLET subcommand the permissions of an ordinary command with the same effect, so that
// the users of backups and migrations need no further rules.

import { fromLatin1 } from "../../../base/latin1.ts";
import { ListedArguments } from "../../../store/arguments.ts";
import { CommandError } from "../../../store/command.ts";
import type { SessionCall } from "../../session-command.ts";

/** Returns true if the client may run a command. `name` is its full name, such as "function|dump". */
export function mayRun({ host, session }: SessionCall, name: string, ...rest: Uint8Array[]) {
  const row = host.table.get(name);
  if (row === undefined) return true;
  if (session.disabled?.has(row)) return false;
  const args = new ListedArguments([...name.split("|").map(fromLatin1), ...rest]);
  return session.permissions?.check(row, args, session.database) === undefined;
}

/** Throws CommandError unless the client may run a command. */
export function requireSamePermission(call: SessionCall, name: string, ...rest: Uint8Array[]) {
  if (mayRun(call, name, ...rest)) return;
  throw new CommandError(`NOPERM this command needs the permissions of '${name}'`);
}
