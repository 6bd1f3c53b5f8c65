// The validity of the TLS certificates that a node uses, for INFO, the metrics and the health.

/** A period in ms since the Unix epoch. */
export interface Validity {
  readonly from: number;
  readonly to: number;
}

export interface CertificateStatus extends Validity {
  /** The flag that names the file, such as "peer-tls-cert-file". */
  readonly setting: string;
  readonly state: "valid" | "expiring" | "expired" | "not-yet-valid";
}

/**
 * A certificate is expiring in this last share of its lifetime. Automatic renewal is usually due
 * when a third is left, so it is overdue by then.
 */
const EXPIRING_SHARE = 0.2;
const MAX_EXPIRING_MS = 30 * 86_400_000;

export function certificateState({ from, to }: Validity, now: number): CertificateStatus["state"] {
  if (now > to) return "expired";
  if (now < from) return "not-yet-valid";
  const warningMs = Math.min((to - from) * EXPIRING_SHARE, MAX_EXPIRING_MS);
  return now > to - warningMs ? "expiring" : "valid";
}

/** Returns a clause that continues "The node …", if peers reject one of the certificates. */
export function certificateProblem(all: readonly CertificateStatus[] = []): string | undefined {
  const invalid = all.find(({ state }) => state === "expired" || state === "not-yet-valid");
  return invalid && `has a certificate in --${invalid.setting} that ${validityText(invalid)}`;
}

/** Returns a clause that continues "The certificate …". */
export function validityText({ state, from, to }: CertificateStatus): string {
  if (state === "not-yet-valid") return `is not valid before ${timeText(from)}`;
  return `${state === "expired" ? "expired" : "expires"} at ${timeText(to)}`;
}

const timeText = (ms: number): string => new Date(ms).toISOString().replace(".000", "");
