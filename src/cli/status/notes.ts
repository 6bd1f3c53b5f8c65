// The sentences about members and membership changes that `ringlet status` and the console share.

import { age } from "../../base/ages.ts";
import { capitalised } from "../../base/capitalised.ts";
import { percent } from "../../base/quantity-texts.ts";
import type { ChangeUnderWay } from "../../cluster/membership/keeper-parts.ts";
import type {
  AutopilotDescription,
  MemberDescription,
  RingDescription,
} from "../../cluster/report/view.ts";
import type { DescribedGroup, DescribedGroupMember } from "../../group/status/described-group.ts";
import type { DescribedShards, DescribedSplit } from "../../group/status/described-shards.ts";
import { isSilent } from "../../health/cluster-facts.ts";
import { count } from "./member-cells.ts";

/** Describes a membership change in progress. `now` is in ms since the epoch. */
export function changeNote(change: ChangeUnderWay, now: number, isRing = true): string {
  const what = isRing ? change.what : change.what.replace(/ rack \S+ of [^\s,]+/g, " the cluster");
  const { step, since, copiedRecords, leftMs, waitsFor } = change;
  const copied =
    copiedRecords === 0 ? "" : `, ${count(copiedRecords, "record")} copied to this node`;
  const left = leftMs === undefined ? "" : ` About ${age(leftMs)} remaining.`;
  const wait = waitsFor === undefined ? "" : ` ${capitalised(waitsFor)}.`;
  return `${what}: ${STEP_TEXTS[step]}, for ${age(now - since)}${copied}.${left}${wait}`;
}

/** Lists the standbys, and reports a second cluster. */
export function autopilotNote({ standbys, conflict }: AutopilotDescription): string {
  const note =
    standbys.length === 0
      ? "No standbys: a failed owner is replaced only when another instance starts."
      : `${count(standbys.length, "standby")} can replace an owner: ${standbys.join(", ")}.`;
  return conflict === undefined ? note : `${note} ${capitalised(conflict)}.`;
}

const STEP_TEXTS = {
  waiting: "waiting for the new member to start",
  writing: "starting to send writes to the new owners as well",
  copying: "the new owners are copying their data",
  reading: "the new owners are serving reads",
  settling: "finishing",
} as const;

const SLOW =
  "slow: it has recently answered much later than the others, so other replicas are preferred. Check its network, processor and disk";

/**
 * Explains why a member is unhealthy and which hints are queued for it. Returns "" if there is
 * nothing to report.
 */
export function memberNote(member: MemberDescription, now: number): string {
  const { hints, hintsSince, hintsFull } = member;
  const reasons = [member.reason, isSilent(member) ? member.healthReason : null].filter(Boolean);
  const writes = `${count(hints ?? 0, "write")} queued for it on this node, the oldest for ${age(now - (hintsSince ?? now))}`;
  const parts = [
    ...reasons,
    ...(member.slow ? [SLOW] : []),
    ...(hints ? [writes] : []),
    ...(hintsFull === true
      ? [
          "hint queue full (settings hint-bytes-per-member and hint-bytes): it will copy the rest when it returns",
        ]
      : []),
    ...(member.memoryWarning && member.state !== "down" ? [member.memoryWarning] : []),
    ...(member.diskWarning && member.state !== "down" ? [member.diskWarning] : []),
  ];
  return parts.join("; ").replaceAll(".; ", "; ");
}

/** Returns warnings about settings that differ, between members or from their configuration. */
export function settingsNotes({ differingSettings = [], members }: RingDescription): string[] {
  const addressOf = (index: number) => members.find((one) => one.index === index)?.address;
  const differences = differingSettings.map(({ name, values }) => {
    const clauses = values.map((one) => `${one.value} on ${one.members.map(addressOf).join(", ")}`);
    const effect =
      name === "maxmemory"
        ? "Eviction follows the leader's limit, so a failover can evict keys or make writes fail."
        : "Clients then notice which member they reach.";
    return `Warning: the members differ in ${name}: ${clauses.join("; ")}. ${effect} Set the same value on all members.`;
  });
  const running = members.filter((one) => one.configurationWarning && one.state !== "down");
  const contradictions = [...new Set(running.map((one) => one.configurationWarning))].map(
    (text) => {
      const all = running
        .filter((one) => one.configurationWarning === text)
        .map((one) => one.address);
      return `Warning: ${all.length > 1 ? "each of " : ""}${all.join(", ")} ${text}.`;
    },
  );
  return [...differences, ...contradictions];
}

/** Returns a member's role in the Raft group of the strict databases. */
export function roleOf({ place, role }: DescribedGroupMember, { leader }: DescribedGroup): string {
  return place === leader ? "leader" : ROLES[role];
}

const ROLES: Readonly<Record<DescribedGroupMember["role"], string>> = {
  votes: "follower",
  learns: "learner",
  returns: "catching up",
};

/** Describes a split in progress. `nameOf` replaces the peer addresses. */
export function splitNote(
  { shard, slots, step, members }: DescribedSplit,
  nameOf = (address: string) => address,
): string {
  if (step === "cancelling") return `The split of shard ${shard} is being cancelled.`;
  const what = `Shard ${shard} is being split, and a new shard takes the slots ${slots}`;
  if (step === "switching") return `${what}: its members have copied the data.`;
  const states = members.map(({ address, state, bytes }) =>
    state === "copying" && bytes > 0
      ? `${nameOf(address)} has copied ${bytesText(bytes)}`
      : `${nameOf(address)} is ${state}`,
  );
  const isDown = members.some(({ state }) => state === "down");
  return `${what}: ${states.join(", ")}.${isDown ? " The split is cancelled if a member stays down." : ""}`;
}

/** Returns a sentence for each shard that is deleting keys after a split. */
export const cleanupNotes = ({ all }: DescribedShards): string[] =>
  all.flatMap(({ cleaned }, number) =>
    cleaned === undefined
      ? []
      : `Shard ${number} is deleting the keys that belong to another shard since a split (${percent(cleaned)}). Until then, its size includes them.`,
  );

/** Returns the number of a member's shard, or undefined if it is in none. */
export function shardOf(address: string, shards: DescribedShards | undefined): number | undefined {
  const number = shards?.all.findIndex(({ members }) => members.includes(address));
  return number === -1 ? undefined : number;
}

export function bytesText(bytes: number): string {
  if (bytes < 1000) return `${Math.round(bytes)} B`;
  return bytes < 1_000_000 ? `${(bytes / 1000).toFixed(1)} kB` : `${(bytes / 1e6).toFixed(1)} MB`;
}
