// Shows the status of a home or backup to operators: in INFO, from which health() and
// `ringlet status` take it, in the metrics, and at the probes.

import { MetricRegistry } from "../../../base/metrics.ts";
import { type BucketStatus, bucketInfo } from "../../../bucket/status.ts";
import { metricsResponse } from "../../../doors/admin-http/metrics-response.ts";
import { openMetrics } from "../../../doors/admin-http/open-metrics.ts";
import { text } from "../../../doors/admin-http/responses.ts";
import { addBucketMetrics } from "../../../doors/metrics/bucket-metrics.ts";
import type { ServedNode } from "../../../doors/served-node.ts";
import type { NodeBucket } from "../../../server/node-bucket.ts";
import type { LastingStatsParts } from "../net/lasting-stats.ts";

/** Adds the bucket to a node's INFO and metrics. With `home`, the node's output passes through it. */
export function attachBucket(
  { dispatcher, metrics }: ServedNode,
  status: () => BucketStatus,
  check: NodeBucket["check"],
  home?: NodeBucket["home"],
): void {
  dispatcher.state.bucket = { home, check, info: () => bucketInfo(status()) };
  addBucketMetrics(metrics, status);
}

/** Returns the sentence of `ringlet status` for a process that has no node at the moment. */
export const withoutNodeText = ({ problem }: BucketStatus): string =>
  `Unavailable: the node ${problem}.`;

/**
 * Routes the HTTP endpoints of a process that may have to wait for its bucket. Meanwhile it is alive,
 * but not ready, and has only the bucket's metrics.
 */
export function probeRoutes(
  status: () => BucketStatus,
  node: () => { readonly served: ServedNode } | undefined,
): LastingStatsParts["route"] {
  const withoutNode = new MetricRegistry();
  addBucketMetrics(withoutNode, status);
  return (path, request) => {
    const current = node();
    if (current !== undefined) {
      if (!path.startsWith("/readyz") || status().verdict !== "Unavailable") return current;
    } else if (path === "/healthz") return text(200, "ok\n");
    else if (path === "/metrics") return metricsResponse(request, openMetrics(withoutNode));
    return text(503, `${withoutNodeText(status())}\n`);
  };
}
