// Flags and parameter lookup shared by the CONFIG subcommands.

import {
  FixedParameter,
  fixedParameter,
  PARAMETERS,
  type Parameter,
} from "../../config-parameters.ts";
import type { RdbFile } from "../../rdb-file.ts";
import type { CommandHost } from "../../session-command.ts";
import { logLevelOf } from "./log-level.ts";

export const CONFIG = {
  group: "server",
  flags: ["admin", "noscript", "loading", "stale"],
} as const;

/** Looks up a parameter by its lower-case name. */
export function findParameter(host: CommandHost, name: string): Parameter | undefined {
  if (name === "loglevel" || name === "log-level") return logLevelOf(host, name);
  const { rdbFile } = host.state;
  if (rdbFile !== undefined && (name === "dir" || name === "dbfilename")) {
    return fixedParameter(name, rdbFile[name], "it can only be set when the node starts");
  }
  if (rdbFile !== undefined && name === "save") return saveRulesOf(rdbFile);
  const parameter = name === "port" ? portOf(host) : PARAMETERS.get(name);
  const { machine } = host.state;
  if (machine === undefined || parameter?.subject !== "maxMemoryBytes") return parameter;
  return { ...parameter, read: () => String(machine.maxMemoryBytes) };
}

/** Returns all parameters with their names. */
export function allParameters(host: CommandHost): [string, Parameter][] {
  const ofFile = host.state.rdbFile === undefined ? [] : ["dir", "dbfilename"];
  return [...PARAMETERS.keys(), ...ofFile, "loglevel", "port"].map((name) => [
    name,
    findParameter(host, name)!,
  ]);
}

function saveRulesOf(file: RdbFile): Parameter {
  return {
    subject: "save",
    read: () => file.status.rules,
    parse: (text) => {
      if (/^\s*(\d+\s+\d+(\s+\d+\s+\d+)*\s*)?$/.test(text)) return {};
      throw new FixedParameter("Invalid save parameters");
    },
    apply: (text) => file.setRules(text.trim().replace(/\s+/g, " ")),
  };
}

function portOf(host: CommandHost): Parameter {
  const port = String(host.state.machine?.publicPort ?? host.facts.port());
  return fixedParameter("port", port, "the port can only be set at startup");
}
