/** Finds this node in the list of `--peers`, and derives its listen and advertised addresses. */
import { messageOf, RingletError } from "../base/errors.ts";
import {
  addressKey,
  formatHostPort,
  type HostPort,
  isAnywhere,
  isLoopback,
} from "../base/host-port.ts";
import type { Logger } from "../base/logger.ts";
import type { Runtime } from "../base/runtime.ts";
import { shellWord } from "../base/shell-word.ts";
import { sleep } from "../base/sleep.ts";
import { findAt, type ListedPeer, nameOf, namesOf } from "../cluster/placement/peer-list.ts";

/** The name service and the network interfaces of a machine. */
export interface HostLookup {
  /**
   * Resolves to the IP addresses of a name or literal. The list is empty if there are none. Rejects
   * if the lookup times out or fails.
   */
  addressesOf(host: string): Promise<readonly string[]>;
  /** Returns the IP addresses that this machine's own files give a name, which DNS would hide. */
  configuredAddressesOf(host: string): readonly string[];
  /** Returns the IP addresses of this machine's interfaces. */
  localAddresses(): readonly string[];
}

/** The option that set the peer listener. `bind` sets only its host. */
export type ListenSource = "dyn-listen" | "bind" | "default";

export interface OwnAddresses {
  readonly listen: HostPort;
  readonly advertise?: HostPort | undefined;
  readonly listenSource: ListenSource;
}

export interface OwnPeerParts {
  readonly lookup: HostLookup;
  readonly runtime: Pick<Runtime, "after" | "monotonic">;
  readonly log: Logger;
}

interface ResolvedPeer extends ListedPeer {
  readonly ips: readonly string[];
}

/**
 * How long the node waits for its own name to resolve, in ms. Kubernetes publishes the name of a
 * pod after the pod has started, and its DNS caches the earlier failure, or the address of the
 * previous pod, for 30 s.
 */
const RESOLVE_TIMEOUT_MS = 60_000;
const RETRY_MS = 1000;
const CHECK_DNS = "Check the name servers of this machine";

/**
 * Returns the address on which this node listens for members, and its entry in the list. Rejects
 * with RingletError NOT_IN_PEERS, AMBIGUOUS_PEER, DUPLICATE_PEER or PEER_UNRESOLVED.
 */
export async function findOwnPeer(
  peers: readonly ListedPeer[],
  own: OwnAddresses,
  { lookup, runtime, log }: OwnPeerParts,
): Promise<{ readonly listen: HostPort; readonly advertise: HostPort }> {
  const advertised = own.advertise && findAt(peers, own.advertise);
  if (advertised !== undefined && own.listenSource === "dyn-listen") {
    return { listen: own.listen, advertise: advertised.address };
  }
  const known = await configuredPeer(peers, own, lookup);
  if (known !== undefined) {
    return { listen: listenAddressOf(known, [], own, lookup), advertise: known.address };
  }
  const deadline = runtime.monotonic() + RESOLVE_TIMEOUT_MS;
  for (let isFirst = true; ; isFirst = false) {
    /** Why a lookup of this attempt got no answer. */
    let failure = undefined as string | undefined;
    const addressesOf = (host: string) =>
      lookup.addressesOf(host).catch((error: unknown) => {
        failure ??= messageOf(error);
        return [];
      });
    const resolved = await Promise.all(
      peers.map(async (peer) => ({ ...peer, ips: await addressesOf(peer.address.host) })),
    );
    const duplicate = duplicateIn(resolved);
    const unresolved = resolved.filter(({ ips }) => ips.length === 0);
    const self = duplicate ? undefined : await matchOf(resolved, own, { ...lookup, addressesOf });
    if (self !== undefined) {
      if (isShared(self, lookup)) {
        const problem = `${self.address.host} in --peers stands for several machines (${self.ips.join(", ")}), and each of them would take itself for that one member, so they could form separate clusters. List each member by its own name or address. To find the members through a shared name, use --discover instead of --peers; in an application, joinCluster({ discover })`;
        if (peers.length === 1) throw new RingletError("AMBIGUOUS_PEER", problem);
        // In a list of members, the further address may be an outdated or a public one.
        log.warn(`${problem}.`);
      }
      if (failure !== undefined) {
        log.warn(
          `The node keeps trying to resolve names in --peers, because ${failure}. ${CHECK_DNS}.`,
          { names: hostsOf(unresolved) },
        );
      } else if (unresolved.length > 0) {
        log.warn(
          "Names in --peers do not resolve yet. The node keeps trying, because containers get their names when they start. If a name is misspelled, correct --peers on all members.",
          { names: hostsOf(unresolved) },
        );
      }
      return { listen: listenAddressOf(self, resolved, own, lookup), advertise: self.address };
    }
    const isLate = runtime.monotonic() >= deadline;
    if (duplicate === undefined && failure !== undefined) {
      const problem = `cannot find its entry in --peers (${describe(own)}), because ${failure}`;
      if (isLate) {
        throw new RingletError(
          "PEER_UNRESOLVED",
          `after ${RESOLVE_TIMEOUT_MS / 1000} s, this node ${problem}. ${CHECK_DNS}, or list IP addresses`,
        );
      }
      if (isFirst)
        log.warn(
          `The node ${problem}. It waits up to ${RESOLVE_TIMEOUT_MS / 1000} s for an answer. ${CHECK_DNS}.`,
        );
    } else if (duplicate !== undefined || unresolved.length === 0) {
      const error = duplicate?.error ?? notListed(resolved, own);
      const names = (duplicate?.entries ?? resolved).filter(isInDns);
      if (isLate || names.length === 0) throw error;
      if (isFirst) {
        log.warn(
          `DNS may still have the previous address of a member. The node waits up to ${RESOLVE_TIMEOUT_MS / 1000} s for it to change, because ${error.message}.`,
          { names: hostsOf(names) },
        );
      }
    } else if (isLate) {
      throw new RingletError(
        "PEER_UNRESOLVED",
        `${hostsOf(unresolved)} in --peers did not resolve within ${RESOLVE_TIMEOUT_MS / 1000} s, and no other entry is this node (${describe(own)}): correct the name or its DNS record, or list IP addresses`,
      );
    } else if (isFirst) {
      log.warn(
        `Names in --peers do not resolve, and no other entry is this node (${describe(own)}). The node waits up to ${RESOLVE_TIMEOUT_MS / 1000} s for them. If a name is misspelled or this node is missing, correct --peers on all members.`,
        { names: hostsOf(unresolved) },
      );
    }
    await sleep(runtime, RETRY_MS);
  }
}

/**
 * Finds this node without DNS, as a replaced pod can. The name must have an address of this machine,
 * so that a copy of a machine, with the same host name and files, does not take the member's place.
 */
async function configuredPeer(
  peers: readonly ListedPeer[],
  own: OwnAddresses,
  lookup: HostLookup,
): Promise<ResolvedPeer | undefined> {
  const local = peers.flatMap((peer) => {
    const all = lookup.configuredAddressesOf(peer.address.host);
    const ips = all.filter((ip) => !isLoopback(ip) && isLocal(ip, lookup));
    return ips.length === 0 ? [] : [{ ...peer, ips }];
  });
  if (local.length === 0) return undefined;
  const addressesOf = (host: string) => lookup.addressesOf(host).catch(() => []);
  return await matchOf(local, own, { ...lookup, addressesOf });
}

/** Returns false for an IP address and for localhost, whose addresses cannot change. */
const isInDns = ({ address: { host } }: ListedPeer): boolean =>
  !/^[\d.]+$|:|^localhost$/i.test(host);

/**
 * Returns true if a name has several addresses of one kind, and not all are on this machine's
 * interfaces. The name of a single machine may have an IPv4, an IPv6 and Debian's loopback address.
 */
function isShared({ ips }: ResolvedPeer, lookup: HostLookup): boolean {
  const distinct = [...new Set(ips)].filter((ip) => ip !== "127.0.1.1");
  const kindOf = (ip: string) => `${ip.includes(":")} ${isLoopback(ip)}`;
  return distinct.some(
    (ip) =>
      !includesHost(lookup.localAddresses(), ip) &&
      distinct.some((other) => other !== ip && kindOf(other) === kindOf(ip)),
  );
}

/** Finds two entries that resolve to the same address and port. */
function duplicateIn(peers: readonly ResolvedPeer[]) {
  const seen = new Map<string, ResolvedPeer>();
  for (const peer of peers) {
    for (const host of peer.ips) {
      const key = addressKey({ host, port: peer.address.port });
      const other = seen.get(key) ?? peer;
      if (other !== peer) {
        const error = new RingletError(
          "DUPLICATE_PEER",
          `--peers has a duplicate entry: ${nameOf(other)} and ${nameOf(peer)} are both ${key}. List each member once`,
        );
        return { error, entries: [other, peer] };
      }
      seen.set(key, peer);
    }
  }
  return undefined;
}

/** Returns the entry that is this node, if there is one. Throws AMBIGUOUS_PEER. */
async function matchOf(
  peers: readonly ResolvedPeer[],
  { listen, advertise, listenSource }: OwnAddresses,
  lookup: HostLookup,
): Promise<ResolvedPeer | undefined> {
  const { host, port } = advertise ?? listen;
  const hasPort = advertise !== undefined || listenSource === "dyn-listen";
  const isAnyLocal = isAnywhere(host) || (advertise === undefined && listenSource === "default");
  const ips = isAnyLocal ? [] : await lookup.addressesOf(host);
  const isOwn = (peer: ResolvedPeer) =>
    isAnyLocal
      ? peer.ips.some((ip) => isLocal(ip, lookup))
      : isSameHost(peer.address.host, host) || peer.ips.some((ip) => includesHost(ips, ip));
  const matches = peers.filter((peer) => (!hasPort || peer.address.port === port) && isOwn(peer));
  if (matches.length <= 1) return matches[0];
  const [first] = matches as [ResolvedPeer];
  const remedy = matches.every(({ address }) => address.port === first.address.port)
    ? `--bind, as in --bind ${first.address.host}`
    : `--dyn-listen, as in --dyn-listen ${shellWord(nameOf(first))}`;
  throw new RingletError(
    "AMBIGUOUS_PEER",
    `several entries of --peers are on this machine (${namesOf(matches)}): select the entry of this node with ${remedy}`,
  );
}

function listenAddressOf(
  self: ResolvedPeer,
  peers: readonly ResolvedPeer[],
  { listen, listenSource }: OwnAddresses,
  lookup: HostLookup,
): HostPort {
  if (listenSource === "dyn-listen") return listen;
  const { port } = self.address;
  if (listenSource === "bind") return { host: listen.host, port };
  const local = self.ips.filter((ip) => isLocal(ip, lookup));
  const host = local.find((ip) => !ip.includes(":")) ?? local[0] ?? listen.host;
  // Debian maps the machine's own name to 127.0.1.1, where other machines cannot connect.
  if (isLoopback(host) && peers.some(({ ips }) => ips.some((ip) => !isLoopback(ip)))) {
    throw new RingletError(
      "NOT_IN_PEERS",
      `this node would listen on ${host} for its entry ${nameOf(self)} in --peers, where members on other machines cannot connect: list an address that they can reach, or set --bind 0.0.0.0`,
    );
  }
  return { host, port };
}

function notListed(peers: readonly ResolvedPeer[], own: OwnAddresses): RingletError {
  const entries = peers.map((peer) =>
    peer.ips.includes(peer.address.host) ? nameOf(peer) : `${nameOf(peer)} at ${peer.ips[0]}`,
  );
  return new RingletError(
    "NOT_IN_PEERS",
    `--peers does not contain this node (${describe(own)}). It lists ${entries.join(", ")}. Add this node to --peers on all members, or set --bind to its address in the list. If the members reach it through NAT, set --dyn-advertise to its entry`,
  );
}

/** Describes by which address the node looks for itself. */
function describe({ listen, advertise, listenSource }: OwnAddresses): string {
  if (advertise !== undefined) return `--dyn-advertise ${formatHostPort(advertise)}`;
  if (listenSource === "dyn-listen") return `--dyn-listen ${formatHostPort(listen)}`;
  const isAnyLocal = listenSource === "default" || isAnywhere(listen.host);
  return isAnyLocal ? "any address of this machine" : `--bind ${listen.host}`;
}

const hostsOf = (peers: readonly ListedPeer[]): string =>
  [...new Set(peers.map(({ address }) => address.host))].join(", ");

const isLocal = (ip: string, lookup: HostLookup): boolean =>
  isLoopback(ip) || includesHost(lookup.localAddresses(), ip);

const includesHost = (hosts: readonly string[], host: string): boolean =>
  hosts.some((one) => isSameHost(one, host));

const isSameHost = (one: string, other: string): boolean =>
  addressKey({ host: one, port: 0 }) === addressKey({ host: other, port: 0 });
