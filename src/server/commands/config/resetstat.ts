// CONFIG RESETSTAT: resets the counters that INFO reports.

import { type SessionCommand, subcommand } from "../../session-command.ts";
import { CONFIG } from "./family.ts";

export const resetstat: SessionCommand = subcommand(
  CONFIG,
  {
    name: "resetstat",
    scope: "all",
    arity: 2,
    since: "2.0.0",
    summary: "Resets the counters that INFO reports. Metrics are not reset.",
  },
  ({ host, reply }) => {
    host.statistics.reset();
    host.ring?.crossTag?.reset();
    host.ring?.growth?.refusedScripts.reset();
    host.timings.resetStatistics();
    for (const row of host.table.allRows()) row.counters.reset();
    reply.ok();
  },
);
