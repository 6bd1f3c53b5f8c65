/** Parses the setting `gossipJsonPeers`, a comma-separated list of addresses. */

import { type HostPort, parseAddress } from "../base/host-port.ts";
import { SettingError } from "../base/settings/setting-error.ts";
import { shownText } from "../base/shown-text.ts";

/** Throws SettingError if an item is not an address that can be connected to. */
export function readGossipPeers(text: string): readonly HostPort[] {
  const names = text.split(/[\s,]+/).filter((name) => name !== "");
  return names.map((name) => {
    const address = parseAddress(name);
    if (address !== undefined && address.port !== 0) return address;
    throw new SettingError(
      "gossipJsonPeers",
      `${shownText(name)} is not an address: give host:port, as in 127.0.0.1:8103, and separate several by commas`,
    );
  });
}
