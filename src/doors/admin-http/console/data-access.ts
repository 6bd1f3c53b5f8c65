// Decides whether a request may reach the console's data. These checks come before those of the
// client port, which the request must pass as well.

import { namedOrigins } from "../../http-api/origins.ts";
import { isAddress } from "../changes.ts";

export interface DataRule {
  /** The `consoleData` setting. */
  readonly isEnabled: boolean;
  /** True if clients need neither a password nor a ticket. */
  readonly isOpen: boolean;
  /** The `webOrigins` setting. */
  readonly origins: string;
}

/** Returns the reason for refusing a request, or undefined to allow it. */
export function refuseData(
  { url, headers }: Pick<Request, "url" | "headers">,
  { isLocal }: { readonly isLocal: boolean },
  { isEnabled, isOpen, origins }: DataRule,
): string | undefined {
  if (!isEnabled)
    return "the console has no access to data: start the node with --console-data yes";
  // Without a password, the client port may be protected only by the address that it listens on.
  // That does not hold for this port, so --protected-mode no is not enough.
  if (isOpen && !isLocal) {
    return "a node without a password shows its data only to a browser on its own machine: set --requirepass or --ticket-keys";
  }
  const host = headers.get("host")?.toLowerCase();
  const origin = headers.get("origin")?.toLowerCase();
  if (host === undefined || (origin !== `http://${host}` && origin !== `https://${host}`)) {
    return "only the console's own page may send commands: the Origin header must match the Host header";
  }
  if (namedOrigins(origins).includes(origin)) return undefined;
  // Anyone can point a domain name at this machine (DNS rebinding). Over HTTPS, the browser checks
  // the name against the certificate.
  const isTrusted = url.startsWith("https:")
    ? origin.startsWith("https:")
    : origin.startsWith("http:") && isAddress(host);
  return isTrusted
    ? undefined
    : `the console was opened as ${origin}: use the node's IP address or localhost, or add this origin to --web-origins`;
}
