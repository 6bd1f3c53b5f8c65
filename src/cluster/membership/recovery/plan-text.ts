/** Describes a recovery plan, and its result, for the operator. */
import { formatHostPort } from "../../../base/host-port.ts";
import { shellWord } from "../../../base/shell-word.ts";
import { type DocumentMember, isPiloted, memberNoun, type TopologyDocument } from "../document.ts";
import { rackOf } from "../plans.ts";
import { completesChange } from "./forced-document.ts";
import { addressesOf, addressOf } from "./lost-members.ts";
import { type LostShard, lostShardsOf } from "./lost-shards.ts";
import type { RecoveryPlan } from "./plan.ts";
import type { SurvivingGroup } from "./reports.ts";

/** `flags` are the flags of `ringlet recover` that have led to the plan. */
export function planText(plan: RecoveryPlan, flags: string): string {
  const { id, lost, survivors, forcedBy } = plan;
  const accept = forcedBy === undefined ? "" : " --accept-data-loss";
  return [
    `Lost: ${addressesOf(lost)}`,
    `Surviving: ${addressesOf(survivors.map(({ member }) => member))}`,
    "",
    ...(forcedBy === undefined ? ordinaryLines(plan) : forcedLines(plan)),
    "",
    ...joinLines(plan),
    "",
    "Nothing was changed. To carry out this plan, run this with the same connection flags:",
    `  ringlet recover ${flags} --confirm ${id}${accept}`,
  ].join("\n");
}

/** Describes the cluster after the last step of a recovery. */
export function resultText(document: TopologyDocument): string {
  const vacant = lostShardsOf(document, document.members).map(
    ({ number }) =>
      ` Shard ${number} has no member, and commands on its slots fail until you start a member with --join.`,
  );
  const next = isPiloted(document) ? " Standbys now become owners by themselves." : "";
  return `The recovery is complete, and the cluster consists of ${addressesOf(document.members)}.${vacant.join("")}${next} Run ringlet status to see how many more failures it tolerates.`;
}

function ordinaryLines(plan: RecoveryPlan): string[] {
  const { lost, replacements } = plan;
  const replaced = replacements.map(({ address, instead }) => {
    const former = lost.find(({ place }) => place === instead)!;
    return `- ${formatHostPort(address)} replaces ${addressOf(former)}.`;
  });
  return [
    "Every majority survives, so this is an ordinary membership change. No write that a quorum has acknowledged is lost.",
    ...(replaced.length > 0 ? replaced : removalLines(plan)),
  ];
}

function forcedLines(plan: RecoveryPlan): string[] {
  const { document, lost, groups, forcedBy } = plan;
  const { change } = document;
  const indexes = lost.map(({ index }) => index);
  const outcome = completesChange(document, indexes) ? "completed" : "undone";
  return [
    `The recovery must be forced, because ${forcedBy}.`,
    ...(change === undefined ? [] : [`- The change in progress is ${outcome}: ${change.what}.`]),
    ...removalLines(plan),
    "",
    "What may be lost:",
    `- ring databases: ${ringLoss(plan)}.`,
    ...groups.map((group) => `- ${group.name}: ${groupLoss(group)}.`),
    ...plan.lostShards.map((shard) => `- shard ${shard.number}: ${shardLoss(shard)}.`),
    "- ACL users: changes that no survivor has received. A deleted user or an old password may work again.",
    "",
    `Before you confirm, stop the lost ${memberNoun(document)}s, and make sure that they cannot restart. If they are only cut off, they keep serving their clients, a lock can have two holders, and their writes are never merged.`,
  ];
}

function removalLines({ document, lost, survivors }: RecoveryPlan): string[] {
  const removal = `- The lost ${memberNoun(document)}s are removed, and are refused if they return.`;
  if (isPiloted(document)) {
    const all = lost.length + survivors.length;
    return [removal, `- The cluster keeps ${survivors.length} of ${all} copies of the data.`];
  }
  const staying = survivors.map(({ member }) => member);
  const copies = [...new Set(lost.map(({ datacenter }) => datacenter))].map((name) => {
    const racksAmong = (members: readonly DocumentMember[]) =>
      new Set(members.filter(({ datacenter }) => datacenter === name).map(rackOf)).size;
    return `- Datacenter ${name} keeps ${racksAmong(staying)} of ${racksAmong(document.members)} copies of the data.`;
  });
  return [removal, ...copies];
}

function ringLoss({ shareAtRisk, shareLost }: RecoveryPlan): string {
  if (shareAtRisk === 0) return "no write that a quorum has acknowledged";
  const writes = `writes that no survivor has received, for ${percent(shareAtRisk)} of the keys`;
  if (shareLost === 0) return writes;
  return `${writes}. ${percent(shareLost)} of the keys have no surviving replica, and are lost entirely`;
}

function groupLoss({ hasMajority, newest }: SurvivingGroup): string {
  if (hasMajority) return "nothing, because its majority survives";
  if (newest === undefined) return "all data, because no survivor has its log. It starts empty";
  return `writes after entry ${newest.last.index}. It continues with the log of ${addressOf(newest.member)}`;
}

function shardLoss({ slots, heirs }: LostShard): string {
  const ranges = slots.map((range) => range.join("-")).join(", ");
  const where =
    heirs.length > 0 ? addressesOf(heirs) : "a member that joins, and is unavailable until then";
  return `all keys in the slots ${ranges}, because none of its members survives. It starts empty on ${where}`;
}

function joinLines({ document, lost, replacements, survivors }: RecoveryPlan): string[] {
  if (isPiloted(document) && replacements.length === 0) {
    return [
      "Afterwards, standbys become owners by themselves and restore the copies. If there are too few, start more instances, with bootstrap set to false.",
    ];
  }
  const serve = `  ringlet serve --join ${shellWord(addressOf(survivors[0]!.member))}`;
  const how =
    "with an empty data directory and your usual flags, but without --peers or --dyn-seeds";
  if (replacements.length > 0) return [`After you confirm, start each replacement ${how}:`, serve];
  const commands = lost.map(
    (one) => `${serve} --datacenter ${shellWord(one.datacenter)} --rack ${shellWord(one.rack)}`,
  );
  return [`To restore the copies afterwards, start new machines ${how}:`, ...new Set(commands)];
}

const percent = (share: number): string => `${Math.max(0.1, share * 100).toFixed(1)} %`;
