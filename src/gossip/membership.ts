/**
 * Combines the member table, the record gossip and the failure detector. Membership does no I/O:
 * the caller feeds it messages, time and link events, and take() returns the messages to send.
 */

import { RingletError } from "../base/errors.ts";
import type { PauseDetector } from "../base/pause-detector.ts";
import { Draw } from "./draw.ts";
import { FailureDetector, type Finding, type Health } from "./failure-detector.ts";
import type { Fanout } from "./fanout.ts";
import { decodeMemberMessage, encodeMemberMessage, type MemberMessage } from "./member-messages.ts";
import type { MemberTable } from "./member-table.ts";
import { RecordGossip } from "./record-gossip.ts";

/** A point in time on both the wall clock and the monotonic clock, in ms. */
export interface Moment {
  readonly wallMs: number;
  readonly monotonicMs: number;
}

/** A message to send. It may be lost. */
export interface Outgoing {
  readonly to: string;
  readonly body: Uint8Array;
}

export interface MembershipOptions {
  readonly table: MemberTable;
  /** The node's detector. See FailureDetectorOptions. */
  readonly pauses?: PauseDetector | undefined;
  /** The random seed that determines which peers this node contacts. */
  readonly seed: number;
  /**
   * Returns the interval at which the table's hash is sent, in ms. Like `probeMs` and `fanout`, it
   * is called on every use.
   */
  readonly gossipMs: () => number;
  /** Returns the interval at which each watcher pings a member, in ms. */
  readonly probeMs: () => number;
  readonly fanout: () => Fanout;
  /** Called when the health of another member changes. */
  readonly changed?: (id: string, health: Health, before: Health) => void;
}

/** The connected members, split into those that may be alive and those that are considered dead. */
interface Peers {
  readonly living: readonly string[];
  readonly dead: readonly string[];
}

/**
 * A dead member is contacted once in this many gossip rounds, because it may have come back without
 * any node noticing.
 */
const ROUNDS_FOR_THE_DEAD = 5;

export class Membership {
  readonly table: MemberTable;
  readonly detector: FailureDetector;
  /** The number of malformed messages received. */
  unreadable = 0;
  readonly #options: MembershipOptions;
  readonly #draw: Draw;
  readonly #gossip: RecordGossip;
  readonly #reached = new Set<string>();
  /** The cached peer lists. Undefined if they must be rebuilt. */
  #peers: Peers | undefined;
  #outgoing: Outgoing[] = [];
  /** The sender of the message that is being handled. */
  #from: string | undefined;
  #moment: Moment;
  #rounds = 0;
  #roundAt: number;

  constructor(options: MembershipOptions, moment: Moment) {
    const { table, seed, fanout, gossipMs, probeMs } = options;
    const draw = new Draw(seed);
    const send = (to: string, message: MemberMessage) => this.#send(to, message);
    this.#options = options;
    this.#draw = draw;
    this.#moment = moment;
    this.table = table;
    this.#gossip = new RecordGossip({ table, draw, fanout, send });
    this.detector = new FailureDetector(
      {
        self: table.self.id,
        pauses: options.pauses,
        draw,
        fanout,
        send,
        periodMs: probeMs,
        nameOf: (id) => table.get(id)?.name ?? id,
        reaches: (id) => this.#reached.has(id),
        accused: (incarnation) => {
          const before = table.self;
          return table.outlive(incarnation, this.#moment.wallMs) !== before;
        },
        changed: (id, health, before) => {
          this.#peers = undefined;
          this.#options.changed?.(id, health, before);
        },
      },
      moment.monotonicMs,
    );
    this.#roundAt = moment.monotonicMs + draw.below(gossipMs());
    for (const record of table.records()) this.detector.recorded(record, moment.monotonicMs);
    table.onChange((record) => {
      this.#gossip.changed(record.id, this.#from);
      this.detector.recorded(record, this.#moment.monotonicMs);
    });
  }

  /**
   * Returns a member's health. Returns undefined for this node and for members without a record.
   */
  find(id: string, { monotonicMs }: Moment): Finding | undefined {
    return this.detector.find(id, monotonicMs);
  }

  /** Called when the link to a member opens. */
  up(id: string, moment: Moment): void {
    this.#moment = moment;
    this.#reached.add(id);
    this.#peers = undefined;
    this.#gossip.greet(id);
  }

  /** Called when the link to a member closes. */
  down(id: string): void {
    this.#reached.delete(id);
    this.#peers = undefined;
    this.#gossip.forget(id);
  }

  /** Forgets all members except `ids`, and returns the ids of the forgotten members. */
  retain(ids: ReadonlySet<string>): string[] {
    const removed = this.table.retain(ids);
    for (const id of removed) {
      this.down(id);
      this.detector.forget(id);
    }
    return removed;
  }

  /** Records traffic from a member that is not a membership message. */
  heard(id: string, { monotonicMs }: Moment): void {
    this.detector.wake(monotonicMs);
    this.detector.heard(id, monotonicMs);
  }

  /** Handles a message. A malformed message is counted and otherwise ignored. */
  received(from: string, body: Uint8Array, moment: Moment): void {
    let message: MemberMessage;
    try {
      message = decodeMemberMessage(body);
    } catch (error) {
      if (!(error instanceof RingletError)) throw error;
      this.unreadable++;
      return;
    }
    this.#moment = moment;
    this.#from = from;
    this.detector.wake(moment.monotonicMs);
    this.detector.heard(from, moment.monotonicMs);
    this.#handle(from, message, moment);
    this.#from = undefined;
  }

  /** Runs the timers. Call it several times per `gossipMs` and `probeMs`. */
  tick(moment: Moment): void {
    const { monotonicMs } = moment;
    this.#moment = moment;
    this.detector.tick(monotonicMs);
    if (monotonicMs < this.#roundAt) return;
    this.#roundAt = Math.max(monotonicMs, this.#roundAt + this.#options.gossipMs());
    this.#gossip.round(this.#found().living);
    if (++this.#rounds % ROUNDS_FOR_THE_DEAD !== 0) return;
    for (const id of this.#draw.some(this.#found().dead, 1)) this.#gossip.greet(id);
  }

  /** Returns and clears the messages to send. Call it after every other method. */
  take(): readonly Outgoing[] {
    if (this.#gossip.hasNews) this.#gossip.push(this.#found().living);
    const outgoing = this.#outgoing;
    this.#outgoing = [];
    return outgoing;
  }

  #handle(from: string, message: MemberMessage, { wallMs, monotonicMs }: Moment): void {
    const { detector, table } = this;
    switch (message.kind) {
      case "hash":
        this.#gossip.hash(from, message.hash);
        break;
      case "digests":
        this.#gossip.digests(from, message.digests);
        break;
      case "wanted":
        this.#gossip.wanted(from, message.ids);
        break;
      case "records":
        for (const record of message.records) table.merge(record, wallMs);
        break;
      case "ping":
        detector.ping(from, message.number);
        break;
      case "ack":
        detector.ack(message.number, monotonicMs);
        break;
      case "probe":
        detector.probe(from, message.number, message.id, monotonicMs);
        break;
      case "silent":
        detector.silent(message.number, message.heardMs, monotonicMs);
        break;
      case "accused":
        detector.accused(from, message, this.#found().living, monotonicMs);
    }
  }

  #found(): Peers {
    if (this.#peers !== undefined) return this.#peers;
    const silent = new Set(this.detector.which("dead", "left"));
    this.#peers = {
      living: [...this.#reached].filter((id) => !silent.has(id)),
      dead: this.detector.which("dead").filter((id) => this.#reached.has(id)),
    };
    return this.#peers;
  }

  #send(to: string, message: MemberMessage): void {
    if (this.#reached.has(to)) this.#outgoing.push({ to, body: encodeMemberMessage(message) });
  }
}
