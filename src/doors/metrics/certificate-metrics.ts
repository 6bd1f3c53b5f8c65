// Metrics of the TLS certificates that a node or instance uses.

import type { MetricRegistry } from "../../base/metrics.ts";
import type { CertificateStatus } from "../../server/certificate-status.ts";

export function addCertificateMetrics(
  metrics: MetricRegistry,
  certificates: () => readonly CertificateStatus[],
): void {
  const samples = (read: (certificate: CertificateStatus) => number) =>
    certificates().map((one) => ({ labels: { setting: one.setting }, value: read(one) }));
  metrics.add({
    name: "ringlet_certificate_expiry_timestamp_seconds",
    type: "gauge",
    help: "Unix time at which the TLS certificate in use expires, by the setting that names its file.",
    read: () => samples(({ to }) => to / 1000),
  });
  metrics.add({
    name: "ringlet_certificate_needs_renewal",
    type: "gauge",
    help: "Is 1 if the TLS certificate in use expires soon, has expired or is not valid yet.",
    read: () => samples(({ state }) => Number(state !== "valid")),
  });
}
