// Publishes this member's condition to the other members, and reports the health of the cluster.

import { COMPARED_SETTINGS, isImplied } from "../base/settings/one-server.ts";
import { formatSetting } from "../base/settings/setting.ts";
import { SETTINGS } from "../base/settings/setting-table.ts";
import { placeName } from "../cluster/placement/member.ts";
import { LAG_SECONDS } from "../cluster/report/lag-texts.ts";
import { describeRing, type RingDescription } from "../cluster/report/view.ts";
import {
  type GroupCondition,
  type MemberCondition,
  shardName,
} from "../gossip/member-condition.ts";
import { MAX_RECORD_BYTES } from "../gossip/member-record.ts";
import type { GroupMember, GroupStatus } from "../group/status/status.ts";
import { type ClusterHealth, clusterHealth, summarized } from "../health/status.ts";
import { certificateProblem } from "../server/certificate-status.ts";
import { configurationWarning } from "../server/configuration-warning.ts";
import { diskWarning, isOutOfDiskSpace, keepsFailingRewrites } from "../server/disk-use.ts";
import { leaveGroupWithoutDirectory } from "../server/lost-directory.ts";
import { memoryWarning } from "../server/memory-use.ts";
import { hasDiskFailure, isContainerFull, isOutOfMemory } from "../server/storage-faults.ts";
import { hasMostlyTombstones } from "../store/fullness.ts";
import { DATABASES } from "../store/kernel/kernel.ts";
import { strictDatabasesIn } from "../store/strict-setting.ts";
import { HungDisk } from "./hung-disk.ts";
import { addHealthMetrics } from "./metrics/health-metrics.ts";
import type { Served } from "./node-health.ts";

/** The interval at which a member checks whether its condition has changed, in ms. */
const CHECK_MS = 250;
/** A larger condition is not published, because the member's record must also hold its tokens. */
const MAX_CONDITION_LENGTH = MAX_RECORD_BYTES / 4;
/** A voter of a collection's group is catching up if it lacks more entries. */
const MAX_LAG_ENTRIES = 1000;

/** Starts publishing, and returns the function that computes the health. */
export function watchHealth(served: Served): () => ClusterHealth {
  const { node, dispatcher, metrics } = served;
  let published = "";
  let checkAt = 0;
  const disk = new HungDisk(node.log);
  const publish = () => {
    const condition = conditionOf(served, disk);
    // The end of a finding is published at once.
    checkAt = node.runtime.monotonic() + (condition.findings?.length ? 0 : CHECK_MS);
    const text = JSON.stringify(condition);
    if (text === published) return;
    published = text;
    node.ring!.members.sayCondition(text.length > MAX_CONDITION_LENGTH ? undefined : condition);
  };
  node.onTick(() => {
    const now = node.runtime.monotonic();
    const meter = node.persisted?.disk.meter;
    if (meter !== undefined) disk.sample(meter, node.pauses, now);
    if (now >= checkAt) publish();
  });
  dispatcher.onStrict(({ group }) => leaveGroupWithoutDirectory(node, group));
  dispatcher.state.describeRing = () => describeMember(served);
  const health = () => {
    served.health?.test();
    publish();
    const ring = describeMember(served);
    const backup = ring.strict?.backup;
    return { ...summarized(clusterHealth(ring), ring.tolerance!), ...(backup && { backup }) };
  };
  addHealthMetrics(metrics, health);
  return health;
}

/** Adds to the description of the ring what the ring does not know. */
function describeMember({ ring: view, node, dispatcher }: Served): RingDescription {
  const { strict, state } = dispatcher;
  const [ring, shards] = [describeRing(view!), strict?.shards?.describe()];
  const regions = node.ring!.describeRegions?.();
  const self = ring.members.find(({ index }) => index === ring.self)?.address;
  const isSpare = shards?.all.some(({ members }) => members.includes(self!)) === false;
  const group = isSpare ? undefined : strict?.describe(dispatcher);
  const pending = group === undefined && !isSpare ? strict?.group : undefined;
  return {
    ...ring,
    ...(node.ring!.isSeparate && { separate: true }),
    ...(node.ring!.readiness.clockRefusal && { clocksDiffer: true }),
    // The lag would count the time in which the regions slept.
    ...(regions && { regions, datacenters: undefined }),
    strict: group,
    strictPending: pending && (pending.unavailableReason ?? "the strict databases are starting"),
    ...(pending?.own.standstill.powerLoss === "majority" && { awaitsAcceptance: true }),
    shards,
    ...(state.name !== "normal" && { servingState: state.name }),
  };
}

function conditionOf(served: Served, disk: HungDisk): MemberCondition {
  const { settings, ring, groups, backend } = served.node;
  const { strict, access, state } = served.dispatcher;
  const isAllStrict =
    strict !== undefined && strictDatabasesIn(settings.get("strictDatabases")).size === DATABASES;
  const ofCollections = Array.from(groups?.all ?? [], ([name, { status, isOnline }]) =>
    groupCondition(
      served,
      `the Raft group ${name}`,
      status,
      isOnline,
      ({ matches = 0 }) => status!.committed - matches > MAX_LAG_ENTRIES,
    ),
  );
  const { isOutOfMemory: isRingFull, lacksUnstored } = ring!.missedWrites;
  const findings = served.health?.findings ?? [];
  return {
    levels: isAllStrict ? [] : [settings.get("readConsistency"), settings.get("writeConsistency")],
    hasDiskFailure: hasDiskFailure(served.dispatcher),
    hasHungDisk: disk.isHung || undefined,
    badLinks: ring!.members.links.badLinks,
    backendOutage: backend?.outage,
    backendRefusal: backend?.refusal,
    hasWrongClock: ring!.readiness.hasWrongClock || undefined,
    isOutOfMemory: isOutOfMemory(served.dispatcher) || undefined,
    isContainerFull: isContainerFull(served.dispatcher) || undefined,
    isRingFull: isRingFull || undefined,
    memoryWarning: memoryWarning(served.dispatcher),
    diskWarning: diskWarning(served.dispatcher),
    configurationWarning: configurationWarning(served.dispatcher),
    hasRewriteFailure: keepsFailingRewrites(served.dispatcher) || undefined,
    isOutOfDiskSpace: isOutOfDiskSpace(served.dispatcher) || undefined,
    isFullOfTombstones: (isRingFull && hasMostlyTombstones(served.node.store)) || undefined,
    ...state.writeFindings?.(),
    isAtMaxClients: served.dispatcher.clientLimit.isReached || undefined,
    findings: served.health && findings.map(({ code }) => code),
    hasSteppedAside: findings.some(({ unready }) => unready) || undefined,
    hasSaveFailure: state.rdbFile?.status.hasFailed,
    certificateProblem: certificateProblem(state.certificates?.()),
    isCatchingUp: ring!.isCatchingUp || isRingFull || lacksUnstored,
    lacksVotes: ring!.keeper.decisions.lacksVotes || access.isPending,
    settings: strict && comparedSettings(served, false),
    impliedSettings: strict && comparedSettings(served, true),
    containerDataBytes: strict?.containerLimit?.ownDataBytes,
    shards: strict?.shards?.map.all.length ?? 0,
    groups: [...strictCondition(served), ...ofCollections],
  };
}

function comparedSettings(
  { node, dispatcher }: Served,
  areImplied: boolean,
): Record<string, string> {
  const names = COMPARED_SETTINGS.filter((name) => isImplied(node.settings, name) === areImplied);
  const values = names.map((name) => {
    const ofMachine = name === "maxMemoryBytes" ? dispatcher.state.machine?.[name] : undefined;
    return [SETTINGS[name].flag, formatSetting(ofMachine ?? node.settings.get(name))];
  });
  return Object.fromEntries(values);
}

/** Returns no group without strict databases, and on a spare member. */
function strictCondition(served: Served): GroupCondition[] {
  const { strict, clustering } = served.dispatcher;
  const shard = strict?.shards?.map.followed;
  if (strict === undefined || (strict.shards !== undefined && shard === undefined)) return [];
  const name = shard ? shardName(shard.number) : "the Raft group of the strict databases";
  const { status, isReady, hasFailed } = strict.group;
  const condition = groupCondition(
    served,
    name,
    status,
    isReady,
    ({ node }) => clustering.replication!.lagOf(node) >= LAG_SECONDS,
  );
  return [hasFailed ? { ...condition, state: "out" } : condition];
}

function groupCondition(
  { node }: Served,
  name: string,
  status: GroupStatus | undefined,
  isReady: boolean,
  isLagging: (voter: GroupMember) => boolean,
): GroupCondition {
  if (status?.knowsVoters !== true) return { name, voters: [], state: "returning", lagging: [] };
  const { self, leader, role, members } = status;
  const indexOf = (voter: GroupMember) =>
    node.ring!.topology.members.find((member) => placeName(member) === voter.node)?.index ?? -1;
  const voters = members.filter((member) => member.role !== "learns");
  const followers = leader === self ? voters.filter((voter) => voter.node !== self) : [];
  let state: GroupCondition["state"] = leader === self ? "leader" : "follower";
  // Without a leader, no member is ready.
  if (!isReady && leader !== undefined) state = "copying";
  if (role === "returns") state = "returning";
  return {
    name,
    voters: voters.map(indexOf),
    state,
    lagging: followers.filter(isLagging).map(indexOf),
  };
}
