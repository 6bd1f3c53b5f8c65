/**
 * Everything that a node knows of the members, as one machine: messages, time and links go in, take() says what is to be sent. It
 * joins the table of records with their gossip and the failure detector.
 */
import { RingletError } from "../base/errors.ts";
import { Draw } from "./draw.ts";
import { FailureDetector, type Finding, type Health } from "./failure-detector.ts";
import type { Fanout } from "./fanout.ts";
import { decodeMemberMessage, encodeMemberMessage, type MemberMessage } from "./member-messages.ts";
import type { MemberTable } from "./member-table.ts";
import { RecordGossip } from "./record-gossip.ts";

/** One moment, by the clock that people set and by the one that only goes on; both in ms. */
export interface Moment {
  readonly wallMs: number;
  readonly monotonicMs: number;
}

/** A message that is to be sent; it may be lost. */
export interface Outgoing {
  readonly to: string;
  readonly body: Uint8Array;
}

export interface MembershipOptions {
  readonly table: MemberTable;
  /** A random number: whom this node speaks to follows from it. */
  readonly seed: number;
  /** How often the hash of the table is sent, in ms. These are read at every use. */
  readonly gossipMs: () => number;
  /** How often each member is pinged by each that watches it, in ms. */
  readonly probeMs: () => number;
  readonly fanout: () => Fanout;
  /** Hears of what is found of other members. */
  readonly changed?: (id: string, health: Health, before: Health) => void;
}

/** Members that are reached: those that may hear, and those that are held for dead. */
interface Peers {
  readonly living: readonly string[];
  readonly dead: readonly string[];
}

/** Rounds of gossip between two in which a member that is held for dead is spoken to: it may be back, with nobody that knows of it. */
const ROUNDS_FOR_THE_DEAD = 5;

export class Membership {
  readonly table: MemberTable;
  readonly detector: FailureDetector;
  /** Messages that could not be read. */
  unreadable = 0;
  readonly #options: MembershipOptions;
  readonly #draw: Draw;
  readonly #gossip: RecordGossip;
  readonly #reached = new Set<string>();
  /** Undefined: they have to be found anew. */
  #peers: Peers | undefined;
  #outgoing: Outgoing[] = [];
  /** Whose message is being handled, and when. */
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

  /** What is found of a member; undefined for one without a record, and for this node. */
  find(id: string, { monotonicMs }: Moment): Finding | undefined {
    return this.detector.find(id, monotonicMs);
  }

  /** Messages to a member can arrive from now on. */
  up(id: string, moment: Moment): void {
    this.#moment = moment;
    this.#reached.add(id);
    this.#peers = undefined;
    this.#gossip.greet(id);
  }

  /** They cannot any more. */
  down(id: string): void {
    this.#reached.delete(id);
    this.#peers = undefined;
    this.#gossip.forget(id);
  }

  /** A member is none any more, and never will be again. */
  forget(id: string): void {
    this.down(id);
    this.table.forget(id);
    this.detector.forget(id);
  }

  /** Something else than a message for this machine came from a member. */
  heard(id: string, { monotonicMs }: Moment): void {
    this.detector.wake(monotonicMs);
    this.detector.heard(id, monotonicMs);
  }

  /** A message has come. What cannot be read is counted, and nothing else. */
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

  /** Time has passed. To be called several times in gossipMs and probeMs. */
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

  /** What is to be sent now; to be asked for after each call of another method. */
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
