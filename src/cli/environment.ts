// The environment variables of the command: which there are, and what is said of others that begin with RINGLET_.

import { nearest } from "../base/nearest.ts";
import { type Flag, variableOf } from "../base/settings/flag.ts";
import { SECRET_VARIABLE } from "./cluster-flags.ts";
import { COMMAND_NAMES, COMMANDS, type CommandName } from "./commands.ts";
import type { Environment } from "./given.ts";

/** The variable that may hold the password of a node that a command connects to. No flag does: other users can read the flags of a process. */
export const PASSWORD_VARIABLE = "RINGLET_PASSWORD";

/**
 * What Kubernetes sets in every container for a service whose name begins with "ringlet": where that is. `RINGLET_PORT` has a URL then, and is a
 * person's mistake otherwise.
 */
const OF_KUBERNETES = /_SERVICE_(HOST|PORT)(_\w+)?$|_PORT_\d+_(TCP|UDP|SCTP)(_\w+)?$/;
const SERVICE_URL = /^(tcp|udp|sctp):\/\//;

/** Commands that run nodes, which have a password for their clients and need none themselves. */
const RUN_NODES: ReadonlySet<CommandName> = new Set(["serve", "dev"]);

/**
 * One sentence for each variable that begins as ours do and is none of them, with the one that was most likely meant for the command that runs.
 */
export function unknownVariables(environment: Environment, command: CommandName): string[] {
  const flags: readonly Flag[] = COMMAND_NAMES.flatMap((name) => [...COMMANDS[name].flags]);
  const withVariable = flags.filter(({ flagOnly }) => flagOnly !== true);
  const known = new Set([
    ...withVariable.map(({ name }) => variableOf(name)),
    SECRET_VARIABLE,
    PASSWORD_VARIABLE,
  ]);
  // One is for who asks a node, the other for who runs one.
  const passwords = [PASSWORD_VARIABLE, variableOf("requirepass")];
  const fitting = passwords[RUN_NODES.has(command) ? 1 : 0];
  // Of two with the same other name, the first one counts.
  const alsoCalled = new Map(
    withVariable
      .toReversed()
      .flatMap(({ name, alsoCalled = [] }) =>
        alsoCalled.map((other) => [variableOf(other), variableOf(name)] as const),
      ),
  );
  return Object.entries(environment).flatMap(([name, value]) => {
    if (!name.startsWith(PREFIX) || known.has(name) || !value) return [];
    if (OF_KUBERNETES.test(name) || SERVICE_URL.test(value)) return [];
    const near = alsoCalled.get(name) ?? nearestVariable(name, known);
    const meant = near !== undefined && passwords.includes(near) ? fitting : near;
    const remedy = meant === undefined ? "" : ` Did you mean ${meant}?`;
    return [`The variable ${name} is unknown and has no effect.${remedy}`];
  });
}

const PREFIX = "RINGLET_";

/** What they all begin with says nothing. */
function nearestVariable(name: string, names: Iterable<string>): string | undefined {
  const near = nearest(
    name.slice(PREFIX.length),
    Array.from(names, (one) => one.slice(PREFIX.length)),
  );
  return near === undefined ? undefined : `${PREFIX}${near}`;
}
