/**
 * What a hub keeps of each peer: where it is, the session with it, and how dialling it goes.
 */
import type { Timer } from "../base/runtime.ts";
import type { PeerAddress } from "../transport/transport.ts";
import { Backoff } from "./backoff.ts";
import type { Connection } from "./connection.ts";
import type { DialledConnection } from "./dnode/dialled-connection.ts";
import type { Boot } from "./hello.ts";
import type { LinkLimits } from "./limits.ts";
import type { LinkSession } from "./link.ts";
import type { OpenLinkSession } from "./session.ts";

export interface KnownPeer {
  readonly link: number;
  address: PeerAddress | undefined;
  session: OpenLinkSession | undefined;
  /** A connection that it is to prove itself on as a version 1 peer, or has. */
  dnode: DialledConnection | undefined;
  readonly backoff: Backoff;
  /** How many times as long as the limits say its next connection may take to become a session. */
  timeoutFactor: number;
  /** Before the first dial, and before the first after a session that lived. */
  isFresh: boolean;
  isDialling: boolean;
  /** Until the next dial. */
  wait: Timer | undefined;
  failure: string | undefined;
  /** An operator holds the link down. */
  isHeld: boolean;
  /** It is not dialled before this, in ms of Runtime.monotonic(). */
  restsUntil: number;
}

/** A connection that is no session yet. */
export interface PendingConnection {
  /** Whom this node has dialled; undefined: the connection was taken in. */
  readonly dialled: KnownPeer | undefined;
  readonly attempt: number;
  /** The peer's wall clock minus this node's when its hello came, in ms. */
  helloOffsetMs: number;
  /** Of a dial: the run of the peer that this node has sent its proof to. It may have opened its session since. */
  provenTo: Boot | undefined;
}

/** A peer and how the link to it is. */
export interface LinkState {
  readonly link: number;
  readonly address: PeerAddress | undefined;
  readonly session: LinkSession | undefined;
  /** Why there is no session, as far as this node knows. */
  readonly failure: string | undefined;
}

export class KnownPeers {
  /** Connections that are no sessions yet. */
  readonly pending = new Map<Connection, PendingConnection>();
  readonly #limits: LinkLimits;
  readonly #byLink = new Map<number, KnownPeer>();

  constructor(limits: LinkLimits) {
    this.#limits = limits;
  }

  /** The peer with this link number, if it is known. */
  find(link: number): KnownPeer | undefined {
    return this.#byLink.get(link);
  }

  /** The peer with this link number; it is known from now on. */
  at(link: number): KnownPeer {
    let peer = this.#byLink.get(link);
    if (peer === undefined) {
      peer = {
        link,
        address: undefined,
        session: undefined,
        dnode: undefined,
        backoff: new Backoff(this.#limits),
        timeoutFactor: 1,
        isFresh: true,
        isDialling: false,
        wait: undefined,
        failure: undefined,
        isHeld: false,
        restsUntil: 0,
      };
      this.#byLink.set(link, peer);
    }
    return peer;
  }

  all(): IterableIterator<KnownPeer> {
    return this.#byLink.values();
  }

  /** All open sessions. */
  sessions(): OpenLinkSession[] {
    const sessions: OpenLinkSession[] = [];
    for (const { session } of this.all()) if (session !== undefined) sessions.push(session);
    return sessions;
  }

  /** The longest patience with any of them: one that dials this node does not say at first who it is. */
  get maxTimeoutFactor(): number {
    let most = 1;
    for (const { timeoutFactor } of this.all()) if (timeoutFactor > most) most = timeoutFactor;
    return most;
  }

  /** Whether every peer that is to be dialled has a connection that is in use, or a dial of it has failed. */
  get hasTriedAll(): boolean {
    return [...this.all()].every(
      ({ address, session, dnode, isDialling, isHeld, failure }) =>
        address === undefined ||
        isHeld ||
        session !== undefined ||
        failure !== undefined ||
        (dnode !== undefined && !isDialling),
    );
  }

  /** Every peer, for operators. */
  describe(): LinkState[] {
    return [...this.all()].map(({ link, address, session, failure }) => ({
      link,
      address,
      session,
      failure: session === undefined ? failure : undefined,
    }));
  }
}
