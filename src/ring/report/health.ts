// Summarizes the health of a cluster in the one sentence with which `ringlet status` and the
// console begin. The metrics and node.health() report the same verdict.

import { percent } from "../../base/quantity-texts.ts";
import type { DescribedBackup, DescribedGroup } from "../../group/status/described-group.ts";
import type { DescribedShards } from "../../group/status/described-shards.ts";
import { AWAITS_ACCEPTANCE, HAS_LEFT } from "../../group/status/unavailable-reason.ts";
import { CLOCKS_DIFFER } from "../peers/refused-clocks.ts";
import { diskProblems, standaloneDiskProblem } from "./disk-problems.ts";
import { isLagging, lagClause } from "./lag-texts.ts";
import { linkClauses } from "./link-texts.ts";
import { isInTransit, OUT_OF_MEMORY } from "./quorums.ts";
import { clientProblems, standaloneClientProblem } from "./slow-writes.ts";
import { standaloneTimeProblem, timeProblems } from "./strict-time.ts";
import { type ToleranceReport, type Tolerances, unknownTolerance } from "./tolerance.ts";
import type { MemberDescription, RegionsDescription, RingDescription } from "./view.ts";

/** The first words of `ringlet status`, from best to worst, and their names in the API and metrics. */
export const VERDICTS = {
  Healthy: "healthy",
  "At risk": "at-risk",
  Unknown: "unknown",
  "Catching up": "catching-up",
  Degraded: "degraded",
  Unavailable: "unavailable",
} as const;

/** The result of node.health(). */
export interface ClusterHealth extends Tolerances {
  readonly status: (typeof VERDICTS)[keyof typeof VERDICTS];
  /** The sentence with which `ringlet status` begins. The wording may change in any release. */
  readonly summary: string;
  /** The backup of a strict cluster. Omitted without a bucket. */
  readonly backup?: DescribedBackup | undefined;
}

/** The fields of INFO. */
type Info = ReadonlyMap<string, string>;

/** A verdict, and the rest of the sentence. */
export type Health = readonly [verdict: keyof typeof VERDICTS, explanation: string];

/** A follower that has lagged for at least this long is reported as catching up. */
export const LAG_SECONDS = 5;

/** A node rejects the write that would exceed its limit, so a full node is just below the limit. */
const FULL_SHARE = 0.99;
/** A Durable Object needs about a quarter of its ceiling for persistence and buffers. */
const FULL_CEILING_SHARE = 0.7;

const SAVE_FAILED = "could not write its RDB file (its log has the reason)";

export function healthOf(ring: RingDescription): ClusterHealth {
  const backup = ring.strict?.backup;
  return { ...summarized(clusterHealth(ring), toleranceIn(ring)), ...(backup && { backup }) };
}

export function summarized(
  [verdict, explanation]: Health,
  { availability, data }: Tolerances,
): ClusterHealth {
  return { status: VERDICTS[verdict], summary: `${verdict}: ${explanation}.`, availability, data };
}

/** Replaces the verdict of `health` if `finding` is worse. */
export function withFinding(health: ClusterHealth, finding: Health): ClusterHealth {
  const order = Object.values(VERDICTS);
  const isWorse = order.indexOf(VERDICTS[finding[0]]) > order.indexOf(health.status);
  return isWorse ? { ...health, ...summarized(finding, health) } : health;
}

const toleranceIn = ({ tolerance }: RingDescription): ToleranceReport =>
  tolerance ?? unknownTolerance("this member runs an older release");

/** Returns the client address of the member with a peer address, or else that peer address. */
export const clientAddressOf = ({ members }: RingDescription, peerAddress: string): string =>
  members.find(({ address }) => address === peerAddress)?.clientAddress ?? peerAddress;

/** Returns what messages call a member of the cluster. */
export const nounOf = ({ autopilot }: RingDescription): string => (autopilot ? "owner" : "member");

/** Returns the members that the cluster depends on, which excludes some during a handover. */
export const neededMembers = ({ members }: RingDescription): MemberDescription[] =>
  members.filter((member) => !isInTransit(member));

/** Returns the most serious finding about the cluster, as the queried node sees it. */
export function clusterHealth(ring: RingDescription): Health {
  if (ring.founding) return ["Unavailable", "the cluster has not formed yet"];
  if (ring.regions) return unavailable(ring) ?? regionsHealth(ring, ring.regions);
  return (
    unavailable(ring) ??
    degraded(ring) ??
    handingOver(ring) ??
    catchingUp(ring) ??
    startingBackup(ring) ??
    unprotected(ring) ??
    healthy(ring)
  );
}

/** Returns true if the fields of INFO are those of a Durable Object. */
export const isObject = (info: Info): boolean => info.get("os") === "Workers";

export function standaloneHealth({ at, info }: { at?: string; info: Info }): Health {
  const owner = info.get("bucket_owner");
  const kind = isObject(info) ? "Durable Object" : "standalone node";
  const node = owner ? `the owner at ${owner}` : `the ${kind}${at ? ` at ${at}` : ""}`;
  const standbys = info.get("bucket_standbys");
  const up = standbys ? `up, and has ${standbys} standby${standbys === "1" ? "" : "s"}` : "up";
  const backendError = info.get("server_error") ?? "";
  if (backendError !== "")
    return ["Unavailable", `${node} cannot use its backend (${backendError})`];
  const verdict = (info.get("bucket_health") ?? "Healthy") as Health[0];
  const ofBucket: Health | undefined =
    verdict === "Healthy" ? undefined : [verdict, `${node} ${info.get("bucket_problem")}`];
  if (ofBucket === undefined && info.get("loading") === "1") {
    return ["Unavailable", `${node} has only a part of its data, and replies LOADING`];
  }
  if (info.has("certificate_problem") && verdict !== "Unavailable") {
    return ["Degraded", `${node} ${info.get("certificate_problem")}`];
  }
  // A home that refuses writes reports that in the same field as a disk does.
  if (ofBucket !== undefined && info.get("bucket_role") === "home") return ofBucket;
  if (info.get("aof_last_write_status") === "err") {
    return [
      "Degraded",
      `${node} rejects writes, because it cannot write to its ${isObject(info) ? "storage" : "disk"}`,
    ];
  }
  const diskProblem = standaloneDiskProblem(node, info);
  if (diskProblem !== undefined && verdict !== "Unavailable") return ["Degraded", diskProblem];
  const limit = Number(info.get("maxmemory"));
  const isFull = limit > 0 && Number(info.get("used_memory")) >= limit * FULL_SHARE;
  const ceiling = Number(info.get("kernel_memory_ceiling_bytes"));
  const isNearCeiling = Number(info.get("used_memory")) >= ceiling * FULL_CEILING_SHARE;
  if (isObject(info) && isNearCeiling && info.get("maxmemory_policy") === "noeviction") {
    return [
      "Degraded",
      `${node} is nearly full (ceilingBytes), and rejects writes that do not fit`,
    ];
  }
  const setting = isObject(info) ? "maxMemoryBytes" : "--maxmemory";
  if (isFull && info.get("maxmemory_policy") === "noeviction") {
    return ["Degraded", `${node} is at its ${setting} limit, and rejects writes that do not fit`];
  }
  if (info.get("kernel_memory_full") === "1") {
    const limits = info.has("container_memory_full")
      ? "the limit of its container"
      : `${setting} or the memory ceiling`;
    return ["Degraded", `${node} is out of memory (${limits}), and rejects writes that do not fit`];
  }
  const problem = standaloneClientProblem(node, info) ?? standaloneTimeProblem(info);
  if (problem !== undefined && verdict !== "Unavailable") return ["Degraded", problem];
  return info.get("rdb_last_bgsave_status") === "err"
    ? ["Degraded", `${node} ${SAVE_FAILED}`]
    : (ofBucket ?? ["Healthy", `${node} is ${up}`]);
}

/** Returns true if some databases are known to be ring databases, whose keys need a quorum. */
export const hasRingDatabases = ({ strict, strictPending, shards }: RingDescription): boolean =>
  strictPending === undefined && (shards ?? strict)?.databases !== "all";

export const isSilent = ({ health }: MemberDescription): boolean =>
  health === "suspect" || health === "dead";

function unavailable(ring: RingDescription): Health | undefined {
  const { members, strict, withoutQuorum, coordinating, servingState } = ring;
  const lacksQuorum = withoutQuorum > 0 && hasRingDatabases(ring);
  const effects = [
    ring.refusal.includes(CLOCKS_DIFFER) && CLOCKS_DIFFER,
    ...(lacksQuorum ? [...unusable(ring), backendsClause(ring)] : []),
    lacksQuorum &&
      (withoutQuorum > 0.9999
        ? "no key has a quorum"
        : `${percent(withoutQuorum)} of the keys have no quorum`),
    ring.shards !== undefined
      ? shardsOutage(ring.shards)
      : strict !== undefined && strictOutage(strict),
    ring.strictPending !== undefined &&
      (ring.strictPending.startsWith(AWAITS_ACCEPTANCE)
        ? AWAITS_ACCEPTANCE
        : "the strict databases have not started yet"),
    !lacksQuorum && members.every(({ refuses }) => refuses !== undefined) && backendsClause(ring),
  ].filter(Boolean);
  if (effects.length === 0) effects.push(...backupProblems(ring, "Unavailable"));
  if (effects.length === 0 && !coordinating)
    effects.push(`this ${nounOf(ring)} is not accepting requests`);
  if (servingState === "standby") effects.push("an operator has put this member on standby");
  return effects.length === 0
    ? undefined
    : [
        "Unavailable",
        listed([...absences(ring), ...linkClauses(ring), ...effects, ...certificateProblems(ring)]),
      ];
}

/** Returns one clause each about the connected members that are fenced or have a wrong clock. */
function unusable(ring: RingDescription): string[] {
  const members = neededMembers(ring);
  const fenced = members.filter(({ state }) => state === "fenced").length;
  const clause = `${share(fenced, members.length, nounOf(ring))} fenced (waiting for a copy of the data)`;
  return [...(fenced > 0 && hasRingDatabases(ring) ? [clause] : []), ...wrongClocks(ring)];
}

const wrongClocks = (ring: RingDescription): string[] =>
  ring.members
    .filter(({ wrongClock, state }) => wrongClock && state !== "down" && hasRingDatabases(ring))
    .map(({ address }) => `${clientAddressOf(ring, address)} has a wrong clock`);

function backendsClause({ members }: RingDescription): string | undefined {
  const refusing = members.filter(({ refuses }) => refuses !== undefined).length;
  if (refusing === members.length) return "every backend is refusing commands";
  return refusing > 0
    ? `${share(refusing, members.length, "backend")} refusing commands`
    : undefined;
}

function storageClause(ring: RingDescription): string | undefined {
  const { withoutStorage = 0 } = ring;
  if (withoutStorage === 0 || !hasRingDatabases(ring)) return undefined;
  const keys = withoutStorage > 0.9999 ? "any key" : `${percent(withoutStorage)} of the keys`;
  return `too few replicas can store writes to ${keys}`;
}

/** Returns the clause about the backup, if the backup has the given verdict. */
function backupProblems(ring: RingDescription, verdict: Health[0]): string[] {
  const backup = ring.strict?.backup;
  if (backup?.verdict !== verdict) return [];
  const subject = backup.member === null ? "the cluster" : clientAddressOf(ring, backup.member);
  return [`${subject} ${backup.problem}`];
}

/** Returns one clause at most, because the certificates of members usually expire together. */
function certificateProblems(ring: RingDescription): string[] {
  const affected = ring.members.filter(({ certificateProblem }) => certificateProblem);
  const [first] = affected;
  if (first === undefined) return [];
  const all = affected.length > 1 ? ` (${affected.length} ${nounOf(ring)}s are affected)` : "";
  return [`${clientAddressOf(ring, first.address)} ${first.certificateProblem}${all}`];
}

function strictOutage({ leader, waits, votersPresent, votersNeeded }: DescribedGroup) {
  // A member that has left sees no voters, although the others may have a quorum.
  if (waits.startsWith(HAS_LEFT)) return waits;
  if (votersPresent < votersNeeded) return "the strict databases have no quorum";
  if (leader === null) return "the strict databases have no leader";
  return waits !== "" && "the strict databases are not accepting requests on this member";
}

function shardsOutage({ all }: DescribedShards) {
  const numbers = all.flatMap(({ leader }, number) => (leader === null ? number : []));
  if (numbers.length === 1) return `shard ${numbers[0]} has no leader`;
  return numbers.length > 1 && `the shards ${numbers.join(", ")} have no leader`;
}

function degraded(ring: RingDescription): Health | undefined {
  const { members, strict, writeRefusal, servingState = "normal" } = ring;
  const refusing = backendsClause(ring);
  const lags = largeLags(ring);
  const absent = absences(ring);
  const failures = toleranceIn(ring).faults.filter(
    ({ kind, text }) => kind === "failed" && text !== OUT_OF_MEMORY.text,
  );
  const unsaved = members.find(({ saveFailed }) => saveFailed);
  const others = [
    ...(absent.length > 0 || lags.some(({ state }) => state !== "catching-up")
      ? lags.map(lagClause)
      : []),
    // While all members are up, a fenced member is only catching up.
    ...(absent.length > 0 ? unusable(ring) : wrongClocks(ring)),
    ...(refusing !== undefined
      ? [refusing]
      : failures.map(({ member, text }) => `${member} ${text}`)),
    ...asideClauses(ring),
    ...linkClauses(ring),
    ...clientProblems(ring),
    memoryClause(ring),
    ...diskProblems(ring, (address) => clientAddressOf(ring, address)),
    storageClause(ring),
    ring.separate &&
      "this object has founded its own ring, and shares no data with the members in cluster.peers or cluster.join (its log has the remedy)",
    ring.autopilot?.conflict !== undefined && "discovery has found a second cluster",
    unsaved !== undefined && `${clientAddressOf(ring, unsaved.address)} ${SAVE_FAILED}`,
    ...certificateProblems(ring),
    ...timeProblems(ring),
    writeRefusal !== "" && `this ${nounOf(ring)} is not accepting writes`,
    servingState !== "normal" && "an operator has restricted this member to writes",
    ...backupProblems(ring, "Degraded"),
  ].filter(Boolean);
  if (others.length > 0) return ["Degraded", listed([...absent, ...others])];
  if (absent.length === 0) return undefined;
  // A silent member still counts toward quorums, so the node cannot tell whether keys have one.
  const isSure = !neededMembers(ring).some((member) => member.state !== "down" && isSilent(member));
  const remaining = [
    isSure && hasRingDatabases(ring) && "every key still has a quorum",
    isSure && ring.shards !== undefined && "every shard still has a leader",
    isSure && !ring.shards && strict !== undefined && "the strict databases still have a leader",
  ].filter(Boolean);
  const but = remaining.length === 0 ? "" : `, but ${remaining.join(" and ")}`;
  return ["Degraded", `${listed(absent)}${but}`];
}

/** The last report of a member that is down says nothing about the present. */
const asideClauses = (ring: RingDescription): string[] =>
  ring.members
    .filter(({ steppedAside, state }) => steppedAside && state !== "down")
    .map(
      ({ address }) =>
        `${clientAddressOf(ring, address)} has stepped aside (its commands do not complete)`,
    );

function memoryClause(ring: RingDescription): string | undefined {
  const full = ring.members
    .filter(({ outOfMemory, state }) => outOfMemory && state !== "down")
    .map(({ address }) => clientAddressOf(ring, address));
  if (full.length === 0) return undefined;
  const who = `${full.join(", ")} ${full.length === 1 ? "is" : "are"}`;
  const isOfContainer = ring.members.some(({ containerFull }) => containerFull);
  const limit = isOfContainer ? "the limit of the container" : "maxmemory or the memory ceiling";
  return `${who} out of memory (${memoryRemedy(ring)}, or raise ${limit})`;
}

/** Deleting keys only adds to the tombstones, which are freed when all replicas have them. */
function memoryRemedy({ members }: RingDescription): string {
  const up = members.filter(({ state }) => state !== "down");
  if (!up.some(({ fullOfTombstones }) => fullOfTombstones)) return "delete keys";
  return up.length < members.length
    ? "tombstones outnumber the keys: bring back or remove the members that are down"
    : "tombstones outnumber the keys: wait until they are freed";
}

/** Returns the state of a region, as `ringlet status` shows it. */
export function regionState(member: MemberDescription, regions: RegionsDescription) {
  const { datacenter, state, outOfMemory, diskFailed } = member;
  if (regions.joining.includes(datacenter)) return "joining";
  if (state === "down" || isSilent(member)) return "unreachable";
  if (outOfMemory || diskFailed) return "full";
  if (regions.retiring.includes(datacenter)) return "retiring";
  return regions.behind.includes(datacenter) ? "behind" : "up";
}

/** Every region has a single copy by design, so the tolerance does not affect the verdict. */
function regionsHealth({ members }: RingDescription, regions: RegionsDescription): Health {
  const { primary, joining, retiring, problem } = regions;
  const clause = (names: readonly string[], text: string) =>
    names.length === 0 ? [] : [`${names.join(", ")} ${names.length === 1 ? "is" : "are"} ${text}`];
  const inState = (state: ReturnType<typeof regionState>) =>
    members.filter((one) => regionState(one, regions) === state).map((one) => one.datacenter);
  const faults = [
    ...clause(inState("unreachable"), "unreachable"),
    ...clause(
      inState("full"),
      "full (delete keys, or raise the limit that was reached: maxMemoryBytes, ceilingBytes or isolateMemoryBytes)",
    ),
    ...(problem !== undefined && joining.length + retiring.length > 0 ? [problem] : []),
  ];
  if (faults.length > 0) return ["Degraded", listed(faults)];
  const changes = [
    ...clause(joining, "joining"),
    ...clause(retiring, "being retired"),
    ...clause(inState("behind"), "copying data"),
  ];
  if (changes.length > 0) return ["Catching up", listed(changes)];
  return ["Healthy", `${clause(inState("up"), "up")}, and the primary is ${primary}`];
}

function handingOver({ autopilot, change }: RingDescription): Health | undefined {
  if (autopilot === undefined || change === undefined) return undefined;
  return ["Catching up", `the owners are changing (${change.what})`];
}

const largeLags = ({ datacenters = [] }: RingDescription) => datacenters.filter(isLagging);

function catchingUp(ring: RingDescription): Health | undefined {
  const { members, strict } = ring;
  const lags = largeLags(ring).map(lagClause);
  if (lags.length > 0) return ["Catching up", listed([allUp(ring), ...lags])];
  const behind = new Set(
    [
      ...members.filter(({ state }) => state !== "up").map(({ address }) => address),
      ...(strict?.members ?? [])
        .filter(({ role, lagSeconds }) => role === "returns" || (lagSeconds ?? 0) >= LAG_SECONDS)
        .map(({ address, place }) => address ?? place),
    ].map((address) => clientAddressOf(ring, address)),
  );
  for (const { kind, member } of toleranceIn(ring).faults) {
    if (kind === "behind" || kind === "returning") behind.add(member);
  }
  if (behind.size === 0) return undefined;
  const who = behind.size === 1 ? `${[...behind][0]} is` : `${behind.size} of them are`;
  return ["Catching up", `${allUp(ring)}, and ${who} copying data`];
}

function startingBackup(ring: RingDescription): Health | undefined {
  const [problem] = backupProblems(ring, "Catching up");
  return problem === undefined ? undefined : ["Catching up", `${allUp(ring)}, and ${problem}`];
}

/**
 * Returns a verdict unless the cluster is known to survive the failure of any member or, if the
 * instances name their machines, of any machine.
 */
function unprotected(ring: RingDescription): Health | undefined {
  const { members, machines, limitedBy } = toleranceIn(ring).availability;
  if (((ring.autopilot?.namesMachines ? machines : members) ?? 0) > 0) return undefined;
  const verdict = members === null ? "Unknown" : members < 0 ? "Degraded" : "At risk";
  return [verdict, `${allUp(ring)}, but ${limitedBy}`];
}

function healthy(ring: RingDescription): Health {
  const { strict, change, shards } = ring;
  const leader = strict?.members.find(({ place }) => place === strict.leader);
  const name = leader?.address ? clientAddressOf(ring, leader.address) : strict?.leader;
  const isAllStrict = (shards ?? strict)?.databases === "all";
  const clauses = [
    allUp(ring, ring.autopilot ? "" : isAllStrict ? " of the strict cluster" : " of the ring"),
    shards !== undefined
      ? "every shard has a leader"
      : strict !== undefined &&
        (isAllStrict ? `the leader is ${name}` : `${name} leads the strict databases`),
    shards?.split !== undefined && `shard ${shards.split.shard} is being split`,
    change !== undefined && "a membership change is in progress",
  ];
  return ["Healthy", listed(clauses.filter(Boolean))];
}

/** Returns one clause each about the members that are down, do not respond, or are slow. */
function absences(ring: RingDescription): string[] {
  const [members, noun] = [neededMembers(ring), nounOf(ring)];
  const down = members.filter(({ state }) => state === "down").length;
  const silent = members.filter((member) => member.state !== "down" && isSilent(member)).length;
  // An owner that is taking over may still have the verdict from the time of its copy.
  const slow = members.filter((one) => one.slow && !one.handover && !isSilent(one)).length;
  return [
    ...(down > 0 ? [`${share(down, members.length, noun)} down`] : []),
    ...(silent > 0 ? [`${share(silent, members.length, noun)} not responding`] : []),
    ...(slow > 0 ? [`${share(slow, members.length, noun)} slow`] : []),
  ];
}

const share = (some: number, all: number, noun: string): string =>
  `${some} of ${all} ${noun}s ${some === 1 ? "is" : "are"}`;

function allUp(ring: RingDescription, ofWhat = ""): string {
  const [{ length }, noun] = [ring.members, nounOf(ring)];
  if (length === 1) return `the only ${noun} is up`;
  return `${length === 2 ? "both" : `all ${length}`} ${noun}s${ofWhat} are up`;
}

const listed = (clauses: readonly unknown[]): string =>
  clauses.length < 2
    ? clauses.join("")
    : `${clauses.slice(0, -1).join(", ")}, and ${clauses.at(-1)}`;
