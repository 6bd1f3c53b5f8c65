// Responds to /metrics in OpenMetrics, or in the older Prometheus text format if the client prefers it.

import { OPEN_METRICS_TYPE } from "./open-metrics.ts";
import { respond } from "./responses.ts";

const PROMETHEUS_TYPE = "text/plain; version=0.0.4; charset=utf-8";

/** `exposition` is in OpenMetrics. Both formats have the same samples. */
export function metricsResponse({ headers }: Request, exposition: string): Response {
  const accept = headers.get("accept") ?? "";
  const response =
    qualityOf(accept, "text", "plain") > qualityOf(accept, "application", "openmetrics-text")
      ? respond(200, PROMETHEUS_TYPE, toPrometheusText(exposition))
      : respond(200, OPEN_METRICS_TYPE, exposition);
  response.headers.set("vary", "accept");
  return response;
}

/** Returns the weight of the most specific media range that matches (RFC 9110, section 12.5.1). */
function qualityOf(accept: string, type: string, subtype: string): number {
  const ranges = accept.toLowerCase().split(",");
  for (const name of [`${type}/${subtype}`, `${type}/*`, "*/*"]) {
    const weights = ranges
      .filter((range) => range.split(";")[0]!.trim() === name)
      .map((range) => Number(/;\s*q=([\d.]+)/.exec(range)?.[1] ?? 1));
    if (weights.length > 0) return Math.max(...weights);
  }
  return 0;
}

/** The older format names a family after its samples, and has no units, info type or end marker. */
function toPrometheusText(exposition: string): string {
  let ending = "";
  return exposition.replace(/^# (\w+) ?(\S*) ?(.*)\n/gm, (_, keyword, name, rest: string) => {
    if (keyword === "HELP") return `# HELP ${name}${ending} ${rest.replaceAll('\\"', '"')}\n`;
    if (keyword !== "TYPE") return "";
    ending = { counter: "_total", info: "_info" }[rest] ?? "";
    return `# TYPE ${name}${ending} ${rest === "info" ? "gauge" : rest}\n`;
  });
}
