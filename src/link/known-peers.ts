/** The hub's state for each peer: its address, its session, and the progress of dialling it. */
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
  /** The dnode connection to the peer, either established or still being verified. */
  dnode: DialledConnection | undefined;
  readonly backoff: Backoff;
  /** Multiplier for the handshake timeouts of the next connection. */
  timeoutFactor: number;
  /** True before the first dial, and before the first dial after a stable session. */
  isFresh: boolean;
  isDialling: boolean;
  /** The timer for the next dial. */
  wait: Timer | undefined;
  failure: string | undefined;
  /** True if an operator has disabled the link. */
  isHeld: boolean;
  /** The earliest Runtime.monotonic() time for the next dial, in ms. */
  restsUntil: number;
}

/** A connection that has not completed its handshake. */
export interface PendingConnection {
  /** The peer that this node dialled. Undefined for an incoming connection. */
  readonly dialled: KnownPeer | undefined;
  readonly attempt: number;
  /** The peer's wall clock minus this node's wall clock when the hello arrived, in ms. */
  helloOffsetMs: number;
  /**
   * For an outgoing connection, the run of the peer that this node has sent its proof to. The peer
   * may already have opened its session.
   */
  provenTo: Boot | undefined;
}

/** The state of the link to one peer. */
export interface LinkState {
  readonly link: number;
  readonly address: PeerAddress | undefined;
  readonly session: LinkSession | undefined;
  /** The last known reason that there is no session. */
  readonly failure: string | undefined;
}

export class KnownPeers {
  /** Connections that have not completed their handshake. */
  readonly pending = new Map<Connection, PendingConnection>();
  readonly #limits: LinkLimits;
  readonly #byLink = new Map<number, KnownPeer>();

  constructor(limits: LinkLimits) {
    this.#limits = limits;
  }

  /** Returns the peer with this link number, or undefined if it is unknown. */
  find(link: number): KnownPeer | undefined {
    return this.#byLink.get(link);
  }

  /** Returns the peer with this link number, creating its entry if necessary. */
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

  /** Forgets the disconnected peers that are not in `links`, such as visitors and former members. */
  retain(links: ReadonlySet<number>): void {
    for (const { link, session, dnode, isDialling } of this.all()) {
      const isUsed = links.has(link) || isDialling || (session ?? dnode) !== undefined;
      if (!isUsed) this.#byLink.delete(link);
    }
  }

  all(): IterableIterator<KnownPeer> {
    return this.#byLink.values();
  }

  /** Returns all open sessions. */
  sessions(): OpenLinkSession[] {
    const sessions: OpenLinkSession[] = [];
    for (const { session } of this.all()) if (session !== undefined) sessions.push(session);
    return sessions;
  }

  /**
   * The largest timeout factor of any peer. It applies to incoming connections, because their peer
   * is not known at first.
   */
  get maxTimeoutFactor(): number {
    let most = 1;
    for (const { timeoutFactor } of this.all()) if (timeoutFactor > most) most = timeoutFactor;
    return most;
  }

  /** True once every peer to be dialled has a usable connection or has had a failed dial. */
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

  /** Returns the state of the link to every peer, for monitoring. */
  describe(): LinkState[] {
    return [...this.all()].map(({ link, address, session, failure }) => ({
      link,
      address,
      session,
      failure: session === undefined ? failure : undefined,
    }));
  }
}
