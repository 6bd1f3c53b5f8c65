/**
 * Schedules outgoing connections. Every peer that has an address but no connection is dialled, with
 * a delay that grows after each failure.
 */
import { messageOf } from "../base/errors.ts";
import { formatHostPort } from "../base/host-port.ts";
import type { Runtime, Timer } from "../base/runtime.ts";
import type { ByteStream } from "../transport/stream.ts";
import type { PeerAddress, Transport } from "../transport/transport.ts";
import type { LinkCounters } from "./counters.ts";
import type { FailureWords } from "./failure.ts";
import { isFormer } from "./former-address.ts";
import type { KnownPeer, KnownPeers, PendingConnection } from "./known-peers.ts";
import type { LinkLimits } from "./limits.ts";
import { afterTurns } from "./timeout-factor.ts";

export interface DiallerParts {
  readonly runtime: Runtime;
  readonly transport: Transport;
  readonly limits: LinkLimits;
  readonly counters: LinkCounters;
  /** This node's link number. */
  readonly self: number;
  readonly peers: KnownPeers;
  readonly connect: (stream: ByteStream, pending: PendingConnection) => void;
  /** Called when a connection attempt fails. */
  readonly failed: (peer: KnownPeer, why: FailureWords) => void;
}

/**
 * Maximum number of concurrent dials. A listener accepts one connection per event loop turn, and
 * connections that wait too long time out and have to be dialled again.
 */
const MAX_DIALS = 16;
/** Delay before a peer checks again for a free dial slot, in ms. */
const BUSY_MS = 50;
/** Time that a dial by name has to succeed before another host is tried, in ms. */
const NAME_FIRST_MS = 300;

export class Dialler {
  readonly #parts: DiallerParts;
  #attempts = 0;
  #isDialling = false;
  readonly #otherHosts = new Map<KnownPeer, string>();
  #otherHostsTimer: Timer | undefined;

  constructor(parts: DiallerParts) {
    this.#parts = parts;
  }

  /** Starts dialling all peers. */
  start(): void {
    this.#isDialling = true;
    for (const peer of this.#parts.peers.all()) this.dialLater(peer);
  }

  /** Stops dialling and cancels all scheduled dials. */
  stop(): void {
    this.#isDialling = false;
    for (const peer of this.#parts.peers.all()) peer.wait?.cancel();
    this.#otherHostsTimer?.cancel();
    this.#otherHostsTimer = undefined;
  }

  /** Dials each peer that stays disconnected once at another host, if `hostOf` returns one. */
  tryOtherHosts(hostOf: (address: PeerAddress) => string | undefined): void {
    const { runtime, peers } = this.#parts;
    for (const peer of peers.all()) {
      const host = peer.address && hostOf(peer.address);
      if (host !== undefined) this.#otherHosts.set(peer, host);
    }
    if (this.#otherHosts.size === 0) return;
    this.#otherHostsTimer ??= runtime.after(NAME_FIRST_MS, () => {
      this.#otherHostsTimer = undefined;
      for (const [peer, host] of this.#otherHosts) void this.#dialHost(peer, host);
      this.#otherHosts.clear();
    });
  }

  /**
   * Runs beside the dial by name, which may wait for its timeout at an outdated address. A failure
   * is not reported, because the host may be a NAT gateway, or a Service that does not exist.
   */
  async #dialHost(peer: KnownPeer, host: string): Promise<void> {
    const { transport, limits } = this.#parts;
    const { address, dnode } = peer;
    if (address === undefined || dnode !== undefined || !this.#needsConnection(peer)) return;
    const dial = transport.dial({ host, port: address.port }, limits.dialTimeoutMs);
    const stream = await dial.catch(() => undefined);
    if (stream === undefined) return;
    if (this.#needsConnection(peer)) this.#connect(stream, peer, ++this.#attempts);
    else stream.destroy();
  }

  /** Returns false if the peer has a session, or another dial has reached its handshake. */
  #needsConnection(peer: KnownPeer): boolean {
    if (!this.#isDialling || peer.session !== undefined || peer.isHeld) return false;
    return ![...this.#parts.peers.pending.values()].some(({ dialled }) => dialled === peer);
  }

  #connect(stream: ByteStream, dialled: KnownPeer, attempt: number): void {
    this.#parts.connect(stream, { dialled, attempt, helloOffsetMs: 0, provenTo: undefined });
  }

  /** Schedules a dial if the peer has an address and no connection. */
  dialLater(peer: KnownPeer): void {
    const { runtime, self, limits } = this.#parts;
    peer.wait?.cancel();
    peer.wait = undefined;
    if (!this.#isDialling || peer.isDialling || peer.isHeld) return;
    if (peer.address === undefined || peer.session !== undefined) return;
    if (peer.dnode !== undefined) return;
    // Both sides may be about to dial. The node whose connection would lose the tie-break lets the
    // other node go first.
    const yieldMs = peer.isFresh && self > peer.link ? limits.yieldMs : 0;
    const restMs = peer.restsUntil - runtime.monotonic();
    const delayMs = Math.max(restMs, yieldMs + peer.backoff.next(runtime));
    peer.isFresh = false;
    // Count event loop turns, so that an overloaded node also gives its peer more time.
    const dial = () => this.#dialInTurn(peer);
    peer.wait = yieldMs > 0 ? afterTurns(runtime, delayMs, dial) : runtime.after(delayMs, dial);
  }

  #dialInTurn(peer: KnownPeer): void {
    let dials = 0;
    for (const { isDialling } of this.#parts.peers.all()) if (isDialling) dials++;
    if (dials < MAX_DIALS) void this.#dial(peer);
    else peer.wait = this.#parts.runtime.after(BUSY_MS, () => this.#dialInTurn(peer));
  }

  async #dial(peer: KnownPeer): Promise<void> {
    const { transport, limits, counters } = this.#parts;
    const { address } = peer;
    peer.wait = undefined;
    if (address === undefined || peer.session !== undefined || !this.#isDialling) return;
    if (transport.mayDial?.() === false) return;
    if (isFormer(address)) {
      peer.failure = `the member was at ${formatHostPort(address)} before the data directories were moved or copied, and has not been found at a configured address`;
      return;
    }
    peer.isDialling = true;
    counters.dials++;
    const attempt = ++this.#attempts;
    let stream: ByteStream;
    try {
      stream = await transport.dial(address, limits.dialTimeoutMs);
    } catch (error) {
      counters.dialFailures++;
      peer.isDialling = false;
      const message = messageOf(error);
      this.#parts.failed(peer, { reason: message, message });
      return;
    }
    // Drop the new connection if it is no longer needed, for example because a session opened
    // meanwhile.
    if (!this.#needsConnection(peer)) {
      peer.isDialling = false;
      stream.destroy();
      return;
    }
    this.#connect(stream, peer, attempt);
  }
}
