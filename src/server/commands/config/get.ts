// CONFIG GET: returns the parameters whose names match any of the patterns.

import { fromLatin1 } from "../../../base/latin1.ts";
import { fsyncOf } from "../../../store/fsync-policy.ts";
import { Glob } from "../../../store/glob.ts";
import type { Parameter } from "../../config-parameters.ts";
import { type SessionCommand, subcommand } from "../../session-command.ts";
import { allParameters, CONFIG, findParameter } from "./family.ts";

export const get: SessionCommand = subcommand(
  CONFIG,
  {
    name: "get",
    dynomite: { isPassedOn: true },
    arity: -3,
    shards: "first",
    syntax: "parameter [parameter ...]",
    since: "2.0.0",
    complexity: "O(N) where N is the number of patterns.",
    summary: "Returns the configuration parameters whose names match the patterns.",
  },
  ({ host, session, args, reply }) => {
    const read = (parameter: Parameter): string => {
      if (parameter.subject === "fsync") return fsyncOf(host.settings, session.database);
      if (parameter.subject === "databases") {
        return String(host.strict?.databaseWait?.expected ?? host.keyspaces.count);
      }
      if (parameter.subject !== "clusterEnabled") return parameter.read(host.settings);
      // A plain port hides that strict shards or other ports have enabled this setting.
      return host.clustering.modeOf(session) === "cluster" ? "yes" : "no";
    };
    const found = new Map<string, string>();
    for (let i = 2; i < args.length; i++) {
      const name = args.text(i);
      if (!/[*?[]/.test(name)) {
        // The reply repeats the name in the letter case that the client used.
        const parameter = findParameter(host, name.toLowerCase());
        if (parameter !== undefined) found.set(name, read(parameter));
        continue;
      }
      const pattern = new Glob(args.bytes(i), true);
      for (const [each, parameter] of allParameters(host)) {
        if (!pattern.matches(fromLatin1(each))) continue;
        found.set(each, read(parameter));
      }
    }
    reply.map(found.size);
    for (const [name, value] of found) {
      reply.latin1(name);
      reply.bulk(value);
    }
  },
);
