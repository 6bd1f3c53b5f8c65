// Flags and parameter lookup shared by the CONFIG subcommands.

import { fixedParameter, PARAMETERS, type Parameter } from "../../config-parameters.ts";
import type { CommandHost } from "../../session-command.ts";

export const CONFIG = {
  group: "server",
  flags: ["admin", "noscript", "loading", "stale"],
} as const;

/** Looks up a parameter by its lower-case name. */
export function findParameter(host: CommandHost, name: string): Parameter | undefined {
  return name === "port" ? portOf(host) : PARAMETERS.get(name);
}

/** Returns all parameters with their names. */
export function allParameters(host: CommandHost): [string, Parameter][] {
  return [...PARAMETERS, ["port", portOf(host)]];
}

function portOf(host: CommandHost): Parameter {
  const port = String(host.facts.port());
  return fixedParameter("port", port, "the port can only be set at startup");
}
