/**
 * The table of health rules, by code. /readyz, ready(), the closing of clients, the status, the
 * metrics, Sentinel and docs/reference/health.md all read it. To add a condition, add a row here,
 * and its fact to facts.ts if that is new. rule.ts describes the columns.
 */
import * as say from "./clauses.ts";
import { clusterRules, nodeRules, strictOnly } from "./rule.ts";
import { clientProblems } from "./slow-writes.ts";

/** The conditions that each node tests for itself. /readyz names the first one that applies. */
export const NODE_RULES = nodeRules({
  draining: {
    text: "the node is shutting down",
    test: ({ isDraining }) => isDraining && "",
    unready: "node",
    status: "Catching up",
  },
  "no backend": {
    text: "in proxy mode, the backend does not answer",
    test: ({ backendOutage }) => backendOutage,
    unready: "node",
  },
  "wrong clock": {
    text: "the member's clock has jumped, or is far from the clocks of most other members",
    test: ({ readiness }) => readiness?.hasWrongClock && readiness.refusalReason,
    unready: "node",
    clause: "has a wrong clock",
  },
  restricted: {
    text: "an operator has set a serving state other than normal, at /state",
    test: ({ operatorRefusal }) => operatorRefusal,
    unready: "node",
  },
  removed: {
    text: "the node has left its cluster or has been removed from it, and is no longer a member",
    test: ({ isRemoved }) => isRemoved,
    unready: "members",
  },
  joining: {
    text: "the node waits for other members before it accepts requests, as it does at its start",
    test: ({ readiness }) => readiness?.refusalReason,
    unready: "members",
    status: "Catching up",
  },
  users: {
    text: "the member may have outdated ACL users, and waits for the other members",
    test: ({ pendingUsers }) => pendingUsers,
    unready: "members",
    status: "Catching up",
  },
  refusing: {
    text: "in proxy mode, the backend refuses commands. If all backends of a ring refuse only writes, the members stay ready, so that clients can read and free memory",
    test: ({ backendRefusal, trouble }) =>
      trouble ? (!trouble.answersReads || trouble.isOutdone) && trouble.text : backendRefusal,
    unready: "members",
  },
  fenced: {
    text: "the node has lost its latest state; it accepts writes, and serves reads from other replicas until it has copied its ranges",
    test: ({ isFenced }) => isFenced,
    unready: "members",
    status: "Catching up",
  },
  gathering: {
    text: "the node has just started, and cannot reach a majority of the replicas of every range yet",
    test: ({ readiness }) => readiness?.isGathering,
    unready: "members",
    status: "Catching up",
  },
  disk: {
    text: "the member cannot write to its disk, and the members on other machines can store every key",
    test: ({ outdoneDisk: disk, strictDelay }) =>
      disk && strictDelay ? `${disk}; strict databases: ${strictDelay}` : disk,
    unready: "members",
  },
  "no quorum": {
    text: "in every range, too many replicas are down, fenced or without their backend, so requests at the node's consistency levels fail",
    test: ({ lacksEveryQuorum }) => lacksEveryQuorum(false),
    unready: "members",
  },
  "no remote quorum": {
    text: "reads at DC_EACH_SAFE_QUORUM fail in every range, because a datacenter has no quorum",
    test: ({ levels, lacksEveryQuorum }) =>
      levels.read === "DC_EACH_SAFE_QUORUM" && lacksEveryQuorum(true),
    unready: "datacenters",
  },
  "strict databases": {
    text: "the member knows no leader of the strict databases, lacks their data or its vote, or has left their Raft group after an error",
    test: ({ strictDelay }) => strictDelay,
    affects: strictOnly,
    unready: "members",
    status: "Catching up",
  },
  loading: {
    text: "the strict databases may have to be restored from a bucket first",
    test: ({ loading }) => loading,
    affects: strictOnly,
    unready: "members",
    status: "Catching up",
  },
  returning: {
    text: "the node has restarted without the log of a Raft group, and cannot vote yet",
    test: ({ groupWithoutVote: group }) =>
      group &&
      `the node has restarted without its log of the group ${group}, and votes again when it has caught up. If another voter restarts before then, the group may lose its majority`,
    affects: strictOnly,
    unready: "members",
    status: "Catching up",
  },
  "stepped aside": {
    text: "commands have not completed at this member for seconds, while another member completed them. The member returns by itself when its commands complete again",
    test: ({ probes }) => probes?.shows("aside"),
    affects: ({ probes }, databases) => probes!.shows("aside", databases),
    unready: "members",
    closes: "stalled",
    clause: "has stepped aside (its commands do not complete)",
  },
  starting: {
    text: "no command has completed at this member since it started. It is ready as soon as one completes",
    test: ({ probes }) => probes?.shows("unproven"),
    affects: ({ probes }, databases) => probes!.shows("unproven", databases),
    unready: "members",
    status: "Catching up",
  },
  "no progress": {
    text: "no command has completed for 5 s at a member that is not ready, or whose pings to most members take 4 s",
    // Readiness may flap meanwhile, which must not restart the growing delay between closings.
    test: ({ probes, levels, reach }, applying) =>
      probes?.shows("stalled") &&
      (applying.some(({ unready, code }) => unready || code === "no progress") ||
        (levels.write !== "DC_ONE" && probes.shows("alone") && reach("prompt")!.isSmallerPart)),
    affects: ({ probes }, databases) => probes!.shows("stalled", databases),
    closes: "stalled",
  },
  stalled: {
    text: "no command has completed at this member for seconds, and it was not ready or could not reach a majority in time. It is ready again when a command completes",
    // A saturated link brings a leader or a majority back for moments, in which nothing completes.
    test: ({ probes }, applying) =>
      probes?.shows("alone") && applying.some(({ code }) => code === "no progress"),
    affects: ({ probes }, databases) => probes!.shows("alone", databases),
    unready: "members",
  },
  minority: {
    text: "too few members answer for some keys, and the other members may have a majority",
    test: ({ reach }) => reach("answering")?.isMinority,
    delayMs: 2000,
    // A member whose own shard is down still forwards to the others, as well as any member can.
    affects: ({ hasRingDatabases, hasShards, hasStrictOutage }, databases) =>
      databases === "ring" ? hasRingDatabases : hasShards && hasStrictOutage,
    closes: "majority",
  },
  "strict outage": {
    text: "without shards, the member has had no leader for 2 s and reaches too few voters, or has no usable copy of the strict databases",
    test: ({ hasStrictOutage, hasShards }) => hasStrictOutage && !hasShards,
    affects: strictOnly,
    closes: "majority",
  },
});

/** The conditions that the status finds in a description of the cluster, in the order of its clauses. */
export const CLUSTER_RULES = clusterRules({
  absent: ["Degraded", say.absences, "a member is down, does not respond, or is slow", "cause"],
  failed: ["Degraded", say.failures, "a disk, a backend or the link to a datacenter has failed"],
  link: ["Degraded", say.badLinks, "a link between running members is broken or slow", "cause"],
  clocks: ["Unavailable", say.clocksDiffer, "members cannot connect, because the clocks differ"],
  quorum: ["Unavailable", say.keysWithoutQuorum, "too few replicas of some keys answer"],
  leader: ["Unavailable", say.strictOutage, "the strict databases or a shard have no leader"],
  backends: ["Unavailable", say.allBackends, "every backend is down or refuses commands"],
  bucket: ["Unavailable", say.bucketProblem, "the data waits for its bucket", "fallback"],
  requests: ["Unavailable", say.noRequests, "this node accepts no requests", "fallback"],
  standby: ["Unavailable", say.standby, "an operator has put this member on standby"],
  memory: ["Degraded", say.fullMemory, "a node rejects writes for lack of memory"],
  space: ["Degraded", say.diskProblems, "disks are nearly full, or rewrites keep failing"],
  storage: ["Degraded", say.unstoredWrites, "too few replicas of some keys can store writes"],
  clients: ["Degraded", clientProblems, "writes are slow or blocked, or maxclients is reached"],
  split: ["Degraded", say.secondCluster, "a second cluster has formed"],
  certificate: ["Degraded", say.certificateProblem, "a TLS certificate is not valid", "cause"],
  time: ["Degraded", say.wrongTime, "the time of strict databases is far from the clocks"],
  save: ["Degraded", say.failedSave, "a node could not write its RDB file"],
  limited: ["Degraded", say.limited, "this member accepts no writes, or only writes"],
  backup: ["Degraded", say.bucketProblem, "the bucket cannot be written, or lags"],
  voters: ["Degraded", say.unprotected, "a Raft group has too few known voters", "fallback"],
  region: ["Degraded", say.regionFaults, "a region is unreachable or full", "regions"],
  regions: ["Catching up", say.regionChanges, "a region joins, retires or copies data", "regions"],
  handover: ["Catching up", say.handover, "the autopilot is changing the owners"],
  copying: ["Catching up", say.copying, "a member copies data, or a datacenter lags", "fallback"],
  "first backup": ["Catching up", say.bucketProblem, "the backup is starting", "fallback"],
  unreported: ["Unknown", say.unprotected, "a connected member has not reported its condition"],
  tolerance: ["At risk", say.unprotected, "one more failure causes an outage"],
});
