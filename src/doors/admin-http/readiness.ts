/** Implements /readyz, which reports whether the node can serve clients and, if not, why. */

import { RequestQuorums } from "../../ring/report/request-quorums.ts";
import { isDiskOutdone } from "../../ring/report/tolerance.ts";
import type { TroubledServer } from "../../ring/report/view.ts";
import { USERS_PENDING } from "../../server/access.ts";
import type { StatsSource } from "./page.ts";
import { text } from "./responses.ts";

type ReadinessSource = Pick<
  StatsSource,
  "isDraining" | "settings" | "ring" | "backend" | "groups" | "strict" | "state" | "access"
>;

/** Responds with 200, or with 503 and the reason. */
export async function reportReadiness(source: StatsSource): Promise<Response> {
  return responseFor(source, await whyNotReady(source));
}

/**
 * Readiness of the ring databases alone. They keep working in a datacenter that is cut off from the
 * majority of the Raft groups.
 */
export async function reportRingReadiness(source: StatsSource): Promise<Response> {
  if (source.settings.get("strictDatabases") === "all") {
    return text(503, "no ring databases: all databases are strict, so use /readyz\n");
  }
  const reason = (await whyNotReady(source, true)) ?? whyRingIsNotReady(source);
  return responseFor(
    source,
    reason ?? whyNoQuorum(source, true) ?? source.state.verdict?.reason("ring"),
  );
}

function responseFor({ ring }: StatsSource, reason: string | undefined): Response {
  if (reason !== undefined) return text(503, `${reason}\n`);
  const trouble = ring?.trouble;
  return text(200, trouble === undefined ? "ready\n" : `ready\n${refusing(trouble)}\n`);
}

/**
 * Readiness for members that are started in order, each after the previous one is ready. It does
 * not wait for members that start later, because they would then never be started.
 */
export async function reportOrderedReadiness(source: StatsSource): Promise<Response> {
  const reason = await whyNotReady(source, true);
  if (source.ring?.awaitsLater !== true) {
    // The members of other datacenters may be waiting for this one.
    return responseFor(source, reason ?? whyNotReadyInCluster(source, false));
  }
  return reason === undefined
    ? text(
        200,
        `ready for the next member: until it is there, ${(await whyNotReady(source)) ?? "some keys have no quorum"}\n`,
      )
    : text(503, `${reason}\n`);
}

/**
 * Returns the reason why the node is not ready, or undefined if it is ready. With `ignoresMembers`,
 * reasons that depend on other members are ignored.
 */
export async function whyNotReady(
  source: StatsSource,
  ignoresMembers = false,
): Promise<string | undefined> {
  const says = await source.askServer?.();
  if (says !== undefined) return `refusing: the backend refuses commands: ${says}`;
  await source.state.verdict?.testFirstCommand();
  return (
    whyNotReadyLocally(source) ?? (ignoresMembers ? undefined : whyNotReadyInCluster(source, true))
  );
}

/** Like whyNotReady(), without asking the backend. */
export const whyNotReadyNow = (source: ReadinessSource): string | undefined =>
  whyNotReadyLocally(source) ?? whyNotReadyInCluster(source, true);

/** Checks the conditions that do not depend on other members. */
function whyNotReadyLocally({
  isDraining,
  ring,
  backend,
  state,
}: ReadinessSource): string | undefined {
  if (isDraining()) return "draining";
  if (backend?.isUp === false) {
    return `no backend: the server at ${backend.address} does not answer (${backend.error.message})`;
  }
  if (ring?.refusal?.startsWith(STARTS) === false) return ring.refusal;
  return state.name === "normal" ? undefined : state.refusal(false);
}

/** Prefix of the refusal of a node that has not yet reached a majority of its datacenter. */
const STARTS = "LOADING ";

const whyNotReadyInCluster = (source: ReadinessSource, countsRemote: boolean): string | undefined =>
  whyRingIsNotReady(source) ??
  whyNoQuorum(source, countsRemote) ??
  whyRaftIsNotReady(source) ??
  source.state.verdict?.reason();

function whyNoQuorum(
  { ring, settings }: ReadinessSource,
  countsRemote: boolean,
): string | undefined {
  if (ring === undefined || settings.get("strictDatabases") === "all") return undefined;
  return new RequestQuorums(ring.placement, ring.members()).lacksEveryQuorum(countsRemote)
    ? "no quorum: in every range, too many replicas are down, fenced or without their backend, so requests at the node's consistency levels fail"
    : undefined;
}

function whyRingIsNotReady(source: ReadinessSource): string | undefined {
  const { ring, settings } = source;
  if (ring?.refusal !== undefined) return ring.refusal;
  if (source.access?.isPending) return `users: ${USERS_PENDING}`;
  // If no backend accepts writes, stay ready: no other member is better, and clients can still read
  // and free memory.
  if (ring?.trouble !== undefined && (!ring.trouble.answersReads || ring.trouble.isOutdone)) {
    return refusing(ring.trouble);
  }
  if (ring?.isFenced === true) {
    return "fenced: the node has lost its latest state; it accepts writes, and serves reads from other replicas until it has copied its ranges";
  }
  if (ring?.isGathering === true) {
    return "gathering: the node has just started, and cannot reach a majority of the replicas of every range yet";
  }
  const levels = [settings.get("readConsistency"), settings.get("writeConsistency")];
  const hasRingDatabases = settings.get("strictDatabases") !== "all";
  if (ring?.writeRefusal !== undefined && isDiskOutdone(ring, ring.members())) {
    // A member that has left the strict databases also needs a restart, which that reason says.
    const reasons = [`disk: ${ring.writeRefusal}`, whyRaftIsNotReady(source)];
    return reasons.filter(Boolean).join("; ");
  }
  if (hasRingDatabases && ring?.isCutOff === true && levels.some((level) => level !== "dc_one")) {
    return "cut off: the node cannot reach a quorum for any range, so requests at its consistency levels fail";
  }
  return undefined;
}

function whyRaftIsNotReady(source: ReadinessSource): string | undefined {
  if (source.strict?.isReady === false) {
    return `strict databases: ${source.strict.unavailableReason ?? "the node is copying their state"}`;
  }
  if (source.state.loading !== undefined) return `loading: ${source.state.loading.reason}`;
  const group = groupWithoutVote(source);
  return group === undefined
    ? undefined
    : `returning: the node has restarted without its log of the group ${group}, and votes again when it has caught up. If another voter restarts before then, the group may lose its majority`;
}

const refusing = ({ says, isOutdone }: TroubledServer): string =>
  `refusing: the backend reports: ${says.replace(/\.$/, "")}${
    isOutdone
      ? "; other members keep serving, and this backend catches up when it recovers"
      : "; the backends of all other reachable members refuse commands too"
  }`;

/**
 * Returns the name of a group in which this node is about to regain its vote. Groups without a
 * majority are skipped, because they cannot restore the vote.
 */
function groupWithoutVote({ groups }: ReadinessSource): string | undefined {
  return [...(groups?.all ?? [])].find(([, { status }]) => {
    if (status?.role !== "returns") return false;
    return status.votes.present >= status.votes.needed;
  })?.[0];
}
