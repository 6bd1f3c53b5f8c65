// Decides which web pages may use a node, based on the origin that browsers send with requests and
// WebSockets.
import { type Advice, flagName } from "../../base/advice.ts";
import type { RequestHead } from "./plain-http.ts";

/**
 * Returns true if a request with this Origin header is allowed. A null origin means that the
 * request is not from a web page. `allowed` is a comma-separated list of origins such as
 * https://example.org, or *.
 *
 * An origin that matches the Host header is not trusted, because anyone's domain name can resolve
 * to this machine (DNS rebinding).
 */
export function isAllowedOrigin(origin: string | null, allowed: string): boolean {
  if (origin === null) return true;
  const names = namedOrigins(allowed);
  return names.includes("*") || names.includes(origin.toLowerCase());
}

/** Splits a comma-separated list of origins, and converts them to lower case. */
export const namedOrigins = (allowed: string): string[] =>
  allowed.split(",").map((name) => name.trim().toLowerCase());

export interface PageRule {
  /** See isAllowedOrigin(). */
  readonly allowed: string;
  /**
   * True if the node requires no authentication, so that any browser directed to it has full
   * access.
   */
  readonly isOpen: boolean;
}

/**
 * Returns the reason for refusing a request that may come from a web page, or undefined to allow
 * it.
 *
 * Browsers send no Origin with GET, so Referer and Sec-Fetch-Site identify the page instead. These
 * headers do not expose a page whose own domain resolves to this machine. A node without a password
 * therefore refuses host names that anyone could register.
 */
export function refusePage(
  { url, method, headers }: RequestHead,
  { allowed, isOpen }: PageRule,
  advice?: Advice,
): string | undefined {
  const origin = headers.get("origin");
  if (!isAllowedOrigin(origin, allowed)) return foreignOrigin(origin!, advice);
  if (origin !== null || (method !== "GET" && method !== "HEAD")) return undefined;
  const referer = headers.get("referer");
  const site = headers.get("sec-fetch-site") ?? (referer === null ? "none" : "cross-site");
  if (site !== "none") {
    const from = referer !== null && URL.canParse(referer) ? new URL(referer).origin : "null";
    return isAllowedOrigin(from, allowed) ? undefined : foreignOrigin(from, advice);
  }
  // Over HTTPS, the browser checks the host name against the certificate.
  const host = url.startsWith("https:") ? "" : (headers.get("host") ?? "");
  if (!isOpen || !isPublicName(host) || isAllowedOrigin(`http://${host}`, allowed))
    return undefined;
  return `a node without a password accepts commands in a path only if the request names it by an address or a local name, and not as ${host}: set ${flagName(advice, "--requirepass")}, or use POST`;
}

/** Domains that only the local network can assign (RFC 6761, RFC 8375 and Kubernetes). */
const LOCAL_DOMAINS = /(?:^|\.)(?:localhost|local|internal|lan|home\.arpa|test|svc)$/i;

/**
 * Returns true if "host:port" has a public domain name, which a third party could point at this
 * machine.
 */
function isPublicName(host: string): boolean {
  const name = host.replace(/:\d+$/, "");
  const isAddress = name.startsWith("[") || /^[\d.]+$/.test(name);
  return !isAddress && name.includes(".") && !LOCAL_DOMAINS.test(name);
}

export function foreignOrigin(origin: string, advice?: Advice): string {
  const where = origin === "null" ? "unknown origin" : origin;
  return `pages of ${where} may not use this node; allow them with ${flagName(advice, "--web-origins")}`;
}
