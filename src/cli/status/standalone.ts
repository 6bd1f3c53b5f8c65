// Formats the output of `ringlet status` for a standalone node.

import { age } from "../../base/ages.ts";
import { isObject, standaloneFacts } from "../../health/cluster-facts.ts";
import { bottleneckNote } from "../../health/slow-writes.ts";
import { standaloneHealth } from "../../health/status.ts";
import { humanBytes } from "../../server/commands/info/section.ts";
import type { StandaloneReport } from "../connect/node-report.ts";
import { type Paint, PLAIN } from "../output/colours.ts";
import { wrap } from "../output/wrap.ts";
import { healthText } from "./health.ts";
import { count } from "./member-cells.ts";

export function standaloneText(report: StandaloneReport, paint: Paint = PLAIN): string {
  const field = (name: string) => report.info.get(name) ?? "";
  const persistence = isObject(report.info)
    ? "The data is persisted in the object's storage."
    : field("aof_enabled") === "1"
      ? "The data is persisted to disk."
      : field("bucket_role") === "home"
        ? "The data is persisted in a bucket."
        : "The data is in memory only (no --data).";
  const lines = [
    `Ringlet ${field("ringlet_version")}, up for ${age(Number(field("uptime_in_seconds")) * 1000)}, ${count(Number(field("connected_clients")), "client")} connected.`,
    field("backend_enabled") === "1"
      ? `Proxy mode: the data is stored in the backend at ${field("server_address")}.`
      : `${count(keysOf(report.info), "key")}, ${memoryText(report.info)} of memory used.\n${persistence}`,
    ...memoryWarningLines("the node", report.info),
    ...["disk_warning", "configuration_warning"]
      .filter((name) => report.info.has(name))
      .map((name) => `Warning: the node ${field(name)}.`),
    ...bucketLines(report.info),
    ...[bottleneckNote(standaloneFacts(report), false)].filter(Boolean),
  ];
  return `${healthText(standaloneHealth(report), paint)}\n${wrap(lines.join("\n"))}\n`;
}

/** Returns a line if `subject` is near its memory capacity. */
export const memoryWarningLines = (subject: string, info: StandaloneReport["info"]): string[] =>
  info.has("memory_warning") ? [`Warning: ${subject} ${info.get("memory_warning")}.`] : [];

/** Describes the home or the backup from the fields of INFO. Returns no lines without a bucket. */
export function bucketLines(info: StandaloneReport["info"]): string[] {
  const field = (name: string) => info.get(`bucket_${name}`) ?? "";
  if (field("role") === "") return [];
  const snapshotSeconds = Number(field("snapshot_age_seconds"));
  const facts = [
    `State ${field("state")}`,
    `lag ${Number(field("lag_seconds")).toFixed(1)} s`,
    `${humanBytes(Number(field("pending_bytes")))} pending`,
    count(Number(field("gaps")), "gap"),
    count(Number(field("failures")), "failed request"),
    snapshotSeconds < 0 ? "no snapshot" : `last snapshot ${age(snapshotSeconds * 1000)} ago`,
  ];
  const use = field("role") === "home" ? `Home (--bucket-sync ${field("sync")})` : "Backup";
  return [`${use}: ${field("url")}`, `${facts.join(", ")}.`];
}

export const keysOf = (info: StandaloneReport["info"]): number =>
  [...info]
    .filter(([name]) => /^db\d+$/.test(name))
    .reduce((sum, [, counts]) => sum + Number(/^keys=(\d+)/.exec(counts)?.[1] ?? 0), 0);

/** Returns the used memory and its limit. The ceiling of a Durable Object is low enough to matter. */
export function memoryText(info: StandaloneReport["info"]): string {
  const used = info.get("used_memory_human") ?? "";
  const ofContainer = info.get("container_data_limit_bytes");
  if (ofContainer !== undefined) return `${used} of ${humanBytes(Number(ofContainer))}`;
  if (info.get("maxmemory") !== "0") return `${used} of ${info.get("maxmemory_human") ?? ""}`;
  if (!isObject(info)) return used;
  return `${used} of ${humanBytes(Number(info.get("kernel_memory_ceiling_bytes")))}`;
}
