/**
 * Simulates a large cluster in virtual time, with each member's topology keeper and a kernel whose
 * records move. Links deliver everything in order after a delay, and no commands are coordinated,
 * so a thousand members are feasible.
 */

import type { TopologyDocument } from "../../../../src/cluster/membership/document.ts";
import { firstDocument } from "../../../../src/cluster/membership/edits.ts";
import { topologyFrom } from "../../../../src/cluster/membership/from-document.ts";
import { buildPlacement, type Placement } from "../../../../src/cluster/placement/placement.ts";
import { buildTopology } from "../../../../src/cluster/placement/topology.ts";
import type { LinkSession } from "../../../../src/link/link.ts";
import { EventQueue, type SimEvent } from "../../../../src/sim/event-queue.ts";
import { Random } from "../../../../src/sim/random.ts";
import { codec } from "../../codec/codec-under-test.ts";
import { settle } from "../../sim/settle.ts";
import { KeeperMember } from "./keeper-member.ts";

interface Event extends SimEvent {
  readonly run: () => void;
}

/** Events within this interval count as simultaneous, in ms. */
const GRAIN_MS = 0.25;
const TICK_MS = 100;

export class Keepers {
  /** The running members. */
  readonly members = new Map<number, KeeperMember>();
  readonly random = new Random("keepers");
  /**
   * For each version, the times at which the first and the last running member learned it, in ms.
   */
  readonly spread = new Map<number, { readonly from: number; to: number; count: number }>();
  /** The number of links that members have closed because of the topology. */
  closed = 0;
  readonly #queue = new EventQueue<Event>();
  readonly #views = new Map<number, Placement>();
  #sequence = 0;
  nowMs = 0;

  /** Creates `count` fully linked members in three racks, with evenly spaced tokens. */
  constructor(count: number) {
    const inRack = Math.ceil(count / 3);
    const seeds = Array.from({ length: count }, (_, i) => {
      const token = Math.floor((2 ** 32 / inRack) * Math.floor(i / 3));
      return `10.${i >> 8}.${i & 255}.1:8101:r${i % 3}:dc:${token}`;
    });
    const listen = { host: "10.0.0.1", port: 8101 };
    const options = { listen, datacenter: "dc", rack: "r0", tokens: "0", seeds };
    const first = firstDocument(buildTopology(options));
    for (const { index } of first.members) this.#begin(first, index);
    const all = [...this.members.values()];
    for (const one of all) for (const other of all) if (one !== other) one.meets(other);
  }

  /** Starts a new member and links it with all others. */
  start({ document, self }: { document: TopologyDocument; self: number }): KeeperMember {
    const member = this.#begin(document, self);
    for (const other of this.members.values()) if (other !== member) member.link(other);
    return member;
  }

  /** Stops a member and closes its links. */
  stop(index: number): void {
    this.members.delete(index);
    for (const other of this.members.values()) {
      this.after(this.random.between(1, 20), () => other.loses(index));
    }
  }

  #begin(document: TopologyDocument, index: number): KeeperMember {
    const member = new KeeperMember(this, document, index);
    this.members.set(index, member);
    const tick = () => {
      if (this.members.get(index) !== member) return;
      member.keeper.tick();
      this.after(TICK_MS, tick);
    };
    this.after(this.random.between(0, TICK_MS), tick);
    return member;
  }

  after(ms: number, run: () => void): { cancel(): void } {
    const time = Math.round((this.nowMs + ms) * 1000);
    const event = { time, tie: 0, sequence: this.#sequence++, cancelled: false, run };
    this.#queue.push(event);
    return {
      cancel: () => {
        event.cancelled = true;
      },
    };
  }

  /** Advances the time until a condition holds. Throws after `ms` milliseconds. */
  async until(isDone: () => boolean, ms: number): Promise<void> {
    const end = this.nowMs + ms;
    await settle();
    while (!isDone()) {
      const from = this.#queue.next!.time;
      if (from / 1000 > end) throw new Error(`nothing came of it in ${ms} ms`);
      for (
        let next = this.#queue.next;
        next !== undefined && next.time <= from + GRAIN_MS * 1000;
      ) {
        this.#queue.pop();
        this.nowMs = next.time / 1000;
        if (!next.cancelled) next.run();
        next = this.#queue.next;
      }
      await settle();
    }
  }

  /** Returns the placement for a document. It is computed once and shared by all members. */
  viewOf(document: TopologyDocument): Placement {
    const known = this.#views.get(document.version);
    if (known !== undefined) return known;
    const before = this.#views.get(document.version - 1);
    const topology = topologyFrom(document, document.members[0]!.index, before?.topology);
    const view = { ...buildPlacement(topology, codec.hashKey), topology };
    this.#views.set(document.version, view);
    return view;
  }

  noteVersion(version: number): void {
    const { nowMs } = this;
    const known = this.spread.get(version);
    if (known === undefined) this.spread.set(version, { from: nowMs, to: nowMs, count: 1 });
    else Object.assign(known, { to: nowMs, count: known.count + 1 });
  }

  /** Creates a session with a member, as the other members see it. */
  sessionWith(link: number, state: Readonly<Record<string, unknown>>): LinkSession {
    const session = {
      link,
      isOpen: true,
      peer: { state },
      close: () => {
        this.closed++;
      },
    };
    return session as unknown as LinkSession;
  }
}
