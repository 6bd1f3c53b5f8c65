// Defines the CLI's environment variables, and warns about unknown ones that start with RINGLET_.

import { nearest } from "../../base/nearest.ts";
import { type Flag, variableOf } from "../../base/settings/flag.ts";
import { PREVIOUS_SECRET_VARIABLE, SECRET_VARIABLE } from "../serve/cluster-flags.ts";
import { COMMAND_NAMES, COMMANDS, type CommandName } from "./commands.ts";
import type { Environment, Given } from "./given.ts";

/**
 * The environment variable for the password of the node that a command connects to. There is no
 * flag for it, because other users can read the arguments of a process.
 */
export const PASSWORD_VARIABLE = "RINGLET_PASSWORD";

/** The environment variable for the password of the source of `ringlet migrate`. */
export const SOURCE_PASSWORD_VARIABLE = "RINGLET_FROM_PASSWORD";

/** The environment variables for the passwords of the two servers of `ringlet compare`. */
export const SIDE_PASSWORD_VARIABLES = {
  A: "RINGLET_A_PASSWORD",
  B: "RINGLET_B_PASSWORD",
} as const;

/** The environment variables for the key of a bucket, and for that of the target of a restore. */
export const KEY_VARIABLE = "RINGLET_BUCKET_KEY";
export const TARGET_KEY_VARIABLE = "RINGLET_TO_BUCKET_KEY";

/**
 * The variables that operator commands read the password from, in order of precedence. The second
 * is the node's own, so that commands work wherever the node was started.
 */
export const PASSWORD_VARIABLES = [PASSWORD_VARIABLE, variableOf("requirepass")] as const;

/**
 * Matches the variables that Kubernetes sets in every container for a service whose name starts
 * with "ringlet". Kubernetes also sets `RINGLET_PORT` to a URL; any other value of it is a user's
 * mistake.
 */
const KUBERNETES_VARIABLE = /_SERVICE_(HOST|PORT)(_\w+)?$|_PORT_\d+_(TCP|UDP|SCTP)(_\w+)?$/;
const SERVICE_URL = /^(tcp|udp|sctp):\/\//;

/** Commands that run nodes. They set a password for clients and do not send one. */
const RUN_NODES: ReadonlySet<CommandName> = new Set(["serve", "dev"]);

const flagsWithVariable = (): Flag[] =>
  COMMAND_NAMES.flatMap((name): Flag[] => [...COMMANDS[name].flags]).filter(
    ({ flagOnly }) => flagOnly !== true,
  );

const knownVariables = (): Set<string> =>
  new Set([
    ...flagsWithVariable().map(({ name }) => variableOf(name)),
    SECRET_VARIABLE,
    PREVIOUS_SECRET_VARIABLE,
    PASSWORD_VARIABLE,
    SOURCE_PASSWORD_VARIABLE,
    ...Object.values(SIDE_PASSWORD_VARIABLES),
    KEY_VARIABLE,
    TARGET_KEY_VARIABLE,
  ]);

/** Returns the RINGLET_ variables that a user has set, but that no command reads. */
export function unknownAmong(environment: Environment): Given[] {
  const known = knownVariables();
  return Object.entries(environment).flatMap(([from, value]) => {
    if (!from.startsWith(PREFIX) || known.has(from) || !value) return [];
    return KUBERNETES_VARIABLE.test(from) || SERVICE_URL.test(value) ? [] : [{ from, value }];
  });
}

/**
 * Returns a warning for each unknown RINGLET_ variable, suggesting the variable that was most
 * likely meant for `command`.
 */
export function unknownVariables(environment: Environment, command: CommandName): string[] {
  const passwords: readonly string[] = PASSWORD_VARIABLES;
  const fitting = passwords[RUN_NODES.has(command) ? 1 : 0];
  // If two flags have the same alias, the first flag wins.
  const alsoCalled = new Map(
    flagsWithVariable()
      .toReversed()
      .flatMap(({ name, alsoCalled = [] }) =>
        alsoCalled.map((other) => [variableOf(other), variableOf(name)] as const),
      ),
  );
  return unknownAmong(environment).map(({ from: name }) => {
    const near = alsoCalled.get(name) ?? nearestVariable(name, knownVariables());
    const meant = near !== undefined && passwords.includes(near) ? fitting : near;
    const remedy = meant === undefined ? "" : ` Did you mean ${meant}?`;
    return `The variable ${name} is unknown and has no effect.${remedy}`;
  });
}

const PREFIX = "RINGLET_";

/** Returns the closest known variable. The common prefix is ignored in the comparison. */
function nearestVariable(name: string, names: Iterable<string>): string | undefined {
  const near = nearest(
    name.slice(PREFIX.length),
    Array.from(names, (one) => one.slice(PREFIX.length)),
  );
  return near === undefined ? undefined : `${PREFIX}${near}`;
}
