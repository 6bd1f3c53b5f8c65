/**
 * Switches the cluster from the initial ring format (src/base/ring-format.ts) to the latest one.
 *
 * A member switches when it has seen that no member is a Dynomite node or postpones the switch, or
 * when a peer reports that it has switched. A member sends that report before any frame in the new
 * format, so no agreement protocol is needed. The switch is permanent: from then on, Dynomite nodes
 * are refused.
 */
import { flagName } from "../../base/advice.ts";
import { formatHostPort } from "../../base/host-port.ts";
import type { Logger } from "../../base/logger.ts";
import { featuresOf, LATEST_RING_FORMAT, RING_FORMAT } from "../../base/ring-format.ts";
import type { Runtime } from "../../base/runtime.ts";
import type { Settings } from "../../base/settings/settings.ts";
import type { Member, Topology } from "../placement/topology.ts";
import type { FormatBlocker, FormatView } from "../ring-api.ts";
import type { Peer, Peers } from "./peers.ts";

/** Stores the ring format across restarts. */
export interface StoredFormat {
  /** The format that the previous run used. */
  readonly format: number;
  /** Stores the format. No later write reaches the disk or leaves the node before it is stored. */
  storeFormat(format: number): void;
}

export interface FormatSwitchParts {
  readonly topology: Topology;
  readonly peers: Peers;
  readonly runtime: Pick<Runtime, "monotonic" | "advice">;
  readonly settings: Settings;
  readonly log: Logger;
  /** Undefined if the node has no data directory. */
  readonly stored: StoredFormat | undefined;
  /** False if the data is stored in backends. Such a ring always uses the initial format. */
  readonly isEmbedded: boolean;
  /** Returns true if the node has started with data from an earlier run. */
  hasStoredData(): boolean;
  /** Returns true if this node has heard of a newer topology than the one in use. */
  isTopologyStale(): boolean;
  /** Puts the latest format into effect on this node. */
  use(): void;
  /** Sends this node's state to all peers. */
  announce(): void;
}

/**
 * How long members may take to connect after this node has started, in ms. This is twice the
 * default of the longest reconnect delay.
 */
const CONNECT_MS = 10_000;

export class FormatSwitch implements FormatView {
  readonly #parts: FormatSwitchParts;
  #hasSwitched: boolean;
  /** The indexes of the members that have connected as Ringlet nodes since this node started. */
  readonly #seen = new Set<number>();
  /** The indexes of members that were refused as Dynomite nodes and have not connected since. */
  readonly #refusedDynomites = new Set<number>();
  /** Undefined until start() is called. */
  #startedAt: number | undefined;
  #logged: string | undefined;
  /** False in a new cluster, which passes through the initial format while its members connect. */
  #hasUsedOlderFormat = false;

  constructor(parts: FormatSwitchParts) {
    this.#parts = parts;
    this.#hasSwitched = (parts.stored?.format ?? RING_FORMAT.initial) !== RING_FORMAT.initial;
    if (this.#hasSwitched) parts.use();
    parts.settings.onChange("formatUpgrade", () => {
      this.consider();
      parts.announce();
    });
  }

  get current(): number {
    return this.#hasSwitched ? LATEST_RING_FORMAT : RING_FORMAT.initial;
  }

  get hasUpgraded(): boolean {
    return this.#hasUsedOlderFormat && !this.#isPending;
  }

  /** True if this node prevents the switch. */
  get isPostponed(): boolean {
    return this.#parts.settings.get("formatUpgrade") === "postpone";
  }

  get blockers(): FormatBlocker[] {
    if (!this.#isPending) return [];
    return this.#parts.topology.members.flatMap((member) => {
      const reason = this.#blockedBy(member);
      return reason === undefined ? [] : [{ member, reason }];
    });
  }

  get pending(): string | undefined {
    return this.#isPending ? explain(this.blockers) : undefined;
  }

  get awaitsUnseen(): boolean {
    const { blockers } = this;
    return blockers.length > 0 && blockers.every(({ reason }) => reason === "unseen");
  }

  get isHeldBack(): boolean {
    return this.blockers.some(({ reason }) => reason !== "unseen" || this.#hasUsedOlderFormat);
  }

  /** Allows the switch from now on. Must be called after the data files have been opened. */
  start(): void {
    const { runtime, stored, hasStoredData } = this.#parts;
    this.#startedAt = runtime.monotonic();
    if (this.#isPending && hasStoredData()) this.#hasUsedOlderFormat = true;
    if (this.#hasSwitched && stored !== undefined && stored.format < LATEST_RING_FORMAT) {
      this.#hasUsedOlderFormat = true;
      this.#switch();
    }
    this.consider();
  }

  /**
   * Switches if every member allows it, and otherwise returns the reason. Must be called
   * periodically.
   */
  consider(): string | undefined {
    if (!this.#isPending) return undefined;
    const { blockers } = this;
    const maySwitch = this.#startedAt !== undefined && !this.#parts.isTopologyStale();
    if (blockers.length === 0 && maySwitch) this.#switch();
    if (blockers.some(({ reason }) => reason !== "unseen")) this.#hasUsedOlderFormat = true;
    if (blockers.length > 0) this.#logBlockers(blockers);
    return this.pending;
  }

  /** Handles the state that a peer has reported in its hello or in a STATUS frame. */
  heard({ member, session, state }: Peer): void {
    if (session === undefined || state === undefined) return;
    this.#seen.add(member.index);
    this.#refusedDynomites.delete(member.index);
    if (state.format > RING_FORMAT.initial && this.#isPending) this.#switch();
    else this.consider();
  }

  /** Returns the reason for refusing a member that has turned out to be a Dynomite node. */
  refuseDynomite(link: number): string | undefined {
    if (!this.#hasSwitched) return undefined;
    this.#refusedDynomites.add(link);
    return this.dynomiteRefusal;
  }

  /**
   * The reason for refusing dnode requests. A dnode connection does not identify its peer, so all
   * requests are refused while any member is a refused Dynomite node.
   */
  get dynomiteRefusal(): string | undefined {
    if (this.#refusedDynomites.size === 0) return undefined;
    const { memberAt } = this.#parts.topology;
    if (![...this.#refusedDynomites].some((link) => memberAt(link) !== undefined)) return undefined;
    return `the cluster has permanently switched to ring format ${LATEST_RING_FORMAT}, which Dynomite does not support; replace the Dynomite node with a Ringlet node`;
  }

  get #isPending(): boolean {
    return !this.#hasSwitched && this.#parts.isEmbedded;
  }

  get #isStarting(): boolean {
    const startedAt = this.#startedAt;
    return startedAt === undefined || this.#parts.runtime.monotonic() - startedAt < CONNECT_MS;
  }

  #blockedBy(member: Member): FormatBlocker["reason"] | undefined {
    const { topology, peers, settings } = this.#parts;
    if (member === topology.self) return this.isPostponed ? "postponed" : undefined;
    const peer = peers.of(member.index);
    if (peer?.isDynomite === true) return "dynomite";
    if (!this.#seen.has(member.index)) {
      return settings.get("formatUpgrade") === "force" ? undefined : "unseen";
    }
    return peer?.state?.postponesFormat === true ? "postponed" : undefined;
  }

  #switch(): void {
    const { stored, use, announce, peers, log } = this.#parts;
    const format = LATEST_RING_FORMAT;
    this.#hasSwitched = true;
    stored?.storeFormat(format);
    // A member may have become a Dynomite node after the peer that reported the switch last saw it.
    for (const { member, dnode } of peers.all) dnode?.close(this.refuseDynomite(member.index)!);
    use();
    announce();
    // Under the autopilot, a node starts at every promotion.
    const isRoutine = this.#parts.topology.self.isPiloted && !this.#hasUsedOlderFormat;
    log[isRoutine ? "debug" : "info"](
      this.#hasUsedOlderFormat
        ? `The cluster has switched to ring format ${format}, which has ${featuresOf(format)}. The switch is permanent: Dynomite nodes can no longer be members.`
        : `The cluster uses ring format ${format}, which has ${featuresOf(format)}.`,
    );
    if (this.isPostponed) {
      log.warn(
        `${flagName(this.#parts.runtime.advice, "--format-upgrade")} postpone has no effect, because the cluster has already switched.`,
      );
    }
  }

  #logBlockers(blockers: readonly FormatBlocker[]): void {
    // A ring with Dynomite members is not expected to switch.
    if (blockers.some(({ reason }) => reason === "dynomite")) return;
    if (this.#isStarting && blockers.some(({ reason }) => reason === "unseen")) return;
    const text = explain(blockers);
    if (text === this.#logged) return;
    this.#logged = text;
    this.#parts.log.info(`The cluster still uses ring format ${this.current}. ${text}.`);
  }
}

/** The description of each kind of blocker, and its remedy. */
const REMEDIES: Readonly<Record<FormatBlocker["reason"], (members: string) => string>> = {
  dynomite: (members) => `Replace the Dynomite nodes with Ringlet nodes: ${members}`,
  postponed: (members) =>
    `Run CONFIG SET format-upgrade auto on the members that postpone the switch: ${members}`,
  unseen: (members) =>
    `Start or remove the members that this node has not seen since it started: ${members} (if they are Ringlet nodes, CONFIG SET format-upgrade force switches without them)`,
};

/** The number of members that an explanation names for each reason. */
const MAX_NAMED = 5;

/** Returns sentences that say what to do about the blockers, without the final full stop. */
function explain(blockers: readonly FormatBlocker[]): string {
  if (blockers.length === 0) return "The switch will happen within seconds";
  const sentences = Object.entries(REMEDIES).flatMap(([kind, remedy]) => {
    const names = blockers
      .filter(({ reason }) => reason === kind)
      .map(({ member }) => formatHostPort(member.address));
    if (names.length === 0) return [];
    const more = names.length > MAX_NAMED ? ` and ${names.length - MAX_NAMED} more` : "";
    return remedy(`${names.slice(0, MAX_NAMED).join(", ")}${more}`);
  });
  return sentences.join(". ");
}
