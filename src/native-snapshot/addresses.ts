// Parses the address settings of the entropy channel: the peers to send to, and the local address
// to send from.

import { type HostPort, LOCAL_HOST, parseAddress } from "../base/host-port.ts";
import { EntropyError } from "./entropy-error.ts";

/** Parses `entropyPeers`. Throws EntropyError ENTROPY_BAD_SETTING. */
export function readPeers(text: string): HostPort[] {
  const names = text.split(",").map((name) => name.trim());
  return names
    .filter((name) => name !== "")
    .map((name) => {
      const address = parseAddress(name);
      if (address !== undefined) return address;
      throw badSetting(`entropyPeers: ${name} is not host:port, as in ${LOCAL_HOST}:8105`);
    });
}

/**
 * Parses `entropySendAddress`. The port defaults to 0, and an empty setting gives undefined. Throws
 * EntropyError ENTROPY_BAD_SETTING.
 */
export function readSendAddress(text: string): HostPort | undefined {
  const name = text.trim();
  if (name === "") return undefined;
  const address = parseAddress(name) ?? { host: name.replace(/^\[(.*)\]$/, "$1"), port: 0 };
  const { port } = address;
  const host = address.host === "localhost" ? LOCAL_HOST : address.host;
  // Require an IP address, because only addresses can be bound and a name may resolve to several.
  if (/^\d+(\.\d+){3}$/.test(host) || /^[\da-f.]*:[\da-f:.]+(%\w+)?$/i.test(host)) {
    return { host, port };
  }
  throw badSetting(
    `entropySendAddress: ${name} is not an IP address of this machine, as in 10.0.0.5 or 10.0.0.5:8106`,
  );
}

export function badSetting(reason: string): EntropyError {
  return new EntropyError("ENTROPY_BAD_SETTING", `invalid entropy channel setting: ${reason}`);
}
