// Formats the output of `ringlet status` for sharded Durable Objects.

import { type Health, standaloneHealth } from "../../health/status.ts";
import type { ShardedReport } from "../connect/node-report.ts";
import type { Paint } from "../output/colours.ts";
import { textTable } from "../output/text-table.ts";
import { wrap } from "../output/wrap.ts";
import { healthText } from "./health.ts";
import { count } from "./member-cells.ts";
import { keysOf, memoryText, memoryWarningLines } from "./standalone.ts";

export function shardedText(report: ShardedReport, paint: Paint): string {
  const infos = report.objects.flatMap((shard) => ("info" in shard ? [shard.info] : []));
  const keys = infos.reduce((sum, info) => sum + keysOf(info), 0);
  const rows = report.objects.map((shard, index) => {
    if (!("info" in shard)) return [String(index), "down", "", ""];
    const { info } = shard;
    const state = standaloneHealth(shard)[0] === "Healthy" ? "up" : "degraded";
    return [String(index), state, String(keysOf(info)), memoryText(info)];
  });
  const version = infos[0]?.get("ringlet_version");
  const summary = `Ringlet ${version}, ${count(keys, "key")} in ${count(infos.length, "Durable Object")}.`;
  const table = textTable(["SHARD", "STATE", "KEYS", "MEMORY"], rows, { paint });
  const warnings = report.objects
    .flatMap((shard, index) =>
      "info" in shard ? memoryWarningLines(`shard ${index}`, shard.info) : [],
    )
    .map((line) => `\n${wrap(line)}\n`);
  return `${healthText(healthOf(report), paint)}\n${version ? `${wrap(summary)}\n\n` : ""}${table}${warnings.join("")}`;
}

function healthOf({ at, objects }: ShardedReport): Health {
  const failures = objects.flatMap((shard) => ("info" in shard ? [] : [shard.failure]));
  if (failures.length > 0) {
    return ["Unavailable", `${failures.length} of ${objects.length} shards failed: ${failures[0]}`];
  }
  const healths = objects.flatMap((shard) => ("info" in shard ? [standaloneHealth(shard)] : []));
  return (
    healths.find(([verdict]) => verdict !== "Healthy") ?? [
      "Healthy",
      `all ${objects.length} shards at ${at} are up`,
    ]
  );
}
