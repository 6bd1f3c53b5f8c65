/**
 * Finds this node's links that stay broken or slow although the other member is running. The node
 * publishes them in its condition, so that every member can count them.
 */
import { formatHostPort } from "../../base/host-port.ts";
import type { Logger } from "../../base/logger.ts";
import type { PauseDetector } from "../../base/pause-detector.ts";
import type { BadLink } from "../../gossip/member-condition.ts";
import { type Member, memberName } from "../placement/member.ts";
import type { Peer, Peers } from "./peers.ts";

export interface LinkWatchParts {
  readonly peers: Pick<Peers, "all">;
  readonly log: Logger;
  /** This node's datacenter. */
  readonly datacenter: string;
  /** Returns whether a member has started and answers anyone, or undefined while that is in doubt. */
  isRunning(member: Member): boolean | undefined;
}

/** A link is slow if a round trip takes this long, in ms. */
const SLOW_MS = { local: 1000, betweenDatacenters: 3000 } as const;
/** A link is reported after it has been bad for this long, and until it has been sound as long. */
const LASTING_MS = 4000;
/** An open link that has delivered nothing for this long is broken, in ms. */
const SILENT_MS = 3000;
/** The part of a gap between two ticks beyond this many ms is a pause of the process. */
const PAUSE_MS = 300;
/** A pause of this process explains late answers for this long after its end, in ms. */
const AFTER_PAUSE_MS = 2000;

interface Finding {
  readonly member: Member;
  state: BadLink["state"];
  /** The time for which the link was bad, minus the time since. At most LASTING_MS. */
  badMs: number;
  isReported: boolean;
}

export class LinkWatch {
  readonly #parts: LinkWatchParts;
  /** The links that have been bad recently, by member index. */
  readonly #findings = new Map<number, Finding>();
  #pause = { ms: 0, endedAt: Number.NEGATIVE_INFINITY };

  constructor(parts: LinkWatchParts) {
    this.#parts = parts;
  }

  /** The value of MemberCondition.badLinks. */
  get badLinks(): BadLink[] | undefined {
    const links = this.reported.map(({ member, state }) => ({ to: member.index, state }));
    return links.length === 0 ? undefined : links;
  }

  get reported(): Pick<Finding, "member" | "state">[] {
    return [...this.#findings.values()].filter(({ isReported }) => isReported);
  }

  /** See RingPort.withBadLinks(). */
  withBadLinks(reason: string): string {
    const clauses = this.reported.map(
      ({ member, state }) => `the link to ${formatHostPort(member.address)} is ${state}`,
    );
    if (clauses.length === 0) return reason;
    const others = clauses.length > 1 ? `, and ${clauses.length - 1} more` : "";
    return `${reason} (${clauses[0]}${others})`;
  }

  /** Must be called on each tick. `now` is in ms of Runtime.monotonic(). */
  tick(now: number, pauses: PauseDetector): void {
    const passedMs = pauses.runningMs(PAUSE_MS);
    const pausedMs = pauses.gapMs - passedMs;
    if (pausedMs >= this.#pause.ms || now - this.#pause.endedAt > AFTER_PAUSE_MS) {
      this.#pause = { ms: pausedMs, endedAt: now };
    }
    const { all } = this.#parts.peers;
    for (const peer of all) this.#judge(peer, all, now, passedMs);
    for (const [index, { member }] of this.#findings) {
      if (!all.some((peer) => peer.member === member)) this.#findings.delete(index);
    }
  }

  #judge(peer: Peer, all: readonly Peer[], now: number, passedMs: number): void {
    const { member } = peer;
    const state = this.#stateOf(peer, now);
    let finding = this.#findings.get(member.index);
    if (state === "sound" && finding === undefined) return;
    // Without any working link, this node cannot know whether the other members are running.
    const isCutOff = all.every((other) => this.#stateOf(other, now) === "broken");
    const isRunning = isCutOff ? false : this.#parts.isRunning(member);
    if (isRunning === false) this.#findings.delete(member.index);
    if (isRunning !== true || state === undefined) return;
    if (state === "sound") {
      this.#recover(finding!, passedMs);
      return;
    }
    finding ??= { member, state, badMs: 0, isReported: false };
    this.#findings.set(member.index, finding);
    finding.state = state;
    finding.badMs = Math.min(finding.badMs + passedMs, LASTING_MS);
    if (finding.isReported || finding.badMs < LASTING_MS) return;
    finding.isReported = true;
    this.#parts.log.warn(
      `The link to a member is ${state}, although that member is running. Check the network and any firewall between the two members.`,
      { node: memberName(member) },
    );
  }

  #recover(finding: Finding, passedMs: number): void {
    finding.badMs -= passedMs;
    if (finding.badMs > 0) return;
    this.#findings.delete(finding.member.index);
    if (!finding.isReported) return;
    this.#parts.log.info(`The link to a member is no longer ${finding.state}.`, {
      node: memberName(finding.member),
    });
  }

  /** Returns undefined if the member's own work explains its silence. */
  #stateOf(peer: Peer, now: number): BadLink["state"] | "sound" | undefined {
    const { member, session, dnode, state, heardAt = now } = peer;
    if (session === undefined) return dnode === undefined ? "broken" : "sound";
    const { delayMs } = session;
    if (delayMs === undefined || state?.isBusy) return undefined;
    const isLocal = member.datacenter === this.#parts.datacenter;
    const slowMs = isLocal ? SLOW_MS.local : SLOW_MS.betweenDatacenters;
    if (delayMs - this.#pause.ms < slowMs) return "sound";
    return now - heardAt >= SILENT_MS ? "broken" : "slow";
  }
}
