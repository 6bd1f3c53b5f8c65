/**
 * The interfaces that the link layer offers to the layers above it. Each pair of connected nodes
 * shares one session.
 */
import type { PeerAddress } from "../transport/transport.ts";
import type { AgreedCapabilities } from "./capability.ts";

/**
 * The identity and state that a node sends in its hello. Both sides check them before a session
 * opens.
 */
export interface HelloFacts {
  /** The cluster name. */
  readonly cluster: string;
  /** The member's identity: its datacenter, its rack, and its tokens in decimal. */
  readonly datacenter: string;
  readonly rack: string;
  readonly tokens: readonly string[];
  /** Identifies the node's data set. The value changes when the node has lost its data. */
  readonly epoch: string;
  /** The node's wall clock time, in ms since the Unix epoch. */
  readonly now: number;
  /** Additional JSON data from the layer above. */
  readonly state: Readonly<Record<string, unknown>>;
}

/**
 * An open session with a peer. Both sides have proven the secret and negotiated their capabilities.
 */
export interface LinkSession {
  /** The link number, which is the member's index in the topology. */
  readonly link: number;
  /** The metadata from the peer's hello. */
  readonly peer: HelloFacts;
  /** The peer's address, as reported by the transport. */
  readonly remoteAddress: string;
  /** True if this node opened the connection. */
  readonly isDialled: boolean;
  /** True if the traffic is encrypted, by the link itself or by the transport. */
  readonly isEncrypted: boolean;
  /** False once close() or LinkEvents.closed() has been called. A closed session sends nothing. */
  readonly isOpen: boolean;
  /**
   * The shortest round-trip time of recent pings, in ms. Undefined until the first ping returns.
   */
  readonly rttMs: number | undefined;
  /**
   * The lag of the link in ms: how long the oldest ping has been outstanding, in whole ping
   * intervals.
   */
  readonly lagMs: number;
  /** Number of chunks received. A change in this number shows that the peer is alive. */
  readonly chunksIn: number;
  /** True while the peer is silent because of work that it has announced. See LinkHub.keepAlive(). */
  readonly isPeerBusy: boolean;
  /** The Runtime.monotonic() time at which the peer's latest keep-alive frame arrived. */
  readonly keptAliveAt: number;
  /** The Runtime.monotonic() time at which the peer was last known to run a long command. */
  readonly workedAt: number;
  /** Sends a ping, so that a live peer sends data within one round trip. */
  ping(): void;
  /**
   * How long the peer takes to answer now, in ms: the latest round-trip time, or the wait for the
   * next one if that is longer. Undefined while the peer runs a long script or reading is paused.
   */
  readonly delayMs: number | undefined;
  /** Sends a ping to update `delayMs`, unless one is outstanding. */
  measure(): void;
  /** Everything sent before this Runtime.monotonic() time has reached the peer. */
  readonly reachedAt: number;
  /** When the session opened, in ms of Runtime.monotonic(). */
  readonly openedAt: number;
  /**
   * The estimated wall clock of the peer minus that of this node, in ms. It is based on the hello
   * at first, and on pings later.
   */
  readonly clockOffsetMs: number;
  /** The negotiated capabilities. */
  readonly agreed: AgreedCapabilities;
  /**
   * Returns the negotiated value of a capability, or undefined if this node does not know the name.
   */
  capability(name: string): unknown;
  /**
   * Sends complete frames. The caller may reuse the buffer after the call. Each call is one write,
   * so batch the frames into one call per link and event loop turn.
   *
   * If the queue already exceeds `maxLinkQueueBytes`, not counting the longest frames, nothing is
   * sent and the session closes with the reason "overflow". LinkEvents.closed() is then called
   * before this method returns.
   */
  send(frames: Uint8Array): void;
  /** Calls `task`, and joins the short frames that it sends into one write. */
  inOneWrite(task: () => void): void;
  /** Number of bytes waiting in the send queue. */
  readonly bufferedBytes: number;
  /**
   * Like `bufferedBytes`, but excluding the longest write, because one large value does not
   * indicate a slow link.
   */
  readonly queuedBytes: number;
  /**
   * Calls `task` once when the send queue has drained. Use this only when more is queued than the
   * stream accepts at once. `task` is not called if the session closes.
   */
  whenDrained(task: () => void): void;
  /** Handles a control frame (types 0x00–0x0f) found in the received data. */
  control(frame: Uint8Array): void;
  /** Pauses reading until resume() is called. */
  pause(): void;
  resume(): void;
  /**
   * Reports an invalid or oversized frame. Counts it, logs it once, and closes the session with the
   * reason "rejected".
   */
  reject(what: string): void;
  /**
   * Closes the session and, if possible, sends the short `reason` to the peer. LinkEvents.closed()
   * is called before this method returns.
   */
  close(reason: string): void;
}

/** A sign of life from a node whose event loop is blocked. */
export interface KeepAlive {
  /**
   * An "earlyCommand" has not run for long yet. It is reported as a long command only on links that
   * cannot carry a second frame.
   */
  readonly cause: "longCommand" | "earlyCommand" | "script";
  /** How long the node may be unable to send another frame, in ms. */
  readonly silentMs: number;
  /** How long the event loop may stay blocked, in ms. */
  readonly turnMs: number;
}

/** The callbacks through which the hub reports to the layer above. */
export interface LinkEvents {
  /** Returns the current metadata for this node's hello. */
  facts(): HelloFacts;
  /**
   * Returns the link number of the peer with this metadata, or a refusal message that both nodes
   * log. This method must have no side effects: it is called before the session opens, possibly
   * more than once, and possibly before the peer has proven the secret. `handshakeMs` is the
   * duration of the handshake so far, and therefore the maximum age of the metadata.
   */
  admit(
    facts: HelloFacts,
    agreed: AgreedCapabilities,
    handshakeMs: number,
  ): { readonly link: number } | { readonly refusal: string };
  opened(session: LinkSession): void;
  /**
   * Called with received frame data, which may be split at any byte. `bytes` is valid only during
   * the call.
   */
  received(session: LinkSession, bytes: Uint8Array): void;
  /**
   * Called when a session has closed. `reason` is the argument of close() or one of these:
   * - "overflow": the send queue was full.
   * - "timeout": nothing was received in time.
   * - "lost": the connection broke.
   * - "replaced": a newer connection to the same peer took over, and opened() follows.
   * - "stopped": the hub was closed.
   * - "peer: …": the peer closed the session and gave this reason.
   * - "duplicate", "rejected" or "undecryptable".
   */
  closed(session: LinkSession, reason: string): void;
}

/** A peer that the hub maintains a session with. */
export interface LinkPeer {
  readonly link: number;
  readonly address: PeerAddress;
}
