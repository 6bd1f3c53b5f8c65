// Publishes this member's condition to the other members, and reports the health of the cluster.

import { COMPARED_SETTINGS, isImplied } from "../base/settings/one-server.ts";
import { formatSetting } from "../base/settings/setting.ts";
import { SETTINGS } from "../base/settings/setting-table.ts";
import {
  type GroupCondition,
  type MemberCondition,
  shardName,
} from "../gossip/member-condition.ts";
import { MAX_RECORD_BYTES } from "../gossip/member-record.ts";
import type { GroupMember, GroupStatus } from "../group/status/status.ts";
import type { RingletNode } from "../node-lifecycle/node.ts";
import { placeName } from "../ring/placement/member.ts";
import { type ClusterHealth, healthOf, LAG_SECONDS } from "../ring/report/health.ts";
import { describeRing, type RingView, withExtras } from "../ring/report/view.ts";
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
import type { SummarySource } from "./member-summaries.ts";
import { addHealthMetrics } from "./metrics/health-metrics.ts";

interface HealthSource extends SummarySource {
  readonly node: RingletNode;
  readonly ring: RingView | undefined;
}

/** The interval at which a member checks whether its condition has changed, in ms. */
const CHECK_MS = 250;
/** A larger condition is not published, because the member's record must also hold its tokens. */
const MAX_CONDITION_LENGTH = MAX_RECORD_BYTES / 4;
/** A voter of a collection's group is catching up if it lacks more entries. */
const MAX_LAG_ENTRIES = 1000;

/** Starts publishing, and returns the function that computes the health. */
export function watchHealth(served: HealthSource): () => ClusterHealth {
  const { node, dispatcher, metrics } = served;
  let published = "";
  let checkAt = 0;
  const disk = new HungDisk(node.log);
  const publish = () => {
    checkAt = node.runtime.monotonic() + CHECK_MS;
    const meter = node.persisted?.disk.meter;
    if (meter !== undefined) disk.sample(meter, node.runtime.monotonic());
    const condition = conditionOf(served, disk);
    const text = JSON.stringify(condition);
    if (text === published) return;
    published = text;
    node.ring!.members.sayCondition(text.length > MAX_CONDITION_LENGTH ? undefined : condition);
  };
  node.onTick(() => {
    if (node.runtime.monotonic() >= checkAt) publish();
  });
  dispatcher.onStrict(({ group }) => leaveGroupWithoutDirectory(node, group));
  const health = () => {
    publish();
    const { strict, state } = dispatcher;
    return healthOf(
      withExtras(describeRing(served.ring!), {
        group: strict?.group,
        strict: strict?.describe(dispatcher),
        shards: strict?.shards?.describe(),
        servingState: state.name,
      }),
    );
  };
  addHealthMetrics(metrics, health);
  return health;
}

function conditionOf(served: HealthSource, disk: HungDisk): MemberCondition {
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
  return {
    levels: isAllStrict ? [] : [settings.get("readConsistency"), settings.get("writeConsistency")],
    hasDiskFailure: hasDiskFailure(served.dispatcher),
    hasHungDisk: disk.isHung || undefined,
    badLinks: ring!.members.links.badLinks,
    backendOutage: backend?.outage,
    backendRefusal: backend?.refusal,
    hasWrongClock: ring!.hasWrongClock || undefined,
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
    hasSteppedAside: state.verdict?.isAside || undefined,
    hasSaveFailure: state.rdbFile?.status.hasFailed,
    certificateProblem: certificateProblem(state.certificates?.()),
    isCatchingUp: ring!.isCatchingUp || isRingFull || lacksUnstored,
    lacksVotes: ring!.keeper.decisions.lacksVotes || access.isPending,
    settings: strict && comparedSettings(served, false),
    impliedSettings: strict && comparedSettings(served, true),
    shards: strict?.shards?.map.all.length ?? 0,
    groups: [...strictCondition(served), ...ofCollections],
  };
}

function comparedSettings(
  { node, dispatcher }: HealthSource,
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
function strictCondition(served: HealthSource): GroupCondition[] {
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
  { node }: HealthSource,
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
