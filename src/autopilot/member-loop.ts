/**
 * The part of the autopilot that runs on a member. It watches the other members and, on the leader,
 * requests the changes that rules.ts chooses. The members vote on them as on an operator's request.
 */

import { messageOf } from "../base/errors.ts";
import { addressKey, formatHostPort } from "../base/host-port.ts";
import { requiresAuth } from "../base/settings/requires-auth.ts";
import type {
  DocumentMember,
  TopologyChange,
  TopologyDocument,
} from "../cluster/membership/document.ts";
import { sharedSettingsOf } from "../cluster/membership/shared-settings.ts";
import { isMajority } from "../cluster/quorum/levels.ts";
import { isDiskOutdone } from "../cluster/report/tolerance.ts";
import type { ServedNode } from "../doors/served-node.ts";
import { isFormer } from "../link/former-address.ts";
import type { Ring } from "../ring/ring.ts";
import { hasDiskFailure } from "../server/storage-faults.ts";
import { DATABASES } from "../store/kernel/kernel.ts";
import { strictDatabasesIn } from "../store/strict-setting.ts";
import { type AutopilotParts, DEFAULTS } from "./parts.ts";
import type { MemberView, Report } from "./report.ts";
import { nextChange, type OwnerState, PROVEN_MS, spreadingChange } from "./rules.ts";
import { noMajority } from "./waits.ts";

/** How long a change must be due before it is requested, in ms. Instances often stop together. */
const GATHER_MS = 200;
/** How long a member that a change needs may be out of reach before it is cancelled, in ms. */
const ABSENT_MS = 1000;
/** After this many ms, a restarted owner accepts clients without a majority, for ringlet recover. */
const STRANDED_MS = 30_000;
/** How long a quorum must be missing before it is reported, in ms. Handovers take less time. */
const NO_QUORUM_MS = 5000;

/** The observed state of a member. */
interface Watched extends OwnerState {
  readonly member: DocumentMember;
  readonly report: Report | undefined;
  /** The Runtime.monotonic() times at which the member was last up, and last had a report. */
  readonly upAt: number;
  readonly reportedAt: number;
  /** True if the last report said so, even if the instance has exited since. */
  readonly isStopping: boolean;
  readonly isInMemory: boolean;
}

/** The state of the cluster's instances, as this instance has observed it. */
export interface Observed {
  /** The reports of the cluster's instances, including this one. */
  readonly reports: readonly Report[];
  /** See Survey.exited. */
  readonly exited: readonly string[];
  /** Describes another cluster that the instance has met. */
  readonly conflict: string | undefined;
}

export class MemberLoop {
  /** True once the member has its data and a majority has confirmed it, or after STRANDED_MS. */
  hasStarted = false;
  readonly #parts: AutopilotParts;
  readonly #served: ServedNode;
  readonly #ring: Ring;
  #watched: readonly Watched[] = [];
  #standbys: readonly Report[] = [];
  #requestAt: number | undefined;
  #isRequesting = false;
  #strandedAt: number | undefined;
  #noQuorumSince: number | undefined;
  /** The last time at which all members were up and had a report, although no tick ran. */
  #steadyAt = Number.NEGATIVE_INFINITY;
  /** A description of the owners and standbys, and the time since which it has been the same. */
  #unchanged = { text: "", since: 0 };
  /** Why the latest request has failed. */
  #refusal: string | undefined;

  constructor(parts: AutopilotParts, served: ServedNode) {
    this.#parts = parts;
    this.#served = served;
    this.#ring = served.node.ring!;
    this.#ring.rest.requires(() => !hasDiskFailure(served.dispatcher));
  }

  tick(observed: Observed): void {
    const { reports, conflict } = observed;
    const { keeper, topology } = this.#ring;
    const document = keeper.memberRequests.present;
    this.#standbys = reports.filter(({ isAvailable }) => isAvailable);
    const standbys = this.#standbys.map(({ address }) => formatHostPort(address));
    this.#watched = document.members.map((member) => this.#watch(member, observed));
    const namesMachines = this.#parts.machine !== undefined;
    this.#ring.autopilot = { standbys, conflict, machines: this.#machines, namesMachines };
    const time = this.#parts.runtime.monotonic();
    const text = [
      document.version,
      this.#watched.map(({ condition }) => condition),
      this.#standbys.map(({ id }) => id).sort(),
    ].join();
    if (text !== this.#unchanged.text) this.#unchanged = { text, since: time };
    const isCutOff = topology.self.tokens.length > 0 && !this.#hasMajority;
    this.#strandedAt = isCutOff ? (this.#strandedAt ?? time + STRANDED_MS) : undefined;
    this.#noQuorumSince = this.#lacksQuorum ? (this.#noQuorumSince ?? time) : undefined;
    this.hasStarted ||= this.#isReady || time >= (this.#strandedAt ?? Number.POSITIVE_INFINITY);
    if (keeper.leader !== topology.self || keeper.isOut || this.#isRequesting) return;
    const request = this.#dueRequest(document);
    if (request === undefined) {
      this.#requestAt = undefined;
      this.#refusal = undefined;
      return;
    }
    const now = this.#parts.runtime.monotonic();
    this.#requestAt ??= now + GATHER_MS;
    if (now >= this.#requestAt) void this.#send(request);
  }

  /**
   * Takes the place of tick() while the reports are unchanged. Returns false if a tick must run,
   * because a member is not up or a request is due.
   */
  confirmSteady(): boolean {
    const ring = this.#ring;
    if (ring.isClosed || !this.hasStarted || this.#requestAt !== undefined) return false;
    const isSteady = this.#watched.every(({ member, condition, report }) => {
      const peer = ring.topology.memberAt(member.index);
      return condition === "up" && report !== undefined && peer !== undefined && ring.isUp(peer);
    });
    if (isSteady) this.#steadyAt = this.#parts.runtime.monotonic();
    return isSteady;
  }

  /** True if the node has been idle for a while, so that `view` has not changed. */
  get isResting(): boolean {
    return this.#ring.rest.isOn;
  }

  get view(): Omit<MemberView, "isServing"> {
    const { settings } = this.#served.node;
    const { dispatcher, ring } = this.#served;
    const now = this.#parts.runtime.monotonic();
    return {
      document: this.#ring.keeper.memberRequests.present,
      settings: sharedSettingsOf(settings),
      requiresAuth: requiresAuth(settings),
      isInMemory: this.#served.node.persisted === undefined,
      leaderTerm: this.#leaderTerm,
      hasMajority: this.#hasMajority,
      lacksQuorum: now - (this.#noQuorumSince ?? now) >= NO_QUORUM_MS || undefined,
      isDiskOutdone: hasDiskFailure(dispatcher) && isDiskOutdone(ring!),
      pending: this.#pending,
      hasVacancy: this.#hasVacancy,
      standbys: this.#standbys.length,
    };
  }

  /** True if every member is stopping or dead, so that none could take over the data. */
  get areAllGoing(): boolean {
    return this.#watched.every(({ isStopping, condition }) => isStopping || condition === "dead");
  }

  /** True if a member that the current change does not remove accepts clients. */
  get hasServingSuccessor(): boolean {
    const goes = this.#ring.keeper.document.change?.goes ?? [];
    return this.#watched.some(
      ({ member, report }) => !goes.includes(member.index) && report?.view?.isServing === true,
    );
  }

  #watch(member: DocumentMember, { reports, exited }: Observed): Watched {
    const { runtime, replaceAfterMs = DEFAULTS.replaceAfterMs } = this.#parts;
    const now = runtime.monotonic();
    const before = this.#watched.find((one) => one.member.id === member.id);
    const report =
      reports.findLast((one) => one.member === member.id) ??
      reports.find(({ id }) => id === member.instance);
    const peer = this.#ring.topology.memberAt(member.index)!;
    const isUp = this.#ring.isUp(peer);
    // After a restart of all members at new addresses, only the reports say where they are.
    const dialled = isFormer(peer.address) ? undefined : addressKey(peer.address);
    if (!isUp && report?.view && addressKey(report.address) !== dialled) {
      this.#ring.members.found(peer, report.address);
    }
    // Time without a majority does not count, because this member may be the one that is cut off.
    const upAt = isUp || !this.#hasMajority ? now : Math.max(before?.upAt ?? now, this.#steadyAt);
    const reportedAt =
      report === undefined ? Math.max(before?.reportedAt ?? now, this.#steadyAt) : now;
    const isStopping = report?.isStopping ?? before?.isStopping ?? false;
    const isInMemory = report?.view?.isInMemory ?? before?.isInMemory ?? false;
    let condition: OwnerState["condition"] = isStopping ? "stopping" : "up";
    if (!isUp) {
      const isLost =
        isInMemory && this.#hasMajority && exited.includes(formatHostPort(member.address));
      const isGone = report === undefined && (isStopping || isLost || this.#hasStandbyAt(member));
      condition = isGone || now - upAt >= replaceAfterMs ? "dead" : "down";
    }
    const machine = report?.machine ?? before?.machine;
    return {
      ...member,
      member,
      report,
      condition,
      machine,
      upAt,
      reportedAt,
      isStopping,
      isInMemory,
    };
  }

  #hasStandbyAt({ address }: DocumentMember): boolean {
    return this.#standbys.some((standby) => addressKey(standby.address) === addressKey(address));
  }

  #dueRequest({ change, version }: TopologyDocument): (() => Promise<string>) | undefined {
    const { memberRequests } = this.#ring.keeper;
    if (change === undefined) {
      // The first member must start its Raft groups before others join.
      if (!this.hasStarted && this.#watched.length === 1) return undefined;
      // A group without a leader cannot pass its log on, so every copy of the log must stay.
      if (this.#served.dispatcher.strict?.group.isReady === false) return undefined;
      const { runtime, spreadAfterMs = PROVEN_MS } = this.#parts;
      // An owner moves only between deployments, and only to a standby that has proved to be stable.
      const maySpread = runtime.monotonic() - this.#unchanged.since >= spreadAfterMs;
      const wanted =
        nextChange(this.#watched, this.#standbys, this.#replicas, runtime.now()) ??
        (maySpread ? spreadingChange(this.#watched, this.#standbys) : undefined);
      return wanted && (() => memberRequests.change({ ...wanted, version }));
    }
    const dead = this.#ring.keeper.lastWrites.silent.filter(({ index }) =>
      this.#watched.some((one) => one.member.index === index && one.condition === "dead"),
    );
    if (dead.length > 0) return () => memberRequests.giveUp(dead);
    if (change.step === "reading" || change.step === "settling") return undefined;
    const joiners = this.#watched.filter(({ member }) => change.comes.includes(member.index));
    const isStuck = joiners.some((one) => this.#hasFailed(one)) || this.#waitsForAbsent(change);
    return isStuck ? () => memberRequests.cancel() : undefined;
  }

  /** Returns true if the change removes a rack, and so needs an owner that has gone down since. */
  #waitsForAbsent({ comes, goes }: TopologyChange): boolean {
    const now = this.#parts.runtime.monotonic();
    const staying = this.#watched.filter(
      ({ member }) => ![...comes, ...goes].includes(member.index),
    );
    return goes.length > comes.length && staying.some(({ upAt }) => now - upAt > ABSENT_MS);
  }

  /** Returns true if a promoted standby will not complete its join. */
  #hasFailed({ member, condition, report, reportedAt }: Watched): boolean {
    // A member without an instance was added by an operator.
    if (member.instance === undefined || condition === "up") return false;
    if (condition !== "down") return true;
    if (report === undefined) return this.#parts.runtime.monotonic() - reportedAt > ABSENT_MS;
    return report.member === undefined && !report.isAvailable;
  }

  async #send(request: () => Promise<string>): Promise<void> {
    this.#isRequesting = true;
    try {
      await request();
      this.#refusal = undefined;
    } catch (error) {
      const reason = messageOf(error);
      if (reason !== this.#refusal && !this.#ring.isClosed) {
        this.#parts.log.info("The owners cannot change yet. Retrying.", { reason });
      }
      this.#refusal = reason;
    }
    this.#isRequesting = false;
    this.#requestAt = undefined;
  }

  /** A member that an operator has added is no instance, so its host stands for its machine. */
  get #machines(): Record<number, string | undefined> {
    const entries = this.#watched.map(({ member: { index, instance, address }, machine }) => [
      index,
      instance === undefined ? address.host : machine,
    ]);
    return Object.fromEntries(entries);
  }

  get #replicas(): number {
    return this.#parts.replicas ?? DEFAULTS.replicas;
  }

  get #hasVacancy(): boolean {
    return this.#ring.topology.members.length < this.#replicas;
  }

  /** See MemberView.leaderTerm. */
  get #leaderTerm(): number | undefined {
    const { dispatcher, node } = this.#served;
    const group = dispatcher.strict?.group;
    if (group?.leads !== true) return undefined;
    const isAllStrict = strictDatabasesIn(node.settings.get("strictDatabases")).size === DATABASES;
    return isAllStrict ? group.own.raft?.term : undefined;
  }

  get #hasMajority(): boolean {
    const owners = this.#ring.topology.members.filter(({ tokens }) => tokens.length > 0);
    return isMajority(owners.filter((owner) => this.#ring.isUp(owner)).length, owners.length);
  }

  /** True if too few of the owners can vote in the strict databases, or answer reads in the ring. */
  get #lacksQuorum(): boolean {
    const { dispatcher, health } = this.#served;
    const group = dispatcher.strict?.group;
    if (group !== undefined && !group.isReady && group.leader === undefined) return true;
    if (this.#ring.topology.members.every((member) => this.#ring.isReadable(member))) return false;
    return health!.test().facts!.lacksEveryQuorum(true);
  }

  get #isReady(): boolean {
    const { topology, refusal, isFenced } = this.#ring;
    const { strict, access, state } = this.#served.dispatcher;
    if (state.loading?.isChecking) return false;
    if (topology.self.tokens.length === 0 || refusal !== undefined || isFenced) return false;
    return this.#hasMajority && strict?.group.isReady !== false && !access.isPending;
  }

  /** See MemberView.pending. */
  get #pending(): string | undefined {
    const absent = this.#watched.filter(({ condition }) => ["down", "dead"].includes(condition));
    if (!this.#hasMajority) {
      const { clockRefusal } = this.#ring.readiness;
      if (clockRefusal !== undefined) return clockRefusal;
      const survivor = this.#watched.find((one) => !absent.includes(one) && one.member.tokens[0]);
      return noMajority(
        absent.map(({ address }) => address),
        survivor?.address,
      );
    }
    const { underWay } = this.#ring.keeper;
    if (underWay !== undefined) {
      return [`${underWay.what} (step: ${underWay.step})`, underWay.waitsFor ?? []]
        .flat()
        .join(": ");
    }
    const { loading } = this.#served.dispatcher.state;
    if (loading !== undefined && this.#served.dispatcher.strict!.group.isReady)
      return loading.reason;
    if (!this.#isReady) {
      const reason = this.#ring.refusal ?? this.#served.dispatcher.strict?.group.unavailableReason;
      return reason ?? "an owner is still copying data";
    }
    if (this.#refusal !== undefined) return `the owners cannot change yet: ${this.#refusal}`;
    const stopping = this.#watched.filter(({ condition }) => condition === "stopping");
    if (stopping.length > 0) return `the data of ${namesOf(stopping)} has not been handed over yet`;
    if (this.#standbys.length > 0) {
      if (absent.length > 0) return `a standby will replace ${namesOf(absent)}, which is down`;
      if (this.#hasVacancy) return "a standby is about to become an owner";
    }
    return this.#lacksVoters ? "a new owner does not vote in the strict databases yet" : undefined;
  }

  get #lacksVoters(): boolean {
    const voters = this.#served.dispatcher.strict?.group.own.raft?.configuration.voters;
    const possible = Math.min(this.#watched.length, this.#served.node.settings.get("groupVoters"));
    // A Raft group grows only to an odd number of voters.
    return voters !== undefined && voters.length < possible - (possible % 2 === 0 ? 1 : 0);
  }
}

const namesOf = (owners: readonly OwnerState[]): string =>
  owners.map(({ address }) => formatHostPort(address)).join(" and ");
