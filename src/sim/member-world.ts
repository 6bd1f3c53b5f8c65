/**
 * A lightweight simulation of the membership protocol, without kernels or links. Each message is
 * delayed or lost independently. This scales to a thousand members, which would be too many for
 * full nodes. Members can crash, pause and restart, and the traffic that they send is counted.
 */
import type { Health } from "../gossip/failure-detector.ts";
import type { Fanout } from "../gossip/fanout.ts";
import { MemberTable, type OwnFacts } from "../gossip/member-table.ts";
import { Membership, type Moment, type Outgoing } from "../gossip/membership.ts";
import { EventQueue, type SimEvent } from "./event-queue.ts";
import { Random } from "./random.ts";

export interface MemberWorldOptions {
  readonly seed: string;
  readonly members: number;
  /** Fraction of messages that are lost. Defaults to 0. */
  readonly loss?: number;
  /** Minimum and maximum message delay, in ms. Defaults to 1 and 20. */
  readonly delayMs?: readonly [least: number, most: number];
  readonly gossipMs?: number;
  readonly probeMs?: number;
  readonly fanout?: Fanout;
  /**
   * If true (the default), each member starts with the records of all other members. Otherwise it
   * knows only the first member.
   */
  readonly acquainted?: boolean;
  readonly onHealth?: (change: HealthChange) => void;
}

/** Reports that member `by` changed its view of the health of member `of`. */
export interface HealthChange {
  readonly by: number;
  readonly of: number;
  readonly health: Health;
  readonly before: Health;
}

/** A simulated member. */
export interface WorldMember {
  readonly index: number;
  readonly id: string;
  membership: Membership;
  isAlive: boolean;
  /** The member is paused until this simulated time, in ms. Incoming messages wait until then. */
  stillUntil: number;
  /** The bytes sent, including frame headers, and the number of messages sent. */
  sentBytes: number;
  sentMessages: number;
}

interface WorldEvent extends SimEvent {
  readonly run: () => void;
}

/** Interval between ticks of each member's state machine, in ms. */
const TICK_MS = 100;
/** Length of the frame header that precedes each message on a link. */
export const FRAME_HEAD_BYTES = 8;
/** The wall clock time at the start of the simulation. */
const BEGIN_MS = 1_700_000_000_000;

export class MemberWorld {
  readonly members: WorldMember[] = [];
  readonly #options: Required<Omit<MemberWorldOptions, "onHealth">> &
    Pick<MemberWorldOptions, "onHealth">;
  readonly #queue = new EventQueue<WorldEvent>();
  readonly #network: Random;
  readonly #random: Random;
  /** The blocked directions, each as a sender and a receiver. */
  readonly #cut = new Set<string>();
  #sequence = 0;
  #nowMs = 0;

  constructor(options: MemberWorldOptions) {
    this.#options = {
      loss: 0,
      delayMs: [1, 20] as const,
      gossipMs: 200,
      probeMs: 1000,
      fanout: "sqrt",
      acquainted: true,
      ...options,
    };
    const random = new Random(`members/${options.seed}`);
    this.#random = random;
    this.#network = random.fork("network");
    for (let index = 0; index < options.members; index++) this.#add(index);
    for (const member of this.members) {
      this.#acquaint(member);
      this.#reachTheNew(member);
    }
  }

  /** Simulated time since the start, in ms. */
  get nowMs(): number {
    return this.#nowMs;
  }

  get moment(): Moment {
    return { wallMs: BEGIN_MS + Math.floor(this.#nowMs), monotonicMs: this.#nowMs };
  }

  /**
   * Advances time by up to `ms`, stopping early if `isDone` returns true. Returns true if it
   * stopped early.
   */
  run(ms: number, isDone: () => boolean = () => false): boolean {
    const end = this.#nowMs + ms;
    while (!isDone()) {
      const next = this.#queue.next;
      if (next === undefined || next.time > end * 1000) {
        this.#nowMs = end;
        return false;
      }
      this.#queue.pop();
      this.#nowMs = next.time / 1000;
      next.run();
    }
    return true;
  }

  /** Kills a member without notifying the others. */
  crash(index: number): void {
    this.members[index]!.isAlive = false;
  }

  /**
   * Restarts a member with no state except the given incarnation. The member initially knows only
   * member `knows`.
   */
  restart(index: number, knows: number, changes: Partial<OwnFacts> = {}, incarnation = 1): void {
    const member = this.members[index]!;
    member.isAlive = true;
    member.membership = this.#membershipOf(index, changes, incarnation);
    this.#reachTheNew(member);
    this.#meet(member, this.members[knows]!);
  }

  /** Pauses a member for `ms`. Messages that arrive in that time are handled afterwards. */
  pause(index: number, ms: number): void {
    this.members[index]!.stillUntil = this.#nowMs + ms;
  }

  /** Drops all messages from one member to another. Pass false for `isCut` to restore delivery. */
  cut(from: number, to: number, isCut = true): void {
    if (isCut) this.#cut.add(`${from} ${to}`);
    else this.#cut.delete(`${from} ${to}`);
  }

  /** Calls `act` with a member's state machine, then sends the resulting messages. */
  let(index: number, act: (membership: Membership, moment: Moment) => void): void {
    const member = this.members[index]!;
    act(member.membership, this.moment);
    this.#send(member);
  }

  at(ms: number, run: () => void): void {
    const sequence = this.#sequence++;
    const time = Math.round((this.#nowMs + ms) * 1000);
    this.#queue.push({ time, tie: 0, sequence, cancelled: false, run });
  }

  #add(index: number): void {
    const member: WorldMember = {
      index,
      id: idOf(index),
      membership: this.#membershipOf(index, {}, 1),
      isAlive: true,
      stillUntil: 0,
      sentBytes: 0,
      sentMessages: 0,
    };
    this.members.push(member);
    const tick = () => {
      this.at(TICK_MS, tick);
      if (!member.isAlive || member.stillUntil > this.#nowMs) return;
      member.membership.tick(this.moment);
      this.#send(member);
    };
    this.at(this.#random.between(0, TICK_MS), tick);
  }

  #membershipOf(index: number, changes: Partial<OwnFacts>, incarnation: number): Membership {
    const { gossipMs, probeMs, fanout, onHealth } = this.#options;
    const { wallMs } = this.moment;
    const id = idOf(index);
    const self: OwnFacts = {
      cluster: "sim",
      id,
      name: `n${index}`,
      datacenter: "dc1",
      rack: `r${index % 3}`,
      addresses: [{ host: `10.0.${index >> 8}.${index & 255}`, port: 8101 }],
      tokens: [String(index)],
      capabilities: [],
      state: "active",
      epoch: "e",
      ...changes,
    };
    const table = new MemberTable({
      self,
      incarnation,
      now: wallMs,
      maxAheadMs: 10_000,
      maxMembers: 4096,
    });
    return new Membership(
      {
        table,
        seed: this.#random.u32(),
        gossipMs: () => gossipMs,
        probeMs: () => probeMs,
        fanout: () => fanout,
        changed: (other, health, before) =>
          onHealth?.({ by: index, of: indexOf(other), health, before }),
      },
      this.moment,
    );
  }

  /** Treats every newly discovered member as connected. */
  #reachTheNew({ id, membership }: WorldMember): void {
    membership.table.onChange((record, before) => {
      if (before === undefined && record.id !== id) membership.up(record.id, this.moment);
    });
  }

  #acquaint(member: WorldMember): void {
    if (!this.#options.acquainted) {
      const first = this.members[0]!;
      if (member !== first) this.#meet(member, first);
      return;
    }
    const { membership } = member;
    const others = this.members.filter((other) => other !== member);
    for (const other of others) {
      membership.table.share(other.membership.table.held(other.id)!);
    }
    // The members are meant to have known each other for a long time, so discard the resulting
    // messages. Discard the updates before any peer is up, because sending them to all peers would
    // be expensive.
    membership.take();
    for (const { id } of others) membership.up(id, this.moment);
    membership.take();
  }

  /** Connects two members. */
  #meet(one: WorldMember, other: WorldMember): void {
    one.membership.up(other.id, this.moment);
    other.membership.up(one.id, this.moment);
    this.#send(one);
    this.#send(other);
  }

  #send(member: WorldMember): void {
    for (const outgoing of member.membership.take()) {
      member.sentBytes += outgoing.body.length + FRAME_HEAD_BYTES;
      member.sentMessages++;
      if (this.#network.chance(this.#options.loss)) continue;
      const [least, most] = this.#options.delayMs;
      this.at(this.#network.between(least, most), () => this.#arrive(member.id, outgoing));
    }
  }

  #arrive(from: string, outgoing: Outgoing): void {
    const member = this.members[indexOf(outgoing.to)]!;
    if (!member.isAlive || this.#cut.has(`${indexOf(from)} ${member.index}`)) return;
    if (member.stillUntil > this.#nowMs) {
      this.at(member.stillUntil - this.#nowMs, () => this.#arrive(from, outgoing));
      return;
    }
    member.membership.received(from, outgoing.body, this.moment);
    this.#send(member);
  }
}

/** Returns a 16-digit ID like those of real members. The IDs do not sort in index order. */
function idOf(index: number): string {
  const mixed = Math.imul(index + 1, 0x9e3779b1) >>> 0;
  return mixed.toString(16).padStart(8, "0") + index.toString(16).padStart(8, "0");
}

const indexOf = (id: string): number => Number.parseInt(id.slice(8), 16);
