/**
 * Detects failed members using SWIM with the Lifeguard extensions. The detector does no I/O.
 *
 * In each period, a member is pinged by its three predecessors in id order and by one random
 * member. A dead member therefore misses a ping soon in a cluster of any size, and all nodes send
 * the same number of pings. A node that gets no reply asks other members to ping, and then gossips
 * an accusation. A live member refutes the accusation by raising its incarnation.
 *
 * A member that stays silent for long enough is declared dead. Each node decides this
 * independently, and any traffic from a member counts as proof that it is alive. A dead member may
 * only be behind a broken link, so it is pinged again for a while when a possible helper returns.
 */
import { PauseDetector, type PauseWatch } from "../base/pause-detector.ts";
import type { Draw } from "./draw.ts";
import { type Fanout, fanoutOf } from "./fanout.ts";
import { LocalHealth } from "./local-health.ts";
import type { Accusation, MemberMessage } from "./member-messages.ts";
import type { MemberRecord } from "./member-record.ts";
import { Phi } from "./phi.ts";

/**
 * The health of another member, as this node sees it. A "suspect" member does not reply, a "dead"
 * member has not replied for too long, and a member that has "left" is shutting down.
 */
export const HEALTH_STATES = ["alive", "suspect", "dead", "left"] as const;
export type Health = (typeof HEALTH_STATES)[number];

/** This node's assessment of a member. Times are in ms on the monotonic clock. */
export interface Finding {
  readonly health: Health;
  readonly since: number;
  /** A human-readable reason for the current health. */
  readonly reason: string;
  readonly phi: number;
}

export interface FailureDetectorOptions {
  readonly self: string;
  readonly draw: Draw;
  /** The node's detector. Without a node, only the gaps between calls show the pauses. */
  readonly pauses?: PauseDetector | undefined;
  /** Returns the interval at which each watcher pings a member, in ms. Called on every use. */
  readonly periodMs: () => number;
  readonly fanout: () => Fanout;
  /** Returns a member's display name. */
  readonly nameOf: (id: string) => string;
  readonly send: (to: string, message: MemberMessage) => void;
  /** Returns true if there is currently a link to the member. */
  readonly reaches: (id: string) => boolean;
  /**
   * Called when other members accuse this node in the given incarnation. Returns true if the
   * accusation had not been refuted yet.
   */
  readonly accused: (incarnation: number) => boolean;
  readonly changed: (id: string, health: Health, before: Health) => void;
}

/** The number of successors in id order that each node watches. It also pings one random member. */
const WATCHED = 3;
/** The number of members that are asked to ping an unresponsive member indirectly. */
const HELPERS = 3;
/**
 * Fractions of a period: the wait before helpers are asked, and the wait before a helper reports
 * that it got no reply either.
 */
const ASK_HELPERS_AFTER = 0.3;
const HELPERS_WAIT = 0.4;
/** The longest interval between ticks, as a fraction of a period, at which a ping is held back. */
const MAX_HOLD = 0.15;
/**
 * The number of silent periods after which a member with two accusers is dead. A single accuser
 * waits longer, because it may be the faulty node itself.
 */
const DEAD_AFTER = 2.25;
const DEAD_AFTER_FOR_ONE = 4.4;
const ACCUSERS = 2;
/** For this many periods after a member has returned, one dead member is pinged in each period. */
const RECHECK_PERIODS = 10;
/** The sequence number of an unsolicited ACK. Pings never use it. */
const UNSOLICITED_ACK = 0;
const MAX_NUMBER = 0xffff_ffff;
/**
 * A gap of this many ms between calls means that this process was paused and could not receive
 * replies.
 */
const PAUSE_MS = 500;

interface Watched {
  readonly id: string;
  readonly phi: Phi;
  incarnation: number;
  health: Health;
  since: number;
  reason: string;
  /** The time of the last traffic from the member. Undefined if there was none. */
  heardAt: number | undefined;
  /** The time of the first ping that the member has not answered. */
  silentSince: number | undefined;
  /**
   * The distinct accusers in this incarnation. `accusedSince` is the earliest start of silence that
   * they report.
   */
  readonly accusers: string[];
  accusedSince: number;
  /** The time of the last answer to each member that has accused this one after its death. */
  readonly answeredAt: Map<string, number>;
}

interface Probe {
  readonly watched: Watched;
  sentAt: number;
  /** True while the ping is held back, because other traffic will probably complete the probe. */
  isHeld: boolean;
  /** For an indirect ping, the node that requested it and that node's sequence number. */
  readonly for: { readonly id: string; readonly number: number } | undefined;
  helpers: number;
  /** The number of helpers that have replied, with any result. */
  heardOf: number;
}

/** The alive and suspect members, sorted by id. */
interface Order {
  readonly members: readonly Watched[];
  /** The index of this node's successor. */
  readonly next: number;
}

export class FailureDetector {
  readonly health = new LocalHealth();
  readonly #options: FailureDetectorOptions;
  readonly #pauses: PauseWatch;
  readonly #watched = new Map<string, Watched>();
  readonly #probes = new Map<number, Probe>();
  readonly #suspects = new Set<Watched>();
  /** The cached order. Undefined if it must be rebuilt. */
  #order: Order | undefined;
  #number = UNSOLICITED_ACK;
  #turn = 0;
  /** The number of pings of dead members that are still due. */
  #rechecks = 0;
  #probeAt: number;
  #tickedAt: number;

  constructor(options: FailureDetectorOptions, now: number) {
    this.#options = options;
    this.#pauses = (options.pauses ?? new PauseDetector()).watch(PAUSE_MS);
    this.#pauses.noteRunning(now);
    this.#tickedAt = now;
    this.#probeAt = now + options.draw.below(options.periodMs());
  }

  find(id: string, now: number): Finding | undefined {
    const watched = this.#watched.get(id);
    if (watched === undefined) return undefined;
    const { health, since, reason, phi } = watched;
    return { health, since, reason, phi: phi.at(now) };
  }

  /** Returns the ids of the members in any of the given states. */
  which(...states: readonly Health[]): string[] {
    const found: string[] = [];
    for (const { id, health } of this.#watched.values())
      if (states.includes(health)) found.push(id);
    return found;
  }

  /** Handles a new version of a member's record. */
  recorded({ id, state, incarnation }: MemberRecord, now: number): void {
    if (id === this.#options.self) return;
    const watched = this.#watched.get(id) ?? this.#watch(id, incarnation, now);
    const isNewRun = incarnation > watched.incarnation;
    watched.incarnation = incarnation;
    if (state === "left") this.#become(watched, "left", "it is shutting down", now);
    else if (watched.health === "left") this.#become(watched, "alive", "it has come back", now);
    else if (isNewRun && watched.health !== "alive") {
      this.#become(
        watched,
        "alive",
        `it reports that it is alive (incarnation ${incarnation})`,
        now,
      );
    }
    if (isNewRun) this.#answered(watched);
  }

  /** Stops watching a member that was removed from the cluster. */
  forget(id: string): void {
    const watched = this.#watched.get(id);
    if (watched === undefined) return;
    this.#watched.delete(id);
    this.#suspects.delete(watched);
    this.#order = undefined;
  }

  /** Records traffic from a member. */
  heard(id: string, now: number): void {
    const watched = this.#watched.get(id);
    if (watched === undefined) return;
    watched.phi.heard(now);
    watched.heardAt = now;
    watched.silentSince = undefined;
    if (watched.health === "suspect") this.#become(watched, "alive", "it answers again", now);
    else if (watched.health === "dead") {
      this.#become(watched, "alive", "it is reachable again", now);
      // Make the member refute the accusation, so that nodes without a link to it learn that it is
      // alive.
      this.#notifyAccused(watched, 0);
    }
  }

  /** Sends pings and checks timeouts. Call it several times per period. */
  tick(now: number): void {
    this.wake(now);
    for (const [number, probe] of this.#probes) this.#considerProbe(number, probe, now);
    const { periodMs } = this.#options;
    if (now >= this.#probeAt) {
      this.#probeAt = Math.max(now, this.#probeAt + periodMs() / (WATCHED + 1));
      this.#probeNext(now);
    }
    this.#tickedAt = now;
    for (const watched of this.#suspects) {
      if (watched.accusers.length > 0) this.#judge(watched, now);
    }
  }

  /**
   * Call before delivering any input. If this process was paused, shifts all timers so that other
   * members are not blamed for the pause.
   */
  wake(now: number): void {
    const pausedMs = this.#pauses.take(now);
    this.#pauses.noteRunning(now);
    if (pausedMs === 0) return;
    this.health.worse();
    for (const probe of this.#probes.values()) probe.sentAt += pausedMs;
    for (const watched of this.#watched.values()) {
      watched.phi.pass(pausedMs);
      watched.accusedSince += pausedMs;
      if (watched.silentSince !== undefined) watched.silentSince += pausedMs;
    }
  }

  ping(from: string, number: number): void {
    this.#options.send(from, { kind: "ack", number });
  }

  /** Handles the reply to a ping, from the member itself or through a helper. */
  ack(number: number, now: number): void {
    const probe = this.#probes.get(number);
    if (probe === undefined) return;
    this.#probes.delete(number);
    this.heard(probe.watched.id, now);
    if (probe.for === undefined) this.health.better();
    else this.#options.send(probe.for.id, { kind: "ack", number: probe.for.number });
  }

  /** Handles another node's request to ping a member on its behalf. */
  probe(from: string, number: number, id: string, now: number): void {
    const watched = this.#watched.get(id);
    if (watched !== undefined) this.#ping(watched, { id: from, number }, now);
  }

  /**
   * Handles a helper's report that it got no reply either. `heardMs` is the time since the helper
   * last heard from the member.
   */
  silent(number: number, heardMs: number, now: number): void {
    const probe = this.#probes.get(number);
    if (probe === undefined) return;
    probe.heardOf++;
    const { watched } = probe;
    // The member was healthy when the helper last heard from it, so an earlier ping may simply have
    // been lost.
    if (watched.silentSince !== undefined) {
      watched.silentSince = Math.max(watched.silentSince, now - heardMs);
    }
  }

  /**
   * Handles an accusation that `from` has sent. `peers` are the members to which it may be
   * forwarded.
   */
  accused(from: string, accusation: Accusation, peers: readonly string[], now: number): void {
    const { accused, by, incarnation, silentMs } = accusation;
    if (accused === this.#options.self) {
      // Reply directly, because the sender may declare this node dead before the new record reaches
      // it.
      this.#options.send(from, { kind: "ack", number: UNSOLICITED_ACK });
      if (this.#options.accused(incarnation)) this.health.worse();
      return;
    }
    const watched = this.#watched.get(accused);
    if (watched === undefined || incarnation !== watched.incarnation) return;
    if (watched.health === "left" || watched.accusers.includes(by)) return;
    if (watched.health === "dead") {
      // An accuser that connected recently does not know how long the member has been silent. The
      // answer is an accusation too, so two members could answer each other without end.
      const answeredAt = watched.answeredAt.get(by) ?? Number.NEGATIVE_INFINITY;
      if (now - answeredAt < this.#options.periodMs()) return;
      watched.answeredAt.set(by, now);
      this.#options.send(
        by,
        this.#accusationOf(watched, this.#options.self, now - watched.accusedSince),
      );
      return;
    }
    // Ignore the accusation if this node has heard from the member more recently.
    if (watched.heardAt !== undefined && watched.heardAt > now - silentMs) return;
    this.#accuse(watched, by, now - silentMs, peers, now);
  }

  #watch(id: string, incarnation: number, now: number): Watched {
    const watched: Watched = {
      id,
      phi: new Phi(this.#options.periodMs(), now),
      incarnation,
      health: "alive",
      since: now,
      reason: "",
      heardAt: undefined,
      silentSince: undefined,
      accusers: [],
      answeredAt: new Map(),
      accusedSince: 0,
    };
    this.#watched.set(id, watched);
    this.#order = undefined;
    return watched;
  }

  #become(watched: Watched, health: Health, reason: string, now: number): void {
    const before = watched.health;
    if (health === "alive" || health === "left") this.#answered(watched);
    if (before === health) return;
    if (health === "alive") this.#rechecks = RECHECK_PERIODS;
    watched.health = health;
    watched.since = now;
    watched.reason = reason;
    if (health === "suspect") this.#suspects.add(watched);
    else this.#suspects.delete(watched);
    this.#order = undefined;
    this.#options.changed(watched.id, health, before);
  }

  #answered(watched: Watched): void {
    watched.silentSince = undefined;
    watched.accusers.length = 0;
    watched.answeredAt.clear();
  }

  /**
   * Pings the next member that this node watches. If the member is sending other traffic, the ping
   * is sent only if that traffic stops by the next tick. The timeouts start now in either case.
   */
  #probeNext(now: number): void {
    const { members, next } = this.#inOrder();
    const { length } = members;
    if (length === 0) return;
    const turn = this.#turn++ % (WATCHED + 1);
    const at = turn === WATCHED ? this.#options.draw.below(length) : (next + turn) % length;
    const watched = members[at]!;
    const mayHold = now - this.#tickedAt <= MAX_HOLD * this.#options.periodMs();
    this.#ping(watched, undefined, now, mayHold && watched.heardAt === now);
    if (turn === WATCHED && this.#rechecks > 0) this.#recheckDead(now);
  }

  #recheckDead(now: number): void {
    this.#rechecks--;
    const dead = this.which("dead");
    if (dead.length === 0) return;
    this.#ping(this.#watched.get(dead[this.#rechecks % dead.length]!)!, undefined, now);
  }

  #ping(watched: Watched, asker: Probe["for"], now: number, isHeld = false): void {
    const number = (this.#number % MAX_NUMBER) + 1;
    this.#number = number;
    watched.silentSince ??= now;
    const probe: Probe = { watched, sentAt: now, isHeld, for: asker, helpers: 0, heardOf: 0 };
    this.#probes.set(number, probe);
    if (!isHeld) this.#options.send(watched.id, { kind: "ping", number });
    if (asker === undefined && !this.#options.reaches(watched.id)) this.#askHelpers(number, probe);
  }

  #considerProbe(number: number, probe: Probe, now: number): void {
    const { watched, sentAt, helpers, heardOf } = probe;
    const waited = (now - sentAt) / this.#options.periodMs();
    if (watched.heardAt !== undefined && watched.heardAt > sentAt) {
      this.#answerWithout(number, probe);
    } else if (probe.isHeld) {
      probe.isHeld = false;
      this.#options.send(watched.id, { kind: "ping", number });
    } else if (probe.for !== undefined) {
      if (waited < HELPERS_WAIT) return;
      this.#probes.delete(number);
      const heardMs = now - (watched.heardAt ?? Number.NEGATIVE_INFINITY);
      const { id, number: its } = probe.for;
      this.#options.send(id, { kind: "silent", number: its, heardMs });
    } else if (waited >= this.health.timeoutFactor) {
      this.#probes.delete(number);
      // If no helper has replied either, this node itself may be isolated.
      if (helpers > 0 && heardOf === 0) this.health.worse();
      const isWatched = watched.health === "alive" || watched.health === "suspect";
      if (isWatched && watched.silentSince !== undefined) {
        this.#accuse(watched, this.#options.self, watched.silentSince, this.which("alive"), now);
      }
    } else if (waited >= ASK_HELPERS_AFTER && helpers === 0) this.#askHelpers(number, probe);
  }

  /** Completes a probe because other traffic from the member arrived after the ping was sent. */
  #answerWithout(number: number, probe: Probe): void {
    this.#probes.delete(number);
    if (probe.for === undefined) this.health.better();
    else this.#options.send(probe.for.id, { kind: "ack", number: probe.for.number });
  }

  #askHelpers(number: number, probe: Probe): void {
    const { draw, send, reaches } = this.#options;
    const { id } = probe.watched;
    const others = this.which("alive").filter((other) => other !== id && reaches(other));
    const helpers = draw.some(others, HELPERS);
    probe.helpers = helpers.length;
    for (const helper of helpers) send(helper, { kind: "probe", number, id });
  }

  #accuse(
    watched: Watched,
    by: string,
    silentSince: number,
    peers: readonly string[],
    now: number,
  ): void {
    const { accusers } = watched;
    watched.accusedSince =
      accusers.length === 0 ? silentSince : Math.min(watched.accusedSince, silentSince);
    if (!accusers.includes(by)) accusers.push(by);
    const who = by === this.#options.self ? "this node" : this.#options.nameOf(by);
    this.#become(watched, "suspect", `it does not answer ${who}`, now);
    const { draw, fanout, send } = this.#options;
    const accusation = this.#accusationOf(watched, by, now - silentSince);
    const others = peers.filter((id) => id !== watched.id && id !== by);
    for (const to of draw.some(others, fanoutOf(fanout(), others.length))) send(to, accusation);
    // Always notify the accused member, which may be alive and can refute the accusation.
    send(watched.id, accusation);
    this.#judge(watched, now);
  }

  #notifyAccused(watched: Watched, silentMs: number): void {
    const accusation = this.#accusationOf(watched, this.#options.self, silentMs);
    this.#options.send(watched.id, accusation);
  }

  #accusationOf({ id, incarnation }: Watched, by: string, silentMs: number): MemberMessage {
    return { kind: "accused", accused: id, by, incarnation, silentMs };
  }

  #judge(watched: Watched, now: number): void {
    // The number of possible accusers, including this node.
    const witnesses = this.#inOrder().members.length;
    const isAgreed = watched.accusers.length >= Math.min(ACCUSERS, witnesses);
    const periods = isAgreed ? DEAD_AFTER : DEAD_AFTER_FOR_ONE;
    const silentMs = now - watched.accusedSince;
    if (silentMs < periods * this.#options.periodMs()) return;
    const seconds = (silentMs / 1000).toFixed(1);
    const { length } = watched.accusers;
    const whom = length === 1 ? "1 member" : `${length} members`;
    this.#become(watched, "dead", `${whom} received no response from it for ${seconds} s`, now);
  }

  #inOrder(): Order {
    if (this.#order !== undefined) return this.#order;
    const members = [...this.#watched.values()]
      .filter(({ health }) => health === "alive" || health === "suspect")
      .sort((one, other) => (one.id < other.id ? -1 : 1));
    const next = members.findIndex(({ id }) => id > this.#options.self);
    this.#order = { members, next: Math.max(0, next) };
    return this.#order;
  }
}
