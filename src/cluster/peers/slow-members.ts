/**
 * Finds the slow members of a ring, which come last as executors and for reads. Each member judges
 * the others of its datacenter by its pings (base/slowness.ts), and sends the result as its vote in
 * STATUS frames. A member is slow while a majority of its datacenter votes so. All members count
 * the same votes, including the slow one, so they choose the same executors.
 */

import type { Logger } from "../../base/logger.ts";
import type { PauseDetector } from "../../base/pause-detector.ts";
import type { Runtime, Timer } from "../../base/runtime.ts";
import { lagLimitMs, Slowness } from "../../base/slowness.ts";
import { executorOrder } from "../placement/executors.ts";
import { type Member, memberName } from "../placement/member.ts";
import { majority } from "../quorum/levels.ts";
import type { RingPort, SlowMembersView } from "../ring-api.ts";
import { CommonRoundTrip } from "./common-round-trip.ts";
import type { Peer, Peers } from "./peers.ts";
import { MAX_TICK_MS, type Responsiveness } from "./responsiveness.ts";
import { ScriptLoad } from "./script-load.ts";

/** Only this much of one silence counts as lag, so a single pause makes no member slow. In ms. */
const MAX_SILENCE_MS = 1000;
/** Extra pings shift within the tick, so that they do not keep step with a processor quota. In ms. */
const PHASE_STEP_MS = 37;
const PHASES_MS = 90;

export interface SlowMembersParts {
  readonly ring: RingPort;
  readonly runtime: Pick<Runtime, "after" | "monotonic">;
  readonly pauses: PauseDetector;
  readonly log: Logger;
  readonly peers: Peers;
  readonly responsiveness: Pick<Responsiveness, "takeWasLate">;
  /** Sends this node's state to all members. */
  announce(): void;
}

export class SlowMembers implements SlowMembersView {
  /** The values of NodeState.slow and NodeState.isBusy. */
  votes: readonly number[] = [];
  isBusy = false;
  handovers = 0;
  readonly scriptLoad = new ScriptLoad();
  readonly #parts: SlowMembersParts;
  readonly #slowness = new Slowness<number>();
  /** The process that each member was judged in, by member index. */
  readonly #runIds = new Map<number, string | undefined>();
  /** The indexes of the members that had no tokens when they were last judged. */
  readonly #joining = new Set<number>();
  readonly #listeners: (() => void)[] = [];
  readonly #commonRoundTrip = new CommonRoundTrip();
  /** The members whose votes were last counted. A membership change replaces the list. */
  #voters: readonly Member[] | undefined;
  #phaseMs = 0;
  #pingTimer: Timer | undefined;

  constructor(parts: SlowMembersParts) {
    this.#parts = parts;
  }

  get commonRttMs(): number {
    return this.#commonRoundTrip.ms;
  }

  isLagging(member: Member): boolean {
    const { peers } = this.#parts;
    return (
      peers.slow.has(member) && (peers.of(member.index)?.session?.delayMs ?? 0) > lagLimitMs(0)
    );
  }

  onChange(listener: () => void): void {
    this.#listeners.push(listener);
  }

  /** True if no member of this datacenter lags or has lagged recently, and no scripts are running. */
  get isIdle(): boolean {
    const { ring, peers } = this.#parts;
    if (peers.slow.size !== 0 || !this.scriptLoad.isIdle || this.commonRttMs !== 0) return false;
    const { datacenter } = ring.topology.self;
    for (const { member, session } of peers.open) {
      if (member.datacenter !== datacenter) continue;
      const lags = (session?.delayMs ?? 0) > lagLimitMs(0);
      if (lags || !this.#slowness.isSettled(member.index)) return false;
    }
    return true;
  }

  /** Judges the members of this datacenter. Call it on each tick of the node, unless `isIdle`. */
  tick(): void {
    const { ring, runtime, pauses, peers, announce } = this.#parts;
    const now = runtime.monotonic();
    const passedMs = pauses.runningMs(MAX_TICK_MS);
    const { members, self } = ring.topology;
    const local = peers.all.filter(({ member }) => member.datacenter === self.datacenter);
    const needed = majority(local.length + 1) - 1;
    // Without claims, every replica is the executor of some keys.
    const isExecutor = (index: number) => !ring.claims?.isOn || this.#executors().includes(index);
    this.#slowness.observe(this.#delaysOf(local, now), needed, passedMs, isExecutor);
    this.#pingSoon(local);
    // To a slow member, all links seem slow.
    this.#commonRoundTrip.observe(peers.slow.has(self) ? [] : local, passedMs);
    this.scriptLoad.advance(passedMs);
    const votes = local.map(({ member }) => member.index).filter((i) => this.#slowness.isSlow(i));
    const { isBusy } = this.scriptLoad;
    const hasNewVotes = votes.join() !== this.votes.join();
    if (hasNewVotes || isBusy !== this.isBusy) {
      this.votes = votes;
      this.isBusy = isBusy;
      announce();
    }
    if (hasNewVotes || members !== this.#voters) this.countVotes();
  }

  stop(): void {
    this.#pingTimer?.cancel();
  }

  /** Updates Peers.slow. The last vote of a disconnected member counts, as it does for the others. */
  countVotes(): void {
    const { ring, peers } = this.#parts;
    const { members, self } = ring.topology;
    this.#voters = members;
    const votesOf = (member: Member) => {
      const state = peers.of(member.index)?.state;
      return member === self ? this.votes : (state?.slow ?? []);
    };
    const named = new Set(members.flatMap(votesOf));
    const slow = members.filter(({ index, datacenter }) => {
      if (!named.has(index)) return false;
      const all = members.filter((voter) => voter.datacenter === datacenter).map(votesOf);
      return all.filter((votes) => votes.includes(index)).length >= majority(all.length);
    });
    if (slow.length !== peers.slow.size || slow.some((member) => !peers.slow.has(member)))
      this.#change(new Set(slow));
  }

  #change(slow: ReadonlySet<Member>): void {
    const { ring, peers, log } = this.#parts;
    const before = { slow: peers.slow, executors: this.#executors() };
    peers.slow = slow;
    const hasMoved = this.#executors().join() !== before.executors.join();
    if (ring.claims?.isOn && hasMoved) this.handovers++;
    for (const member of ring.topology.members) {
      if (slow.has(member) === before.slow.has(member)) continue;
      const who = member === ring.topology.self ? "This node" : "A member";
      const fields = { node: memberName(member) };
      if (slow.has(member)) {
        log.warn(
          `${who} is slow: it answers much later than the others of its datacenter. Other replicas of its keys, if any, take over its work. Check its network, processor and disk.`,
          fields,
        );
      } else log.info(`${who} is no longer slow.`, fields);
    }
    for (const listener of this.#listeners) listener();
  }

  /** Returns the member index of the first executor of each replica set. */
  #executors(): (number | undefined)[] {
    const { ring } = this.#parts;
    return ring.sets.map(({ local }) => executorOrder(local, ring)[0]?.index);
  }

  /** Returns the delays of the members that can be judged now, by member index. */
  #delaysOf(local: readonly Peer[], now: number): Map<number, number> {
    const delays = new Map<number, number>();
    for (const { member, session, state, heardAt = now } of local) {
      if (this.#runIds.get(member.index) !== state?.runId) this.#slowness.forget(member.index);
      this.#runIds.set(member.index, state?.runId);
      // The lag of a member that starts and copies its data says nothing about its later speed.
      if (member.tokens.length === 0) this.#joining.add(member.index);
      else if (this.#joining.delete(member.index)) this.#slowness.forget(member.index);
      const delayMs = session?.delayMs;
      if (delayMs === undefined || state?.isBusy || state?.fenced) continue;
      if (Math.min(now - heardAt, delayMs) <= MAX_SILENCE_MS) delays.set(member.index, delayMs);
    }
    return delays;
  }

  /** Pings the members that may be slow, and before a verdict all others for comparison. */
  #pingSoon(local: readonly Peer[]): void {
    const { runtime, responsiveness } = this.#parts;
    const pingsAll = local.some(
      ({ member, session }) => session !== undefined && this.#slowness.isSuspected(member.index),
    );
    const pinged = local.filter(
      ({ member }) =>
        responsiveness.takeWasLate(member) || pingsAll || this.#slowness.isSlow(member.index),
    );
    if (pinged.length === 0 || this.#pingTimer !== undefined) return;
    this.#phaseMs = (this.#phaseMs + PHASE_STEP_MS) % PHASES_MS;
    this.#pingTimer = runtime.after(this.#phaseMs, () => {
      this.#pingTimer = undefined;
      for (const { session } of pinged) session?.measure();
    });
  }
}
