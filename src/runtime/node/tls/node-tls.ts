/** Shows the certificates of a process to operators: in INFO, the health and the metrics. */
import { addCertificateMetrics } from "../../../doors/metrics/certificate-metrics.ts";
import type { ServedNode } from "../../../doors/served-node.ts";
import type { CertificateStatus } from "../../../server/certificate-status.ts";
import type { TlsOptions } from "./tls.ts";

/** The TLS configurations of client listeners and of links between members. */
export interface NodeTls {
  readonly clients?: TlsOptions | undefined;
  readonly members?: TlsOptions | undefined;
}

/** Returns the certificates that the open listeners use. */
export function certificatesOf({ clients, members }: NodeTls): CertificateStatus[] {
  return [members, clients].flatMap((tls) => tls?.identity.status ?? []);
}

export function attachCertificates({ dispatcher, metrics }: ServedNode, tls: NodeTls): void {
  dispatcher.state.certificates = () => certificatesOf(tls);
  addCertificateMetrics(metrics, dispatcher.state.certificates);
}
