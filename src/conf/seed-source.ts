// Dynomite's seed providers and their environment variables. At startup, a node asks a provider for
// members in addition to those in its configuration.

import { RingletError } from "../base/errors.ts";
import { type HostPort, parseHostPort } from "../base/host-port.ts";
import { shown } from "../cluster/placement/seed.ts";

/** The seed providers. `simple_provider` does no discovery. */
export const SEED_PROVIDERS = ["simple_provider", "florida_provider", "dns_provider"] as const;

export type SeedProvider = (typeof SEED_PROVIDERS)[number];

/** The server to query for seeds. */
export type SeedSource =
  | { readonly kind: "http"; readonly server: HostPort; readonly path: string }
  | {
      readonly kind: "dns";
      /** The DNS name whose TXT records list the members. */
      readonly name: string;
      /** The DNS server. Undefined for the system's resolver. */
      readonly server: HostPort | undefined;
    };

/** Returns the value of an environment variable, or undefined if it is unset or empty. */
export type Variable = (name: string) => string | undefined;

const FLORIDA_IP = "127.0.0.1";
const FLORIDA_PORT = 8080;
const FLORIDA_PATH = "/REST/v1/admin/get_seeds";
const DNS_NAME = "_dynomite.ec2-internal";

/**
 * Returns the source for a provider, or undefined for simple_provider. florida_provider uses the
 * HTTP server given by DYNOMITE_FLORIDA_IP, _PORT and _REQUEST. dns_provider uses the TXT records
 * of DYNOMITE_DNS_NAME. Throws RingletError BAD_SEED_SOURCE for an invalid variable.
 */
export function seedSourceOf(
  provider: SeedProvider,
  variable: Variable,
  dnsServer: HostPort | undefined,
): SeedSource | undefined {
  switch (provider) {
    case "simple_provider":
      return undefined;
    case "florida_provider":
      return {
        kind: "http",
        server: floridaServer(variable),
        path: floridaPath(variable("DYNOMITE_FLORIDA_REQUEST")),
      };
    case "dns_provider":
      refuseAddresses(variable("DYNOMITE_DNS_TYPE"));
      return { kind: "dns", name: variable("DYNOMITE_DNS_NAME") ?? DNS_NAME, server: dnsServer };
  }
}

function floridaServer(variable: Variable): HostPort {
  const host = variable("DYNOMITE_FLORIDA_IP") ?? FLORIDA_IP;
  const port = variable("DYNOMITE_FLORIDA_PORT") ?? String(FLORIDA_PORT);
  const bracketed = host.includes(":") && !host.startsWith("[") ? `[${host}]` : host;
  const server = parseHostPort(`${bracketed}:${port}`);
  if (server !== undefined && server.port > 0) return server;
  throw new RingletError(
    "BAD_SEED_SOURCE",
    `DYNOMITE_FLORIDA_IP and DYNOMITE_FLORIDA_PORT cannot be ${shown(host)} and ${shown(port)}: give an address and a port, as in 127.0.0.1 and 8080`,
  );
}

/**
 * Extracts the path from DYNOMITE_FLORIDA_REQUEST, which is a full HTTP request as in Dynomite, or
 * only a path.
 */
function floridaPath(request: string | undefined): string {
  if (request === undefined) return FLORIDA_PATH;
  const path = /^(?:GET +)?(\/[\x21-\x7e]*)(?:[ \r\n\\]|$)/.exec(request)?.[1];
  if (path !== undefined) return path;
  throw new RingletError(
    "BAD_SEED_SOURCE",
    `DYNOMITE_FLORIDA_REQUEST cannot be ${shown(request)}: give a path, as in ${FLORIDA_PATH}, or a whole request that begins with GET and the path`,
  );
}

/**
 * Accepts only TXT lookups. An A record has no rack, datacenter or tokens; Dynomite allows that
 * query, but discards every response.
 */
function refuseAddresses(type: string | undefined): void {
  if (type === undefined || type.toUpperCase() === "TXT") return;
  throw new RingletError(
    "BAD_SEED_SOURCE",
    type.toUpperCase() === "A"
      ? "DYNOMITE_DNS_TYPE cannot be A: an address record says nothing of rack, datacenter and tokens (Dynomite discards it); write host:port:rack:datacenter:tokens into a TXT record, and leave the variable out"
      : `DYNOMITE_DNS_TYPE cannot be ${shown(type)}: give TXT`,
  );
}
