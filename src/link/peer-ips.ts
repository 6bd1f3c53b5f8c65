/**
 * Shares the IP addresses at which members are connected. DNS can return the previous address of a
 * replaced pod for 30 s, so two pods that were replaced shortly after each other could not find each
 * other, although a third member is connected to both.
 */
import { addressKey, type HostPort, isLoopback } from "../base/host-port.ts";
import { hostOf } from "./failure.ts";
import type { KnownPeers } from "./known-peers.ts";

/** IP addresses, by the `name:port` at which their members are dialled. */
export type PeerIps = Readonly<Record<string, unknown>>;

/** A hello has the addresses of this many sessions. The newest have the newest addresses. */
const MAX_IPS = 16;

const isIp = (host: string): boolean => /^(\d+(\.\d+){3}|[\da-f]*:[\da-f:]+)$/i.test(host);

/** Returns the addresses of the connected peers that have names, or undefined if there are none. */
export function connectedIps(peers: KnownPeers): PeerIps | undefined {
  const newestFirst = peers.sessions().sort((a, b) => b.openedAt - a.openedAt);
  const entries = newestFirst.flatMap(({ link, remoteAddress }) => {
    const address = peers.find(link)?.address;
    const ip = hostOf(remoteAddress).replace(/^\[(::ffff:)?|\]$/g, "");
    const isUseful = address && !isIp(address.host) && isIp(ip) && !isLoopback(ip);
    return isUseful ? [[addressKey(address), ip]] : [];
  });
  return entries.length === 0 ? undefined : Object.fromEntries(entries.slice(0, MAX_IPS));
}

/** Returns the address that another member has reported for a peer, if it is valid. */
export function reportedIp(ips: PeerIps, address: HostPort): string | undefined {
  const ip = ips[addressKey(address)];
  return typeof ip === "string" && isIp(ip) ? ip : undefined;
}
