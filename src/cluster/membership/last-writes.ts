/**
 * Delays a membership change until the staying members have the writes of the leaving members.
 *
 * A leaving member first stops acknowledging writes that no staying member has: see
 * acknowledgementsFor(), and isClosing() for a datacenter. It then delivers what it has stored for
 * the others, and reports that on every link, after its writes. A staying member waits for that
 * report, and then for the copies and values that it still has to fetch. A lost link never replaces
 * the report. Only an operator or the autopilot can give up on it.
 */
import { shellWord } from "../../base/shell-word.ts";
import { nameOf, namesOf } from "../placement/peer-list.ts";
import { type Member, takersOf } from "../placement/topology.ts";
import { isMajority } from "../quorum/levels.ts";
import { isPiloted, type TopologyChange, type TopologyDocument } from "./document.ts";
import type { TopologyKeeperParts } from "./keeper-parts.ts";
import type { Progress } from "./messages.ts";
import { leavingWithRack, removesDatacenter } from "./rack-changes.ts";

export interface DeliveringKeeper {
  readonly document: TopologyDocument;
  toldBy(member: Member): Progress | undefined;
}

export interface WritesWait {
  /** The explanation for operators. Omitted while the joining members are still copying. */
  readonly text?: string;
}

type LastWritesParts = Pick<
  TopologyKeeperParts,
  "peers" | "ring" | "readiness" | "persisted" | "isOwed" | "isFetchingFrom" | "lacksUnstored"
>;

export class LastWrites {
  readonly #keeper: DeliveringKeeper;
  readonly #parts: LastWritesParts;

  constructor(keeper: DeliveringKeeper, parts: LastWritesParts) {
    this.#keeper = keeper;
    this.#parts = parts;
  }

  /** Makes a leaving datacenter refuse its clients once the joining members have copied the data. */
  tick(): void {
    if (!this.#hasToClose) return;
    const { ring, readiness, persisted } = this.#parts;
    const { change, version } = this.#keeper.document;
    const hasCopied = (index: number) => {
      const told = this.#keeper.toldBy(ring.topology.memberAt(index)!);
      return told?.version === version && told.isReady;
    };
    // The previous process may already have reported its writes as delivered.
    if (persisted?.document.version !== version && !change!.comes.every(hasCopied)) return;
    readiness.isDatacenterClosing = true;
    readiness.publish();
  }

  get #hasToClose(): boolean {
    const { document } = this.#keeper;
    const { ring, readiness } = this.#parts;
    return (
      document.change?.step === "copying" &&
      removesDatacenter(document, ring.topology.self.datacenter) &&
      !readiness.isDatacenterClosing
    );
  }

  /** The leaving members that this node cannot reach, and without which the change cannot advance. */
  get silent(): Member[] {
    const { document } = this.#keeper;
    const { step, awaited, givenUp } = document.change ?? {};
    return this.#senders.filter((member) => {
      if (this.#parts.peers.isUp(member) || givenUp?.includes(member.index)) return false;
      // A datacenter may have been running commands when it began to refuse its clients.
      if (step === "reading") return removesDatacenter(document, member.datacenter);
      return awaited?.includes(member.index) ?? step === "copying";
    });
  }

  /** Explains the wait for the silent members, or is undefined if there are none. */
  get silenceText(): string | undefined {
    const { silent } = this;
    if (silent.length === 0) return undefined;
    const { document } = this.#keeper;
    const { self } = this.#parts.ring.topology;
    const wait = `it waits for ${namesOf(silent)}, which ${nameOf(self)} cannot reach, and which may hold the only copy of acknowledged writes`;
    if (isPiloted(document)) return wait;
    const names = silent.map((member) => shellWord(nameOf(member)));
    const flags = names.map((name) => `--lose-writes ${name}`).join(" ");
    const orCancel =
      document.change!.step === "reading"
        ? ""
        : ", or cancel the change with ringlet member cancel";
    return `${wait}: restart ${names.length === 1 ? "it" : "them"} or restore the link${orCancel}. To continue without those writes, run \`ringlet member remove ${names[0]} ${flags}\``;
  }

  /** Defined while this node delivers or awaits the writes of leaving members. */
  get wait(): WritesWait | undefined {
    const senders = this.#senders;
    if (senders.length === 0) return undefined;
    if (this.#hasToClose) return {};
    const change = this.#keeper.document.change!;
    const { self } = this.#parts.ring.topology;
    if (senders.includes(self)) return this.#delivery(change);
    return change.goes.includes(self.index) ? undefined : this.#reception(change, senders);
  }

  /**
   * The members that report in the current step. A member whose rack stays reports before its ranges
   * are copied, so that the other replicas can take its place if it fails during the copy.
   */
  get #senders(): Member[] {
    const { document } = this.#keeper;
    const { step, goes = [] } = document.change ?? {};
    if (goes.length === 0 || step === "waiting" || step === "settling") return [];
    const withRack = leavingWithRack(document).map(({ index }) => index);
    const indexes = step === "writing" ? goes.filter((one) => !withRack.includes(one)) : withRack;
    return indexes.map((index) => this.#parts.ring.topology.memberAt(index)!);
  }

  #delivery({ step, goes }: TopologyChange): WritesWait | undefined {
    const { peers, ring, isOwed } = this.#parts;
    const { self, members } = ring.topology;
    const owed =
      step === "writing"
        ? this.#owedForMajority(goes)
        : members.filter((one) => !goes.includes(one.index) && isOwed(one));
    const connected = owed.find((member) => peers.isUp(member));
    if (connected !== undefined) return { text: deliveryText(self, connected) };
    if (step === "reading" || owed.length === 0) return undefined;
    return {
      text: `${deliveryText(self, owed[0]!)}, which is down: start it again, or cancel the change with ringlet member cancel`,
    };
  }

  /** Returns the replicas that may lack this node's writes, in the ranges where no majority has them. */
  #owedForMajority(goes: readonly number[]): Member[] {
    const { peers, ring, isOwed } = this.#parts;
    const { self } = ring.topology;
    return ring.sets.flatMap(({ local }) => {
      if (!local.includes(self)) return [];
      const replicas = local.filter((one) => peers.isUp(one) || !goes.includes(one.index));
      const owed = replicas.filter((one) => one !== self && (!peers.isUp(one) || isOwed(one)));
      return isMajority(replicas.length - owed.length, replicas.length) ? [] : owed;
    });
  }

  #reception({ step, comes }: TopologyChange, senders: readonly Member[]): WritesWait | undefined {
    const { peers, ring, isFetchingFrom, lacksUnstored } = this.#parts;
    const { self } = ring.topology;
    const concernsSelf = (member: Member) =>
      step !== "writing" ||
      ring.sets.some((set) => set.local.includes(member) && takersOf(set).includes(self));
    if (this.silent.some(concernsSelf)) return { text: this.silenceText! };
    const running = senders.filter((member) => peers.isUp(member) && concernsSelf(member));
    for (const sender of running) {
      const { version = 0, awaitsWrites, waitsFor } = this.#keeper.toldBy(sender) ?? {};
      if (version < this.#keeper.document.version) return { text: deliveryText(sender, self) };
      if (awaitsWrites) return waitsFor === undefined ? {} : { text: waitsFor };
    }
    // A joining member copies its ranges in the next step.
    if (step === "writing" && comes.includes(self.index)) return undefined;
    // Nobody takes over the data of a leaving rack. This step can still be cancelled.
    if (step === "copying" && running.length > 0 && lacksUnstored()) {
      return {
        text: `it waits for ${nameOf(self)} to copy writes that it could not store, and that only ${namesOf(running)} may hold: raise its maxmemory, free its memory or disk, or cancel the change with ringlet member cancel`,
      };
    }
    const source = running.find((member) => isFetchingFrom(member));
    if (source === undefined) return undefined;
    return { text: `it waits for ${nameOf(self)} to copy the writes of ${nameOf(source)}` };
  }
}

const deliveryText = (from: Member, to: Member): string =>
  `it waits for ${nameOf(from)} to deliver its writes to ${nameOf(to)}`;
