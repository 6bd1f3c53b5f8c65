/**
 * Sets up outgoing connections to peers that appear to speak only dnode, and reports when they are
 * established or closed.
 */
import type { Logger } from "../../base/logger.ts";
import type { Runtime } from "../../base/runtime.ts";
import type { ByteStream } from "../../transport/stream.ts";
import type { LinkLimits } from "../limits.ts";
import type { DnodeCounters } from "./counters.ts";
import { DialledConnection, type DnodeSession, type Heard } from "./dialled-connection.ts";
import type { DnodeCodec } from "./frame-reader.ts";
import { DNODE_LIMITS } from "./limits.ts";
import { MessageRate } from "./message-rate.ts";
import type { DialledKey } from "./payload-cipher.ts";

/** Settings and callbacks for peers that speak only dnode. */
export interface DnodePeers {
  /**
   * Returns the encryption key for a connection to a member, if one is needed. Returns undefined if
   * dnode must not be used with this member.
   */
  means(link: number): { readonly key: DialledKey | undefined } | undefined;
  /** Returns true if the member is in this node's datacenter. */
  isNear(link: number): boolean;
  /** Maximum requests per second to a member in another datacenter. 0 means no limit. */
  readonly farMessagesPerSecond: number;
  /** Returns a sentence that explains why the member must not use dnode, or undefined if it may. */
  refusal(link: number): string | undefined;
  opened(session: DnodeSession): void;
  closed(session: DnodeSession, reason: string): void;
}

export interface DialledConnectionsOptions {
  readonly runtime: Runtime;
  readonly codec: DnodeCodec;
  readonly log: Logger;
  readonly peers: DnodePeers;
}

/** The reason that a connection ended. */
export type DialledEnd =
  /** The peer never replied like a Dynomite node. */
  | { readonly kind: "unproven"; readonly heard: Heard }
  /** The peer is a Dynomite node, but was refused. `message` is the log message for operators. */
  | { readonly kind: "refused"; readonly reason: string; readonly message: string }
  /** The connection was established and later closed. */
  | { readonly kind: "lost"; readonly reason: string };

/** Callbacks for the code that opened the connection. */
export interface DialledBy {
  /** Called when the peer is confirmed to be a Dynomite node and can receive requests. */
  proven(): void;
  ended(end: DialledEnd): void;
}

export class DialledConnections {
  readonly #options: DialledConnectionsOptions;
  readonly #limits: LinkLimits;
  readonly #counters: DnodeCounters;
  constructor(options: DialledConnectionsOptions, limits: LinkLimits, counters: DnodeCounters) {
    this.#options = options;
    this.#limits = limits;
    this.#counters = counters;
  }

  /**
   * Takes over a stream that is already reading, and checks that the peer speaks dnode. Returns
   * undefined if dnode must not be used with this peer.
   */
  take(link: number, stream: ByteStream, by: DialledBy): DialledConnection | undefined {
    const { codec, runtime, peers, log } = this.#options;
    const means = peers.means(link);
    if (means === undefined) return undefined;
    const limits = this.#limits;
    const isBounded = !peers.isNear(link) && peers.farMessagesPerSecond > 0;
    let refused: DialledEnd | undefined;
    let isInUse = false;
    let nextId = 1n;
    const connection = new DialledConnection({
      link,
      stream,
      codec,
      runtime,
      payload: "redis",
      counters: this.#counters,
      limits: { ...DNODE_LIMITS, maxPayloadBytes: limits.maxFrameBytes },
      sameDc: peers.isNear(link),
      rate: isBounded ? new MessageRate(peers.farMessagesPerSecond) : undefined,
      key: means.key,
      nextId(count = 1) {
        const first = nextId;
        nextId += BigInt(count);
        return first;
      },
      proofTimeoutMs: Math.max(0, limits.handshakeTimeoutMs - limits.advertisementTimeoutMs),
      maxQueueBytes: () => limits.maxLinkQueueBytes,
      proven(one) {
        if (!one.isOpen) return;
        const reason = peers.refusal(link);
        if (reason !== undefined) {
          const message = `Closed the connection with ${one.remoteAddress} (PEER_VERSION_1), a Dynomite node: ${reason}.`;
          refused = { kind: "refused", reason, message };
          one.close("refused");
          return;
        }
        isInUse = true;
        log.info(`Linked with a Dynomite node at ${one.remoteAddress}.`, { link });
        by.proven();
        peers.opened(one);
      },
      closed(one, reason) {
        if (isInUse) peers.closed(one, reason);
        by.ended(
          refused ?? (isInUse ? { kind: "lost", reason } : { kind: "unproven", heard: one.heard }),
        );
      },
    });
    connection.prove();
    return connection;
  }
}
