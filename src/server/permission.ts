/**
 * Checks commands against the permissions in a client's ticket. The way a command accesses each key
 * determines whether it needs read permission, write permission or both. All other commands require
 * an admin ticket, unless their definition says otherwise (isForAnyTicket, isAllowed).
 */

import { keyIndexes } from "../ring/commands/command-keys.ts";
import type { Arguments } from "../store/arguments.ts";
import { CommandError } from "../store/commands/command.ts";
import { categoriesOf } from "./categories.ts";
import { keyFlagsOf } from "./commands/command/key-flags.ts";
import type { ServerRow } from "./session-command.ts";
import type { Grant } from "./tickets/grant.ts";

/**
 * Throws a NOPERM CommandError if the ticket does not allow the command. `isIndexChecked` is true
 * if the search engine will receive the ticket's keys. Otherwise a query needs access to all keys.
 */
export function requirePermission(
  grant: Grant,
  row: ServerRow,
  args: Arguments,
  isIndexChecked = false,
): void {
  if (isAllowed(grant, row, args, isIndexChecked)) return;
  throw new CommandError(
    `NOPERM the ticket does not allow this '${row.fullName}', and it was not run; ${describeGrant(grant)}`,
  );
}

function isAllowed(
  grant: Grant,
  row: ServerRow,
  args: Arguments,
  isIndexChecked: boolean,
): boolean {
  const { facts, fullName, keyspace, session } = row;
  if (facts.isForAnyTicket || fullName.endsWith("|help")) return true;
  if (fullName === "config|get" && asksForLimits(args)) return true;
  if (grant.commands !== undefined && !isNamed(grant.commands, row)) return false;
  if (grant.isAdmin || (isIndexChecked && keyspace?.readsIndex)) return true;
  if (session?.isAllowed !== undefined) return session.isAllowed(grant, args);
  if (keyspace?.pattern !== undefined) return grant.read.hasAllThatFit(keyspace.pattern(args));
  const others = keyspace?.patterns?.(args) ?? [];
  if (!others.every((pattern) => grant.read.hasAllThatFit(pattern))) return false;
  return (keyspace !== undefined || facts.keys.first !== 0) && hasKeys(grant, row, args);
}

/**
 * Limits that any client may read, so that it can avoid requests that would close its connection.
 */
const LIMITS: ReadonlySet<string> = new Set(["proto-max-bulk-len", "client-query-buffer-limit"]);

const asksForLimits = (args: Arguments): boolean =>
  textsFrom(args, 2).every((name) => LIMITS.has(name.toLowerCase()));

function isNamed(commands: ReadonlySet<string>, row: ServerRow): boolean {
  const parent = row.fullName.replace(/\|.*/, "");
  if (commands.has(row.fullName) || commands.has(parent)) return true;
  return categoriesOf(row).some((category) => commands.has(`@${category}`));
}

/**
 * Returns true if the ticket covers all keys of the command. A command without key arguments needs
 * access to the whole keyspace.
 */
function hasKeys({ read, write }: Grant, row: ServerRow, args: Arguments): boolean {
  const words = Array.from({ length: args.length }, (_, index) => args.view(index));
  const indexes = keyIndexes(row.keyspace ?? row.facts, words);
  if (indexes.length === 0) return (row.reads && read.isAll) || (row.write && write.isAll);
  const options = textsFrom(args, FIRST_OPTION).map((option) => option.toLowerCase());
  return indexes.every((index, position) => {
    const flags = keyFlagsOf(row, position, options);
    const key = args.text(index);
    const isRead = flags.includes("RO") || flags.includes("access");
    const isWritten = !flags.includes("RO");
    return (!isRead || read.has(key)) && (!isWritten || write.has(key));
  });
}

/** The index of the first option, after the command name, the key and the value. */
const FIRST_OPTION = 3;

function textsFrom(args: Arguments, start: number): string[] {
  return Array.from({ length: Math.max(0, args.length - start) }, (_, i) => args.text(start + i));
}

/** The maximum number of a ticket's patterns or commands that an error message lists. */
const SHOWN_NAMES = 8;

function describeGrant({ read, write, commands }: Grant): string {
  const shown = (names: readonly string[]) =>
    names.length === 0
      ? "nothing"
      : names.slice(0, SHOWN_NAMES).join(" ") + (names.length > SHOWN_NAMES ? " …" : "");
  const only = commands === undefined ? "" : `, only with ${shown([...commands])}`;
  return `it allows reading ${shown(read.written)} and writing ${shown(write.written)}${only}`;
}
