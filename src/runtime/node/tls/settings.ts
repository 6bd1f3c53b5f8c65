/**
 * Builds the TLS configuration of client listeners and of links between members from the settings.
 */
import type { Logger } from "../../../base/logger.ts";
import { SettingError, type Settings } from "../../../base/settings/settings.ts";
import { TlsIdentity } from "./identity.ts";
import type { TlsOptions } from "./tls.ts";

/** The names of the TLS settings for either clients or members. */
interface Names {
  readonly flags: string;
  readonly cert: "tlsCertFile" | "peerTlsCertFile";
  readonly key: "tlsKeyFile" | "peerTlsKeyFile";
  readonly ca: "tlsCaFile" | "peerTlsCaFile";
  readonly authentication: "tlsAuthClients" | "peerTlsAuthClients";
}

const DOORS: Names = {
  flags: "--tls",
  cert: "tlsCertFile",
  key: "tlsKeyFile",
  ca: "tlsCaFile",
  authentication: "tlsAuthClients",
};

const PEERS: Names = {
  flags: "--peer-tls",
  cert: "peerTlsCertFile",
  key: "peerTlsKeyFile",
  ca: "peerTlsCaFile",
  authentication: "peerTlsAuthClients",
};

/**
 * Returns the TLS options for client listeners, or undefined without TLS. Throws SettingError, or
 * RingletError TLS_* from TlsIdentity.
 */
export function doorTls(settings: Settings, log: Logger): TlsOptions | undefined {
  const tls = read(DOORS, settings, log);
  if (tls !== undefined && tls.authentication !== "no") requireCa(DOORS, settings);
  return tls;
}

/**
 * Returns the TLS options for the operator endpoints, which reuse those of the client listeners.
 * Throws SettingError if `statsTls` is on but clients have no TLS, or if the console would let
 * clients bypass TLS.
 */
export function statsTls(
  settings: Settings,
  doors: TlsOptions | undefined,
): TlsOptions | undefined {
  if (!settings.get("statsTls")) {
    if (doors === undefined || !settings.get("consoleData")) return undefined;
    throw new SettingError(
      "consoleData",
      "clients use TLS, but the console would serve the data without it: also set --stats-tls yes",
    );
  }
  if (doors !== undefined) return doors;
  throw new SettingError("statsTls", "HTTPS needs a certificate: also set --tls-cert-file");
}

/**
 * Returns the TLS options for links between members, or undefined without TLS. Throws the same
 * errors as doorTls().
 */
export function peerTls(settings: Settings, log: Logger): TlsOptions | undefined {
  const tls = read(PEERS, settings, log);
  // A CA is always required, because outbound connections verify the peer even if inbound
  // connections do not.
  if (tls !== undefined) requireCa(PEERS, settings);
  return tls;
}

function read(
  { flags, cert, key, ca, authentication }: Names,
  settings: Settings,
  log: Logger,
): TlsOptions | undefined {
  const [certFile, keyFile, caFile] = [settings.get(cert), settings.get(key), settings.get(ca)];
  if (certFile === "" && keyFile === "" && caFile === "") return undefined;
  const isCaUnused = flags === DOORS.flags && settings.get(authentication) === "no";
  return {
    identity: new TlsIdentity({ flags, certFile, keyFile, caFile, isCaUnused }, log),
    authentication: settings.get(authentication),
    handshakeTimeoutMs: settings.get("handshakeTimeoutMs"),
  };
}

/** Throws SettingError if no CA is configured to verify certificates with. */
function requireCa({ flags, ca }: Names, settings: Settings): void {
  if (settings.get(ca) !== "") return;
  const orNot = flags === "--tls" ? `, or ${flags}-auth-clients no` : "";
  throw new SettingError(
    ca,
    `the other side must present a certificate, but no CA is trusted: set ${flags}-ca-cert-file${orNot}`,
  );
}
