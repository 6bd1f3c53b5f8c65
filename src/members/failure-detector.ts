/**
 * Finds members that have died, as a machine (SWIM with Lifeguard's rules). Each member is pinged by the three that stand before it in
 * the order of ids, once in a period each, and by one at random: so the first ping that a dead member misses comes soon, whatever the
 * size of the cluster, and each node sends equally many. Who gets no answer asks others to ping, then accuses, and all are told. An
 * accused member that lives says so with a higher incarnation; one that has been silent for long enough is held for dead. Each node
 * comes to that by itself, from what it has heard: traffic of any kind from a member shows that it lives.
 */
import type { Draw } from "./draw.ts";
import { type Fanout, fanoutOf } from "./fanout.ts";
import { LocalHealth } from "./local-health.ts";
import type { Accusation, MemberMessage } from "./member-messages.ts";
import type { MemberRecord } from "./member-record.ts";
import { Phi } from "./phi.ts";

/** What this node holds of another. "suspect": it does not answer; "dead": it has not for too long; "left": it is shutting down. */
export const HEALTH_STATES = ["alive", "suspect", "dead", "left"] as const;
export type Health = (typeof HEALTH_STATES)[number];

/** Times in ms of a clock that is never set. */
export interface Finding {
  readonly health: Health;
  readonly since: number;
  /** What led to it, for people. */
  readonly reason: string;
  readonly phi: number;
}

export interface FailureDetectorOptions {
  readonly self: string;
  readonly draw: Draw;
  /** How often each member is pinged by each that watches it, in ms; read at every use. */
  readonly periodMs: () => number;
  readonly fanout: () => Fanout;
  /** What people call a member. */
  readonly nameOf: (id: string) => string;
  readonly send: (to: string, message: MemberMessage) => void;
  /** Whether something that is sent to a member now can reach it. */
  readonly reaches: (id: string) => boolean;
  /** Others hold this node for silent in this incarnation. Answers whether it had not outlived that yet. */
  readonly accused: (incarnation: number) => boolean;
  readonly changed: (id: string, health: Health, before: Health) => void;
}

/** Members behind a node in the order of ids that it watches; one more is chosen at random. */
const WATCHED = 3;
/** Members that are asked to ping one that does not answer. */
const HELPERS = 3;
/** Shares of a period: until helpers are asked, and until they say that they have no answer either. */
const ASK_HELPERS_AFTER = 0.3;
const HELPERS_WAIT = 0.4;
/** Periods without an answer until a member is dead, where two accuse it; one alone may be what is wrong. */
const DEAD_AFTER = 2.25;
const DEAD_AFTER_FOR_ONE = 4.4;
const ACCUSERS = 2;
/** The number of an ACK that answers no ping; pings have the others. */
const I_LIVE = 0;
const MAX_NUMBER = 0xffff_ffff;
/** A node that has not been called for so long, in ms, stood still: others had no chance to be heard. */
const STOOD_STILL_MS = 500;

interface Watched {
  readonly id: string;
  readonly phi: Phi;
  incarnation: number;
  health: Health;
  since: number;
  reason: string;
  /** When something came from it last; undefined: nothing has. */
  heardAt: number | undefined;
  /** When the first ping was sent that it has not answered. */
  silentSince: number | undefined;
  /** Who accuses it in this incarnation, each once; and since when it is silent, as the first of them says. */
  readonly accusers: string[];
  accusedSince: number;
}

interface Probe {
  readonly watched: Watched;
  sentAt: number;
  /** Where this node pings for another one: which, and its number for that. */
  readonly for: { readonly id: string; readonly number: number } | undefined;
  helpers: number;
  /** Helpers that have answered, whatever it was. */
  heardOf: number;
}

/** Those that are neither dead nor have left, in the order of ids. */
interface Order {
  readonly members: readonly Watched[];
  /** Which of them is the next behind this node. */
  readonly next: number;
}

export class FailureDetector {
  readonly health = new LocalHealth();
  readonly #options: FailureDetectorOptions;
  readonly #watched = new Map<string, Watched>();
  readonly #probes = new Map<number, Probe>();
  readonly #suspects = new Set<Watched>();
  /** Undefined: it has to be made anew. */
  #order: Order | undefined;
  #number = I_LIVE;
  #turn = 0;
  #probeAt: number;
  #calledAt: number;

  constructor(options: FailureDetectorOptions, now: number) {
    this.#options = options;
    this.#calledAt = now;
    this.#probeAt = now + options.draw.below(options.periodMs());
  }

  find(id: string, now: number): Finding | undefined {
    const watched = this.#watched.get(id);
    if (watched === undefined) return undefined;
    const { health, since, reason, phi } = watched;
    return { health, since, reason, phi: phi.at(now) };
  }

  /** Members with one of these states. */
  which(...states: readonly Health[]): string[] {
    const found: string[] = [];
    for (const { id, health } of this.#watched.values())
      if (states.includes(health)) found.push(id);
    return found;
  }

  /** A member has written its record. */
  recorded({ id, state, incarnation }: MemberRecord, now: number): void {
    if (id === this.#options.self) return;
    const watched = this.#watched.get(id) ?? this.#watch(id, incarnation, now);
    const isNewRun = incarnation > watched.incarnation;
    watched.incarnation = incarnation;
    if (state === "left") this.#become(watched, "left", "it is shutting down", now);
    else if (watched.health === "left") this.#become(watched, "alive", "it has come back", now);
    else if (isNewRun && watched.health !== "alive") {
      this.#become(watched, "alive", `it says that it lives (incarnation ${incarnation})`, now);
    }
    if (isNewRun) this.#answered(watched);
  }

  /** A member is none any more. */
  forget(id: string): void {
    const watched = this.#watched.get(id);
    if (watched === undefined) return;
    this.#watched.delete(id);
    this.#suspects.delete(watched);
    this.#order = undefined;
  }

  /** Something came from a member itself. */
  heard(id: string, now: number): void {
    const watched = this.#watched.get(id);
    if (watched === undefined) return;
    watched.phi.heard(now);
    watched.heardAt = now;
    watched.silentSince = undefined;
    if (watched.health === "suspect") this.#become(watched, "alive", "it answers again", now);
    else if (watched.health === "dead") {
      this.#become(watched, "alive", "it is heard again", now);
      // Others that do not hear it must learn that it lives from itself.
      this.#tellAccused(watched, 0);
    }
  }

  /** Time has passed. To be called several times in a period. */
  tick(now: number): void {
    this.wake(now);
    for (const [number, probe] of this.#probes) this.#considerProbe(number, probe, now);
    const { periodMs } = this.#options;
    if (now >= this.#probeAt) {
      this.#probeAt = Math.max(now, this.#probeAt + periodMs() / (WATCHED + 1));
      this.#probeNext(now);
    }
    for (const watched of this.#suspects) {
      if (watched.accusers.length > 0) this.#judge(watched, now);
    }
  }

  /** To be called before anything that came is told: where this node stood still, nobody else is to blame for it. */
  wake(now: number): void {
    const stoodMs = now - this.#calledAt;
    this.#calledAt = now;
    if (stoodMs < STOOD_STILL_MS) return;
    this.health.worse();
    for (const probe of this.#probes.values()) probe.sentAt += stoodMs;
    for (const watched of this.#watched.values()) {
      watched.phi.pass(stoodMs);
      watched.accusedSince += stoodMs;
      if (watched.silentSince !== undefined) watched.silentSince += stoodMs;
    }
  }

  ping(from: string, number: number): void {
    this.#options.send(from, { kind: "ack", number });
  }

  /** A ping was answered, by the member itself or through a helper. */
  ack(number: number, now: number): void {
    const probe = this.#probes.get(number);
    if (probe === undefined) return;
    this.#probes.delete(number);
    this.heard(probe.watched.id, now);
    if (probe.for === undefined) this.health.better();
    else this.#options.send(probe.for.id, { kind: "ack", number: probe.for.number });
  }

  /** Another node has no answer of a member, and asks this one to try. */
  probe(from: string, number: number, id: string, now: number): void {
    const watched = this.#watched.get(id);
    if (watched !== undefined) this.#ping(watched, { id: from, number }, now);
  }

  /** A helper has no answer either; `heardMs`: how long ago it has heard the member. */
  silent(number: number, heardMs: number, now: number): void {
    const probe = this.#probes.get(number);
    if (probe === undefined) return;
    probe.heardOf++;
    const { watched } = probe;
    // A ping may have been lost on its way to a member that was well then.
    if (watched.silentSince !== undefined) {
      watched.silentSince = Math.max(watched.silentSince, now - heardMs);
    }
  }

  /** `from` tells of it; `peers`: whom this node tells. */
  accused(from: string, accusation: Accusation, peers: readonly string[], now: number): void {
    const { accused, by, incarnation, silentMs } = accusation;
    if (accused === this.#options.self) {
      // Whoever tells it may hold this node for dead in a moment, which is sooner than its new record may come.
      this.#options.send(from, { kind: "ack", number: I_LIVE });
      if (this.#options.accused(incarnation)) this.health.worse();
      return;
    }
    const watched = this.#watched.get(accused);
    if (watched === undefined || incarnation !== watched.incarnation) return;
    if (watched.health === "left" || watched.accusers.includes(by)) return;
    if (watched.health === "dead") {
      // One that has come later has not seen how long it has been so.
      this.#options.send(
        by,
        this.#accusationOf(watched, this.#options.self, now - watched.accusedSince),
      );
      return;
    }
    // What this node has heard since is better than what somebody has not.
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
  }

  /** Pings the next of those that this node watches. */
  #probeNext(now: number): void {
    const { members, next } = this.#inOrder();
    const { length } = members;
    if (length === 0) return;
    const turn = this.#turn++ % (WATCHED + 1);
    const at = turn === WATCHED ? this.#options.draw.below(length) : (next + turn) % length;
    this.#ping(members[at]!, undefined, now);
  }

  #ping(watched: Watched, asker: Probe["for"], now: number): void {
    const number = (this.#number % MAX_NUMBER) + 1;
    this.#number = number;
    watched.silentSince ??= now;
    const probe: Probe = { watched, sentAt: now, for: asker, helpers: 0, heardOf: 0 };
    this.#probes.set(number, probe);
    this.#options.send(watched.id, { kind: "ping", number });
    if (asker === undefined && !this.#options.reaches(watched.id)) this.#askHelpers(number, probe);
  }

  #considerProbe(number: number, probe: Probe, now: number): void {
    const { watched, sentAt, helpers, heardOf } = probe;
    const waited = (now - sentAt) / this.#options.periodMs();
    if (watched.heardAt !== undefined && watched.heardAt > sentAt) {
      this.#answerWithout(number, probe);
    } else if (probe.for !== undefined) {
      if (waited < HELPERS_WAIT) return;
      this.#probes.delete(number);
      const heardMs = now - (watched.heardAt ?? Number.NEGATIVE_INFINITY);
      const { id, number: its } = probe.for;
      this.#options.send(id, { kind: "silent", number: its, heardMs });
    } else if (waited >= this.health.timeoutFactor) {
      this.#probes.delete(number);
      // Where not even one of the others has answered, it may be this node that nobody hears.
      if (helpers > 0 && heardOf === 0) this.health.worse();
      const isWatched = watched.health === "alive" || watched.health === "suspect";
      if (isWatched && watched.silentSince !== undefined) {
        this.#accuse(watched, this.#options.self, watched.silentSince, this.which("alive"), now);
      }
    } else if (waited >= ASK_HELPERS_AFTER && helpers === 0) this.#askHelpers(number, probe);
  }

  /** The member was heard since the ping left: that is an answer. */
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
    // The first that must hear of it, since it may live.
    send(watched.id, accusation);
    this.#judge(watched, now);
  }

  #tellAccused(watched: Watched, silentMs: number): void {
    const accusation = this.#accusationOf(watched, this.#options.self, silentMs);
    this.#options.send(watched.id, accusation);
  }

  #accusationOf({ id, incarnation }: Watched, by: string, silentMs: number): MemberMessage {
    return { kind: "accused", accused: id, by, incarnation, silentMs };
  }

  #judge(watched: Watched, now: number): void {
    // This node, and those that could accuse it too.
    const witnesses = this.#inOrder().members.length;
    const isAgreed = watched.accusers.length >= Math.min(ACCUSERS, witnesses);
    const periods = isAgreed ? DEAD_AFTER : DEAD_AFTER_FOR_ONE;
    const silentMs = now - watched.accusedSince;
    if (silentMs < periods * this.#options.periodMs()) return;
    const seconds = (silentMs / 1000).toFixed(1);
    const { length } = watched.accusers;
    const whom = length === 1 ? "1 member" : `${length} members`;
    this.#become(watched, "dead", `no answer for ${seconds} s, to ${whom}`, now);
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
