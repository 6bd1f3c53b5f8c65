/** The reasons for which an instance of a cluster is not ready, each with its remedy. */
import { formatHostPort, type HostPort } from "../base/host-port.ts";
import { requiresAuth } from "../base/settings/requires-auth.ts";
import type { Settings } from "../base/settings/settings.ts";
import { agreedAmong, conflictOf } from "../cluster/membership/shared-settings.ts";
import { strictNameOf } from "../store/strict-setting.ts";
import type { AutopilotParts, Wait } from "./parts.ts";
import type { MemberView, Report } from "./report.ts";
import { describeSilent, type Survey } from "./survey.ts";

export const STARTING: Wait = { code: "STARTING", reason: "the instance is starting" };
export const STOPPING: Wait = { code: "STOPPING", reason: "the instance is stopping" };
export const CANCELLED: Wait = {
  code: "NODE_FAILED",
  reason:
    "the promotion of this instance was cancelled several times, and will be tried again. Check that it has enough memory (maxmemory) and disk space for all data, and that every owner can reach it",
};
export const DISK_FAILED: Wait = {
  code: "NODE_FAILED",
  reason:
    "this owner cannot write to its data directory, while the other owners can store writes. Its log has the cause and the remedy",
};
export const NO_QUORUM: Wait = {
  code: "NO_MAJORITY",
  reason:
    "commands have no quorum, because too many owners are down, cannot vote or lack their data. Run ringlet status --instance with the address of an owner",
};

const OWNER_SILENT: Wait = {
  code: "OWNERS_CHANGING",
  reason:
    "an owner has not answered this instance yet. If this lasts, check that the instance can reach the peer port of every owner",
};

export const wrongSecretIn = ({ silent }: Survey): Wait | undefined =>
  silent.find(({ failure }) => failure?.code === "WRONG_SECRET")?.failure;

export function noOwner({ silent }: Survey): Wait {
  const unanswered = silent.length === 0 ? "" : ` No answer from ${describeSilent(silent)}.`;
  const reason = `a cluster exists, but no instance that holds its data can be reached.${unanswered} If those instances and their data are lost, stop all instances, and then start an empty cluster`;
  return { code: "NO_OWNER", reason };
}

/** `survivor` is an owner that is running. Without one, there is nothing to recover from. */
export function noMajority(absent: readonly HostPort[], survivor: HostPort | undefined): string {
  const lost = absent.map(formatHostPort);
  const remedy =
    survivor === undefined
      ? "If they and their data are lost, stop all instances, and then start an empty cluster"
      : `If they are lost for good, run ringlet recover --lost ${lost.join()} --instance ${formatHostPort(survivor)}`;
  return `a majority of the owners is needed, and there is no link to ${lost.join(" and ")}. ${remedy}`;
}

/** Describes two running clusters among the members in sight, if there are two. */
export function twoClusters(own: Report, others: readonly Report[]): Wait | undefined {
  const members = others.filter(({ view }) => view !== undefined);
  const one = own.origin === undefined ? members[0] : own;
  const other = members.find(({ origin }) => origin !== one!.origin);
  if (other === undefined) return undefined;
  const [first, second] = [one!, other].map(
    ({ address, origin }) => `${formatHostPort(address)} belongs to cluster ${origin}`,
  );
  const reason = `two separate clusters have met: ${first}, and ${second}. Their data differs and is never merged. Stop all instances of the cluster that you do not want, and delete their data directories. To rule out a second cluster, set bootstrap to { claim } or false`;
  return { code: "CLUSTER_CONFLICT", reason };
}

/** Describes a data directory whose member runs in another instance. */
export function duplicateMember(own: HostPort, other: HostPort): Wait {
  const reason = `the data directory of this instance at ${formatHostPort(own)} belongs to the owner that runs at ${formatHostPort(other)}, so one directory is a copy. Stop the instance with the copy, and empty its data directory`;
  return { code: "DUPLICATE_MEMBER", reason };
}

/** Describes a clock for which most owners would refuse this instance as a member, if it has one. */
export function otherClock(survey: Survey, settings: Settings, view: MemberView): Wait | undefined {
  const mostMs = view.settings.maxStampAheadMs ?? settings.get("maxStampAheadMs");
  const offsets = survey.clockOffsets(view.document.origin);
  const distant = offsets.filter((ms) => Math.abs(ms) > mostMs);
  if (2 * distant.length <= offsets.length) return undefined;
  const reason = `the clock of this instance is more than ${mostMs} ms ${distant[0]! < 0 ? "ahead of" : "behind"} the clocks of the owners, so the instance cannot take over their data. Synchronize the clocks`;
  return { code: "CLOCK_DIFFERS", reason };
}

/** Describes how an instance's options keep it from becoming a member, if they do. */
export function otherOptions(
  parts: AutopilotParts,
  settings: Settings,
  view: MemberView,
): Wait | undefined {
  const reason = differenceOf(parts, settings, view);
  return reason === undefined ? undefined : { code: "OPTIONS_DIFFER", reason };
}

function differenceOf(
  { given, cluster = {} }: AutopilotParts,
  settings: Settings,
  view: MemberView,
): string | undefined {
  const { document } = view;
  if (cluster.name !== undefined && cluster.name !== document.cluster) {
    return `discovery found the cluster ${document.cluster}, and this instance was started for ${cluster.name}: correct the cluster name or discovery`;
  }
  if (view.requiresAuth && !requiresAuth(settings)) {
    return "the cluster requires clients to authenticate, and this instance has neither a password nor ticket keys: set requirepass or ticketKeys as on the other instances";
  }
  // The strict databases in the document outrank the option.
  if (given.strictDatabases !== undefined && document.strict === undefined) {
    const theirs = view.settings.strictDatabases ?? "";
    if (strictNameOf(given.strictDatabases) !== strictNameOf(theirs)) {
      return `strict is ${given.strictDatabases || "off"} on this instance and ${theirs || "off"} in the cluster: use the cluster's value, or convert the databases with RINGLET MAKE-STRICT first`;
    }
  }
  const { hash, hashTag } = cluster;
  return conflictOf({ ...agreedAmong(given), hash, hashTag }, document, view.settings);
}

/** Returns what the cluster must complete before a new instance reports that it is ready. */
export function unsettled(own: Report, views: readonly MemberView[]): Wait | undefined {
  const pending = views.find((view) => view.pending !== undefined)?.pending;
  if (pending !== undefined) return { code: "OWNERS_CHANGING", reason: pending };
  if (own.member !== undefined) return own.view?.isServing === true ? undefined : STARTING;
  // The owners need seconds to notice a failed machine, in which a deployment would continue.
  const owners = views[0]!.document.members.filter(({ instance }) => instance !== undefined);
  if (views.length < owners.length) return OWNER_SILENT;
  // A view that counts no standby was made before the member knew of this instance.
  return views.some((view) => view.hasVacancy || view.standbys === 0) ? STARTING : undefined;
}
