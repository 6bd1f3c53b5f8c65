/**
 * Parses the list of `--peers`. An entry is `host[:port][@zone]` or
 * `host[:port]@datacenter/[zone]`.
 */
import { type Advice, flagName } from "../../base/advice.ts";
import { RingletError } from "../../base/errors.ts";
import {
  addressKey,
  formatHostPort,
  type HostPort,
  isAnywhere,
  parseHostPort,
} from "../../base/host-port.ts";
import { type ClusterOptions, DEFAULT_PEER_PORT, type MachineOptions } from "./cluster-options.ts";
import { shown } from "./seed.ts";
import { MAX_LINKS_PER_SET } from "./topology.ts";

/** One entry of the list. The host, the datacenter and the zone are in lower case. */
export interface ListedPeer {
  readonly address: HostPort;
  /** Set for all entries of a list, or for none. */
  readonly datacenter: string | undefined;
  readonly zone: string | undefined;
  /** With `--members`, the entry of the machine that runs this member. */
  readonly machine?: ListedPeer;
}

/** A validated list. The peers are sorted, so that the order of the entries has no effect. */
export interface PeerList {
  readonly peers: readonly ListedPeer[];
  /** The racks per datacenter, each with one replica of every key. See datacentersOf(). */
  readonly replicas: number;
  /** With `--members`, the list as it was written. `peers` then has the members of each machine. */
  readonly machines?: PeerList;
}

/** The distance between a machine's peer port and the peer ports of its further members. */
const MEMBER_PEER_OFFSET = 200;

/**
 * Returns the peer address of a machine's member. Member 0 has the address of the machine, so that
 * `--join` needs no other port. Machines derive each other's ports, so this rule must not change.
 */
export function memberPeerAddress(
  { host, port }: HostPort,
  index: number,
  { isAlone }: Pick<MachineOptions, "isAlone">,
): HostPort {
  return { host, port: port + index + (index === 0 || isAlone ? 0 : MEMBER_PEER_OFFSET) };
}

/** The maximum length of a list. The topology of that many members fits into a hello message. */
export const MAX_PEERS = 200;
export const DEFAULT_REPLICAS = 3;
const MAX_REPLICAS = MAX_LINKS_PER_SET + 1;
const MAX_HOST_LENGTH = 253;

/**
 * Validates `peers` and `replicas`, and that no other option describes the members. Throws
 * RingletError BAD_PEERS or DUPLICATE_PEER.
 */
export function readPeerList(options: ClusterOptions, advice?: Advice): PeerList {
  refuseOtherLayout(options);
  const entries = options.peers ?? [];
  if (entries.length === 0) {
    throw badPeers(
      `${flagName(advice, "--peers")} is empty: list all members, as in ${advice ? "" : "--peers "}10.0.0.1,10.0.0.2,10.0.0.3`,
    );
  }
  if (entries.length > MAX_PEERS) {
    throw badPeers(
      `${flagName(advice, "--peers")} has ${entries.length} entries, and at most ${MAX_PEERS} are allowed: add further members with ${flagName(advice, "--join")}`,
    );
  }
  const peers = entries
    .map((entry) => parsePeer(entry, advice))
    .sort((one, other) => (nameOf(one) < nameOf(other) ? -1 : 1));
  const twice = peers.find((peer, i) => i > 0 && nameOf(peer) === nameOf(peers[i - 1]!));
  if (twice !== undefined) {
    throw new RingletError(
      "DUPLICATE_PEER",
      `${flagName(advice, "--peers")} has a duplicate entry for ${nameOf(twice)}: list each member once. Members on the same host need different ports, as in 127.0.0.1:7101,127.0.0.1:7102`,
    );
  }
  const unplaced = peers.filter(({ datacenter }) => datacenter === undefined);
  if (unplaced.length > 0 && unplaced.length < peers.length) {
    throw badPeers(
      `${flagName(advice, "--peers")} gives no datacenter for ${namesOf(unplaced)}: write host@datacenter/zone or host@datacenter/ for all members, or for none`,
    );
  }
  if ((options.replicas ?? 0) > MAX_REPLICAS) {
    throw badPeers(`${flagName(advice, "--replicas")} can be at most ${MAX_REPLICAS}: lower it`);
  }
  const list = { peers, replicas: options.replicas ?? Math.min(DEFAULT_REPLICAS, peers.length) };
  for (const [name, part] of datacentersOf(list)) checkDatacenter(name, part, options, advice);
  return options.machine === undefined ? list : withMembers(list, options.machine);
}

/**
 * Splits a list by datacenter. The only name is undefined if the list names no datacenters. A
 * datacenter has at most one replica per machine.
 */
export function datacentersOf(list: PeerList): ReadonlyMap<string | undefined, PeerList> {
  const partOf = (whole: PeerList, name: string | undefined): PeerList => {
    const peers = whole.peers.filter(({ datacenter }) => datacenter === name);
    const machines = whole.machines && partOf(whole.machines, name);
    const replicas = machines?.replicas ?? Math.min(whole.replicas, peers.length);
    return { peers, replicas, ...(machines && { machines }) };
  };
  const names = new Set(list.peers.map(({ datacenter }) => datacenter));
  return new Map([...names].map((name) => [name, partOf(list, name)]));
}

function checkDatacenter(
  name: string | undefined,
  { peers }: PeerList,
  { replicas = 1, peers: entries, machine }: ClusterOptions,
  advice: Advice | undefined,
): void {
  const [prefix, where] = name === undefined ? ["", ""] : [`${name}/`, ` in datacenter ${name}`];
  const withoutZone = peers.filter(({ zone }) => zone === undefined);
  if (withoutZone.length > 0 && withoutZone.length < peers.length) {
    throw badPeers(
      `${flagName(advice, "--peers")} gives no zone for ${namesOf(withoutZone)}: write host@${prefix}zone for all members${where}, or for none`,
    );
  }
  // A single founder gains its other replicas as members join.
  const isSingleFounder = entries?.length === 1 && machine === undefined;
  if (replicas > peers.length && !isSingleFounder) {
    throw badPeers(
      `${flagName(advice, "--replicas")} ${replicas} needs at least ${replicas} members, and ${flagName(advice, "--peers")} lists ${peers.length}${where}: list more members, or lower ${flagName(advice, "--replicas")}`,
    );
  }
}

/** Replaces each machine with its members. */
function withMembers(machines: PeerList, options: MachineOptions): PeerList {
  const { members } = options;
  const peers = machines.peers.flatMap((machine) =>
    Array.from({ length: members }, (_, index) => ({
      address: memberPeerAddress(machine.address, index, options),
      datacenter: machine.datacenter,
      zone: machine.zone,
      machine,
    })),
  );
  if (peers.length > MAX_PEERS) {
    throw badPeers(
      `${machines.peers.length} machines with --members ${members} have ${peers.length} members, and --peers allows at most ${MAX_PEERS}: lower --members`,
    );
  }
  const twice = peers.find((peer) => findAt(peers, peer.address) !== peer);
  if (twice !== undefined) {
    throw new RingletError(
      "DUPLICATE_PEER",
      `with --members ${members}, two entries of --peers would both use ${nameOf(twice)}: give each machine its own address, or ports that are at least ${MEMBER_PEER_OFFSET + members} apart`,
    );
  }
  return { peers, replicas: machines.replicas, machines };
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

function parsePeer(entry: string, advice: Advice | undefined): ListedPeer {
  // Do not show a URL, which may hold a password.
  if (entry.includes("://")) {
    throw badPeers(
      `${flagName(advice, "--peers")} takes no URLs: write host[:port][@zone], where the port is the one for members (${DEFAULT_PEER_PORT} by default)`,
    );
  }
  const [place = "", site, ...rest] = entry.toLowerCase().split("@");
  const address =
    parseHostPort(place) ??
    parseHostPort(`${place}:${DEFAULT_PEER_PORT}`) ??
    parseHostPort(`[${place}]:${DEFAULT_PEER_PORT}`);
  if (address === undefined || address.port === 0 || !isHost(address.host) || rest.length > 0) {
    throw badPeers(
      `${shown(entry)} in ${flagName(advice, "--peers")} is not a valid entry: write host[:port][@zone], as in 10.0.0.1, db1.internal:${DEFAULT_PEER_PORT} or [fd00::1]@east. With several datacenters, write host[:port]@datacenter/zone`,
    );
  }
  const canonical = parseHostPort(addressKey(address))!;
  if (isAnywhere(canonical.host)) {
    const listen = advice ? "" : `. To listen on all interfaces, use --bind ${canonical.host}`;
    throw badPeers(
      `${shown(entry)} in ${flagName(advice, "--peers")} is not an address that other members can connect to: list the member's own address or name${listen}`,
    );
  }
  const slash = site?.indexOf("/") ?? -1;
  const names =
    slash < 0
      ? { datacenter: undefined, zone: site }
      : { datacenter: site!.slice(0, slash), zone: site!.slice(slash + 1) || undefined };
  for (const [what, name] of Object.entries(names)) {
    if (name === undefined || /^[\w.-]{1,63}$/.test(name)) continue;
    throw badPeers(
      `${shown(entry)} in ${flagName(advice, "--peers")} has an invalid ${what}: use 1 to 63 letters, digits, dots, hyphens and underscores`,
    );
  }
  return { address: canonical, ...names };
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
