/**
 * Decides whether an instance that knows of no cluster may create one.
 *
 * With `expect`, the instance with the lowest id proposes an origin, and needs pledges from enough
 * others. An instance pledges to one proposal at a time, and only the proposer can release it. Two
 * clusters therefore need two disjoint sets of `expect` processes.
 *
 * An instance with a veto proposes nothing, but pledges. A deployment that corrects the options can
 * therefore create the cluster with its first instance.
 */

import { messageOf } from "../base/errors.ts";
import { toHex } from "../base/hex.ts";
import { formatHostPort, type HostPort } from "../base/host-port.ts";
import { SETTINGS } from "../base/settings/setting-table.ts";
import { firstDocument } from "../cluster/membership/edits.ts";
import type { Joined } from "../cluster/membership/joiner.ts";
import { buildTopology } from "../cluster/placement/topology.ts";
import { modeOf, modeQuestion } from "../node-lifecycle/start/new-cluster.ts";
import type { Discovery } from "./discovery.ts";
import { type AutopilotParts, DEFAULTS, type Wait } from "./parts.ts";
import type { NumberedReport } from "./report.ts";
import { describeSilent, type Survey } from "./survey.ts";

/** The interval between calls of `claim`, in ms. */
const CLAIM_MS = 2000;
const ORIGIN_BYTES = 8;
/** A call of discovery that begins in the last part of `stableMs`, in ms, or later, is recent. */
const RECENT_MS = 1000;

export class Bootstrapper {
  /** The origin for which this instance is collecting pledges. */
  proposal: string | undefined;
  /** The last result of AutopilotParts.veto. */
  veto: Wait | undefined;
  readonly #parts: AutopilotParts;
  readonly #id: string;
  readonly #discovery: Pick<Discovery, "askedAt">;
  /** The report with the proposal to which this instance has pledged. */
  #pledgedTo: NumberedReport | undefined;
  /** The ids of the instances in sight, and the time since which they have been the same. */
  #seen: string | undefined;
  #seenSince = 0;
  #claimAt = 0;
  #claimed: Wait | string = { code: "CLAIMING", reason: "bootstrap.claim has not returned yet" };

  constructor(parts: AutopilotParts, id: string, discovery: Pick<Discovery, "askedAt">) {
    this.#parts = parts;
    this.#id = id;
    this.#discovery = discovery;
  }

  get pledge(): string | undefined {
    return this.#pledgedTo?.proposes;
  }

  /** Withdraws the proposal, because the instance cannot tell whether a cluster exists. */
  suspend(): void {
    this.proposal = undefined;
    this.#seen = undefined;
  }

  /** Returns the origin of the cluster that this instance must create now, or the reason to wait. */
  decide({ reports, silent }: Pick<Survey, "reports" | "silent">): string | Wait {
    const { bootstrap } = this.#parts;
    const unanswered = silent.length === 0 ? "" : ` No answer from ${describeSilent(silent)}.`;
    if (bootstrap === false) {
      const veto = silent.every(({ failure }) => failure) ? this.#parts.veto?.() : undefined;
      if (veto?.code === "BUCKET_DATASET") return veto;
      const reason = `no running cluster was found, and bootstrap is false.${unanswered} For a first deployment, or after all data was lost, set bootstrap to { expect } or { claim }`;
      return { code: "NO_CLUSTER", reason };
    }
    const isBlocking =
      "claim" in bootstrap ? silent.some((one) => !one.failure) : silent.length > 0;
    if (isBlocking) {
      this.suspend();
      const reason = `a cluster may exist at an address that discovery returns.${unanswered} Start those instances, or remove them from discovery`;
      return { code: "UNREACHABLE", reason };
    }
    this.veto = modeVeto(this.#parts) ?? this.#parts.veto?.();
    if (!("claim" in bootstrap)) return this.#collect(reports, bootstrap.expect);
    if (this.veto !== undefined) return this.veto;
    // Every attempt claims the same origin, because a failed call may have stored it.
    void this.#claim(this.#id);
    return this.#claimed;
  }

  /** Claims the origin of a running cluster, which may have been created with `expect`. */
  protect(origin: string): void {
    const isAnswered = typeof this.#claimed === "string" || this.#claimed === CLAIM_REFUSED;
    if (!isAnswered) void this.#claim(origin);
  }

  async #claim(origin: string): Promise<void> {
    const { runtime, bootstrap } = this.#parts;
    if (bootstrap === false || !("claim" in bootstrap)) return;
    if (typeof this.#claimed === "string" || runtime.monotonic() < this.#claimAt) return;
    this.#claimAt = Number.POSITIVE_INFINITY;
    try {
      const isGranted: unknown = await bootstrap.claim(origin);
      if (typeof isGranted !== "boolean") throw new TypeError("it must return true or false");
      this.#claimed = isGranted ? origin : CLAIM_REFUSED;
    } catch (error) {
      const reason = `bootstrap.claim failed, and is being retried: ${messageOf(error)}`;
      this.#claimed = { code: "CLAIM_FAILED", reason };
    }
    this.#claimAt = runtime.monotonic() + CLAIM_MS;
  }

  #collect(reports: readonly NumberedReport[], expect: number): string | Wait {
    const { runtime, stableMs = DEFAULTS.stableMs } = this.#parts;
    const pledged = this.#checkPledge(reports);
    if (pledged !== undefined) return pledged;
    const others = reports.filter(({ isStopping }) => !isStopping);
    const ids = [this.#id, ...others.map(({ id }) => id)].sort();
    const own = { id: this.#id, hasVeto: this.veto !== undefined };
    const [founder] = [own, ...others].flatMap(({ id, hasVeto }) => (hasVeto ? [] : id)).sort();
    const seen = [founder, ...ids].join();
    if (seen !== this.#seen) {
      this.proposal = undefined;
      this.#seen = seen;
      this.#seenSince = runtime.monotonic();
    }
    if (founder === undefined) return this.veto!;
    if (ids.length < expect) {
      const reason = `no running cluster was found. A new one needs ${expect} instances (bootstrap.expect), and ${ids.length} ${ids.length === 1 ? "is" : "are"} running. Start more instances, and check that discovery also returns those that are not ready`;
      return { code: "TOO_FEW_INSTANCES", reason };
    }
    if (runtime.monotonic() - this.#seenSince < stableMs) return AGREEING;
    // The wait gives discovery time to list a running cluster, so an earlier answer proves nothing.
    if (this.#discovery.askedAt - this.#seenSince < stableMs - RECENT_MS) return AGREEING;
    const first = others.find(({ id }) => id === founder);
    if (first !== undefined) {
      if (first.proposes !== undefined) this.#pledgedTo = first;
      return AGREEING;
    }
    this.proposal ??= toHex(runtime.randomBytes(ORIGIN_BYTES));
    const pledges = others.filter(({ pledge }) => pledge === this.proposal).length;
    return pledges + 1 >= expect ? this.proposal : AGREEING;
  }

  /** Releases a pledge whose proposal was withdrawn. Returns the reason to wait if one remains. */
  #checkPledge(reports: readonly NumberedReport[]): Wait | undefined {
    if (this.#pledgedTo === undefined) return undefined;
    const { id, sequence, proposes, address } = this.#pledgedTo;
    const latest = reports.find((report) => report.id === id);
    if (latest === undefined) {
      const reason = `the instance at ${formatHostPort(address)} may have created a cluster, and no longer answers. If it is gone for good, restart the other instances`;
      return { code: "FOUNDER_LOST", reason };
    }
    const isWithdrawn =
      latest.sequence > sequence && latest.proposes !== proposes && latest.origin === undefined;
    if (!isWithdrawn) return AGREEING;
    this.#pledgedTo = undefined;
    return undefined;
  }
}

const AGREEING: Wait = {
  code: "BOOTSTRAPPING",
  reason: "no running cluster was found, and the instances are agreeing to create one",
};

const CLAIM_REFUSED: Wait = {
  code: "CLAIM_REFUSED",
  reason:
    "bootstrap.claim reports that a cluster exists, but none of its instances was found. Check discovery and the network. If all instances and their data are lost, delete the stored claim to start an empty cluster",
};

/** Returns the reason to wait if the settings suggest a ring, but do not ask for one. */
function modeVeto({ cluster = {}, given, runtime }: AutopilotParts): Wait | undefined {
  const reason = modeQuestion({ options: cluster, given }, undefined, runtime.advice);
  return reason === undefined ? undefined : { code: "MODE_NEEDED", reason };
}

export const rackName = (number: number): string => `rack${number}`;

/**
 * Returns the default number of Raft voters. It grows with the number of owners, up to the limit of
 * the setting, so that strict databases tolerate as many failures as the ring.
 */
function votersFor(replicas: number): number {
  const { default: usual, max } = SETTINGS.groupVoters;
  return Math.min(max, Math.max(usual, replicas % 2 === 0 ? replicas - 1 : replicas));
}

/** Returns the membership of a new cluster with one member. Throws like buildTopology(). */
export function newCluster(
  { cluster = {}, replicas = DEFAULTS.replicas, given }: AutopilotParts,
  origin: string,
  address: HostPort,
): Joined {
  const { hashTag = "{}" } = cluster;
  const { strict, hash } = modeOf({ options: cluster, given });
  const options = { ...cluster, hash, hashTag, listen: address, rack: rackName(1), tokens: "0" };
  const first = firstDocument(buildTopology(options));
  // Links compare origins only from version 1 on. The id must differ between clusters too.
  const members = [{ ...first.members[0]!, id: origin, instance: origin }];
  return {
    topology: { document: { ...first, version: 1, origin, members, replicas }, self: 0 },
    settings: {
      readConsistency: "dc_quorum",
      writeConsistency: "dc_quorum",
      groupVoters: votersFor(replicas),
      strictDatabases: strict,
    },
  };
}
