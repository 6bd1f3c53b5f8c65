/** Parses `--advertise`, the address at which clients reach a node behind NAT. */

import { type HostPort, isAnywhere, parseHostPort } from "../base/host-port.ts";
import { SettingError } from "../base/settings/setting-error.ts";
import { shownText } from "../base/shown-text.ts";
import type { Listener } from "../transport/stream.ts";

/**
 * Returns the port to which TLS clients are sent, if the listener has a separate one. It is mapped
 * with the same offset as the plain port, unless the advertised port is the TLS port itself.
 */
export function advertisedTlsPort(listener: Listener, advertised: number) {
  return listener.tlsPort && advertisedPort(listener.tlsPort, listener, advertised);
}

/** Maps a further port of the node with the offset between `listener` and its advertised port. */
export function advertisedPort(bound: number, { port, tlsPort }: Listener, advertised: number) {
  const mapped = bound + advertised - port;
  return tlsPort !== advertised && mapped > 0 && mapped <= 65_535 ? mapped : bound;
}

/**
 * Parses `host:port` or a bare host. A bare host gets port 0, which stands for the listening port.
 * Returns undefined if the setting is empty. Throws SettingError.
 */
export function readAdvertised(setting: string): HostPort | undefined {
  const text = setting.trim();
  if (text === "") return undefined;
  const isBareIpv6 = /^[0-9a-f]*:[0-9a-f:.]*:[0-9a-f.]*$/i.test(text);
  const found = parseHostPort(text) ?? parseHostPort(isBareIpv6 ? `[${text}]:0` : `${text}:0`);
  if (found !== undefined && !isAnywhere(found.host)) return found;
  throw new SettingError(
    "advertise",
    `${shownText(text)} is not an address that clients can connect to: give host:port, as in 203.0.113.5:6379, or only the host`,
  );
}
