// The clauses with which the status reports the rules about a cluster (rules.ts).

import { percent } from "../base/quantity-texts.ts";
import { CLOCKS_DIFFER } from "../cluster/peers/refused-clocks.ts";
import { isLagging, LAG_SECONDS, lagClause } from "../cluster/report/lag-texts.ts";
import type { RegionsDescription } from "../cluster/report/view.ts";
import { isLargeOffset, offsetClause } from "../group/status/time-offset.ts";
import { AWAITS_ACCEPTANCE } from "../group/status/unavailable-reason.ts";
import {
  type ClusterFacts,
  clientAddressOf,
  hasRingDatabases,
  isSilent,
  lacksQuorum,
  type MemberFacts,
  nameOf,
  neededMembers,
  nounOf,
  refusesRequests,
  reporting,
} from "./cluster-facts.ts";
import type { Clauses, Report, Status } from "./rule.ts";

/** More links are counted instead of being named. */
const MAX_NAMED_LINKS = 2;

/** Returns one clause each about the members that are down, do not respond, or are slow. */
export function absences(ring: ClusterFacts): string[] {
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

/** Continues the absences if the cluster has no other problem. */
export function despiteAbsences(ring: ClusterFacts): string {
  // A silent member still counts toward quorums, so the node cannot tell whether keys have one.
  if (neededMembers(ring).some((member) => member.state !== "down" && isSilent(member))) return "";
  const remaining = [
    hasRingDatabases(ring) && "every key still has a quorum",
    ring.shards !== undefined && "every shard still has a leader",
    !ring.shards && ring.strict !== undefined && "the strict databases still have a leader",
  ].filter(Boolean);
  return remaining.length === 0 ? "" : `, but ${remaining.join(" and ")}`;
}

/** While all members are up, a fenced member or a datacenter with a backlog is only catching up. */
export function failures(ring: ClusterFacts): Clauses {
  const { standalone, tolerance, datacenters = [] } = ring;
  if (standalone !== undefined) {
    const { address, diskFailed } = ring.members[0]!;
    const disk = standalone.isObject ? "storage" : "disk";
    return diskFailed && `${address} rejects writes, because it cannot write to its ${disk}`;
  }
  const hasAbsences = absences(ring).length > 0;
  const lags = datacenters.filter(isLagging);
  const hasBadLag = hasAbsences || lags.some(({ state }) => state !== "catching-up");
  const failed = tolerance?.faults.filter(
    ({ kind, isOfMemory }) => kind === "failed" && !isOfMemory,
  );
  return [
    hasBadLag && lags.map(lagClause),
    hasAbsences && fenced(ring),
    backends(ring) ?? failed?.map(({ member, text }) => `${member} ${text}`),
  ].flat();
}

function fenced(ring: ClusterFacts): string | undefined {
  const members = neededMembers(ring);
  const count = members.filter(({ state }) => state === "fenced").length;
  if (count === 0 || !hasRingDatabases(ring)) return undefined;
  return `${share(count, members.length, nounOf(ring))} fenced (waiting for a copy of the data)`;
}

export const LINK_REMEDY =
  "The members at both ends of a broken or slow link are running: check the firewall, routes, packet loss and bandwidth between them.";

export function badLinks({ members, badLinks = [] }: ClusterFacts): Clauses {
  const nameAt = (index: number) => members.filter((one) => one.index === index).map(nameOf);
  const clauses = badLinks.map(
    ({ between, state }) => `the link between ${between.map(nameAt).join(" and ")} is ${state}`,
  );
  if (clauses.length <= MAX_NAMED_LINKS) return clauses;
  return [clauses[0]!, `${clauses.length - 1} more links are broken or slow`];
}

export const clocksDiffer: Report = (ring) => ring.clocksDiffer && CLOCKS_DIFFER;

export function keysWithoutQuorum(ring: ClusterFacts): Clauses {
  const { withoutQuorum = 0 } = ring;
  if (!lacksQuorum(ring)) return undefined;
  return [
    fenced(ring),
    ...namesWith(ring, "wrongClock").map((name) => `${name} has a wrong clock`),
    backends(ring),
    withoutQuorum > 0.9999
      ? "no key has a quorum"
      : `${percent(withoutQuorum)} of the keys have no quorum`,
  ];
}

function backends({ members }: ClusterFacts): string | undefined {
  const refusing = members.filter(({ refuses }) => refuses !== undefined).length;
  if (refusing === members.length) return "every backend is refusing commands";
  return refusing > 0
    ? `${share(refusing, members.length, "backend")} refusing commands`
    : undefined;
}

export function allBackends(ring: ClusterFacts): Clauses {
  if (lacksQuorum(ring) || ring.members.some(({ refuses }) => refuses === undefined))
    return undefined;
  const { address, refuses } = ring.members[0]!;
  return ring.standalone ? `${address} cannot use its backend (${refuses})` : backends(ring);
}

export function strictOutage({ strict, shards, ...ring }: ClusterFacts): Clauses {
  const pending =
    ring.strictPending !== undefined &&
    (ring.awaitsAcceptance ? AWAITS_ACCEPTANCE : "the strict databases have not started yet");
  if (shards !== undefined) {
    const numbers = shards.all.flatMap(({ leader }, number) => (leader === null ? number : []));
    if (numbers.length === 1) return [`shard ${numbers[0]} has no leader`, pending];
    return [numbers.length > 1 && `the shards ${numbers.join(", ")} have no leader`, pending];
  }
  if (strict === undefined) return pending;
  // A member that has left sees no voters, although the others may have a quorum.
  if (strict.hasLeft) return strict.waits;
  if (strict.votersPresent < strict.votersNeeded) return "the strict databases have no quorum";
  if (strict.leader === null) return "the strict databases have no leader";
  return strict.waits !== "" && "the strict databases are not accepting requests on this member";
}

/** Returns the clause about the backup or the home, if that has the given verdict. */
export function bucketProblem(ring: ClusterFacts, verdict: Status): Clauses {
  const bucket = ring.standalone?.bucket;
  if (bucket?.verdict === verdict) return `${ring.members[0]!.address} ${bucket.problem}`;
  const backup = ring.strict?.backup;
  if (backup?.verdict !== verdict) return undefined;
  const subject = backup.member === null ? "the cluster" : clientAddressOf(ring, backup.member);
  return [verdict === "Catching up" && allUp(ring), `${subject} ${backup.problem}`];
}

export function noRequests(ring: ClusterFacts): Clauses {
  const { standalone, members } = ring;
  if (standalone?.isLoading)
    return `${members[0]!.address} has only a part of its data, and replies LOADING`;
  return refusesRequests(ring) && `this ${nounOf(ring)} is not accepting requests`;
}

export const standby: Report = ({ servingState }) =>
  servingState === "standby" && "an operator has put this member on standby";

export const limited: Report = (ring) => [
  !!ring.writeRefusal && `this ${nounOf(ring)} is not accepting writes`,
  !!ring.servingState && "an operator has restricted this member to writes",
];

export function unstoredWrites({ withoutStorage: share = 0, ...ring }: ClusterFacts): Clauses {
  const keys = share > 0.9999 ? "any key" : `${percent(share)} of the keys`;
  return share > 0 && hasRingDatabases(ring) && `too few replicas can store writes to ${keys}`;
}

export const secondCluster: Report = ({ separate, autopilot }) => [
  separate &&
    "this object has founded its own ring, and shares no data with the members in cluster.peers or cluster.join (its log has the remedy)",
  autopilot?.conflict !== undefined && "discovery has found a second cluster",
];

export const handover: Report = ({ autopilot, change }) =>
  autopilot && change && `the owners are changing (${change.what})`;

export function fullMemory(ring: ClusterFacts): Clauses {
  const full = namesWith(ring, "outOfMemory");
  const isOfContainer = ring.members.some(({ containerFull }) => containerFull);
  if (ring.standalone !== undefined) {
    const { reachedLimit, isObject } = ring.standalone;
    const setting = isObject ? "maxMemoryBytes" : "--maxmemory";
    const limit = isOfContainer ? "the limit of its container" : `${setting} or the memory ceiling`;
    const states = { ceiling: "nearly full (ceilingBytes)", maxmemory: `at its ${setting} limit` };
    const state = reachedLimit ? states[reachedLimit] : full[0] && `out of memory (${limit})`;
    return state && `${ring.members[0]!.address} is ${state}, and rejects writes that do not fit`;
  }
  if (full.length === 0) return undefined;
  const who = `${full.join(", ")} ${full.length === 1 ? "is" : "are"}`;
  const limit = isOfContainer ? "the limit of the container" : "maxmemory or the memory ceiling";
  return `${who} out of memory (${memoryRemedy(ring)}, or raise ${limit})`;
}

/** Deleting keys only adds to the tombstones, which are freed when all replicas have them. */
function memoryRemedy(ring: ClusterFacts): string {
  if (namesWith(ring, "fullOfTombstones").length === 0) return "delete keys";
  return reporting(ring).length < ring.members.length
    ? "tombstones outnumber the keys: bring back or remove the members that are down"
    : "tombstones outnumber the keys: wait until they are freed";
}

export function diskProblems(ring: ClusterFacts): Clauses {
  const [full, failing] = [namesWith(ring, "outOfDiskSpace"), namesWith(ring, "rewriteFailed")];
  const isEverywhere = full.length === reporting(ring).length && !ring.standalone;
  return [
    full.length > 0 &&
      `${isEverywhere ? "" : `at ${full.join(", ")}, `}the strict databases refuse writes that add data, because they are running out of disk space (delete keys, or free space)`,
    failing.length > 0 &&
      `${failing.join(", ")} cannot write a snapshot or rewrite, so the data files only grow (see the log)`,
  ];
}

/** Returns one clause at most, because the certificates of members usually expire together. */
export function certificateProblem(ring: ClusterFacts): Clauses {
  const affected = ring.members.filter(({ certificateProblem }) => certificateProblem);
  const [first] = affected;
  const all = affected.length > 1 ? ` (${affected.length} ${nounOf(ring)}s are affected)` : "";
  return first && `${nameOf(first)} ${first.certificateProblem}${all}`;
}

/** Returns one clause at most, because the time of all shards usually goes wrong together. */
export function wrongTime({ strict, shards, standalone }: ClusterFacts): Clauses {
  const offset = (strict ?? standalone)?.timeOffset;
  if (shards === undefined) return isLargeOffset(offset) && offsetClause(offset);
  const affected = shards.all.filter(({ timeOffset }) => isLargeOffset(timeOffset));
  const [first] = affected;
  const all = affected.length > 1 ? ` (one of ${affected.length} affected shards)` : "";
  return first && offsetClause(first.timeOffset!, `shard ${shards.all.indexOf(first)}${all}`);
}

export function failedSave({ members }: ClusterFacts): Clauses {
  const unsaved = members.find(({ saveFailed }) => saveFailed);
  return unsaved && `${nameOf(unsaved)} could not write its RDB file (its log has the reason)`;
}

/** Returns the state of a region, as `ringlet status` shows it. */
export function regionState(member: MemberFacts, regions: RegionsDescription) {
  const { datacenter = "", state, outOfMemory, diskFailed } = member;
  if (regions.joining.includes(datacenter)) return "joining";
  if (state === "down" || isSilent(member)) return "unreachable";
  if (outOfMemory || diskFailed) return "full";
  if (regions.retiring.includes(datacenter)) return "retiring";
  return regions.behind.includes(datacenter) ? "behind" : "up";
}

const regionsIn = ({ members, regions }: ClusterFacts, state: ReturnType<typeof regionState>) =>
  members.filter((one) => regionState(one, regions!) === state).map((one) => one.datacenter!);

const are = (names: readonly string[], text: string): string | false =>
  names.length > 0 && `${names.join(", ")} ${names.length === 1 ? "is" : "are"} ${text}`;

export function regionFaults(ring: ClusterFacts): Clauses {
  const { joining, retiring, problem } = ring.regions!;
  const full =
    "full (delete keys, or raise the limit that was reached: maxMemoryBytes, ceilingBytes or isolateMemoryBytes)";
  return [
    are(regionsIn(ring, "unreachable"), "unreachable"),
    are(regionsIn(ring, "full"), full),
    joining.length + retiring.length > 0 && problem,
  ];
}

export const regionChanges = (ring: ClusterFacts): Clauses => [
  are(ring.regions!.joining, "joining"),
  are(ring.regions!.retiring, "being retired"),
  are(regionsIn(ring, "behind"), "copying data"),
];

export function copying(ring: ClusterFacts): Clauses {
  const { members, strict, tolerance, datacenters = [] } = ring;
  const lags = datacenters.filter(isLagging).map(lagClause);
  if (lags.length > 0) return [allUp(ring), ...lags];
  const behind = new Set(
    [
      ...members.filter(({ state }) => state !== "up").map(({ address }) => address),
      ...(strict?.members ?? [])
        .filter(({ role, lagSeconds }) => role === "returns" || (lagSeconds ?? 0) >= LAG_SECONDS)
        .map(({ address, place }) => address ?? place),
    ].map((address) => clientAddressOf(ring, address)),
  );
  for (const { kind, member } of tolerance?.faults ?? []) {
    if (kind === "behind" || kind === "returning") behind.add(member);
  }
  if (behind.size === 0) return undefined;
  const who = behind.size === 1 ? `${[...behind][0]} is` : `${behind.size} of them are`;
  return `${allUp(ring)}, and ${who} copying data`;
}

/**
 * Returns a clause unless the cluster is known to survive the failure of any member or, if the
 * instances name their machines, of any machine.
 */
export function unprotected(ring: ClusterFacts, status: Status): Clauses {
  const { members = null, machines, limitedBy } = ring.tolerance?.availability ?? {};
  const verdict = members === null ? "Unknown" : members < 0 ? "Degraded" : "At risk";
  if (ring.standalone || verdict !== status || copying(ring)) return undefined;
  const spare = (ring.autopilot?.namesMachines ? machines : members) ?? 0;
  return spare <= 0 && `${allUp(ring)}, but ${limitedBy ?? "this member runs an older release"}`;
}

export function healthy(ring: ClusterFacts): string {
  const { strict, change, shards, regions, standalone } = ring;
  if (regions) return `${are(regionsIn(ring, "up"), "up")}, and the primary is ${regions.primary}`;
  if (standalone) {
    const { standbys } = standalone;
    const more = standbys > 0 ? `, and has ${standbys} standby${standbys === 1 ? "" : "s"}` : "";
    return `${ring.members[0]!.address} is up${more}`;
  }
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
  return listed(clauses.filter(Boolean));
}

const namesWith = (ring: ClusterFacts, fact: keyof MemberFacts): string[] =>
  reporting(ring).flatMap((member) => (member[fact] ? nameOf(member) : []));

const share = (some: number, all: number, noun: string): string =>
  `${some} of ${all} ${noun}s ${some === 1 ? "is" : "are"}`;

function allUp(ring: ClusterFacts, ofWhat = ""): string {
  const [{ length }, noun] = [ring.members, nounOf(ring)];
  if (length === 1) return `the only ${noun} is up`;
  return `${length === 2 ? "both" : `all ${length}`} ${noun}s${ofWhat} are up`;
}

export const listed = (clauses: readonly unknown[]): string =>
  clauses.length < 2
    ? clauses.join("")
    : `${clauses.slice(0, -1).join(", ")}, and ${clauses.at(-1)}`;
