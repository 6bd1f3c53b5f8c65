/**
 * Handles membership requests from operators and joining nodes. Each request is validated, and
 * either starts a change or is refused with advice on what to do.
 */

import { type Advice, flagName } from "../../base/advice.ts";
import { RingletError } from "../../base/errors.ts";
import { toHex } from "../../base/hex.ts";
import { addressKey, formatHostPort, type HostPort, parseAddress } from "../../base/host-port.ts";
import { objectOptionFor } from "../../base/settings/object-names.ts";
import { isFormer } from "../../link/former-address.ts";
import { nameOf, namesOf } from "../placement/peer-list.ts";
import type { Member } from "../placement/topology.ts";
import { mayMoveMajority, requireMajorities } from "./cancellation.ts";
import { ChangeChecks } from "./checks.ts";
import { STEPS, type StoredRecovery, type TopologyDocument } from "./document.ts";
import {
  changeText,
  REFUSED_FOR_NOW,
  refused,
  requireQuiet,
  TemporaryRefusal,
  withoutChange,
  withoutWritesOf,
} from "./edits.ts";
import { forecastText } from "./forecast.ts";
import { switchAdvice, switchForecast, withHash } from "./hash-switch.ts";
import type { DecidingKeeper, TopologyKeeperParts } from "./keeper-parts.ts";
import type {
  AcceptedLosses,
  GrowthNotes,
  JoinRequest,
  MemberChangeRequest,
  TopologyAnswers,
  WantedChange,
} from "./messages.ts";
import { type JoinOptions, type MemberPlan, planned, rackOf } from "./plans.ts";
import { surveyMembers } from "./recovery/survivor.ts";
import { conflictOf } from "./shared-settings.ts";

/** The time within which members that an operator has announced must start, in milliseconds. */
const ANNOUNCED_MS = 600_000;

function noAuthentication(advice: Advice | undefined): string {
  const names = advice
    ? "requirepass or ticketKeys"
    : "--requirepass (or RINGLET_REQUIREPASS) or --ticket-keys; in createNode(), set requirepass or ticketKeys";
  return `the cluster requires clients to authenticate, and the new node has neither a password nor ticket keys, so it would serve all data without AUTH: start it with ${names}`;
}

/**
 * Describes the effect of a document's change on the capacity and on the commands of clients.
 * `joiningBytes` is the memory limit of the joining member, if it is known.
 */
export type GrowthForecast = (document: TopologyDocument, joiningBytes?: number) => GrowthNotes;

export class MemberRequests {
  /** Set by the keyspace that serves the clients. Without it, plans and joins have no report. */
  growth: { forecast(): Promise<GrowthForecast> } | undefined;
  /** Set by the strict shards. Completes the document that starts a change, or throws RING_REFUSED. */
  amend: (next: TopologyDocument, plan: MemberPlan) => TopologyDocument = (next) => next;
  readonly #keeper: DecidingKeeper;
  readonly #parts: TopologyKeeperParts;
  readonly #checks: ChangeChecks;
  /** The change that commit() starts, and the topology version for which it was planned. */
  #plan: { readonly start: () => Promise<string>; readonly version: number } | undefined;

  constructor(keeper: DecidingKeeper, parts: TopologyKeeperParts) {
    this.#keeper = keeper;
    this.#parts = parts;
    this.#checks = new ChangeChecks(keeper, parts);
  }

  /**
   * Admits a new member, or a member that has lost its state. Resolves to the member's index and
   * the topology. Rejects with RING_BUSY, RING_REFUSED or RING_REFUSED_FOR_NOW.
   */
  async join({
    requiresAuth,
    agreed = {},
    maxMemoryBytes,
    isObject,
    ...joining
  }: JoinRequest): Promise<TopologyAnswers["join"]> {
    const name = formatHostPort(joining.address);
    // The messages are about the configuration of the joining node, whatever runs this member.
    const advice = isObject ? { optionFor: objectOptionFor } : undefined;
    try {
      // The strict databases in the document outrank the flag of the new node.
      const { strict } = this.#keeper.document;
      const refusal = this.#parts.refusalOf({
        ...joining,
        ...(strict && { strict: strict.databases }),
      });
      if (refusal !== undefined) throw refused(refusal);
      const membersRequireAuth =
        requiresAuth === false ? await this.#anyRequiresAuth() : this.#parts.requiresAuth();
      const same = this.#identify(joining);
      // A member that an operator has announced is in the topology before its first start.
      const isFirst =
        same === undefined || this.#keeper.document.change?.comes.includes(same.index) === true;
      if (membersRequireAuth && requiresAuth !== true)
        this.#checkUnprotected(name, isFirst, advice);
      const settings = this.#parts.sharedSettings();
      // A member that restarts may differ, so that a rolling restart can change a setting.
      const conflict = isFirst
        ? conflictOf(agreed, this.#keeper.document, settings, advice)
        : undefined;
      if (conflict !== undefined) throw refused(conflict);
      if (same !== undefined) {
        if (!this.#parts.peers.isUp(same)) {
          const document = this.present;
          const forecast = isFirst ? await this.growth?.forecast() : undefined;
          const growth = forecast?.(document, maxMemoryBytes);
          return { document, self: same.index, membersRequireAuth, settings, growth };
        }
        throw new TemporaryRefusal(
          `${name} is the address of a member that is up: give the new member a different address (${advice?.optionFor("--bind") ?? "--bind, --dyn-listen or --dyn-advertise"})`,
        );
      }
      // Check for another change first. Its joining member may not be up yet, which is no reason to
      // refuse this join.
      requireQuiet(this.#keeper.document);
      await this.#checks.tidied();
      this.#checks.requireAll();
      const forecast = this.growth?.forecast();
      const document = await this.#begin({ comes: [{ ...joining, advice }], goes: [] });
      const growth = (await forecast)?.(document, maxMemoryBytes);
      return { document, self: document.change!.comes[0]!, membersRequireAuth, settings, growth };
    } catch (error) {
      if (error instanceof RingletError && error.code === "RING_REFUSED") {
        this.#parts.log.warn(`${name} is refused as a member: ${error.message}.`);
      }
      if (error instanceof TemporaryRefusal) throw new RingletError(REFUSED_FOR_NOW, error.message);
      throw error;
    }
  }

  /** Returns true if this member, or any other that answers, requires clients to authenticate. */
  async #anyRequiresAuth(): Promise<boolean> {
    if (this.#parts.requiresAuth()) return true;
    const answers = await Promise.all(
      this.#parts.peers.open.map(({ member }) =>
        this.#keeper.ask(member.index, { type: "requires-auth" }),
      ),
    );
    return answers.includes(true);
  }

  /**
   * Throws RING_REFUSED for the first join of a node without authentication. A member that restarts
   * is accepted, so that operators can remove the password with a rolling restart.
   */
  #checkUnprotected(name: string, isFirst: boolean, advice: Advice | undefined): void {
    const { log } = this.#parts;
    if (isFirst) throw refused(noAuthentication(advice));
    log.warn(
      `${name} restarts with neither ${flagName(advice, "--requirepass")} nor ${flagName(advice, "--ticket-keys")}, and serves all data without AUTH unless its data directory has a password.`,
    );
  }

  /**
   * Starts the departure of a member, and resolves to a description of the change. Rejects with
   * RING_BUSY or RING_REFUSED.
   */
  async part({ action, member: wanted, accepts }: MemberChangeRequest): Promise<string> {
    const { change } = this.#keeper.document;
    if (action === "remove" && change !== undefined) {
      const accepted = accepts?.writes?.map((name) => this.#memberNamed(name)) ?? [];
      const going = accepted.filter(({ index }) => change.goes.includes(index));
      if (going.length > 0 && going.includes(this.#memberNamed(wanted))) return this.giveUp(going);
    }
    requireQuiet(this.#keeper.document);
    const isUp = this.#parts.peers.isUp(this.#memberNamed(wanted));
    if (action === "leave" && !isUp) {
      throw refused(`${wanted} is down: start it again, or use ringlet member remove`);
    }
    if (action === "remove" && isUp) {
      throw refused(`${wanted} is up: use ringlet member leave, so that it hands over its data`);
    }
    return this.change({ adds: [], removes: [wanted], accepts });
  }

  /**
   * Lets the current change continue without the undelivered writes of leaving members that are
   * down. Rejects with RING_BUSY, RING_REFUSED or RING_UNDECIDED.
   */
  async giveUp(members: readonly Member[]): Promise<string> {
    const { peers, log } = this.#parts;
    const running = members.find((member) => peers.isUp(member));
    if (running !== undefined) {
      throw refused(
        `${nameOf(running)} is up, and can still deliver its writes; nothing was changed. Wait for the change, or stop that member first`,
      );
    }
    const next = withoutWritesOf(
      this.#keeper.document,
      members.map(({ index }) => index),
    );
    const decided = await this.#keeper.decide(next);
    if (decided === undefined) throw undecided(this.#keeper);
    if (JSON.stringify(decided.change) !== JSON.stringify(next.change)) throw overtaken();
    const names = namesOf(members);
    log.warn(
      "The membership change continues without members that are down. Writes that only they held are lost.",
      { members: names },
    );
    return `${changeText(next.change!)}. It no longer waits for the writes of ${names}`;
  }

  /**
   * Starts a change of several members, and resolves to a description of the change. Rejects with
   * RING_BUSY or RING_REFUSED.
   */
  async change(wanted: WantedChange, runningAtPlan?: readonly Member[]): Promise<string> {
    requireQuiet(this.#keeper.document);
    const plan = this.#planOf(wanted);
    const wereRunning = runningAtPlan ?? this.#runningIn(plan);
    const going = plan.goes.map((index) => this.#parts.ring.topology.memberAt(index)!);
    await this.#checks.tidied();
    this.#checks.requireAll(going);
    const { writes = [] } = wanted.accepts ?? {};
    const running = this.#runningIn(plan);
    const failed = wereRunning.find(
      (one) => !running.includes(one) && !writes.includes(nameOf(one)),
    );
    if (failed !== undefined) {
      throw new TemporaryRefusal(
        `${nameOf(failed)} has become unreachable since its removal was planned, and may hold the only copy of acknowledged writes; nothing was changed. Try again when it is back, or create a new plan to remove it without those writes`,
      );
    }
    const awaited = running.map(({ index }) => index);
    const lost = this.#checks.requireWrites(going, writes);
    // Report an invalid plan before contacting other members.
    const next = this.#planned(plan);
    const dead = new Set([...lost, ...this.#deadWithoutHeir(next, going)]);
    const givenUp = [...dead].map(({ index }) => index);
    await this.#checks.requireNoLoss(next);
    if (wanted.version !== undefined && wanted.version !== this.#keeper.document.version) {
      throw new RingletError("RING_BUSY", "the members have changed since this change was planned");
    }
    const { change } = await this.#begin({ ...plan, givenUp, awaited }, wanted.recovery);
    const waits = plan.comes.map(({ address }) => formatHostPort(address)).join(", ");
    return waits === ""
      ? changeText(change!)
      : `${changeText(change!)}. Start ${waits} with --join within ${ANNOUNCED_MS / 60_000} minutes`;
  }

  /** Returns the leaving members that are up. */
  #runningIn({ goes }: MemberPlan): Member[] {
    const { peers, ring } = this.#parts;
    return ring.topology.members.filter((one) => goes.includes(one.index) && peers.isUp(one));
  }

  /**
   * Returns the leaving members that are down and whose rack the change removes. Quorums must not
   * wait for them, or a ring of three racks could never complete the change. No write is lost: a
   * datacenter that stays loses at most one rack, so each new majority overlaps each former one.
   */
  #deadWithoutHeir({ members, change }: TopologyDocument, going: readonly Member[]): Member[] {
    const racks = new Set(members.filter(({ index }) => !change!.goes.includes(index)).map(rackOf));
    return going.filter((member) => !this.#parts.peers.isUp(member) && !racks.has(rackOf(member)));
  }

  /**
   * Describes which data a change would move to which members. commit() starts the change. Throws
   * RING_BUSY or RING_REFUSED.
   */
  plan(change: WantedChange, forecast?: GrowthForecast): string {
    const document = this.present;
    const plan = this.#planOf(change);
    const next = this.#planned(plan);
    const running = this.#runningIn(plan);
    this.#plan = { start: () => this.change(change, running), version: document.version };
    const notes = [...(forecast?.(next).texts ?? []), switchAdvice(document, next)];
    return forecastText(document, next, this.#parts.held(), notes.filter(Boolean));
  }

  /** Throws like plan(), but leaves the change that commit() starts as it is. */
  validate(change: WantedChange): void {
    this.#planned(this.#planOf(change));
  }

  /** Like plan(), for a switch of the hash function. */
  planHash(hash: string): string {
    const document = this.present;
    const next = withHash(document, hash);
    this.#checks.requireHashSwitch();
    this.#plan = { start: () => this.#switchHash(hash), version: document.version };
    return switchForecast(next);
  }

  async #switchHash(hash: string): Promise<string> {
    await this.#checks.tidied();
    this.#checks.requireAll();
    const decided = await this.#keeper.decide(withHash(this.present, hash));
    if (decided === undefined) throw undecided(this.#keeper);
    if (decided.hash !== hash) {
      throw new RingletError(
        "RING_BUSY",
        "another change began first, and the hash function was not changed: see ringlet member status",
      );
    }
    await this.#checks.installedEverywhere(decided.version);
    return "The ring now places keys by Redis Cluster hash slot. Give new members --hash slot, or no --hash.";
  }

  /** Starts the change last planned on this node. Rejects with RING_BUSY or RING_REFUSED. */
  async commit(): Promise<string> {
    const plan = this.#plan;
    if (plan === undefined) {
      throw refused("this node has no plan: create one on this node with ringlet ring plan");
    }
    if (plan.version !== this.#keeper.document.version) {
      throw refused("the members have changed since the plan was made: create a new plan");
    }
    const text = await plan.start();
    this.#plan = undefined;
    return text;
  }

  /** Cancels the current change. Rejects with RING_REFUSED if it is too late. */
  async cancel(): Promise<string> {
    const { change } = this.#keeper.document;
    const { members, self } = this.#parts.ring.topology;
    if (change?.comes.includes(self.index) === true) {
      // Forward the request to a member that stays. A node that the next version removes does not
      // announce that version, and another joining node would forward the request again.
      const staying = members.filter(
        ({ index, tokens }) => tokens.length > 0 && !change.comes.includes(index),
      );
      for (const { index } of staying) {
        const text = await this.#keeper.ask(index, { type: "cancel" });
        if (typeof text === "string") return text;
      }
      throw undecided(this.#keeper);
    }
    for (let left = STEPS.length; left > 0; left--) {
      const { document } = this.#keeper;
      const next = withoutChange(document);
      if (mayMoveMajority(document.change!)) {
        const { survivors } = await surveyMembers(this.#keeper, document.members);
        if (document !== this.#keeper.document) continue;
        requireMajorities(document, survivors);
      }
      const decided = await this.#keeper.decide(next);
      if (decided === undefined) break;
      // The change may have advanced by a step instead, in which case the loop tries again.
      if (decided.change?.id !== change?.id) return `called off: ${changeText(change!)}`;
    }
    throw undecided(this.#keeper);
  }

  #planned(plan: MemberPlan, beginning = { id: "", since: 0 }): TopologyDocument {
    const mayReassign = this.#parts.pendingFormat() === undefined;
    return this.amend(planned(this.present, { ...plan, mayReassign }, beginning), plan);
  }

  #planOf({ adds, removes, accepts, refillsRack }: WantedChange): MemberPlan {
    const going = [...removes, ...adds.flatMap(({ instead }) => instead ?? [])];
    const goes = [...new Set(going.map((name) => this.#memberNamed(name).index))];
    const comes = adds.map(({ instead, ...joining }) => ({
      ...joining,
      instead: instead === undefined ? undefined : this.#memberNamed(instead).index,
    }));
    const { groups, copies }: AcceptedLosses = accepts ?? {};
    const patienceMs = comes.length === 0 ? undefined : ANNOUNCED_MS;
    return { comes, goes, lost: groups, copies, patienceMs, refillsRack };
  }

  /**
   * The current document with the members' current addresses, which may have changed since the
   * members joined.
   */
  get present(): TopologyDocument {
    const { document } = this.#keeper;
    const { memberAt } = this.#parts.ring.topology;
    const members = document.members.map((member) => {
      const { address } = memberAt(member.index) ?? member;
      const { host, port } = address;
      return { ...member, address: isFormer(address) ? address : { host, port } };
    });
    return { ...document, members };
  }

  /**
   * Returns the member that a joining node is, or undefined if the node is new. Throws
   * TemporaryRefusal if its address belongs to another instance.
   */
  #identify({ address, instance }: JoinOptions): Member | undefined {
    const key = addressKey(address);
    const there = this.present.members.filter((member) => addressKey(member.address) === key);
    if (there.length === 0) return undefined;
    const same = there.find((member) => member.instance === instance);
    if (same !== undefined) return this.#parts.ring.topology.memberAt(same.index);
    throw new TemporaryRefusal(
      `${formatHostPort(address)} is still the address of another instance, the member ${there[0]!.place}: wait until that member has been replaced, or remove it with ringlet member remove`,
    );
  }

  #memberAt(at: HostPort): Member | undefined {
    const { members } = this.#parts.ring.topology;
    const key = addressKey(at);
    return members.find(({ address }) => addressKey(address) === key);
  }

  /** Finds a member by its address or its place name. Throws RING_REFUSED. */
  #memberNamed(name: string): Member {
    const { topology } = this.#parts.ring;
    const placed = this.#keeper.document.members.find(({ place }) => place === name);
    const at = parseAddress(name);
    const member = (at && this.#memberAt(at)) ?? (placed && topology.memberAt(placed.index));
    if (member !== undefined) return member;
    const known = topology.members.map(({ address }) => formatHostPort(address));
    throw refused(`there is no member ${name}. There are ${known.join(", ")}`);
  }

  /** Proposes a change to the members, and resolves when the change has started. */
  async #begin(plan: MemberPlan, recovery?: StoredRecovery): Promise<TopologyDocument> {
    const { runtime } = this.#parts;
    const id = toHex(runtime.randomBytes(8));
    const next = this.#planned(plan, { id, since: Math.floor(runtime.now()) });
    const hasRacks = new Set(next.members.map(rackOf)).size > 1;
    const refusal = hasRacks ? this.#parts.refusalOfRacks?.() : undefined;
    if (refusal !== undefined) throw refused(refusal);
    const decided = await this.#keeper.decide({ ...next, ...(recovery && { recovery }) });
    if (decided === undefined) throw undecided(this.#keeper);
    if (decided.change?.id === id) return decided;
    // Another proposal won.
    requireQuiet(decided);
    throw overtaken();
  }
}

const overtaken = (): RingletError =>
  new RingletError(
    "RING_BUSY",
    "the topology was updated at the same time: see ringlet member status, and try again",
  );

const undecided = ({ decisions }: DecidingKeeper): RingletError =>
  new RingletError(
    "RING_UNDECIDED",
    decisions.lacksVotes
      ? "restarted members can vote only after they have heard from the other members, and too few have: start the members that are down, and try again"
      : "no majority of the members has answered, so whether the change has begun is unknown: see ringlet status, and try again. If half or more of the members are permanently lost, use ringlet recover",
  );
