/**
 * The preconditions of a membership change. All members that must learn of the change have to be
 * reachable, and the change must not lose anything that the operator has not explicitly accepted.
 */

import { RingletError } from "../../base/errors.ts";
import { formatHostPort } from "../../base/host-port.ts";
import { LATEST_RING_FORMAT } from "../../base/ring-format.ts";
import { shellWord } from "../../base/shell-word.ts";
import { sleep } from "../../base/sleep.ts";
import { memberName } from "../placement/member.ts";
import { shareOfKeys } from "../placement/placement.ts";
import type { Member, ReplicaSet } from "../placement/topology.ts";
import { isMajority } from "../quorum/levels.ts";
import type { TopologyDocument } from "./document.ts";
import { refused, TemporaryRefusal } from "./edits.ts";
import type { DecidingKeeper, TopologyKeeperParts } from "./keeper-parts.ts";
import type { TopologyAnswers } from "./messages.ts";

/** How long a change waits for the cleanup after the previous change, in ms. */
const TIDY_MS = 5000;
/** The polling interval while a change waits, in ms. */
const LOOK_MS = 100;

export class ChangeChecks {
  readonly #keeper: DecidingKeeper;
  readonly #parts: TopologyKeeperParts;

  constructor(keeper: DecidingKeeper, parts: TopologyKeeperParts) {
    this.#keeper = keeper;
    this.#parts = parts;
  }

  /** Resolves when all members have deleted the records that moved away, or after TIDY_MS. */
  async tidied(): Promise<void> {
    const { runtime, peers } = this.#parts;
    const until = runtime.monotonic() + TIDY_MS;
    const isTidy = () =>
      this.#isClean &&
      peers.open.every(({ member }) => this.#keeper.toldBy(member)?.isClean !== false);
    while (!isTidy() && runtime.monotonic() < until) await this.#rest();
  }

  /** Resolves when all connected members have a version of the topology, or after TIDY_MS. */
  async installedEverywhere(version: number): Promise<void> {
    const { runtime, peers } = this.#parts;
    const until = runtime.monotonic() + TIDY_MS;
    const lags = () =>
      peers.open.some(({ member }) => (this.#keeper.toldBy(member)?.version ?? 0) < version);
    while (lags() && runtime.monotonic() < until) await this.#rest();
  }

  /** Throws unless all members can switch to another hash function while they run. */
  requireHashSwitch(): void {
    const { unavailableReason, pendingFormat } = this.#parts;
    const why = unavailableReason();
    if (why !== undefined) {
      throw refused(`the hash function cannot change while this cluster runs: ${why}`);
    }
    const pending = pendingFormat();
    if (pending !== undefined) {
      throw refused(
        `the hash function can change only in ring format ${LATEST_RING_FORMAT}. ${pending}`,
      );
    }
  }

  /**
   * Throws unless every member is reachable, supports membership changes and has finished cleaning
   * up. Members in `going` are exempt if they are down.
   */
  requireAll(going: readonly Member[] = []): void {
    const { peers, unavailableReason } = this.#parts;
    const why = unavailableReason();
    if (why !== undefined)
      throw refused(`members cannot join or leave while this cluster runs: ${why}`);
    const others = peers.all.filter(({ member }) => !going.includes(member) || peers.isUp(member));
    for (const { member, session, isDynomite } of others) {
      const name = memberName(member);
      if (isDynomite) throw refused(`${name} is a Dynomite node, which has a fixed member list`);
      if (session === undefined) {
        if (member.isPiloted) throw new TemporaryRefusal(`the owner ${name} is down`);
        throw new TemporaryRefusal(
          `${name} is down: start it again, or use ringlet member remove or replace. If several members are permanently lost, name them all in ringlet recover --lost, or in ringlet ring plan`,
        );
      }
    }
    const isClean = (member: Member) => this.#keeper.toldBy(member)?.isClean === true;
    if (!this.#isClean || !others.every(({ member }) => isClean(member))) {
      throw new RingletError(
        "RING_BUSY",
        "members have only just started, or are still cleaning up after the last change: try again in a few seconds",
      );
    }
  }

  /** Asks all members that are up, and throws if removing the leaving members would lose data. */
  async requireNoLoss({ change, members }: TopologyDocument): Promise<void> {
    const { runtime, peers, ring } = this.#parts;
    const { goes = [], comes = [], lost = [] } = change ?? {};
    if (goes.length === 0) return;
    const among = (indexes: readonly number[]) =>
      members.filter(({ index }) => indexes.includes(index));
    const placesOf = (indexes: readonly number[]) => among(indexes).map(({ place }) => place);
    const departure = { goes: placesOf(goes), comes: placesOf(comes), lost };
    const until = runtime.monotonic() + TIDY_MS;
    for (;;) {
      const asked = ring.topology.members.filter((member) => peers.isUp(member));
      const answers = await Promise.all(
        asked.map(({ index }) => this.#keeper.ask(index, { type: "may-go", ...departure })),
      );
      const silent = asked.find((_, i) => answers[i] === undefined);
      const objections = (answers as (TopologyAnswers["may-go"] | undefined)[]).flatMap(
        (answer) => answer?.objection ?? [],
      );
      if (silent === undefined && objections.length === 0) return;
      // Retry until the timeout, because a group may merely be electing a leader.
      if (runtime.monotonic() > until) {
        const [why = `${memberName(silent!)} did not report whether data would be lost`] =
          objections;
        const names = among(goes).map(({ address }) => formatHostPort(address));
        throw refused(`${names.join(" and ")} cannot go: ${why}`);
      }
      await this.#rest();
    }
  }

  /**
   * Returns the leaving members whose removal may lose acknowledged writes. That is the case if
   * they are down and one of their ranges has no majority of replicas up. Throws unless `accepted`
   * names all of them.
   */
  requireWrites(going: readonly Member[], accepted: readonly string[]): readonly Member[] {
    const { peers, ring } = this.#parts;
    const dead = going.filter((member) => !peers.isUp(member));
    const isLost = (replicas: readonly Member[]) =>
      replicas.some((member) => dead.includes(member)) &&
      !isMajority(replicas.filter((member) => peers.isUp(member)).length, replicas.length);
    const isSetLost = ({ local, remote }: ReplicaSet) => [local, ...remote].some(isLost);
    if (!ring.sets.some(isSetLost)) return [];
    const names = dead.map(({ address }) => formatHostPort(address));
    if (names.every((name) => accepted.includes(name))) return dead;
    const share = `${(shareOfKeys(ring.placement, isSetLost) * 100).toFixed(1)} %`;
    throw refused(
      `most replicas of ${share} of the keys are down: writes that only ${names.join(" and ")} had would be lost. Start one of them again, or accept it with ${names.map((name) => `--lose-writes ${shellWord(name)}`).join(" ")}`,
    );
  }

  get #isClean(): boolean {
    return this.#parts.foreign.isClean && !this.#parts.ring.isFenced;
  }

  #rest(): Promise<void> {
    return sleep(this.#parts.runtime, LOOK_MS);
  }
}
