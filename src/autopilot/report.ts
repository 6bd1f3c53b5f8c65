/**
 * The only message that the autopilots of two instances exchange: the sender's whole state, as JSON.
 * It is sent when a session opens, and whenever the state changes.
 */
import type { HostPort } from "../base/host-port.ts";
import { readDocument, type TopologyDocument } from "../cluster/membership/document.ts";
import type { SharedSettings } from "../cluster/membership/shared-settings.ts";
import { parseObject } from "../link/host-frame.ts";

export interface Report {
  /** A random identifier of the process. */
  readonly id: string;
  readonly address: HostPort;
  readonly machine: string;
  /** The start time, in ms since the Unix epoch. */
  readonly startedAt: number;
  readonly isStopping: boolean;
  /** True if the instance holds no data, and can be promoted. */
  readonly isAvailable: boolean;
  /** The members of the instance's cluster or, without a cluster, the instances that it reaches. */
  readonly knows: readonly HostPort[];
  readonly origin?: string | undefined;
  /** The origin of the cluster that the instance proposes to create. */
  readonly proposes?: string | undefined;
  /** The origin of the proposal that the instance supports, to the exclusion of all others. */
  readonly pledge?: string | undefined;
  /** True if the instance must not create a cluster. It still supports the proposal of another. */
  readonly hasVeto?: true | undefined;
  /** The id of the member that the instance runs, or is about to run. */
  readonly member?: string | undefined;
  /** Omitted unless the member is running. */
  readonly view?: MemberView | undefined;
}

/** The cluster as one of its members sees it. */
export interface MemberView {
  readonly document: TopologyDocument;
  readonly settings: SharedSettings;
  readonly requiresAuth: boolean;
  /** True if the member accepts clients. */
  readonly isServing: boolean;
  /** True if the member's copy ends with its process. Release 0.4.0 omits the field. */
  readonly isInMemory?: boolean | undefined;
  /** The member's term, if it is the Raft leader and all databases are strict. 0.4.0 omits it. */
  readonly leaderTerm?: number | undefined;
  /** True if the member is connected to a majority of the owners. */
  readonly hasMajority: boolean;
  /** True if the member's commands have had no quorum for some seconds. 0.6.0 omits the field. */
  readonly lacksQuorum?: boolean | undefined;
  /** True if the disk of the member has failed, while owners on other machines can store. */
  readonly isDiskOutdone?: boolean | undefined;
  /** The reason why a deployment may not stop another instance yet, if there is one. */
  readonly pending?: string | undefined;
  /** True if the cluster has fewer owners than it should. */
  readonly hasVacancy: boolean;
  /** The number of connected instances that can be promoted. */
  readonly standbys: number;
}

/** A report with a number that orders the reports of one instance across its sessions. */
export interface NumberedReport extends Report {
  readonly sequence: number;
}

/** Returns undefined if the body is not a report. The sender has proven the cluster secret. */
export function readReport(body: Uint8Array): NumberedReport | undefined {
  const report = parseObject(body) as Partial<NumberedReport> | undefined;
  const isValid =
    typeof report?.id === "string" &&
    typeof report.sequence === "number" &&
    Array.isArray(report.knows) &&
    [report.address, ...report.knows].every((address) => typeof address?.host === "string") &&
    (report.view === undefined || readDocument(report.view?.document) !== undefined);
  return isValid ? (report as NumberedReport) : undefined;
}
