/** Which member a peer is by its hello, or why it is refused. */
import type { HelloFacts } from "../../link/link.ts";
import type { Member, Topology } from "../placement/topology.ts";

export type Admission = { readonly link: number } | { readonly refusal: string };

/**
 * Where the members of a cluster keep the data: in the node, or in a Redis or a memcached server
 * behind it.
 */
export type StorageKind = "node" | "server" | "memcached";

/**
 * Compares what a peer says of itself with the configuration of this node. A refusal says what
 * differs, for the logs of both; `own`: the time here, how far the two clocks may be apart, where
 * this node keeps the data, and which databases are strict.
 */
export function admitPeer(
  topology: Topology,
  facts: HelloFacts,
  own: {
    readonly now: number;
    readonly maxAheadMs: number;
    readonly keptBy: StorageKind;
    readonly strict?: string;
    /** The members as they have agreed on them; undefined: they are those that were configured. */
    readonly members?: AgreedMembers | undefined;
  },
): Admission {
  const where = `${facts.datacenter}/${facts.rack} with the tokens ${facts.tokens.join(",")}`;
  if (facts.cluster !== topology.cluster) {
    return {
      refusal: `it belongs to the cluster ${JSON.stringify(facts.cluster)}, this node to ${JSON.stringify(topology.cluster)}`,
    };
  }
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
  if (topology.signedDigest !== undefined && facts.state.topology === topology.signedDigest) {
    return {
      refusal:
        "it places some keys at other members, as earlier releases do with the hash hsieh: set hash: hsieh_signed on the upgraded members, as the page on upgrades says",
    };
  }
  if (facts.state.topology !== topology.digest) {
    return {
      refusal: `its configuration of the cluster (members, tokens, hash, tag or distribution) differs from that of this node`,
    };
  }
  return sameWay(facts, own) ?? { link: member.index };
}

/** Who the members are since some have joined or left. */
export interface AgreedMembers {
  /** The index of a peer; undefined: it is no member. */
  indexOf(facts: HelloFacts): number | undefined;
  /** Why a peer cannot be the member that it says it is; undefined: it can. */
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

/** Whether two members keep their data alike, and their clocks agree; undefined: all is well. */
function sameWay(
  facts: HelloFacts,
  own: {
    readonly now: number;
    readonly maxAheadMs: number;
    readonly keptBy: StorageKind;
    readonly strict?: string;
  },
): Admission | undefined {
  if ((facts.state.keptBy ?? "node") !== own.keptBy) {
    return {
      refusal: `it keeps its data in another way (data_store): all members need the same kind of backend, or none`,
    };
  }
  const { strict: strictThere = "" } = facts.state;
  const { strict: strictHere = "" } = own;
  if (strictThere !== strictHere) {
    return {
      refusal: `it was started with --strict ${strictThere || "off"}, and this node with --strict ${strictHere || "off"} (numbers of databases): all members need the same`,
    };
  }
  const aheadMs = facts.now - own.now;
  if (Math.abs(aheadMs) > own.maxAheadMs) {
    const direction = aheadMs > 0 ? "ahead of" : "behind";
    return {
      refusal: `its clock is ${Math.abs(Math.round(aheadMs))} ms ${direction} the clock of this node, and at most ${own.maxAheadMs} ms are allowed`,
    };
  }
  return undefined;
}

function hasTokens({ tokenTexts }: Member, tokens: readonly string[]): boolean {
  return (
    tokenTexts.length === tokens.length &&
    tokenTexts.every((token, index) => token === tokens[index])
  );
}
