// A connection from a gossip JSON peer. Messages are answered immediately, and reading pauses while
// too many replies are unsent.

import { messageOf, RingletError } from "../../base/errors.ts";
import type { GossipJsonPeer } from "../../gossip/gossip-json-peer.ts";
import type { ByteStream, StreamHandler } from "../../transport/stream.ts";

/** Reading from a peer pauses when its unsent replies exceed this size. */
const MAX_WAITING_BYTES = 64 * 1024;

/** The reasons for which the door closes a connection. */
export const GOSSIP_CLOSINGS = ["too-long", "junk", "stalled", "idle", "internal"] as const;

export type GossipClosing = (typeof GOSSIP_CLOSINGS)[number];

export interface GossipJsonOwner {
  now(): number;
  /** Reports that this node is closing the connection. `message` gives the reason for the log. */
  closing(connection: GossipJsonConnection, why: GossipClosing, message: string): void;
  closed(connection: GossipJsonConnection): void;
}

export class GossipJsonConnection implements StreamHandler {
  readonly remoteAddress: string;
  readonly #owner: GossipJsonOwner;
  readonly #stream: ByteStream;
  readonly #peer: GossipJsonPeer;
  #isEnding = false;
  /** When reading paused for unsent replies, in ms since the epoch. Undefined if not paused. */
  #waitsSince: number | undefined;
  /** When input last arrived for an incomplete message. Undefined if there is no such message. */
  #partSince: number | undefined;
  #lastInputAt: number;

  constructor(owner: GossipJsonOwner, stream: ByteStream, peer: GossipJsonPeer) {
    this.#owner = owner;
    this.#stream = stream;
    this.#peer = peer;
    this.remoteAddress = stream.remoteAddress;
    this.#lastInputAt = owner.now();
  }

  received(bytes: Uint8Array): void {
    if (this.#isEnding) return;
    this.#lastInputAt = this.#owner.now();
    try {
      this.#peer.received(bytes, (frame) => this.#stream.write(frame));
    } catch (error) {
      // Rethrow a trap, because shared memory may be corrupt and no connection may continue.
      if (error instanceof WebAssembly.RuntimeError) throw error;
      this.#end(closingFor(error), messageOf(error));
      return;
    }
    this.#partSince = this.#peer.hasPart ? this.#lastInputAt : undefined;
    if (this.#stream.bufferedBytes <= MAX_WAITING_BYTES || this.#waitsSince !== undefined) return;
    this.#waitsSince = this.#lastInputAt;
    this.#stream.pause();
  }

  drained(): void {
    if (this.#waitsSince === undefined) return;
    this.#waitsSince = undefined;
    this.#stream.resume();
  }

  ended(): void {
    this.finish();
  }

  closed(): void {
    this.#isEnding = true;
    this.#owner.closed(this);
  }

  /** Sends the pending replies, then closes the connection. */
  finish(): void {
    this.#isEnding = true;
    this.#stream.end();
  }

  /** Closes the connection immediately. */
  kill(): void {
    this.#isEnding = true;
    this.#stream.destroy();
  }

  /**
   * Closes the connection if it has made no progress for `stalledMs`, or sent nothing for `idleMs`.
   * An `idleMs` of 0 disables the idle timeout.
   */
  tick(now: number, stalledMs: number, idleMs: number): void {
    const since = this.#waitsSince ?? this.#partSince;
    if (since !== undefined && now - since >= stalledMs) {
      const what = this.#waitsSince === undefined ? "the rest of a message" : "its answers";
      this.#end("stalled", `${what} made no progress for ${stalledMs} ms`);
      this.kill();
    } else if (idleMs > 0 && now - this.#lastInputAt >= idleMs) {
      this.#end("idle", `it sent nothing for ${idleMs} ms`);
    }
  }

  #end(why: GossipClosing, message: string): void {
    if (this.#isEnding) return;
    this.#owner.closing(this, why, message);
    this.finish();
  }
}

function closingFor(error: unknown): GossipClosing {
  if (!(error instanceof RingletError)) return "internal";
  return error.code === "GOSSIP_TOO_LONG" ? "too-long" : "junk";
}
