/** The other members as this node sees them: which have an open session, and what each has said of itself. */
import type { DnodeSession } from "../../link/dnode/dialled-connection.ts";
import type { LinkSession } from "../../link/link.ts";
import type { Health } from "../../members/failure-detector.ts";
import type { Member, Topology } from "../placement/topology.ts";
import type { NodeState } from "./node-state.ts";

/** What a node knows of another member. */
export interface Peer {
  readonly member: Member;
  session: LinkSession | undefined;
  /** The connection to it where it is a Dynomite node. */
  dnode: DnodeSession | undefined;
  /** Whether it was one when it was connected last. */
  isDynomite: boolean;
  /** What it said last, also after it is gone. */
  state: NodeState | undefined;
  /** When its session opened or ended, in ms since the epoch. */
  since: number;
  /** Why it was refused or its session ended last. */
  lastReason: string;
}

/**
 * Something about a member that users may want to know of: of the link to it ("up", "down"), of what it holds ("fenced", "caught-up"),
 * and whether it answers anybody (its health).
 */
export interface MemberEvent {
  readonly kind: "up" | "down" | "fenced" | "caught-up" | Health;
  readonly member: Member;
}

export class Peers {
  readonly #self: Member;
  /** By link number; this node has none. */
  readonly #peers: Map<number, Peer>;
  readonly #open = new Set<Peer>();
  readonly #listeners = new Set<(event: MemberEvent) => void>();

  /** `now`: ms since the epoch. */
  constructor({ members, self }: Pick<Topology, "members" | "self">, now: number) {
    this.#self = self;
    const others = members.filter((member) => member !== self);
    this.#peers = new Map(others.map((member) => [member.index, newPeer(member, now)]));
  }

  /** Others are the members from now on; who is none any more stays until its session is over. */
  setMembers(members: readonly Member[], now: number): void {
    for (const member of members) {
      if (member === this.#self || this.#peers.has(member.index)) continue;
      this.#peers.set(member.index, newPeer(member, now));
    }
    const all = new Set(members);
    for (const [link, { member, session }] of this.#peers) {
      if (session === undefined && !all.has(member)) this.#peers.delete(link);
    }
  }

  /** Another number when a session has opened or ended since. */
  turn = 0;

  /** How many there are. */
  get count(): number {
    return this.#peers.size;
  }

  /** All, in the order of their indexes. */
  get all(): readonly Peer[] {
    return [...this.#peers.values()];
  }

  /** Those that have an open session now. */
  get open(): readonly Peer[] {
    return [...this.#open];
  }

  get sessions(): readonly LinkSession[] {
    return this.open.flatMap(({ session }) => session ?? []);
  }

  of(link: number): Peer | undefined {
    return this.#peers.get(link);
  }

  /** The peer whose session this is; undefined for one that is over. */
  withSession(session: LinkSession): Peer | undefined {
    const peer = this.#peers.get(session.link);
    return peer?.session === session ? peer : undefined;
  }

  /** Whether a session with a member is open; true for this node. */
  isUp(member: Member): boolean {
    return member === this.#self || this.#peers.get(member.index)?.session !== undefined;
  }

  /** The same, or a connection to it as a Dynomite node. */
  isReached(member: Member): boolean {
    return this.isUp(member) || this.#peers.get(member.index)?.dnode !== undefined;
  }

  /** Whether one of them is a Dynomite node. */
  get someAreOfC(): boolean {
    return this.all.some(({ isDynomite }) => isDynomite);
  }

  /** A peer is a Dynomite node, and connected from now on; `undefined`: no more. */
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

  /** Calls `listener` when a member changes; returns what ends that. */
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
    lastReason: "",
  };
}
