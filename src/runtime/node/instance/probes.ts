/** The HTTP endpoints of an instance. The probes and /metrics work in every role, the rest on an owner. */

import { MetricRegistry } from "../../../base/metrics.ts";
import type { BucketStatus } from "../../../bucket/status.ts";
import { metricsResponse } from "../../../doors/admin-http/metrics-response.ts";
import { openMetrics } from "../../../doors/admin-http/open-metrics.ts";
import { text } from "../../../doors/admin-http/responses.ts";
import { addBucketMetrics } from "../../../doors/metrics/bucket-metrics.ts";
import { addCertificateMetrics } from "../../../doors/metrics/certificate-metrics.ts";
import { addInstanceMetrics } from "../../../doors/metrics/instance-metrics.ts";
import type { CertificateStatus } from "../../../server/certificate-status.ts";
import type { Listener } from "../../../transport/stream.ts";
import type { Node } from "../create-node.ts";
import { type LastingStatsParts, listenAcrossNodes } from "../net/lasting-stats.ts";
import type { ListenAddress } from "../node-options.ts";
import type { InstanceStatus } from "./instance-api.ts";

export interface ProbeParts extends Pick<LastingStatsParts, "settings" | "tls"> {
  readonly clientLimit: { readonly isReached: boolean };
  status(): InstanceStatus;
  node(): Node | undefined;
  certificates(): readonly CertificateStatus[];
  bucket(): BucketStatus | undefined;
}

/** Rejects with SettingError or ListenError. */
export function listenForProbes(address: ListenAddress, parts: ProbeParts): Promise<Listener> {
  const metricsWithoutNode = () => {
    const metrics = new MetricRegistry();
    const bucket = parts.bucket();
    addInstanceMetrics(metrics, parts.status, parts.clientLimit);
    if (bucket !== undefined) addBucketMetrics(metrics, () => bucket);
    if (parts.certificates().length > 0) addCertificateMetrics(metrics, parts.certificates);
    return openMetrics(metrics);
  };
  return listenAcrossNodes(address, {
    settings: parts.settings,
    tls: parts.tls,
    prepare: ({ metrics }) => addInstanceMetrics(metrics, parts.status, parts.clientLimit),
    route(path, request) {
      const { role, isReady, reason } = parts.status();
      // A failed liveness probe would kill the instance in the middle of its handover.
      if (path === "/healthz") return text(200, "ok\n");
      if (path === "/readyz") {
        return isReady ? text(200, `ready (${role})\n`) : text(503, `${reason ?? role}\n`);
      }
      const node = parts.node();
      if (node !== undefined) return node;
      if (path === "/metrics") return metricsResponse(request, metricsWithoutNode());
      return text(503, `Only owners have this endpoint. The role of this instance is "${role}".\n`);
    },
  });
}
