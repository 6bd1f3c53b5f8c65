/**
 * Plans the recovery from a permanent loss of members. If every majority survives, the plan is an
 * ordinary membership change. Otherwise the survivors force a new topology.
 */
import { RingletError } from "../../../base/errors.ts";
import { digestOf } from "../../placement/digest.ts";
import { type Placement, shareOfKeys } from "../../placement/placement.ts";
import type { Member, ReplicaSet } from "../../placement/topology.ts";
import { isMajority } from "../../quorum/levels.ts";
import { type DocumentMember, isPiloted, memberNoun, type TopologyDocument } from "../document.ts";
import { refused, requireQuiet } from "../edits.ts";
import type { WantedChange } from "../messages.ts";
import { rackOf } from "../plans.ts";
import { completesChange } from "./forced-document.ts";
import { addressesOf, addressOf } from "./lost-members.ts";
import { type LostShard, lostShardsOf } from "./lost-shards.ts";
import { groupsOf, type SurvivingGroup, type Survivor } from "./reports.ts";

export interface Situation {
  readonly document: TopologyDocument;
  readonly placement: Placement;
  readonly lost: readonly DocumentMember[];
  readonly replacements: WantedChange["adds"];
  readonly survivors: readonly Survivor[];
}

export interface RecoveryPlan extends Situation {
  /** A digest of what the plan does. All survivors compute the same digest. */
  readonly id: string;
  /** The reason why an ordinary change is impossible. Undefined if the plan is such a change. */
  readonly forcedBy: string | undefined;
  readonly groups: readonly SurvivingGroup[];
  readonly lostShards: readonly LostShard[];
  /** The fraction of ring keys that have lost most of their replicas in a datacenter. */
  readonly shareAtRisk: number;
  /** The fraction of ring keys that have no surviving replica. */
  readonly shareLost: number;
}

/** Throws RING_BUSY or RING_REFUSED. */
export function planRecovery(situation: Situation): RecoveryPlan {
  const { document, lost, replacements } = situation;
  requireLost(situation);
  requireAgreement(situation);
  const lostShards = lostShardsOf(
    document,
    situation.survivors.map(({ member }) => member),
  );
  requireNoSplit(document, lostShards);
  const groups = groupsOf(situation.survivors);
  const shares = sharesOf(situation);
  const forcedBy = reasonToForce(situation, groups, lostShards, shares.shareAtRisk);
  if (forcedBy === undefined) requireQuiet(document);
  else if (replacements.length > 0) {
    throw refused(
      `${forcedBy}, so new members can join only after the recovery; nothing was changed. Leave out --by: the plan shows how to add them`,
    );
  }
  const id = digestOf([
    [document.origin, String(document.version), String(forcedBy !== undefined)],
    lost.map((member) => member.id),
    replacements.map((one) => JSON.stringify(one)).sort(),
    groups.flatMap((one) => (one.hasMajority ? [] : [one.name, one.newest?.member.id ?? ""])),
  ]);
  return { ...situation, ...shares, id, forcedBy, groups, lostShards };
}

/** Returns the ordinary change that removes or replaces the lost members. */
export const changeOf = ({ lost, replacements }: Situation): WantedChange => ({
  adds: replacements,
  removes: lost.map(({ place }) => place),
  accepts: { copies: lost.map(rackOf) },
});

function requireLost({ document, lost, survivors }: Situation): void {
  const running = lost.filter(({ index }) => survivors.some((one) => one.reaches.includes(index)));
  if (running.length === 0) return;
  const advice = isPiloted(document)
    ? "To remove an owner that is running, stop its instance"
    : "Use ringlet member leave for a member that is running";
  throw refused(
    `the survivors are still connected to ${addressesOf(running)}; nothing was changed. ${advice}. If it has only just failed, try again in a few seconds`,
  );
}

/** Throws unless the reports show the same topology and every surviving Raft log. */
function requireAgreement({ document, survivors }: Situation): void {
  const started = new Set(
    survivors.flatMap(({ groups }) => groups.flatMap(({ name, raft }) => (raft ? name : []))),
  );
  for (const { member, version, groups } of survivors) {
    const failure = groups.find((group) => group.failure !== undefined)?.failure;
    if (failure !== undefined) {
      throw refused(`nothing was changed, because ${addressOf(member)} reports: ${failure}`);
    }
    const loading = groups.find(({ name, raft }) => raft === undefined && started.has(name));
    if (version === document.version && loading === undefined) continue;
    const why = loading ? `has not joined ${loading.name} yet` : "has another topology version";
    throw new RingletError(
      "RING_BUSY",
      `${addressOf(member)} ${why}; nothing was changed. Try again in a few seconds`,
    );
  }
}

/** Throws if a lost shard is being split, because only its log can decide the outcome of the split. */
function requireNoSplit({ split }: TopologyDocument, lostShards: readonly LostShard[]): void {
  if (!lostShards.some(({ number }) => number === split?.shard)) return;
  throw refused(
    `no member survives of shard ${split!.shard}, which is being split; nothing was changed. Start one of its members again, or restore a backup into a new cluster`,
  );
}

function sharesOf({ document, placement, lost, survivors }: Situation) {
  const staying = new Set(survivors.map(({ member }) => member.index));
  const survives = ({ index }: Member) => staying.has(index);
  const lacksMajority = (replicas: readonly Member[]) =>
    replicas.length > 0 && !isMajority(replicas.filter(survives).length, replicas.length);
  const indexes = lost.map(({ index }) => index);
  const isTakenBack = document.change?.step === "reading" && !completesChange(document, indexes);
  const isAtRisk = ({ local, remote }: ReplicaSet) => [local, ...remote].some(lacksMajority);
  const isLost = ({ local, remote, beside = [] }: ReplicaSet) =>
    ![local, ...remote, ...(isTakenBack ? beside : [])].flat().some(survives);
  return {
    shareAtRisk: shareOfKeys(placement, isAtRisk),
    shareLost: shareOfKeys(placement, isLost),
  };
}

function reasonToForce(
  { document, lost, replacements, survivors }: Situation,
  groups: readonly SurvivingGroup[],
  [lostShard]: readonly LostShard[],
  shareAtRisk: number,
): string | undefined {
  const voters = document.members.filter(({ tokens }) => tokens.length > 0).length;
  const votes = survivors.filter(({ lacksVotes }) => !lacksVotes).length;
  if (!isMajority(votes, voters)) {
    return `only ${votes} of ${voters} ${memberNoun(document)}s can still vote`;
  }
  if (lostShard !== undefined) return `no member of shard ${lostShard.number} survives`;
  const group = groups.find(({ hasMajority }) => !hasMajority);
  if (group !== undefined) return `${group.name} has lost its majority`;
  if (shareAtRisk > 0) return "some keys have lost most of their replicas in a datacenter";
  if (document.change?.step === "reading" || document.change?.step === "settling") {
    return "the membership change in progress can no longer be cancelled";
  }
  if (replacements.length > 0) return undefined;
  const racks = new Set(survivors.map(({ member }) => rackOf(member)));
  const gone = lost.filter((member) => !racks.has(rackOf(member)));
  const datacenters = new Set(gone.map(({ datacenter }) => datacenter));
  if (new Set(gone.map(rackOf)).size <= datacenters.size) return undefined;
  return isPiloted(document)
    ? "several owners are removed before standbys have replaced them"
    : "several racks of one datacenter are removed, and --by names no replacements";
}
