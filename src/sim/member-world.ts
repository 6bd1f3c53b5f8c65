/**
 * The machines of members alone, in virtual time: no kernel, no links, and messages that are delayed and lost each by itself. So a
 * thousand members run where whole nodes would be too many. Members crash, stand still, come back, and are told of by what they send.
 */
import type { Health } from "../members/failure-detector.ts";
import type { Fanout } from "../members/fanout.ts";
import { MemberTable, type OwnFacts } from "../members/member-table.ts";
import { Membership, type Moment, type Outgoing } from "../members/membership.ts";
import { EventQueue, type SimEvent } from "./event-queue.ts";
import { Random } from "./random.ts";

export interface MemberWorldOptions {
  readonly seed: string;
  readonly members: number;
  /** Share of the messages that are lost. */
  readonly loss?: number;
  /** The time that a message takes, in ms: anything between the two. */
  readonly delayMs?: readonly [least: number, most: number];
  readonly gossipMs?: number;
  readonly probeMs?: number;
  readonly fanout?: Fanout;
  /** Each begins with the records of all others; by default it knows the first member alone. */
  readonly acquainted?: boolean;
  readonly onHealth?: (change: HealthChange) => void;
}

/** A member has found another to be otherwise. */
export interface HealthChange {
  readonly by: number;
  readonly of: number;
  readonly health: Health;
  readonly before: Health;
}

/** One member of the world. */
export interface WorldMember {
  readonly index: number;
  readonly id: string;
  membership: Membership;
  isAlive: boolean;
  /** It stands still until then, in ms of the world; what comes waits. */
  stillUntil: number;
  /** What it has sent, in bytes with the heads of frames, and messages. */
  sentBytes: number;
  sentMessages: number;
}

interface WorldEvent extends SimEvent {
  readonly run: () => void;
}

/** How often a machine is told that time has passed, in ms. */
const TICK_MS = 100;
/** Bytes in front of each message on a link. */
export const FRAME_HEAD_BYTES = 8;
/** The wall clock when a world begins. */
const BEGIN_MS = 1_700_000_000_000;

export class MemberWorld {
  readonly members: WorldMember[] = [];
  readonly #options: Required<Omit<MemberWorldOptions, "onHealth">> &
    Pick<MemberWorldOptions, "onHealth">;
  readonly #queue = new EventQueue<WorldEvent>();
  readonly #network: Random;
  readonly #random: Random;
  /** Ways on which nothing arrives: sender and receiver. */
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

  /** Ms since the world began. */
  get nowMs(): number {
    return this.#nowMs;
  }

  get moment(): Moment {
    return { wallMs: BEGIN_MS + Math.floor(this.#nowMs), monotonicMs: this.#nowMs };
  }

  /** Lets time pass, or as much of it as there is until `isDone` says so; answers whether it has. */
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

  /** A member's process ends, without a word. */
  crash(index: number): void {
    this.members[index]!.isAlive = false;
  }

  /** A process of that member starts, and remembers nothing but, if it is given, its incarnation. It knows one other member. */
  restart(index: number, knows: number, changes: Partial<OwnFacts> = {}, incarnation = 1): void {
    const member = this.members[index]!;
    member.isAlive = true;
    member.membership = this.#membershipOf(index, changes, incarnation);
    this.#reachTheNew(member);
    this.#meet(member, this.members[knows]!);
  }

  /** A member does nothing for so long; what comes in that time is handled afterwards. */
  pause(index: number, ms: number): void {
    this.members[index]!.stillUntil = this.#nowMs + ms;
  }

  /** Nothing that one member sends to the other arrives any more, or, with `isCut` false, it does again. */
  cut(from: number, to: number, isCut = true): void {
    if (isCut) this.#cut.add(`${from} ${to}`);
    else this.#cut.delete(`${from} ${to}`);
  }

  /** Calls a method of a member's machine, and sends what follows from it. */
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

  /** Whoever a member hears of can be sent to, as far as anything can. */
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
    // They have known each other for long, so nothing of this is sent: first while nobody is reached, since news for all are many.
    membership.take();
    for (const { id } of others) membership.up(id, this.moment);
    membership.take();
  }

  /** Two members have a link from now on. */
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

/** Sixteen digits, as those of real members, in no order that the indexes have. */
function idOf(index: number): string {
  const mixed = Math.imul(index + 1, 0x9e3779b1) >>> 0;
  return mixed.toString(16).padStart(8, "0") + index.toString(16).padStart(8, "0");
}

const indexOf = (id: string): number => Number.parseInt(id.slice(8), 16);
