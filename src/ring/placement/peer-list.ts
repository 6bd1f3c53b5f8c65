/** Parses the list of `--peers`, in which each entry has the form `host[:port][@zone]`. */
import { RingletError } from "../../base/errors.ts";
import {
  addressKey,
  formatHostPort,
  type HostPort,
  isAnywhere,
  parseHostPort,
} from "../../base/host-port.ts";
import { type ClusterOptions, DEFAULT_PEER_PORT } from "./cluster-options.ts";
import { shown } from "./seed.ts";

/** One entry of the list. The host and the zone are in lower case. */
export interface ListedPeer {
  readonly address: HostPort;
  readonly zone: string | undefined;
}

/** A validated list. The peers are sorted, so that the order of the entries has no effect. */
export interface PeerList {
  readonly peers: readonly ListedPeer[];
  /** The number of racks, each of which holds one replica of every key. */
  readonly replicas: number;
}

/** The maximum length of a list. The topology of that many members fits into a hello message. */
export const MAX_PEERS = 200;
const DEFAULT_REPLICAS = 3;
const MAX_HOST_LENGTH = 253;

/**
 * Validates `peers` and `replicas`, and that no other option describes the members. Throws
 * RingletError BAD_PEERS or DUPLICATE_PEER.
 */
export function readPeerList(options: ClusterOptions): PeerList {
  refuseOtherLayout(options);
  const entries = options.peers ?? [];
  if (entries.length === 0) {
    throw badPeers("--peers is empty: list all members, as in --peers 10.0.0.1,10.0.0.2,10.0.0.3");
  }
  if (entries.length > MAX_PEERS) {
    throw badPeers(
      `--peers has ${entries.length} entries, and at most ${MAX_PEERS} are allowed: add further members with --join`,
    );
  }
  const peers = entries.map(parsePeer).sort((one, other) => (nameOf(one) < nameOf(other) ? -1 : 1));
  const twice = peers.find((peer, i) => i > 0 && nameOf(peer) === nameOf(peers[i - 1]!));
  if (twice !== undefined) {
    throw new RingletError(
      "DUPLICATE_PEER",
      `--peers has a duplicate entry for ${nameOf(twice)}: list each member once. Members on the same host need different ports, as in 127.0.0.1:7101,127.0.0.1:7102`,
    );
  }
  const withoutZone = peers.filter(({ zone }) => zone === undefined);
  if (withoutZone.length > 0 && withoutZone.length < peers.length) {
    throw badPeers(
      `--peers gives no zone for ${namesOf(withoutZone)}: write host@zone for all members, or for none`,
    );
  }
  const { replicas = Math.min(DEFAULT_REPLICAS, peers.length) } = options;
  if (replicas > peers.length) {
    throw badPeers(
      `--replicas ${replicas} needs at least ${replicas} members, and --peers lists ${peers.length}: list more members, or lower --replicas`,
    );
  }
  return { peers, replicas };
}

/** Returns the `host:port` of a peer or member. */
export const nameOf = ({ address }: { readonly address: HostPort }): string =>
  formatHostPort(address);

/** Formats peers or members for a message. */
export const namesOf = (some: readonly { readonly address: HostPort }[]): string =>
  some.map(nameOf).join(", ");

/** Returns the peer or member that has an address. */
export function findAt<One extends { readonly address: HostPort }>(
  some: readonly One[],
  address: HostPort,
): One | undefined {
  const key = addressKey(address);
  return some.find((one) => addressKey(one.address) === key);
}

function parsePeer(entry: string): ListedPeer {
  // Do not show a URL, which may hold a password.
  if (entry.includes("://")) {
    throw badPeers(
      `--peers takes no URLs: write host[:port][@zone], where the port is the one for members (${DEFAULT_PEER_PORT} by default)`,
    );
  }
  const [place = "", zone, ...rest] = entry.toLowerCase().split("@");
  const address =
    parseHostPort(place) ??
    parseHostPort(`${place}:${DEFAULT_PEER_PORT}`) ??
    parseHostPort(`[${place}]:${DEFAULT_PEER_PORT}`);
  if (address === undefined || address.port === 0 || !isHost(address.host) || rest.length > 0) {
    throw badPeers(
      `${shown(entry)} in --peers is not a valid entry: write host[:port][@zone], as in 10.0.0.1, db1.internal:${DEFAULT_PEER_PORT} or [fd00::1]@east`,
    );
  }
  const canonical = parseHostPort(addressKey(address))!;
  if (isAnywhere(canonical.host)) {
    throw badPeers(
      `${shown(entry)} in --peers is not an address that other members can connect to: list the member's own address or name. To listen on all interfaces, use --bind ${canonical.host}`,
    );
  }
  if (zone !== undefined && !/^[\w.-]{1,63}$/.test(zone)) {
    throw badPeers(
      `${shown(entry)} in --peers has an invalid zone: use 1 to 63 letters, digits, dots, hyphens and underscores`,
    );
  }
  return { address: canonical, zone };
}

/** Returns false for a malformed IP address, which would otherwise be looked up as a name. */
function isHost(host: string): boolean {
  if (host.includes(":")) return URL.canParse(`http://[${host.replace(/%.*/, "")}]`);
  if (!/^[\d.]+$/.test(host)) return host.length <= MAX_HOST_LENGTH;
  const parts = host.split(".");
  return parts.length === 4 && parts.every((part) => /^(0|[1-9]\d*)$/.test(part) && +part < 256);
}

function refuseOtherLayout(options: ClusterOptions): void {
  const others = {
    "--tokens": options.tokens.length > 0,
    "--dyn-seeds": (options.seeds ?? []).length > 0,
    "--rack": options.rack !== undefined,
    "--slices": (options.slices ?? []).length > 0,
    "--distribution": (options.distribution ?? "vnode") !== "vnode",
    "--join": options.join !== undefined,
  };
  const flag = Object.entries(others).find(([, isSet]) => isSet)?.[0];
  if (flag === undefined) return;
  const why =
    flag === "--join"
      ? "A node that is new in --peers joins the running cluster by itself"
      : "--peers derives the racks and tokens, and takes zones as host@zone";
  throw badPeers(`--peers and ${flag} cannot be combined: remove ${flag}. ${why}`);
}

const badPeers = (message: string): RingletError => new RingletError("BAD_PEERS", message);
