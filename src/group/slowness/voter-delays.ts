/**
 * Compares the voters of a group. A voter's delay is the time that it would need to commit as the
 * leader: the round trip to a majority, plus a write to its disk. The round trip includes the wait
 * for the processor. One slow voter raises only its own delay, because the others have a majority
 * without it.
 */
import { PauseDetector } from "../../base/pause-detector.ts";
import type { Runtime } from "../../base/runtime.ts";
import { lagLimitMs, Slowness } from "../../base/slowness.ts";
import { majority } from "../../raft/configuration.ts";
import type { LogIndex, NodeId } from "../../raft/position.ts";
import type { GroupLinks } from "../links/links.ts";
import { nodeOf } from "../membership/member-id.ts";
import { datacenterOf } from "../membership/voters.ts";
import { DiskDelay } from "./disk-delay.ts";
import { type DelayReport, decodeReport, encodeReport } from "./report.ts";

export interface VoterDelaysParts {
  readonly links: GroupLinks;
  readonly channel: string;
  readonly runtime: Pick<Runtime, "monotonic">;
  /** Returns true while work that says nothing about this machine delays the member. */
  isOccupied(): boolean;
}

/** With fewer voters, every commit needs all of them, whichever voter leads. */
const MIN_VOTERS = 3;
/** The minimum interval between reports, in ms. */
const ROUND_MS = 125;
/** The interval between reports while the group is idle and no voter lags, in ms. */
const RESTING_ROUND_MS = 1000;
/** A group is idle with at most this many entries per round. Some entries only advance the time. */
const MAX_IDLE_ENTRIES = 2;
/** The part of a gap between two rounds beyond this many ms is a pause of the process. */
const PAUSE_MS = 400;
/** A voter that has sent no report for this long is left out, in ms. */
const STALE_MS = 3000;
/** The number of measurements of which the median is used. */
const WINDOW = 6;
/** Between datacenters, up to this multiple of the fastest round trip is distance and not delay. */
const DISTANCE_FACTOR = 2;

interface Heard {
  readonly report: DelayReport;
  readonly at: number;
  readonly roundTrips: Samples;
}

export class VoterDelays {
  readonly disk: DiskDelay;
  readonly #parts: VoterDelaysParts;
  readonly #pauses = new PauseDetector();
  readonly #slowness = new Slowness<string>();
  readonly #heard = new Map<string, Heard>();
  /** The fastest round trip ever to each voter of another datacenter, in ms. */
  readonly #distances = new Map<string, number>();
  readonly #writes = new Samples();
  /** The delays of the last round, including this node's. */
  readonly #delays = new Map<string, number>();
  #roundAt = 0;
  /** The rounds since the group was busy, or since anything has suggested that a voter lags. */
  #calmRounds = 0;
  /** The end of the log at the last round. */
  #roundIndex: LogIndex = 0;

  constructor(parts: VoterDelaysParts) {
    this.#parts = parts;
    this.disk = new DiskDelay(parts.runtime);
  }

  /** Returns a voter's current delay in ms, or undefined if it is unknown. */
  delayOf(node: string): number | undefined {
    return this.#delays.get(node);
  }

  roundTripTo(node: string): number | undefined {
    return this.#heard.get(node)?.roundTrips.median;
  }

  /** Returns true from when a voter is found slow until it has been stable for a while. */
  isSlow(node: string): boolean {
    if (this.#slowness.isSlow(node)) return true;
    // A node that rarely runs, or has just restarted, has had few rounds to judge itself.
    const isSelf = node === this.#parts.links.self;
    return isSelf && [...this.#heard.values()].some(({ report }) => report.isReceiverSlow);
  }

  received(from: string, packet: Uint8Array): void {
    const { links, runtime } = this.#parts;
    const report = decodeReport(packet);
    const at = runtime.monotonic();
    const roundTrips = this.#heard.get(from)?.roundTrips ?? new Samples();
    this.#heard.set(from, { report, at, roundTrips });
    if (report.isReceiverSlow || !isShort(report.delayMs)) this.#calmRounds = 0;
    if (report.echo === undefined) return;
    const ms = Math.max(0, at - report.echo);
    roundTrips.add(ms);
    if (!isShort(this.#beyondDistance(from, ms))) this.#calmRounds = 0;
    if (datacenterOf(from) === datacenterOf(links.self)) return;
    this.#distances.set(from, Math.min(ms, this.#distances.get(from) ?? ms));
  }

  /** Called when the link to a node is lost. The node may return with another monotonic clock. */
  lost(node: string): void {
    this.#heard.delete(node);
    this.#delays.delete(node);
    this.#calmRounds = 0;
  }

  /**
   * Judges the voters and queues this node's reports, if a round is due. `lastIndex` is the end of
   * the log.
   */
  tick(voters: readonly NodeId[], leader: NodeId | undefined, lastIndex: LogIndex): void {
    const { links, runtime, isOccupied } = this.#parts;
    const now = runtime.monotonic();
    const isBusy = lastIndex - this.#roundIndex > MAX_IDLE_ENTRIES;
    if (isBusy || !isShort(this.disk.ms)) this.#calmRounds = 0;
    if (now - this.#roundAt < (this.#calmRounds > WINDOW ? RESTING_ROUND_MS : ROUND_MS)) return;
    this.#pauses.tick(now);
    this.#roundAt = now;
    this.#roundIndex = lastIndex;
    this.#delays.clear();
    const others = voters.map(nodeOf).filter((node) => node !== links.self);
    if (voters.length < MIN_VOTERS || others.length === voters.length) {
      this.#heard.clear();
      this.#calmRounds = 0;
      return;
    }
    for (const [node, { at, report }] of this.#heard) {
      if (now - at > STALE_MS || !others.includes(node)) this.#heard.delete(node);
      else if (report.delayMs !== undefined) this.#delays.set(node, report.delayMs);
    }
    this.#writes.add(this.disk.ms);
    const quorum = majority(voters.length);
    const delayMs = isOccupied() ? undefined : this.#ownDelay(quorum - 1);
    if (delayMs !== undefined) this.#delays.set(links.self, delayMs);
    const isLeader = (node: string) => leader !== undefined && node === nodeOf(leader);
    this.#slowness.observe(this.#delays, quorum, this.#pauses.runningMs(PAUSE_MS), isLeader);
    for (const node of others) this.#report(node, now, delayMs);
    const isCalm = (node: string) =>
      isShort(this.#delays.get(node)) && this.#slowness.isSettled(node);
    this.#calmRounds = isCalm(links.self) && others.every(isCalm) ? this.#calmRounds + 1 : 0;
  }

  /** Returns the part of a round trip that the distance to a voter does not explain. */
  #beyondDistance(node: string, roundTripMs: number): number {
    return Math.max(0, roundTripMs - DISTANCE_FACTOR * (this.#distances.get(node) ?? 0));
  }

  /** Returns undefined if fewer than `needed` other voters have been measured. */
  #ownDelay(needed: number): number | undefined {
    const delays = [...this.#heard].flatMap(([node, { roundTrips }]) => {
      const { median } = roundTrips;
      return median === undefined ? [] : this.#beyondDistance(node, median);
    });
    const networkMs = delays.sort((a, b) => a - b)[needed - 1];
    return networkMs === undefined ? undefined : networkMs + (this.#writes.median ?? 0);
  }

  #report(to: string, sentAt: number, delayMs: number | undefined): void {
    const { links, channel } = this.#parts;
    const heard = this.#heard.get(to);
    const echo = heard && heard.report.sentAt + (sentAt - heard.at);
    const isReceiverSlow = this.#slowness.isSlow(to);
    links.send(to, channel, encodeReport({ sentAt, echo, delayMs, isReceiverSlow }));
  }
}

/** Returns true if a delay is known, and is no lag however fast the other voters are. */
const isShort = (ms: number | undefined): boolean => ms !== undefined && ms <= lagLimitMs(0);

/** The latest measurements of one duration. */
class Samples {
  readonly #values: number[] = [];

  add(ms: number): void {
    if (this.#values.push(ms) > WINDOW) this.#values.shift();
  }

  /** Undefined until there are enough measurements. */
  get median(): number | undefined {
    if (this.#values.length < WINDOW) return undefined;
    const sorted = [...this.#values].sort((a, b) => a - b);
    return (sorted[WINDOW / 2 - 1]! + sorted[WINDOW / 2]!) / 2;
  }
}
