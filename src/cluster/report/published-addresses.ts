/** Formats the addresses that a member has published for clients and operators. */
import { formatHostPort, type HostPort, isAnywhere, isLoopback } from "../../base/host-port.ts";
import type { MemberKnowledge } from "../peers/member-links.ts";

/**
 * `peerHost` replaces a wildcard host. A console on the loopback interface is left out unless the
 * peer address is there too, because its URL would lead to the operator's own machine.
 */
export function publishedAddresses(
  peerHost: string,
  { clients, stats, statsTls }: Pick<MemberKnowledge, "clients" | "stats" | "statsTls">,
): { readonly clientAddress?: string; readonly consoleUrl?: string } {
  const textOf = ({ host, port }: HostPort) =>
    formatHostPort({ host: isAnywhere(host) ? peerHost : host, port });
  const isReachable = stats !== undefined && (!isLoopback(stats.host) || isLoopback(peerHost));
  return {
    ...(clients && { clientAddress: textOf(clients) }),
    ...(isReachable && { consoleUrl: `${statsTls ? "https" : "http"}://${textOf(stats)}/` }),
  };
}
