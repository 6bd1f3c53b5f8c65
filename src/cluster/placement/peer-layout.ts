/**
 * Derives racks and tokens from a list of peers. Members of different releases must derive the
 * same layout from the same list, so these rules must not change.
 */
import { type Advice, flagName } from "../../base/advice.ts";
import { RingletError } from "../../base/errors.ts";
import type { HostPort } from "../../base/host-port.ts";
import type { HashName } from "../../codec/hash.ts";
import type { Member } from "./member.ts";
import {
  datacentersOf,
  findAt,
  type ListedPeer,
  nameOf,
  namesOf,
  type PeerList,
} from "./peer-list.ts";
import { lastPosition } from "./position.ts";

/** A peer with its position in the ring. */
export interface PlacedPeer extends ListedPeer {
  readonly rack: string;
  readonly token: string;
}

type Racks = ReadonlyMap<string, readonly ListedPeer[]>;

/** Assigns each peer a rack, and a token that gives it an equal share of the rack's keys. */
export function layOut(list: PeerList, hash: HashName): PlacedPeer[] {
  const positions = lastPosition(hash) + 1n;
  const racks = [...datacentersOf(list).values()].flatMap((part) => [...racksOf(part)]);
  return racks.flatMap(([rack, peers]) =>
    peers.map((peer, i) => {
      const border = (nth: number) => (positions * BigInt(nth)) / BigInt(peers.length);
      // A token ends a range. With `--members`, each member gets one range of slots, in order.
      const token = list.machines === undefined ? border(i) : border(i + 1) - 1n;
      return { ...peer, rack, token: String(token) };
    }),
  );
}

/** Describes the weaknesses that the zones of a list cause in its layout. */
export function* layoutWarnings(listed: PeerList, advice?: Advice): Iterable<string> {
  const parts = datacentersOf(listed.machines ?? listed);
  for (const [name, part] of parts) {
    for (const warning of zoneWarnings(part, advice)) {
      yield name === undefined ? warning : `Datacenter ${name}: ${warning}`;
    }
    if (
      parts.size > 1 &&
      part.replicas < Math.max(...[...parts.values()].map((one) => one.replicas))
    ) {
      yield `Datacenter ${name} has fewer replicas than another, because ${flagName(advice, "--peers")} lists only ${namesOf(part.peers)} in it. If that is not intended, check the names of the datacenters.`;
    }
  }
}

function* zoneWarnings(list: PeerList, advice: Advice | undefined): Iterable<string> {
  const zones = zonesOf(list).size;
  if (zones > 1 && zones < list.replicas) {
    yield `${flagName(advice, "--peers")} names ${zones} zones for ${list.replicas} replicas, so a zone holds several replicas of each key, and its failure can stop the cluster. Use ${list.replicas} zones. If the zones are distant regions, write host@datacenter/ instead.`;
  }
  const racks = [...racksOf(list)];
  const sizes = racks.map(([, peers]) => peers.length);
  if (Math.max(...sizes) - Math.min(...sizes) > 1) {
    const counts = racks.map(([rack, peers]) => `${rack}: ${peers.length}`).join(", ");
    yield `The zones of ${flagName(advice, "--peers")} make racks of different sizes (${counts}). Each rack holds all keys, so the members of the small racks need more memory. Give the zones equal numbers of members.`;
  }
}

/**
 * Chooses the datacenter and rack of a peer that joins a running cluster. The cluster chooses what
 * is omitted. Throws RingletError PEERS_DIFFER.
 */
export function placeToJoin(
  list: PeerList,
  self: ListedPeer,
  members: readonly Pick<Member, "address" | "datacenter" | "rack">[],
  advice?: Advice,
): { readonly datacenter?: string; readonly rack?: string } {
  if (self.datacenter === undefined) {
    const rack = rackToJoin(list, self, members);
    return rack === undefined ? {} : { rack };
  }
  // A member that has lost its data directory returns to its place.
  if (findAt(members, self.address) !== undefined) return {};
  const part = datacentersOf(list).get(self.datacenter)!;
  const [misplaced] = misplacedIn(part, members, advice);
  if (misplaced !== undefined) {
    throw new RingletError(
      "PEERS_DIFFER",
      `${misplaced}. This node has not joined. Use the cluster's names of the datacenters in ${flagName(advice, "--peers")}`,
    );
  }
  const local = members.filter(({ datacenter }) => datacenter.toLowerCase() === self.datacenter);
  const racks = [...racksOf(part)];
  const plannedFor = (address: HostPort) => racks.find(([, peers]) => findAt(peers, address))?.[0];
  // A new datacenter gets the layout of the list, in whatever order its members join.
  const isAsPlanned = local.every(({ address, rack }) => rack === plannedFor(address));
  const rack = isAsPlanned ? plannedFor(self.address) : rackToJoin(part, self, local);
  return { datacenter: local[0]?.datacenter ?? self.datacenter, ...(rack && { rack }) };
}

/** Describes each member that a list puts into another datacenter than the cluster does. */
export function misplacedIn(
  { peers }: PeerList,
  members: readonly Pick<Member, "address" | "datacenter">[],
  advice?: Advice,
): string[] {
  return members.flatMap((member) => {
    const listed = findAt(peers, member.address)?.datacenter;
    return listed === undefined || listed === member.datacenter.toLowerCase()
      ? []
      : `${flagName(advice, "--peers")} puts ${nameOf(member)} into datacenter ${listed}, but it is a member of ${member.datacenter}`;
  });
}

/**
 * Chooses the rack of a peer that joins a running cluster. Returns undefined if the cluster should
 * choose its smallest rack.
 */
export function rackToJoin(
  list: PeerList,
  self: ListedPeer,
  members: readonly Pick<Member, "address" | "rack">[],
): string | undefined {
  const { peers, replicas, machines } = list;
  if (machines !== undefined) {
    return rackOfMachine(list, self, members) ?? rackToJoin(machines, self.machine!, members);
  }
  const sizeOf = (rack: string) => members.filter((member) => member.rack === rack).length;
  const racks = new Set(members.map(({ rack }) => rack));
  if (self.zone === undefined) {
    // New peers may join at the same time, so each takes the missing rack that matches its rank.
    const newcomers = peers.filter(({ address }) => findAt(members, address) === undefined);
    return missingRacks(racks, replicas)[newcomers.indexOf(self)];
  }
  const ofZone = members.flatMap(({ address, rack }) =>
    rack === self.zone || findAt(peers, address)?.zone === self.zone ? rack : [],
  );
  if (ofZone.length === 0) return racks.size < replicas ? self.zone : undefined;
  return leastOf(ofZone, sizeOf);
}

/** Returns the rack of a peer's machine, or undefined if none of its members has joined yet. */
export function rackOfMachine(
  { peers }: PeerList,
  { machine }: ListedPeer,
  members: readonly Pick<Member, "address" | "rack">[],
): string | undefined {
  const local = peers.filter((peer) => peer.machine === machine);
  return members.find(({ address }) => findAt(local, address) !== undefined)?.rack;
}

/** Returns names for the racks that must be added to reach a number of replicas. */
export function missingRacks(racks: ReadonlySet<string>, replicas: number): string[] {
  const unused = Array.from({ length: replicas }, (_, i) => rackName(i)).filter(
    (name) => !racks.has(name),
  );
  return unused.slice(0, Math.max(0, replicas - racks.size));
}

function racksOf(list: PeerList): Racks {
  const { peers, replicas, machines } = list;
  if (machines !== undefined) {
    // The members of a machine fail together, so they must share a rack.
    const membersOf = (one: ListedPeer) => peers.filter(({ machine }) => machine === one);
    return new Map([...racksOf(machines)].map(([rack, all]) => [rack, all.flatMap(membersOf)]));
  }
  const zones = zonesOf(list);
  if (zones.size === replicas) return zones;
  if (zones.size > replicas) return combineZones(zones, replicas);
  const racks = zones.size === 0 ? deal(peers, replicas) : splitZones(zones, replicas);
  return new Map(racks.map((rack, i) => [rackName(i), rack]));
}

/** Returns the peers of each zone, ordered by the name of the zone. */
function zonesOf({ peers }: PeerList): Racks {
  const names = [...new Set(peers.flatMap(({ zone }) => zone ?? []))].sort();
  return new Map(names.map((name) => [name, peers.filter(({ zone }) => zone === name)]));
}

/** Puts whole zones into racks, so that no zone holds two replicas of a key. */
function combineZones(zones: Racks, replicas: number): Racks {
  const racks = Array.from({ length: replicas }, (): ListedPeer[] => []);
  const largestFirst = [...zones.values()].sort((one, other) => other.length - one.length);
  for (const zone of largestFirst) leastOf(racks, ({ length }) => length).push(...zone);
  for (const rack of racks) rack.sort((one, other) => (nameOf(one) < nameOf(other) ? -1 : 1));
  return new Map(racks.map((rack, i) => [rackName(i), rack]));
}

/** Divides zones into racks. The zone whose racks stay largest gets each further rack. */
function splitZones(zones: Racks, replicas: number): ListedPeer[][] {
  const shares = [...zones.values()].map((peers) => ({ peers, racks: 1 }));
  for (let given = shares.length; given < replicas; given++) {
    const divisible = shares.filter(({ peers, racks }) => peers.length > racks);
    leastOf(divisible, ({ peers, racks }) => (racks + 0.5) / peers.length).racks++;
  }
  return shares.flatMap(({ peers, racks }) => deal(peers, racks));
}

/** Divides peers into groups whose sizes differ by at most one. */
const deal = (peers: readonly ListedPeer[], groups: number): ListedPeer[][] =>
  Array.from({ length: groups }, (_, group) => peers.filter((_, i) => i % groups === group));

/** Returns the first item with the lowest measure. */
const leastOf = <Item>(items: readonly Item[], measure: (item: Item) => number): Item =>
  items.reduce((least, item) => (measure(item) < measure(least) ? item : least));

const rackName = (index: number): string => `rack${index + 1}`;

/** Returns true for the name of a rack that does not stand for a zone. */
export const isNumberedRack = (name: string): boolean => /^rack\d+$/.test(name);
