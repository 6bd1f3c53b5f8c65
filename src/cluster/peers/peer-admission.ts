/** Identifies a peer as a member from its hello, or explains why the peer is refused. */
import { RING_FORMAT } from "../../base/ring-format.ts";
import type { AgreedCapabilities } from "../../link/capability.ts";
import type { HelloFacts } from "../../link/link.ts";
import { FORMAT, RELAY } from "../../link/ringlet-capabilities.ts";
import type { Member, Topology } from "../placement/topology.ts";

export type Admission = { readonly link: number } | { readonly refusal: string };

/**
 * Where the members of a cluster store the data: in the node, in a Redis backend ("server"), or in
 * a memcached backend.
 */
export type StorageKind = "node" | "server" | "memcached";

interface OwnState {
  readonly now: number;
  /** The maximum age of the hello, in ms. */
  readonly handshakeMs?: number;
  readonly maxAheadMs: number;
  readonly keptBy: StorageKind;
  readonly strict?: string;
  /** True if the topology document lists the strict databases. */
  readonly isStrictStored?: boolean;
  /** True if this node can follow that list. A Durable Object cannot. */
  readonly mayBeStrict?: boolean;
  /** The setting --strict-shards. */
  readonly hasShards?: boolean;
  /** The current membership. Undefined if it has not changed since it was configured. */
  readonly members?: AgreedMembers | undefined;
}

export const NO_STRICT_OBJECT =
  "the cluster has strict databases, so a Durable Object cannot be a member";

/**
 * Checks a peer's hello against this node's configuration. A refusal describes the difference, and
 * both nodes log it. `own` gives this node's time, the permitted clock skew, the storage kind and
 * the strict databases.
 */
export function admitPeer(topology: Topology, facts: HelloFacts, own: OwnState): Admission {
  const where = `${facts.datacenter}/${facts.rack} with the tokens ${facts.tokens.join(",")}`;
  if (facts.cluster !== topology.cluster) {
    return {
      refusal: `it belongs to the cluster ${JSON.stringify(facts.cluster)}, this node to ${JSON.stringify(topology.cluster)}`,
    };
  }
  const misplaced = otherPlacement(topology, facts, own.members?.formerHash);
  if (misplaced !== undefined) return misplaced;
  if (own.members !== undefined) {
    const refusal = admitAgreed(topology, facts, own.members) ?? sameWay(facts, own);
    return refusal ?? { link: own.members.indexOf(facts)! };
  }
  const rackMates = topology.members.filter(
    ({ datacenter, rack }) => datacenter === facts.datacenter && rack === facts.rack,
  );
  const member = rackMates.find((mate) => hasTokens(mate, facts.tokens));
  if (member === topology.self) {
    return { refusal: `it says that it is ${where}, which is this node: the tokens collide` };
  }
  if (member === undefined) {
    const shared = rackMates.find((mate) =>
      facts.tokens.some((token) => mate.tokenTexts.includes(token)),
    );
    return {
      refusal:
        shared === undefined
          ? `${where} is not a member in the configuration of this node`
          : `${where} collides with the tokens ${shared.tokenTexts.join(",")} of the same rack in the configuration of this node`,
    };
  }
  if (facts.state.topology !== topology.digest) {
    return {
      refusal: `its configuration of the cluster (members, tokens, hash, tag or distribution) differs from that of this node`,
    };
  }
  return sameWay(facts, own) ?? { link: member.index };
}

/**
 * Returns the reason for refusing a node of a release before 0.9.0. Both nodes log the text. The
 * hello has no release number, but 0.9.0 is the first release that advertises RELAY.
 */
export function oldReleaseRefusal(agreed: AgreedCapabilities): string | undefined {
  if (agreed.get(RELAY) === 1 && agreed.get(FORMAT) >= RING_FORMAT.keyDigests) return undefined;
  return "the refused node runs Ringlet 0.8.0 or earlier, and this release works with 0.9.0 or later: upgrade it to 0.9.0 first, or stop all members and start them with this release";
}

/** Returns the settings that decide where keys are stored, by flag name, as a hello reports them. */
export function placementSettings(topology: Topology): Readonly<Record<string, string>> {
  const { hash, hashTag = [], distribution } = topology;
  return { hash, "hash-tag": String.fromCharCode(...hashTag), distribution };
}

/**
 * Returns a refusal that names the first placement setting in which a peer differs. A member that
 * has missed the switch from `formerHash` to "slot" is accepted, because it learns of the switch
 * from the hello.
 */
function otherPlacement(
  topology: Topology,
  { state }: HelloFacts,
  formerHash: string | undefined,
): Admission | undefined {
  const theirs = (state.placement ?? {}) as Readonly<Record<string, unknown>>;
  for (const [flag, here] of Object.entries(placementSettings(topology))) {
    const there = theirs[flag];
    if (typeof there !== "string" || there === here) continue;
    if ([here, there].every((one) => one === "slot" || one === formerHash)) continue;
    return {
      refusal: `its placement of keys differs: it has --${flag} ${there.slice(0, MAX_SHOWN_LENGTH) || "none"}, and this node has --${flag} ${here || "none"}. All members need the same`,
    };
  }
  return undefined;
}

const MAX_SHOWN_LENGTH = 32;

/** The membership of a cluster that members have joined or left. */
export interface AgreedMembers {
  /** See Topology.formerHash. */
  readonly formerHash?: string | undefined;
  /** Returns a peer's member index, or undefined if the peer is not a member. */
  indexOf(facts: HelloFacts): number | undefined;
  /** Returns the reason why a peer cannot be the member that it claims to be, if there is one. */
  refusalOf(facts: HelloFacts): string | undefined;
}

function admitAgreed(
  { self }: Topology,
  facts: HelloFacts,
  members: AgreedMembers,
): Admission | undefined {
  const refusal = members.refusalOf(facts);
  if (refusal !== undefined) return { refusal };
  if (members.indexOf(facts) !== self.index) return undefined;
  return { refusal: "it says that it is this node: two nodes run as the same member" };
}

/**
 * Returns a refusal if a peer differs from this node in its storage kind, its strict databases or
 * its clock.
 */
function sameWay(facts: HelloFacts, own: OwnState): Admission | undefined {
  if ((facts.state.keptBy ?? "node") !== own.keptBy) {
    return {
      refusal: `it keeps its data in another way (data_store): all members need the same kind of backend, or none`,
    };
  }
  const { strict: strictThere = "" } = facts.state;
  const { strict: strictHere = "" } = own;
  // A list in the topology document outranks --strict, and both nodes are about to have it.
  const isStored = own.isStrictStored === true || facts.state.isStrictStored === true;
  if (isStored && !(own.mayBeStrict === true && facts.state.mayBeStrict === true)) {
    return { refusal: NO_STRICT_OBJECT };
  }
  if (strictThere !== strictHere && !isStored) {
    return {
      refusal: `it was started with --strict ${strictThere || "off"}, and this node with --strict ${strictHere || "off"} (numbers of databases): all members need the same`,
    };
  }
  if ((facts.state.hasShards === true) !== (own.hasShards === true)) {
    return {
      refusal: `only ${own.hasShards ? "this node" : "it"} was started with --strict-shards: all members need the same`,
    };
  }
  return otherClock(facts.now - own.now, own);
}

/** A handshake that takes longer than this shows a congested link or a stalled process, in ms. */
const SLOW_HANDSHAKE_MS = 5000;

/**
 * Returns a refusal if the time in a hello is too far from this node's. A hello that may merely be
 * late is refused too: the delay could hide a wrong clock, and the stamp in a hello is trusted.
 */
function otherClock(
  aheadMs: number,
  { maxAheadMs, handshakeMs = 0 }: OwnState,
): Admission | undefined {
  if (Math.abs(aheadMs) <= maxAheadMs) return undefined;
  if (handshakeMs > SLOW_HANDSHAKE_MS && aheadMs < 0 && -aheadMs - handshakeMs <= maxAheadMs) {
    return {
      refusal: `the handshake took ${Math.round(handshakeMs)} ms, which is too long to compare the clocks, so it will be repeated; check the network and the load of both nodes`,
    };
  }
  const direction = aheadMs > 0 ? "ahead of" : "behind";
  return {
    refusal: `its clock is ${Math.abs(Math.round(aheadMs))} ms ${direction} the clock of this node, and at most ${maxAheadMs} ms are allowed`,
  };
}

function hasTokens({ tokenTexts }: Member, tokens: readonly string[]): boolean {
  return (
    tokenTexts.length === tokens.length &&
    tokenTexts.every((token, index) => token === tokens[index])
  );
}
