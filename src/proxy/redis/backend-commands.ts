// The commands that cannot go to the server behind a node over a connection that clients share, and what becomes of each.

import { NAMED_COMMANDS as NAMED, SERVER_SUBCOMMANDS } from "../../base/generated/commands.ts";
import type { CommandWay } from "../../store/commands/other-engines.ts";

/**
 * The names, and the way of each, from their rows. All other commands are passed on as they came, over a shared connection. The relay knows a
 * name by its position, counted from 1.
 */
export const NAMED_COMMANDS: readonly (readonly [name: string, way: CommandWay])[] = NAMED;

/** Why a command is refused. */
export function refusalOf(name: string): string {
  return `ERR ${name.toUpperCase()} is not passed on: it would take the server behind this node from its other clients. Send it to the server itself`;
}

/** Whether a subcommand is about the connection to the server, once that is the client's own. */
export const isForServer = (name: string, subcommand: string): boolean =>
  SERVER_SUBCOMMANDS.includes(`${name} ${subcommand}`);

/** Sections of INFO that only the node has. */
export const SECTIONS_OF_NODE: ReadonlySet<string> = new Set(["backend", "ringlet", "ring"]);
