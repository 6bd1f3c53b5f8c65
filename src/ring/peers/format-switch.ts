/**
 * Switches the cluster to the newest ring format (src/base/ring-format.ts) that all members have.
 *
 * A member switches when it has seen that every member supports the format and none postpones the
 * switch, or when a peer reports that it has switched. A member sends that report before any frame
 * in the new format, so no agreement protocol is needed. The switch is permanent: from then on,
 * peers that do not support the format are refused.
 */
import { flagName } from "../../base/advice.ts";
import { formatHostPort } from "../../base/host-port.ts";
import type { Logger } from "../../base/logger.ts";
import { featuresOf, LATEST_RING_FORMAT, RING_FORMAT } from "../../base/ring-format.ts";
import type { Runtime } from "../../base/runtime.ts";
import type { Settings } from "../../base/settings/settings.ts";
import type { AgreedCapabilities } from "../../link/capability.ts";
import { FORMAT } from "../../link/ringlet-capabilities.ts";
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
  /** Returns the version of the topology in use. It is 0 until a member has joined or left. */
  topologyVersion(): number;
  /** Returns true if this node has heard of a newer topology than the one in use. */
  isTopologyStale(): boolean;
  /** Puts a format into effect on this node. */
  use(format: number): void;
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
  #current: number;
  /** The newest format that each member supported in its last session, by member index. */
  readonly #supported = new Map<number, number>();
  /** The indexes of members that were refused as Dynomite nodes and have not connected since. */
  readonly #refusedDynomites = new Set<number>();
  /** Undefined until start() is called. */
  #startedAt: number | undefined;
  #logged: string | undefined;
  /** False in a new cluster, which passes through the initial format while its members connect. */
  #hasUsedOlderFormat = false;

  constructor(parts: FormatSwitchParts) {
    this.#parts = parts;
    this.#current = parts.stored?.format ?? RING_FORMAT.initial;
    if (this.#current !== RING_FORMAT.initial) parts.use(this.#current);
    parts.settings.onChange("formatUpgrade", () => {
      this.consider();
      parts.announce();
    });
  }

  get current(): number {
    return this.#current;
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
      const reason = this.#blockedBy(member, LATEST_RING_FORMAT);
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
    this.#startedAt = this.#parts.runtime.monotonic();
    if (this.#isPending && this.#parts.hasStoredData()) this.#hasUsedOlderFormat = true;
    this.consider();
  }

  /** Switches if every member allows it. Must be called periodically. */
  consider(): void {
    if (!this.#mayHaveForgottenMembers) this.require();
  }

  /**
   * Switches to the newest format that every member allows, for a command that needs it. Returns
   * the reason if that is not the newest format of this release.
   */
  require(): string | undefined {
    if (!this.#isPending) return undefined;
    const format = this.#allowedFormat();
    const maySwitch = this.#startedAt !== undefined && !this.#parts.isTopologyStale();
    if (format > this.#current && maySwitch) this.#switchTo(format);
    const { blockers } = this;
    if (blockers.some(({ reason }) => reason !== "unseen")) this.#hasUsedOlderFormat = true;
    if (blockers.length > 0) this.#logBlockers(blockers);
    return this.pending;
  }

  /** Handles the state that a peer has reported in its hello or in a STATUS frame. */
  heard({ member, session, state }: Peer): void {
    if (session === undefined || state === undefined) return;
    const supported = session.agreed.get(FORMAT);
    this.#supported.set(member.index, supported);
    this.#refusedDynomites.delete(member.index);
    const format = Math.min(state.format, supported);
    if (format > this.#current && this.#parts.isEmbedded) this.#switchTo(format);
    else this.consider();
  }

  /** Returns the reason for refusing a peer with these capabilities. Both nodes log the text. */
  refusalOf(agreed: AgreedCapabilities): string | undefined {
    const supported = agreed.get(FORMAT);
    if (supported >= this.#current) return undefined;
    return `the cluster has permanently switched to ring format ${this.#current}, and the refused node's release supports only format ${supported}; upgrade that node`;
  }

  /** Returns the reason for refusing a member that has turned out to be a Dynomite node. */
  refuseDynomite(link: number): string | undefined {
    if (this.#current === RING_FORMAT.initial) return undefined;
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
    return `the cluster has permanently switched to ring format ${this.#current}, which Dynomite does not support; replace the Dynomite node with a Ringlet node`;
  }

  get #isPending(): boolean {
    return this.#current < LATEST_RING_FORMAT && this.#parts.isEmbedded;
  }

  /**
   * True while older members that this node does not know of may still connect. A node without a
   * data directory forgets the members that have joined it, and restarts as a ring of one.
   */
  get #mayHaveForgottenMembers(): boolean {
    const { stored, topology, topologyVersion } = this.#parts;
    const isAlone = topology.members.length === 1 && topologyVersion() === 0;
    return isAlone && stored === undefined && this.#isStarting;
  }

  get #isStarting(): boolean {
    const startedAt = this.#startedAt;
    return startedAt === undefined || this.#parts.runtime.monotonic() - startedAt < CONNECT_MS;
  }

  #allowedFormat(): number {
    const { members } = this.#parts.topology;
    for (let format = LATEST_RING_FORMAT; format > this.#current; format--) {
      if (members.every((member) => this.#blockedBy(member, format) === undefined)) return format;
    }
    return this.#current;
  }

  #blockedBy(member: Member, format: number): FormatBlocker["reason"] | undefined {
    const { topology, peers, settings } = this.#parts;
    if (member === topology.self) return this.isPostponed ? "postponed" : undefined;
    const peer = peers.of(member.index);
    if (peer?.isDynomite === true) return "dynomite";
    const supported = this.#supported.get(member.index);
    if (supported === undefined) {
      return settings.get("formatUpgrade") === "force" ? undefined : "unseen";
    }
    if (supported < format) return "older";
    return peer?.state?.postponesFormat === true ? "postponed" : undefined;
  }

  #switchTo(format: number): void {
    const { stored, use, announce, peers, log } = this.#parts;
    if (this.#current !== RING_FORMAT.initial || format < LATEST_RING_FORMAT) {
      this.#hasUsedOlderFormat = true;
    }
    this.#current = format;
    stored?.storeFormat(format);
    // A member may have been downgraded after the peer that reported the switch last saw it.
    for (const { member, session, dnode } of peers.all) {
      const refusal = session && this.refusalOf(session.agreed);
      if (refusal !== undefined) session!.close(refusal);
      dnode?.close(this.refuseDynomite(member.index)!);
    }
    use(format);
    announce();
    // Under the autopilot, a node starts at every promotion.
    const isRoutine = this.#parts.topology.self.isPiloted && !this.#hasUsedOlderFormat;
    log[isRoutine ? "debug" : "info"](
      this.#hasUsedOlderFormat
        ? `The cluster has switched to ring format ${format}, which has ${featuresOf(format)}. The switch is permanent: older releases and Dynomite nodes can no longer be members.`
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
    this.#parts.log.info(`The cluster still uses ring format ${this.#current}. ${text}.`);
  }
}

/** The description of each kind of blocker, and its remedy. */
const REMEDIES: Readonly<Record<FormatBlocker["reason"], (members: string) => string>> = {
  dynomite: (members) => `Replace the Dynomite nodes with Ringlet nodes: ${members}`,
  older: (members) => `Upgrade the members that run an older release: ${members}`,
  postponed: (members) =>
    `Run CONFIG SET format-upgrade auto on the members that postpone the switch: ${members}`,
  unseen: (members) =>
    `Start or remove the members that this node has not seen since it started: ${members} (if they run this release, CONFIG SET format-upgrade force switches without them)`,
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
