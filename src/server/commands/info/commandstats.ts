// INFO commandstats and errorstats: one line per called command and per error code. The counts
// cover both kernel and host. The times cover only the host, because the kernel does not measure
// time.

import type { CommandRow } from "../../../engine/command-table.ts";
import type { CommandHost } from "../../session-command.ts";
import type { Line, Section } from "./section.ts";

export const commandstats: Section = {
  title: "Commandstats",
  byDefault: false,
  lines: (host) => [...host.table.allRows()].flatMap((row) => lineOf(host, row)),
};

function lineOf({ statistics, strict }: CommandHost, row: CommandRow) {
  const { fullName, counters, kernelNumber } = row;
  const kernel = statistics.kernelCounts(kernelNumber);
  const calls = statistics.callsOf(row);
  const rejected = counters.rejected.sinceReset + kernel.rejected;
  if (calls === 0 && rejected === 0) return [];
  const microseconds = Math.round(counters.microseconds.sinceReset);
  const perCall = calls === 0 ? 0 : microseconds / calls;
  const failed =
    counters.failed.sinceReset + kernel.failed + (strict?.counters.failedOf(fullName) ?? 0);
  const value = `calls=${calls},usec=${microseconds},usec_per_call=${perCall.toFixed(2)},rejected_calls=${rejected},failed_calls=${failed}`;
  const line: Line = [`cmdstat_${fullName}`, value];
  return [line];
}

export const errorstats: Section = {
  title: "Errorstats",
  byDefault: true,
  lines: ({ statistics }) =>
    [...statistics.errors("reset")].map(([code, count]) => [`errorstat_${code}`, `count=${count}`]),
};
