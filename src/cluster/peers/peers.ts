/**
 * Tracks the other members of the ring: their open sessions and the state that each last reported.
 */

import type { Health } from "../../gossip/failure-detector.ts";
import type { DnodeSession } from "../../link/dnode/dialled-connection.ts";
import type { LinkSession } from "../../link/link.ts";
import type { Member, Topology } from "../placement/topology.ts";
import type { NodeState } from "./node-state.ts";

/** This node's view of another member. */
export interface Peer {
  readonly member: Member;
  session: LinkSession | undefined;
  /** The connection to the member, if the member is a Dynomite node. */
  dnode: DnodeSession | undefined;
  /** True if the member was a Dynomite node when it last connected. */
  isDynomite: boolean;
  /** The state that the member last reported. Retained after the member disconnects. */
  state: NodeState | undefined;
  /** When the session opened or closed, in ms since the Unix epoch. */
  since: number;
  /** When data from the member last arrived, in ms of Runtime.monotonic(). */
  heardAt: number | undefined;
  /** The reason why the member was last rejected or its last session closed. */
  lastReason: string;
}

/**
 * A change in a member's link ("up", "down"), in the state of its data ("fenced", "caught-up"), or
 * in its health according to the failure detector.
 */
export interface MemberEvent {
  readonly kind: "up" | "down" | "fenced" | "caught-up" | Health;
  readonly member: Member;
}

export class Peers {
  readonly #self: Member;
  /** The peers by link number. This node has no entry. */
  readonly #peers: Map<number, Peer>;
  readonly #open = new Set<Peer>();
  readonly #listeners = new Set<(event: MemberEvent) => void>();

  /** `now` is in ms since the Unix epoch. */
  constructor({ members, self }: Pick<Topology, "members" | "self">, now: number) {
    this.#self = self;
    const others = members.filter((member) => member !== self);
    this.#peers = new Map(others.map((member) => [member.index, newPeer(member, now)]));
  }

  /** Updates the member list. A removed member is retained while its session is open. */
  setMembers(members: readonly Member[], now: number): void {
    for (const member of members) {
      if (member === this.#self || this.#peers.get(member.index)?.member.id === member.id) continue;
      this.#peers.set(member.index, newPeer(member, now));
    }
    const all = new Set(members);
    for (const [link, { member, session }] of this.#peers) {
      if (session === undefined && !all.has(member)) this.#peers.delete(link);
    }
  }

  /** The slow members, which may include this node. See slow-members.ts. */
  slow: ReadonlySet<Member> = new Set();

  /** Incremented whenever a session opens or closes. */
  turn = 0;

  /** The number of peers. */
  get count(): number {
    return this.#peers.size;
  }

  /** All peers, in the order in which they became known. */
  get all(): readonly Peer[] {
    return [...this.#peers.values()];
  }

  /** The peers that have an open session. */
  get open(): readonly Peer[] {
    return [...this.#open];
  }

  get sessions(): readonly LinkSession[] {
    return this.open.flatMap(({ session }) => session ?? []);
  }

  /** The latest LinkSession.workedAt of the open sessions. */
  get workedAt(): number {
    let latest = Number.NEGATIVE_INFINITY;
    for (const { session } of this.#open) latest = Math.max(latest, session!.workedAt);
    return latest;
  }

  of(link: number): Peer | undefined {
    return this.#peers.get(link);
  }

  /** Returns the peer that owns a session, or undefined if the session has closed. */
  withSession(session: LinkSession): Peer | undefined {
    const peer = this.#peers.get(session.link);
    return peer?.session === session ? peer : undefined;
  }

  /** Returns true if the member has an open session or is this node. */
  isUp(member: Member): boolean {
    return member === this.#self || this.#peers.get(member.index)?.session !== undefined;
  }

  /** Returns true if the member is up, or is connected as a Dynomite node. */
  isReached(member: Member): boolean {
    return this.isUp(member) || this.#peers.get(member.index)?.dnode !== undefined;
  }

  /** True if at least one peer is a Dynomite node. */
  get someAreOfC(): boolean {
    return this.all.some(({ isDynomite }) => isDynomite);
  }

  /** Records that a Dynomite peer has connected, or has disconnected if `session` is undefined. */
  dnode(peer: Peer, session: DnodeSession | undefined, now: number, reason = ""): void {
    peer.dnode = session;
    if (session !== undefined) peer.isDynomite = true;
    peer.since = now;
    peer.lastReason = reason;
  }

  opened(peer: Peer, session: LinkSession, now: number): void {
    this.turn++;
    peer.session = session;
    peer.isDynomite = false;
    peer.since = now;
    this.#open.add(peer);
  }

  closed(peer: Peer, reason: string, now: number): void {
    this.turn++;
    peer.session = undefined;
    peer.since = now;
    peer.lastReason = reason;
    this.#open.delete(peer);
  }

  /** Calls `listener` for each member event. Returns a function that removes the listener. */
  onChange(listener: (event: MemberEvent) => void): () => void {
    this.#listeners.add(listener);
    return () => this.#listeners.delete(listener);
  }

  tell(kind: MemberEvent["kind"], member: Member): void {
    for (const listener of [...this.#listeners]) listener({ kind, member });
  }
}

function newPeer(member: Member, now: number): Peer {
  return {
    member,
    session: undefined,
    dnode: undefined,
    isDynomite: false,
    state: undefined,
    since: now,
    heardAt: undefined,
    lastReason: "",
  };
}
