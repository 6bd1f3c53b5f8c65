/**
 * Decides what a node with `--peers` and no stored membership does: found a cluster, join one, or
 * wait. A cluster is founded only when all listed nodes run with the same list and none of them
 * belongs to a cluster. A majority would not be enough, because the missing nodes may be the
 * stopped members of an existing cluster.
 */
import { type Advice, flagName } from "../../base/advice.ts";
import { RingletError } from "../../base/errors.ts";
import type { HostPort } from "../../base/host-port.ts";
import { isFormer } from "../../link/former-address.ts";
import {
  type ClusterOptions,
  DEFAULT_DATACENTER,
  DEFAULT_HASH,
} from "../placement/cluster-options.ts";
import { digestOf } from "../placement/digest.ts";
import { layOut } from "../placement/peer-layout.ts";
import { findAt, nameOf, namesOf, type PeerList } from "../placement/peer-list.ts";
import { buildTopology, type Topology } from "../placement/topology.ts";
import { readDocument, type TopologyDocument } from "./document.ts";
import { firstDocument } from "./edits.ts";
import type { Sighting } from "./peer-survey.ts";
import type { PersistedTopology } from "./persisted.ts";

export type Verdict =
  /** The cluster that this node's list describes has been founded, or can be founded now. */
  | { readonly kind: "found" }
  /** A cluster runs. `document` is undefined if its members do not send it in their hello. */
  | {
      readonly kind: "join";
      readonly through: readonly HostPort[];
      readonly document: TopologyDocument | undefined;
    }
  /** An operator must correct the options of this node or another one. */
  | { readonly kind: "conflict"; readonly code: string; readonly reason: string }
  | { readonly kind: "wait"; readonly reason: string };

const DEFAULT_HASH_TAG = "{}";

/**
 * Returns version 0 of the topology for a list. `self` is this node's entry. Throws RingletError
 * BAD_PEERS, and the same errors as buildTopology().
 */
export function foundingTopology(
  options: ClusterOptions,
  list: PeerList,
  self: HostPort,
  advice?: Advice,
): PersistedTopology {
  const { datacenter: given, hashTag = DEFAULT_HASH_TAG } = options;
  // Validate the names first, because they become part of the seeds.
  const { hash = DEFAULT_HASH } = buildTopology({ ...options, tokens: "0" }, advice);
  const placed = layOut(list, hash);
  const { rack, token, datacenter: listed } = findAt(placed, self)!;
  if (listed !== undefined && given !== undefined && listed !== given.toLowerCase()) {
    throw new RingletError(
      "BAD_PEERS",
      `${flagName(advice, "--peers")} puts this node into datacenter ${listed}, and ${flagName(advice, "--datacenter")} into ${given}: remove ${flagName(advice, "--datacenter")}, or correct ${flagName(advice, "--peers")} on all members`,
    );
  }
  const datacenter = listed ?? given ?? DEFAULT_DATACENTER;
  const topology = buildTopology({
    ...options,
    hashTag,
    datacenter,
    rack,
    tokens: token,
    advertise: self,
    seeds: placed.map(
      (peer) => `${nameOf(peer)}:${peer.rack}:${peer.datacenter ?? datacenter}:${peer.token}`,
    ),
  });
  // Lists of equal length have the same racks and tokens, so the addresses identify the cluster.
  const origin = digestOf([[topology.digest], topology.members.map(nameOf)]);
  const document = {
    ...firstDocument(list.machines ? numbered(topology) : topology),
    origin,
    // With --members, the racks follow the machines.
    ...(options.replicas !== undefined && !list.machines && { replicas: options.replicas }),
  };
  return { document, self: topology.self.index };
}

/** Names the members of each rack by their position in it, instead of by their first token. */
function numbered(topology: Topology): Topology {
  const members = topology.members.map((member) => {
    const { index, datacenter, rack } = member;
    const first = topology.members.find(
      (one) => one.datacenter === datacenter && one.rack === rack,
    )!;
    return { ...member, place: `${datacenter}/${rack}/${index - first.index}` };
  });
  return { ...topology, members };
}

/** Decides from the sightings of all other listed nodes. `own` is the topology of the own list. */
export function verdictOn(
  own: TopologyDocument,
  sightings: readonly Sighting[],
  advice?: Advice,
): Verdict {
  const running = sightings.flatMap(({ address, hello }) =>
    hello === undefined
      ? []
      : { address, state: hello.state, document: readDocument(hello.state.document) },
  );
  const members = running.filter(({ state }) => state.isFounding !== true);
  if (members.length > 0) return verdictOnCluster(own, members, advice);
  for (const { address, state, document } of running) {
    if (document === undefined) continue;
    if (document.origin !== own.origin) {
      return conflict("PEERS_DIFFER", differenceOf(own, document, nameOf({ address }), advice));
    }
    const answering = own.members.find(({ id }) => id === state.member);
    if (answering !== undefined && answering !== findAt(own.members, address)) {
      return conflict(
        "DUPLICATE_PEER",
        `${nameOf({ address })} and ${nameOf(answering)} in ${flagName(advice, "--peers")} are the same node: list each member once, and check ${flagName(advice, "--bind")} on that node`,
      );
    }
  }
  const refusing = sightings.find(({ isRefused }) => isRefused);
  if (refusing !== undefined) {
    return conflict(
      "PEER_REFUSED",
      `${nameOf(refusing)} in ${flagName(advice, "--peers")} cannot be linked. ${refusing.failure} All members need the same ${advice?.secretOption ?? "RINGLET_CLUSTER_SECRET or --cluster-secret-file; in createNode(), cluster.secret"}`,
    );
  }
  const missing = sightings.filter(({ hello }) => hello === undefined);
  if (missing.length === 0) return { kind: "found" };
  const names = missing.map(
    (one) => `${nameOf(one)} (${one.failure?.replace(/\.$/, "") ?? "no answer yet"})`,
  );
  return {
    kind: "wait",
    reason: `a new cluster forms when all nodes in ${flagName(advice, "--peers")} are running, and this node is waiting for ${names.join(", ")}. Start the missing nodes, or correct ${flagName(advice, "--peers")} on all members`,
  };
}

interface RunningNode {
  readonly address: HostPort;
  readonly document: TopologyDocument | undefined;
}

function verdictOnCluster(
  own: TopologyDocument,
  members: readonly RunningNode[],
  advice: Advice | undefined,
): Verdict {
  const known = members.filter(({ document }) => document !== undefined);
  const [newest] = known.sort((one, other) => other.document!.version - one.document!.version);
  const document = newest?.document;
  const foreign = known.find((one) => one.document!.origin !== document!.origin);
  if (foreign !== undefined) {
    return conflict(
      "PEERS_DIFFER",
      `${nameOf(newest!)} and ${nameOf(foreign)} in ${flagName(advice, "--peers")} are members of two different clusters: list the members of only one of them`,
    );
  }
  if (document?.version === 0) {
    const located = document.members.filter(({ address }) => !isFormer(address));
    // If members have exchanged addresses, the list no longer says which member this node is.
    const isAsListed = located.every(
      ({ id, address }) => (findAt(own.members, address)?.id ?? id) === id,
    );
    if (document.origin === own.origin && isAsListed) return { kind: "found" };
    // A list may extend the founders' list. One that omits a founder is probably mistyped.
    if (located.some(({ address }) => findAt(own.members, address) === undefined)) {
      return conflict(
        "PEERS_DIFFER",
        `the ${flagName(advice, "--peers")} lists differ: ${nameOf(newest!)} belongs to a running cluster of ${namesOf(document.members)}, and this node lists ${namesOf(own.members)}. To join that cluster, list all of its members and this node`,
      );
    }
  }
  return { kind: "join", through: members.map(({ address }) => address), document };
}

/** Describes how the options of two nodes that both want to found a cluster differ. */
function differenceOf(
  own: TopologyDocument,
  theirs: TopologyDocument,
  other: string,
  advice: Advice | undefined,
): string {
  const isOneDatacenter = [own, theirs].every((one) => racksPerDatacenter(one).length === 1);
  const moved = placeDifference("datacenter", own, theirs);
  const aspects: Record<string, (document: TopologyDocument) => string> = {
    ...(hostsOf(own) === hostsOf(theirs) &&
      [own, theirs].some(({ members }) => members[1]?.place.endsWith("/1")) && {
        "--members": ({ members }) =>
          String(members.length / new Set(members.map(({ address }) => address.host)).size),
      }),
    "--peers": ({ members }) => members.map(nameOf).sort().join(","),
    "--cluster-name": ({ cluster }) => cluster,
    ...(isOneDatacenter && { "--datacenter": ({ members }) => members[0]!.datacenter }),
    "--hash": ({ hash }) => hash,
    "--hash-tag": ({ hashTag }) => hashTag || "none",
    ...(moved === undefined && {
      "--replicas": (document) => [...new Set(racksPerDatacenter(document))].join(" and "),
    }),
  };
  const found = Object.entries(aspects).find(([, of]) => of(own) !== of(theirs));
  const name = flagName(advice, found?.[0] ?? "--peers");
  const example = moved ?? placeDifference("rack", own, theirs);
  const hint =
    found?.[0] === "--datacenter"
      ? `. For several datacenters, write host@datacenter/zone in ${flagName(advice, "--peers")} instead`
      : "";
  const difference =
    found === undefined
      ? `the ${moved ? "datacenters" : "zones"} in ${flagName(advice, "--peers")} differ between this node and ${other}${example ? `: ${example}` : ""}`
      : `${name} differs between the members: this node has ${found[1](own)}, and ${other} has ${found[1](theirs)}`;
  return `${difference}. No cluster was formed. Start all members with the same ${name}${hint}`;
}

/** Names the first member whose datacenter or rack differs between two topologies. */
function placeDifference(
  what: "datacenter" | "rack",
  own: TopologyDocument,
  theirs: TopologyDocument,
): string | undefined {
  for (const member of own.members) {
    const there = findAt(theirs.members, member.address)?.[what];
    if (there === undefined || there === member[what]) continue;
    return `${nameOf(member)} is in ${what} ${member[what]} here, and in ${there} there`;
  }
  return undefined;
}

/** Returns the number of replicas in each datacenter. */
export function racksPerDatacenter({ members }: TopologyDocument): number[] {
  const racks = new Map<string, Set<string>>();
  for (const { datacenter, rack } of members) {
    racks.set(datacenter, (racks.get(datacenter) ?? new Set<string>()).add(rack));
  }
  return [...racks.values()].map(({ size }) => size);
}

const hostsOf = ({ members }: TopologyDocument): string =>
  [...new Set(members.map(({ address }) => address.host))].sort().join();

const conflict = (code: string, reason: string): Verdict => ({ kind: "conflict", code, reason });
