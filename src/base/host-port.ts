// Parses and formats addresses such as 127.0.0.1:8102, localhost:8102 and [::1]:8102.

import { ownValue } from "./own-value.ts";

export interface HostPort {
  /** A host name or IP address. IPv6 addresses have no brackets. */
  readonly host: string;
  /** The TCP port. When listening, 0 selects any free port. */
  readonly port: number;
}

/** Parses `host:port`. Returns undefined if the input is invalid. */
export function parseHostPort(text: string): HostPort | undefined {
  const match = /^(?:\[([0-9a-f:.]+(?:%\w+)?)\]|([\w.-]+)):(\d{1,5})$/i.exec(text);
  if (match === null) return undefined;
  const port = Number(match[3]);
  return port > 65_535 ? undefined : { host: (match[1] ?? match[2])!, port };
}

/** The default host. */
export const LOCAL_HOST = "127.0.0.1";

/**
 * Parses an address from user input. Ignores surrounding spaces, and treats `:8102` as a loopback
 * address.
 */
export function parseAddress(text: string): HostPort | undefined {
  const written = text.trim();
  return parseHostPort(/^:\d+$/.test(written) ? `${LOCAL_HOST}${written}` : written);
}

export function formatHostPort({ host, port }: HostPort): string {
  return host.includes(":") ? `[${host}]:${port}` : `${host}:${port}`;
}

/**
 * Returns a canonical form for comparing addresses. It normalizes letter case and IPv6 notation.
 */
export function addressKey({ host, port }: HostPort): string {
  const name = host.toLowerCase();
  const literal = name.includes(":") ? `http://[${name}]` : "";
  const plain = URL.canParse(literal) ? new URL(literal).hostname.slice(1, -1) : name;
  return formatHostPort({ host: plain, port });
}

/** Returns true if the host is reachable only from this machine. */
export function isLoopback(host: string): boolean {
  return host === "localhost" || host === "::1" || /^127\.\d+\.\d+\.\d+$/.test(host);
}

/** Returns true for a wildcard address, which can be listened on but not connected to. */
export function isAnywhere(host: string): boolean {
  return host === "0.0.0.0" || host === "::";
}

/**
 * Returns the host at which a local client reaches a listener. Wildcard addresses map to loopback.
 */
export function reachableHost(host: string): string {
  return ownValue({ "0.0.0.0": LOCAL_HOST, "::": "::1" }, host) ?? host;
}
