/**
 * The life cycle of an application instance in a cluster that manages its own members. The instance
 * finds or creates the cluster, waits as a standby, runs a member when it is promoted, and hands its
 * data over when it stops. See src/autopilot/README.md.
 */
import { messageOf, RingletError } from "../base/errors.ts";
import { toHex } from "../base/hex.ts";
import { addressKey, formatHostPort, type HostPort } from "../base/host-port.ts";
import type { Timer } from "../base/runtime.ts";
import { Settings } from "../base/settings/settings.ts";
import { sleep } from "../base/sleep.ts";
import type { TopologyDocument } from "../cluster/membership/document.ts";
import type { Joined } from "../cluster/membership/joiner.ts";
import { sharedAmong } from "../cluster/membership/shared-settings.ts";
import { asFormer, isFormer } from "../link/former-address.ts";
import { Bootstrapper, newCluster } from "./bootstrap.ts";
import { Discovery } from "./discovery.ts";
import { type InstanceHealth, readHealth, serveHealth } from "./health.ts";
import { InstanceLinks } from "./instance-links.ts";
import { hasMember, LocalMember, memberIdOf } from "./local-member.ts";
import { LostCluster } from "./lost-cluster.ts";
import { NO_OWNERS, type OwnerRanking, rankOwners } from "./owner-ranking.ts";
import {
  type AutopilotParts,
  checkReplicas,
  type InstanceState,
  type Owner,
  type Wait,
} from "./parts.ts";
import type { MemberView, Report } from "./report.ts";
import { SharedPort } from "./shared-port.ts";
import { StateLog } from "./state-log.ts";
import { Survey } from "./survey.ts";
import {
  CANCELLED,
  DISK_FAILED,
  duplicateMember,
  NO_QUORUM,
  noOwner,
  otherClock,
  otherOptions,
  STARTING,
  STOPPING,
  twoClusters,
  unsettled,
  wrongSecretIn,
} from "./waits.ts";

const TICK_MS = 100;
/** The longest time between two ticks in a cluster in which nothing changes, in ms. */
const REST_MS = 1000;
/** How long an instance with a data directory looks for a newer membership before it starts, in ms. */
const SURVEY_MS = 1000;
/** How long the last instances of a cluster wait for a successor to appear, in ms. */
const LINGER_MS = 1500;
/** How long an instance whose promotion has failed is not promoted again, in ms. */
const RETRY_MS = 10_000;
/** The number of consecutive cancelled promotions that count as a failure. */
const MAX_CANCELLATIONS = 3;
/** How long a new address that does not answer counts as an instance that is starting, in ms. */
const ARRIVING_MS = 30_000;

/** "released": nothing depends on this process any more. "last": all instances are stopping. */
export type Departure = "released" | "last";

export class Autopilot<Node extends Owner = Owner> {
  readonly id: string;
  readonly links: InstanceLinks;
  /** The address at which other instances reach this one. Its port is final after start(). */
  address: HostPort;
  state: InstanceState = { role: "waiting", isReady: false, isStopping: false, ...STARTING };
  ranking = NO_OWNERS;
  readonly #parts: AutopilotParts<Node>;
  readonly #settings: Settings;
  readonly #port: SharedPort;
  readonly #discovery: Discovery;
  readonly #survey: Survey;
  #bootstrapper: Bootstrapper;
  #lostCluster = new LostCluster();
  readonly #log: StateLog;
  readonly #listeners = new Set<() => void>();
  readonly #started: { readonly wallMs: number; readonly monotonicMs: number };
  /** The newest known document of this instance's cluster, until that cluster is lost. */
  #document: TopologyDocument | undefined;
  /** The id of the member in the data directory, until that member is started or discarded. */
  #stored: string | undefined;
  /** True if the data directory was last used at another address. */
  #hasMoved = false;
  #discarding: Promise<void> | undefined;
  #member: LocalMember<Node> | undefined;
  /** The id of the last member that ran here. It must not start again without its data. */
  #formerMember: string | undefined;
  #failure: (Wait & { readonly until: number }) | undefined;
  /** How the options of this standby differ from those of the cluster. */
  #difference: Wait | undefined;
  #cancellations = 0;
  #isAvailable = false;
  #wasReady = false;
  #isStopping = false;
  #ticks: Timer | undefined;
  /** Set after a tick that found nothing to do: the end of the rest, and the inputs of that tick. */
  #rest: { until: number; revision: number; addresses: Discovery["addresses"] } | undefined;
  #closed: Promise<void> | undefined;

  /** Throws RingletError BAD_OPTION, or SettingError. */
  constructor(parts: AutopilotParts<Node>) {
    checkReplicas(parts);
    const { runtime } = parts;
    this.id = toHex(runtime.randomBytes(8));
    this.address = parts.advertise;
    // Report invalid cluster options now, and not only on the instance that creates the cluster.
    newCluster(parts, this.id, this.address);
    this.#parts = parts;
    this.#started = { wallMs: runtime.now(), monotonicMs: runtime.monotonic() };
    this.#settings = new Settings(parts.given);
    this.#port = new SharedPort(runtime, parts.transport);
    const origin = () => this.#document?.origin;
    this.links = new InstanceLinks({
      ...parts,
      port: this.#port,
      settings: this.#settings,
      origin,
    });
    this.#discovery = new Discovery(parts);
    this.#survey = new Survey(runtime, this.links);
    this.#bootstrapper = new Bootstrapper(parts, this.id, this.#discovery);
    this.#log = new StateLog(parts);
    serveHealth(this);
  }

  /** Reads the data directory and opens the peer port. It does not wait for a cluster. */
  async start(): Promise<void> {
    const { host, listen, advertise, runtime } = this.#parts;
    const stored = await host.stored();
    this.#document = stored?.document;
    this.#stored = stored && memberIdOf(stored);
    const port = await this.#port.listen(listen, this.links.accept);
    if (this.#closed !== undefined) return this.#port.close();
    this.address = { host: advertise.host, port: advertise.port || port };
    if (stored !== undefined) this.#noteMove(stored.document);
    this.#survey.publish(this.#report());
    this.#ticks = runtime.every(TICK_MS, () => {
      if (this.#maySkipTick()) this.#discovery.tick(false);
      else this.#tick();
    });
    this.#tick();
  }

  /** A moved directory may be a copy, so only discovery says where its cluster runs. */
  #noteMove(document: TopologyDocument): void {
    const self = document.members.find(({ id }) => id === this.#stored)!;
    this.#hasMoved = addressKey(self.address) !== addressKey(this.address);
    if (!this.#hasMoved) return;
    const members = document.members.map((one) => ({ ...one, address: asFormer(one.address) }));
    this.#document = { ...document, members };
  }

  /** The local node, while it accepts clients. */
  get owner(): Node | undefined {
    return this.#member?.owner;
  }

  /** The other owners that accept clients, best first. */
  get owners(): readonly HostPort[] {
    return this.ranking.owners;
  }

  /** True if a member of the cluster runs here, or is in the data directory. */
  get holdsData(): boolean {
    if (this.#member !== undefined) return !this.#member.hasLeft;
    return this.#stored !== undefined && hasMember(this.#document!, this.#stored);
  }

  /** Resolves to the verdict of an owner, and the number of standbys. */
  health(): Promise<InstanceHealth> {
    return readHealth(this);
  }

  /** Calls `listener` when `state`, `owner` or `ranking` changes. Returns a function that unsubscribes. */
  onChange(listener: () => void): () => void {
    this.#listeners.add(listener);
    return () => this.#listeners.delete(listener);
  }

  /**
   * Hands this instance's data and votes over to other instances. Resolves when the cluster no
   * longer needs the instance, or when all instances are stopping. Rejects with RingletError
   * HANDOVER_TIMEOUT or HANDOVER_FAILED. In every case, the instance serves until close(), and is
   * not promoted again.
   */
  async handOver(timeoutMs: number): Promise<Departure> {
    const { runtime, log } = this.#parts;
    const startedAt = runtime.monotonic();
    let hadSuccessorAt = startedAt;
    const failedBefore = this.#failure;
    this.#isStopping = true;
    this.#tick();
    let member: LocalMember<Node> | undefined;
    while (this.#member !== undefined || this.holdsData) {
      member = this.#member;
      const now = runtime.monotonic();
      const leftMs = startedAt + timeoutMs - now;
      const isLast = this.#isAmongLast;
      if (!isLast || this.#isInstanceArriving) hadSuccessorAt = now;
      if (isLast && (leftMs <= 0 || now - hadSuccessorAt >= LINGER_MS)) {
        log.warn(
          "All instances are stopping, so none can take over the data. The data survives only if the instances have data directories, and start with them again.",
        );
        return "last";
      }
      if (leftMs <= 0) {
        if (member?.hasLeft) return "released";
        throw new RingletError(
          "HANDOVER_TIMEOUT",
          `the handover did not finish within ${timeoutMs} ms: ${member?.view?.pending ?? STARTING.reason}. To the cluster, this stop is a crash: acknowledged writes are safe only if a majority of the owners keeps running until this one is replaced. Allow more time, both in this timeout and in the grace period of the platform, and stop one instance at a time`,
        );
      }
      await sleep(runtime, Math.min(TICK_MS, leftMs));
    }
    const failure = this.#failure === failedBefore || member?.hasLeft ? undefined : this.#failure;
    // Only a node that still has its data fails without a retry.
    if (failure?.until !== Number.POSITIVE_INFINITY) return "released";
    throw new RingletError(
      "HANDOVER_FAILED",
      `the data was not handed over, so the cluster treats this stop as a crash: ${failure.reason}`,
    );
  }

  /** Closes the node without a handover, and then the sessions and the port. */
  close(): Promise<void> {
    this.#closed ??= this.#close();
    return this.#closed;
  }

  async #close(): Promise<void> {
    await this.#member?.close();
    await this.#discarding;
    this.#ticks?.cancel();
    this.#ticks = undefined;
    this.links.close();
    await this.#port.close();
    const { origin } = this.state;
    this.#announce({ role: "stopped", isReady: false, isStopping: true, origin }, NO_OWNERS);
  }

  /** True if no change is running, and no instance that stays is known. */
  get #isAmongLast(): boolean {
    if (this.#member === undefined) {
      // A stored member starts as soon as another instance of its cluster answers.
      const waitedMs = this.#parts.runtime.monotonic() - this.#started.monotonicMs;
      return waitedMs >= SURVEY_MS && this.#survey.silent.every(({ failure }) => failure);
    }
    if (this.#member.loop?.areAllGoing !== true || this.#member.hasLeft) return false;
    const { document, hasMajority } = this.#member.view!;
    if (document.change !== undefined && hasMajority) return false;
    return this.#survey.reports.every(
      ({ isStopping, origin = document.origin }) => isStopping || origin !== document.origin,
    );
  }

  /** True if discovery has recently added an address at which no instance has answered yet. */
  get #isInstanceArriving(): boolean {
    const recently = this.#parts.runtime.monotonic() - ARRIVING_MS;
    const after = Math.max(recently, this.#started.monotonicMs + SURVEY_MS);
    return this.#survey.silent.some(({ since, hasAnswered }) => !hasAnswered && since > after);
  }

  /** Returns true if the last tick found nothing to do, and none of its inputs has changed. */
  #maySkipTick(): boolean {
    const rest = this.#rest;
    if (rest === undefined || this.#parts.runtime.monotonic() >= rest.until) return false;
    const { addresses, failure } = this.#discovery;
    if (addresses !== rest.addresses || failure !== undefined) return false;
    if (this.#survey.revision !== rest.revision) return false;
    if (this.#member !== undefined && this.#member.loop?.confirmSteady() !== true) return false;
    return this.#member?.loop?.isResting === true || this.#survey.hasPublished(this.#report());
  }

  readonly #tick = (): void => {
    if (this.#ticks === undefined) return;
    const { reports, revision } = this.#survey;
    const { addresses, failure } = this.#discovery;
    this.#forgetLostCluster(reports);
    const before = this.#report();
    const conflict = twoClusters(before, reports);
    if (conflict === undefined) this.#document ??= viewsIn(reports)[0]?.document;
    const mates = reports.filter(({ origin }) => origin && origin === this.#document?.origin);
    for (const { document } of viewsIn([before, ...mates])) {
      if (document.version > this.#document!.version) this.#document = document;
    }
    this.#reach(reports, mates);
    this.#member?.tick(
      { reports: [...mates, before], exited: this.#survey.exited, conflict: conflict?.reason },
      this.#document!,
    );
    this.#isAvailable = false;
    const wait = this.#advance(mates, conflict);
    const own = this.#report();
    this.#survey.publish(own);
    this.#update(own, mates, wait, conflict);
    const hasProblem = (conflict ?? failure) !== undefined || this.#survey.silent.length > 0;
    const isIdle = this.state.isReady && !hasProblem && own.view?.pending === undefined;
    const until = this.#parts.runtime.monotonic() + REST_MS;
    this.#rest = isIdle ? { until, revision, addresses } : undefined;
  };

  /** Lets `bootstrap.expect` apply again if all owners have restarted without their data. */
  #forgetLostCluster(reports: readonly Report[]): void {
    const { bootstrap, runtime, log } = this.#parts;
    const document = this.#document;
    const mayCreate = bootstrap !== false && "expect" in bootstrap;
    if (document === undefined || !mayCreate || this.#settings.get("dataFolder") !== "") return;
    const all = [...reports, this.#report()];
    if (!this.#lostCluster.isConfirmed(document, all, runtime.monotonic())) return;
    const next =
      this.#parts.veto === undefined
        ? "The instances create a new, empty cluster"
        : "The instances create no new cluster while the bucket has a backup that is not restored";
    log.warn(
      `All owners have restarted without a data directory, so their data is lost. ${next}.`,
      {
        origin: document.origin,
      },
    );
    this.#document = undefined;
    this.#difference = undefined;
    this.#wasReady = false;
    this.#lostCluster = new LostCluster();
    this.#bootstrapper = new Bootstrapper(this.#parts, this.id, this.#discovery);
  }

  /** Connects a standby to the members, and every other instance to all that it knows of. */
  #reach(reports: readonly Report[], mates: readonly Report[]): void {
    const hasOwner = viewsIn(mates).some(({ hasMajority }) => hasMajority);
    this.#discovery.tick(!this.state.isReady);
    const { addresses = [] } = this.#discovery;
    const informants = this.#document === undefined ? reports : mates;
    const known = hasOwner ? [] : informants.flatMap(({ knows }) => knows);
    const members = this.#document?.members.map(({ address }) => address) ?? [];
    const isStandby = hasOwner && this.#member === undefined;
    const current = mates.flatMap(({ view, knows }) => (view?.hasMajority === true ? knows : []));
    const moved = members.some(isFormer) ? current : [];
    const wanted = [...members, ...(isStandby ? current : [...addresses, ...known, ...moved])];
    this.#survey.reach(wanted.filter((address) => !isFormer(address)));
  }

  /** Takes the next step towards running a member. Returns the reason if something prevents it. */
  #advance(mates: readonly Report[], conflict: Wait | undefined): Wait | undefined {
    const running = mates.find(({ member, view }) => view && member === this.#stored);
    if (running !== undefined && this.#closed === undefined) return this.#yieldTo(running);
    if (this.#isStopping || this.#closed !== undefined) {
      this.#bootstrapper.suspend();
      // A member must run to hand its data over.
      if (this.#stored !== undefined && this.#closed === undefined && mates.length > 0) {
        this.#restart(this.#document!, this.#stored);
      }
      return STOPPING;
    }
    if (this.#document === undefined) return this.#bootstrap(conflict);
    if (this.owner !== undefined) this.#bootstrapper.protect(this.#document.origin);
    if (this.#member !== undefined) return undefined;
    if (this.#parts.runtime.monotonic() < (this.#failure?.until ?? 0)) return this.#failure;
    if (this.#stored === undefined) return this.#standBy(this.#document, viewsIn(mates)[0]);
    // A directory of another cluster must not revive that cluster beside the running one.
    if (conflict !== undefined && mates.length === 0) return conflict;
    this.#restart(this.#document, this.#stored);
    return STARTING;
  }

  /** Handles a data directory whose member runs in another instance. */
  #yieldTo({ address, view }: Report): Wait {
    if (!this.#hasMoved || !view!.hasMajority) return duplicateMember(this.address, address);
    this.#discarding ??= this.#discardStored(
      `of this instance at ${formatHostPort(this.address)} is a copy of the owner that runs at ${formatHostPort(address)}`,
    );
    return this.#failure ?? STARTING;
  }

  #bootstrap(conflict: Wait | undefined): Wait {
    const survey = this.#survey;
    const obstacle =
      conflict ??
      wrongSecretIn(survey) ??
      (survey.reports.some(({ origin }) => origin) ? noOwner(survey) : this.#discovery.failure);
    if (obstacle !== undefined || this.#discovery.addresses === undefined) {
      this.#bootstrapper.suspend();
      return obstacle ?? STARTING;
    }
    const origin = this.#bootstrapper.decide(survey);
    if (typeof origin !== "string") return origin;
    this.#parts.log.info("Creating a new, empty cluster.", { origin });
    const joined = newCluster(this.#parts, origin, this.address);
    this.#document = joined.topology.document;
    this.#run(memberIdOf(joined.topology), joined);
    return STARTING;
  }

  /** Starts the member in the data directory, or discards the directory if the member was removed. */
  #restart(document: TopologyDocument, id: string): void {
    if (this.#discarding !== undefined || !hasMember(document, id)) {
      this.#discarding ??= this.#discardStored("belongs to a member that has been replaced");
      return;
    }
    const hasTriedAll =
      this.#discovery.addresses && this.#survey.silent.every((one) => one.failure);
    const waitedMs = this.#parts.runtime.monotonic() - this.#started.monotonicMs;
    if (!hasTriedAll && waitedMs < SURVEY_MS) return;
    this.#stored = undefined;
    this.#run(id, undefined);
  }

  async #discardStored(why: string): Promise<void> {
    const { log, host } = this.#parts;
    log.warn(
      `The data directory ${why}. Its files are set aside, and the instance continues as a standby.`,
    );
    try {
      await host.discard("stale");
      this.#stored = undefined;
    } catch (error) {
      this.#fail(messageOf(error), false);
    }
  }

  /** Offers this instance for promotion, and starts its node once the topology lists the instance. */
  #standBy(document: TopologyDocument, view: MemberView | undefined): Wait | undefined {
    if (view === undefined) return undefined;
    this.#difference = otherOptions(this.#parts, this.#settings, view);
    if (this.#difference !== undefined) return this.#difference;
    const self = document.members.find(({ instance }) => instance === this.id);
    if (self === undefined) {
      const hasFakeTime = this.#parts.runtime.application?.fakeNow() !== undefined;
      const wait = hasFakeTime ? undefined : otherClock(this.#survey, this.#settings, view);
      this.#isAvailable = wait === undefined;
      // A standby can forward commands with any clock, but a deployment must not rely on it.
      return this.#wasReady ? undefined : wait;
    }
    if (self.id !== this.#formerMember) {
      const topology = { document, self: self.index };
      this.#run(self.id, { topology, settings: sharedAmong(view.settings) });
    }
    return undefined;
  }

  #run(id: string, joined: Joined | undefined): void {
    const start = { transport: this.#port.forMember, address: this.address, joined };
    const member = new LocalMember(this.#parts, id, start, this.#tick);
    this.#member = member;
    this.#formerMember = id;
    void member.ended.then((failure) => {
      this.#member = undefined;
      if (member.isRefilling) this.#stored = id;
      if (failure !== undefined) this.#fail(failure, member.isDiscarded);
      this.#cancellations = member.wasCancelled ? this.#cancellations + 1 : 0;
      // A joining member that runs out of space cancels its own change, and would do so again.
      if (failure === undefined && this.#cancellations >= MAX_CANCELLATIONS) {
        this.#failure = { ...CANCELLED, until: this.#parts.runtime.monotonic() + RETRY_MS };
      }
      this.#tick();
    });
  }

  #fail(why: string, mayRetry: boolean): void {
    const { runtime, log } = this.#parts;
    const remedy = mayRetry ? "It will try again" : "Correct the cause, and restart the instance";
    const reason = `this instance cannot hold data: ${why.replace(/\.$/, "")}. ${remedy}`;
    const until = mayRetry ? runtime.monotonic() + RETRY_MS : Number.POSITIVE_INFINITY;
    this.#failure = { code: "NODE_FAILED", reason, until };
    log.error("The node of this instance has failed.", { reason: why });
  }

  #report(): Report {
    const view = this.#member?.view;
    const known = (view?.document ?? this.#document)?.members ?? this.#survey.reports;
    return {
      id: this.id,
      address: this.address,
      machine: this.#parts.machine ?? this.address.host,
      startedAt: this.#started.wallMs,
      isStopping: this.#isStopping,
      isAvailable: this.#isAvailable,
      knows: known.map(({ address }) => address),
      origin: this.#document?.origin,
      proposes: this.#bootstrapper.proposal,
      pledge: this.#bootstrapper.pledge,
      hasVeto: this.#bootstrapper.veto && true,
      member: this.#member?.id ?? this.#stored,
      view,
    };
  }

  /** Derives the public state from the reports. */
  #update(own: Report, mates: readonly Report[], obstacle?: Wait, conflict?: Wait): void {
    const members = mates.filter(({ member }) => member && hasMember(this.#document!, member));
    const wait = obstacle ?? this.#whyNotReady(own, viewsIn([own, ...members]));
    this.#wasReady ||= wait === undefined;
    const state: InstanceState = {
      role: this.#role,
      isReady: wait === undefined,
      isStopping: this.#isStopping,
      ...(wait && { code: wait.code, reason: wait.reason }),
      origin: own.origin,
      conflict: conflict?.reason,
    };
    this.#log.note(state, conflict ?? wrongSecretIn(this.#survey) ?? this.#discovery.failure);
    // An instance with other options might expect guarantees that the cluster does not give.
    const usable = this.#difference === undefined ? members : [];
    this.#announce(state, rankOwners(usable, this.ranking));
  }

  #whyNotReady(own: Report, views: readonly MemberView[]): Wait | undefined {
    if (views.length === 0) return own.member === undefined ? noOwner(this.#survey) : STARTING;
    // The clients of an owner use its own node, whatever the other owners can reach.
    const used = own.view?.isServing === true ? [own.view] : views;
    if (!used.some(({ hasMajority }) => hasMajority)) {
      return wrongSecretIn(this.#survey) ?? { code: "NO_MAJORITY", reason: used[0]!.pending! };
    }
    if (own.view?.isDiskOutdone) return DISK_FAILED;
    const connected = views.filter(({ hasMajority }) => hasMajority);
    const staysReady = this.#wasReady && views.some(({ isServing }) => isServing);
    const hasQuorum = used.some(({ hasMajority, lacksQuorum }) => hasMajority && !lacksQuorum);
    const wait = staysReady ? undefined : unsettled(own, connected);
    return wait ?? (hasQuorum ? undefined : NO_QUORUM);
  }

  get #role(): InstanceState["role"] {
    if (this.owner !== undefined) return "owner";
    if (this.#document === undefined || this.#stored !== undefined) return "waiting";
    const isJoining = this.#member !== undefined && this.#member.loop?.hasStarted !== true;
    return isJoining && !this.#member!.hasLeft ? "joining" : "standby";
  }

  #announce(state: InstanceState, ranking: OwnerRanking): void {
    if (JSON.stringify([state, ranking]) === JSON.stringify([this.state, this.ranking])) return;
    this.state = state;
    this.ranking = ranking;
    for (const listener of [...this.#listeners]) listener();
  }
}

const viewsIn = (reports: readonly Report[]): MemberView[] =>
  reports.flatMap(({ view }) => view ?? []);
