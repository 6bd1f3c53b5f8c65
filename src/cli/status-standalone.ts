// Formats the output of `ringlet status` for a standalone node.

import { age } from "./ages.ts";
import { type Paint, PLAIN } from "./colours.ts";
import { count } from "./member-cells.ts";
import type { StandaloneReport } from "./node-report.ts";
import { type Health, healthText } from "./status-health.ts";
import { wrap } from "./wrap.ts";

/** A node rejects the write that would exceed its limit, so a full node is just below the limit. */
const FULL_SHARE = 0.99;

export function standaloneText(report: StandaloneReport, paint: Paint = PLAIN): string {
  const field = (name: string) => report.info.get(name) ?? "";
  const keys = [...report.info]
    .filter(([name]) => /^db\d+$/.test(name))
    .reduce((sum, [, counts]) => sum + Number(/^keys=(\d+)/.exec(counts)?.[1] ?? 0), 0);
  const limit = field("maxmemory") === "0" ? "" : ` of ${field("maxmemory_human")}`;
  const isPersisted = field("aof_enabled") === "1";
  const lines = [
    `Ringlet ${field("ringlet_version")}, up for ${age(Number(field("uptime_in_seconds")) * 1000)}, ${count(Number(field("connected_clients")), "client")} connected.`,
    field("backend_enabled") === "1"
      ? `Proxy mode: the data is stored in the backend at ${field("server_address")}.`
      : `${count(keys, "key")}, ${field("used_memory_human")}${limit} of memory used.\n${isPersisted ? "The data is persisted to disk." : "The data is in memory only (no --data)."}`,
  ];
  return `${healthText(healthOf(report), paint)}\n${wrap(lines.join("\n"))}\n`;
}

function healthOf({ at, info }: StandaloneReport): Health {
  const node = `the standalone node at ${at}`;
  const backendError = info.get("server_error") ?? "";
  if (backendError !== "")
    return ["Unavailable", `${node} cannot use its backend (${backendError})`];
  if (info.get("aof_last_write_status") === "err") {
    return ["Degraded", `${node} rejects writes, because it cannot write to its disk`];
  }
  const limit = Number(info.get("maxmemory"));
  const isFull = limit > 0 && Number(info.get("used_memory")) >= limit * FULL_SHARE;
  return isFull && info.get("maxmemory_policy") === "noeviction"
    ? ["Degraded", `${node} is at its --maxmemory limit, and rejects writes that do not fit`]
    : ["Healthy", `${node} is up`];
}
