/**
 * What the status knows about a cluster: the description that one member gives of it. The fields of
 * a standalone node's INFO are converted to the same form.
 */
import type { Bottleneck } from "../base/bottlenecks.ts";
import { isInTransit } from "../cluster/report/quorums.ts";
import type { MemberDescription, RingDescription } from "../cluster/report/view.ts";
import type { DescribedBackup } from "../group/status/described-group.ts";
import type { TimeOffset } from "../group/status/time-offset.ts";

export type MemberFacts = Pick<MemberDescription, "address" | "state"> & Partial<MemberDescription>;

export interface ClusterFacts extends Partial<Omit<RingDescription, "members">> {
  readonly members: readonly MemberFacts[];
  readonly standalone?: {
    readonly isObject: boolean;
    readonly isLoading: boolean;
    readonly standbys: number;
    readonly bucket: Pick<DescribedBackup, "verdict" | "problem">;
    /** The limit at which a node that evicts no keys has arrived. */
    readonly reachedLimit: "ceiling" | "maxmemory" | undefined;
    readonly timeOffset: TimeOffset;
  };
}

/** The fields of INFO. */
type Info = ReadonlyMap<string, string>;

/** A node rejects the write that would exceed its limit, so a full node is just below the limit. */
const FULL_SHARE = 0.99;
/** A Durable Object needs about a quarter of its ceiling for persistence and buffers. */
const FULL_CEILING_SHARE = 0.7;

/** Returns true if the fields of INFO are those of a Durable Object. */
export const isObject = (info: Info): boolean => info.get("os") === "Workers";

/** `at` is the address at which the node was asked. */
export function standaloneFacts({ at, info }: { at?: string; info: Info }): ClusterFacts {
  const number = (name: string) => Number(info.get(name) ?? 0);
  const oneOf = <T>(name: string, values: T[]) => values.find((one) => one === info.get(name));
  const owner = info.get("bucket_owner");
  const kind = isObject(info) ? "Durable Object" : "standalone node";
  const mode = oneOf("paused_actions", ["write", "all"] as const);
  const endsAt = number("server_time_usec") / 1000 + number("paused_timeout_milliseconds");
  const verdict = (info.get("bucket_health") ?? "Healthy") as DescribedBackup["verdict"];
  // A home that refuses writes reports that in the same field as a disk does.
  const isHomeFailing = info.get("bucket_role") === "home" && verdict !== "Healthy";
  const node: MemberFacts = {
    address: owner ? `the owner at ${owner}` : `the ${kind}${at ? ` at ${at}` : ""}`,
    state: "up",
    findings: info.get("health_rules")?.split(",") ?? [],
    refuses: info.get("server_error") || undefined,
    certificateProblem: info.get("certificate_problem") ?? "",
    diskFailed: info.get("aof_last_write_status") === "err" && !isHomeFailing,
    saveFailed: info.get("rdb_last_bgsave_status") === "err",
    rewriteFailed: number("disk_rewrite_failing") === 1,
    outOfDiskSpace: number("strict_disks_full") === 1,
    outOfMemory: number("kernel_memory_full") === 1,
    containerFull: number("container_memory_full") === 1,
    atMaxClients: number("maxclients_reached") === 1,
    slowWrites: oneOf("slow_writes", ["slow", "timing-out"] as const),
    bottlenecks: info.get("bottlenecks")?.split(",") as Bottleneck[] | undefined,
    blockedBy: {
      script: oneOf("busy_script", ["script", "function"] as const),
      pause: mode && { mode, endsAt, isLong: number("long_pause") === 1 },
    },
  };
  const hasReached = (limit: string, share: number) =>
    info.get("maxmemory_policy") === "noeviction" &&
    number(limit) > 0 &&
    number("used_memory") >= number(limit) * share;
  const ofMaxMemory = hasReached("maxmemory", FULL_SHARE) ? "maxmemory" : undefined;
  const isAtCeiling = hasReached("kernel_memory_ceiling_bytes", FULL_CEILING_SHARE);
  return {
    members: [node],
    standalone: {
      isObject: isObject(info),
      isLoading: number("loading") === 1 && verdict === "Healthy",
      standbys: number("bucket_standbys"),
      bucket: { verdict, problem: info.get("bucket_problem") ?? "" },
      reachedLimit: isObject(info) && isAtCeiling ? "ceiling" : ofMaxMemory,
      timeOffset: { ms: number("strict_time_offset_ms") },
    },
  };
}

export const nameOf = ({ address, clientAddress }: MemberFacts): string => clientAddress ?? address;

/** Returns the client address of the member with a peer address, or else that peer address. */
export const clientAddressOf = ({ members }: ClusterFacts, peerAddress: string): string =>
  members.find(({ address }) => address === peerAddress)?.clientAddress ?? peerAddress;

/** Returns what messages call a member of the cluster. */
export const nounOf = ({ autopilot }: ClusterFacts): string => (autopilot ? "owner" : "member");

/** Returns the members that the cluster depends on, which excludes some during a handover. */
export const neededMembers = <Member extends MemberFacts>(ring: { members: readonly Member[] }) =>
  ring.members.filter((member) => !isInTransit(member));

/** The last report of a member that is down says nothing about the present. */
export const reporting = ({ members }: ClusterFacts): MemberFacts[] =>
  members.filter(({ state }) => state !== "down");

/** Returns true if some databases are known to be ring databases, whose keys need a quorum. */
export const hasRingDatabases = ({ strict, strictPending, shards }: ClusterFacts): boolean =>
  strictPending === undefined && (shards ?? strict)?.databases !== "all";

export const isSilent = ({ health }: MemberFacts): boolean =>
  health === "suspect" || health === "dead";

export const lacksQuorum = (ring: ClusterFacts): boolean =>
  (ring.withoutQuorum ?? 0) > 0 && hasRingDatabases(ring);

/** Strict databases use the time of their log, so a member with a wrong clock still serves them. */
export const refusesRequests = (ring: ClusterFacts): boolean =>
  ring.coordinating === false &&
  (hasRingDatabases(ring) || !ring.members.find(({ index }) => index === ring.self)?.wrongClock);
