// INFO commandstats, latencystats and errorstats: one line per called command or per error code.
// The counts are exact. The times of the fast paths are sampled under load.

import type { CommandRow } from "../../../engine/command-table.ts";
import type { CommandHost } from "../../session-command.ts";
import type { Line, Section } from "./section.ts";

export const commandstats: Section = {
  title: "Commandstats",
  byDefault: false,
  lines: (host) => [...host.table.allRows()].flatMap((row) => lineOf(host, row)),
};

function lineOf({ statistics, timings, strict }: CommandHost, row: CommandRow) {
  const { fullName, counters } = row;
  const kernel = statistics.kernelCounts(fullName);
  const calls = statistics.callsOf(row);
  const rejected = counters.rejected.sinceReset + kernel.rejected;
  if (calls === 0 && rejected === 0) return [];
  const microseconds = Math.ceil(timings.byCommand.get(fullName)?.microseconds.sinceReset ?? 0);
  const perCall = calls === 0 ? 0 : microseconds / calls;
  const failed =
    counters.failed.sinceReset + kernel.failed + (strict?.counters.failedOf(fullName) ?? 0);
  const value = `calls=${calls},usec=${microseconds},usec_per_call=${perCall.toFixed(2)},rejected_calls=${rejected},failed_calls=${failed}`;
  const line: Line = [`cmdstat_${fullName}`, value];
  return [line];
}

export const latencystats: Section = {
  title: "Latencystats",
  byDefault: false,
  lines: ({ timings: { byCommand, percentiles }, settings }) => {
    if (!settings.get("latencyTracking") || percentiles.length === 0) return [];
    return [...byCommand]
      .filter(([, { calls }]) => calls !== 0)
      .map(([name, durations]) => [
        `latency_percentiles_usec_${name}`,
        percentiles.map((each) => `p${each}=${durations.percentile(each).toFixed(3)}`).join(","),
      ]);
  },
};

export const errorstats: Section = {
  title: "Errorstats",
  byDefault: true,
  lines: ({ statistics }) =>
    [...statistics.errors("reset")].map(([code, count]) => [`errorstat_${code}`, `count=${count}`]),
};
