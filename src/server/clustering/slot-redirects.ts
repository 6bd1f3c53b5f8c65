/**
 * Redirects Redis Cluster clients to a replica of their key, in a ring with the hash function
 * "slot". A member sends MOVED only if it does not store the key, and only on a connection that is
 * known to understand it. For all other clients, it forwards the command.
 *
 * Most Cluster libraries fetch the slots over one connection and send commands over others, which
 * look like those of a standalone client. They fetch the slots again only after a MOVED. A member
 * that has lost slots therefore watches the first keys of each connection, and redirects it if both
 * its keys (slot-evidence.ts) and its host (client-hosts.ts) are those of a Cluster client.
 *
 * With --cluster-redirects, none of that is needed: in any ring, the announced ports send MOVED for
 * every slot that has another master, even if this member stores its keys.
 */

import { keySlot, SLOTS } from "../../base/key-slot.ts";
import { placeName } from "../../cluster/placement/member.ts";
import type { Placement } from "../../cluster/placement/placement.ts";
import { takersOf } from "../../cluster/placement/topology.ts";
import type { Arguments } from "../../store/arguments.ts";
import { CommandError } from "../../store/command.ts";
import type { EmbeddedStore } from "../../store/embedded-store.ts";
import { keyIndexes } from "../../store/key-indexes.ts";
import type { ClientState } from "../client-state.ts";
import type { ClientRegistry } from "../clients.ts";
import { ClientHosts, type ClientHostsRing } from "./client-hosts.ts";
import type { ClientPorts } from "./client-ports.ts";
import type { Redirected } from "./redirects.ts";
import type { ServingMember, ServingMembers } from "./serving-members.ts";
import type { Shares } from "./shares.ts";
import { type Share, SlotEvidence, shareOf } from "./slot-evidence.ts";

export interface SlotRedirectsParts {
  /** The placement is updated in place. */
  readonly ring: ClientHostsRing & { readonly placement: Placement };
  readonly serving: ServingMembers;
  readonly shares: Shares;
  readonly clients: ClientRegistry;
  readonly ports: ClientPorts;
  readonly store: EmbeddedStore;
}

/** A connection that may belong to a Cluster client with an outdated map. */
interface Watch {
  readonly evidence: SlotEvidence;
  state: "collecting" | "asking" | "proven" | "refuted";
  /** The slots that were answered with MOVED. */
  readonly moved: Set<number>;
  /** The number of commands since the last new slot that this member does not store. */
  idle: number;
}

/** A watch ends after this many idle commands, because the host runs all of its commands. */
const MAX_IDLE = 1000;
const MAX_SHARES = 8;
const LISTS_KEYS: ReadonlySet<string> = new Set(["keys", "scan", "randomkey"]);
/** The libraries that follow a MOVED for one command of a pipeline. ioredis fails that command. */
const FOLLOWS_IN_PIPELINES = /^(node-redis|redis-py)/;

const moved = (slot: number, { address }: ServingMember): CommandError =>
  new CommandError(`MOVED ${slot} ${address.host}:${address.port}`);

export class SlotRedirects {
  readonly #parts: SlotRedirectsParts;
  readonly #hosts: ClientHosts;
  /** The most recent shares, and those among them with slots that this member no longer stores. */
  #shares: readonly Share[] = [];
  #outdated: readonly Share[] = [];
  readonly #watches = new WeakMap<ClientState, Watch>();
  /** With --cluster-redirects, a bit for each slot whose master this member was at the last tick. */
  readonly #ownSlots = new Uint8Array(SLOTS / 8);

  constructor(parts: SlotRedirectsParts) {
    this.#parts = parts;
    this.#hosts = new ClientHosts(parts.ring);
    this.followTopology();
    if (parts.ports.redirectsAll) parts.store.kernel.ringUseOwnSlots();
    parts.clients.onAdd(({ session }) => this.#watch(session));
  }

  /** Redirects a connection from now on, because it has shown that it understands MOVED. */
  note(session: ClientState): void {
    session.knowsMoved = true;
    this.#endWatch(session);
    const { ports, ring } = this.#parts;
    session.isRedirected = ports.redirectsAll || ring.placement.slotRanges.length !== 0;
  }

  /** Updates the slots that the fast paths may serve. Call this several times a second. */
  tick(): void {
    const { ports, serving, store } = this.#parts;
    if (!ports.redirectsAll || serving.isLed) return;
    const own = this.#ownSlots.fill(0);
    for (const { from, to, members } of serving.shards(serving.cluster())) {
      if (!members[0]!.isSelf) continue;
      for (let slot = from; slot <= to; slot++) own[slot >> 3]! |= 1 << (slot & 7);
    }
    store.memory.bytes.set(own, store.kernel.ringUseOwnSlots());
  }

  /** Records that a connection has fetched the slots, perhaps for other connections of its host. */
  noteFetched(session: ClientState): void {
    this.#hosts.noteFetched(session);
  }

  /** Must be called after each change of the placement. */
  followTopology(): void {
    const { ring, clients } = this.#parts;
    const { slotRanges, topology, sets } = ring.placement;
    // The slots are still stored here while they move away, and clients are not redirected yet.
    if (slotRanges.length === 0 || sets.some(({ beside }) => beside !== undefined)) return;
    const share = shareOf(slotRanges.filter(({ replicas }) => replicas[0] === topology.self));
    const stored = new Uint8Array(SLOTS);
    for (const { from, to, replicas } of slotRanges) {
      if (replicas.includes(topology.self)) stored.fill(1, from, to + 1);
    }
    const others = this.#shares.filter((other) => other.some((own, slot) => own !== share?.[slot]));
    this.#shares = (share ? [share, ...others] : others).slice(0, MAX_SHARES);
    this.#outdated = others.filter((other) => other.some((own, slot) => own && !stored[slot]));
    for (const { session } of clients) {
      if (session.knowsMoved) this.note(session);
      else this.#watch(session);
    }
  }

  /** Throws a MOVED CommandError if the client should send this command to another member. */
  check(session: ClientState, row: Redirected & { fullName: string }, args: Arguments): void {
    const { ring, serving, shares, ports } = this.#parts;
    if (LISTS_KEYS.has(row.fullName) && shares.scopeOf(session) === "member") {
      this.#hosts.noteListed(session);
    }
    const watch = this.#watches.get(session);
    if (watch === undefined && !session.isRedirected) return;
    // Cluster clients use only database 0.
    if (session.database !== 0 || serving.isLed || ports.forwarded.has(session)) {
      this.#endWatch(session);
      return;
    }
    if (row.keyspace === undefined) return;
    const words = Array.from({ length: args.length }, (_, index) => args.view(index));
    const [first] = keyIndexes(row.keyspace, words);
    if (first === undefined) return;
    const slot = keySlot(words[first]!);
    if (ports.redirectsAll) {
      if (this.#ownSlots[slot >> 3]! & (1 << (slot & 7))) return;
      const master = this.#masterOf(slot, session);
      if (master?.isSelf === false) throw moved(slot, master);
      return;
    }
    const set = ring.placement.replicasOf(words[first]!);
    const isStored = takersOf(set).includes(ring.topology.self);
    if (watch !== undefined && !this.#observe(session, watch, slot, isStored)) return;
    if (isStored) return;
    const target = this.#masterOf(slot, session);
    if (target === undefined || !set.local.some((one) => placeName(one) === target.place)) return;
    watch?.moved.add(slot);
    throw moved(slot, target);
  }

  #masterOf(slot: number, session: ClientState): ServingMember | undefined {
    const { serving } = this.#parts;
    return serving.shards(serving.cluster(session)).find(({ to }) => slot <= to)?.members[0];
  }

  #watch(session: ClientState): void {
    if (this.#outdated.length === 0 || !this.#parts.ports.isAnnounced(session)) {
      this.#endWatch(session);
      return;
    }
    const evidence = new SlotEvidence(this.#outdated);
    this.#watches.set(session, { evidence, state: "collecting", moved: new Set(), idle: 0 });
    session.setHostOnly("slots", true);
  }

  /** Adds a command to the evidence. Returns true if the client would follow a MOVED for it. */
  #observe(session: ClientState, watch: Watch, slot: number, isStored: boolean): boolean {
    // A command must not overtake an earlier one on its key, which the client is sending again.
    if (watch.moved.has(slot) && !isStored) return true;
    const { evidence } = watch;
    if (evidence.add(slot) && !isStored) watch.idle = 0;
    else if (watch.state !== "asking") watch.idle++;
    if (evidence.isRefuted || watch.state === "refuted" || watch.idle === MAX_IDLE) {
      this.#endWatch(session);
      return false;
    }
    if (watch.state === "collecting" && evidence.isProof) void this.#ask(session, watch);
    if (watch.state !== "proven" || session.transaction !== undefined) return false;
    return !session.isPipelined || FOLLOWS_IN_PIPELINES.test(session.library);
  }

  async #ask(session: ClientState, watch: Watch): Promise<void> {
    watch.state = "asking";
    watch.state = (await this.#hosts.mayRouteBySlot(session)) ? "proven" : "refuted";
    watch.idle = 0;
  }

  #endWatch(session: ClientState): void {
    if (this.#watches.delete(session)) session.setHostOnly("slots", false);
  }
}
