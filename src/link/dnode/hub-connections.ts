/** Adds dnode support to a LinkHub: serves and dials peers that speak only framing version 1. */

import type { ByteStream, StreamHandler } from "../../transport/stream.ts";
import type { LinkCounters } from "../counters.ts";
import { countFailure, describeFailure, type FailureWords, hostOf } from "../failure.ts";
import type { KnownPeer } from "../known-peers.ts";
import type { LinkLimits } from "../limits.ts";
import type { RepeatedLog } from "../repeated-log.ts";
import { longerTimeoutFactor } from "../timeout-factor.ts";
import {
  DialledConnections,
  type DialledConnectionsOptions,
  type DialledEnd,
  type DnodePeers,
} from "./dialled-connections.ts";
import { LATE_OPENING } from "./inbound.ts";
import { ServedConnections, type ServedConnectionsOptions } from "./served-connections.ts";

/** The parts of the hub that dnode connections use. */
export interface HubOfConnections {
  readonly limits: LinkLimits;
  readonly counters: LinkCounters;
  readonly said: RepeatedLog;
  isClosed(): boolean;
  dialLater(peer: KnownPeer): void;
  /** Reports a failed dial, with the message to log for operators. */
  failed(peer: KnownPeer, said: FailureWords | undefined): void;
}

/** See LinkHubOptions. */
export interface HubConnectionsOptions extends Omit<DialledConnectionsOptions, "peers"> {
  readonly dnode?: ServedConnectionsOptions | undefined;
  readonly dnodePeers?: DnodePeers | undefined;
}

export type MakeHubConnections = (
  options: HubConnectionsOptions,
  hub: HubOfConnections,
) => HubConnections;

export class HubConnections {
  readonly #hub: HubOfConnections;
  readonly #served: ServedConnections | undefined;
  readonly #dialled: DialledConnections | undefined;

  constructor(options: HubConnectionsOptions, hub: HubOfConnections) {
    const { runtime, codec, log, dnode, dnodePeers: peers } = options;
    const counters = hub.counters.dnode;
    this.#hub = hub;
    this.#served = dnode && new ServedConnections(dnode, counters);
    this.#dialled =
      peers && new DialledConnections({ runtime, codec, log, peers }, hub.limits, counters);
  }

  /** True if incoming dnode connections are served. */
  get isServing(): boolean {
    return this.#served?.isServing === true;
  }

  /**
   * Takes over an incoming connection that speaks only dnode. Returns undefined if the connection
   * is not served.
   */
  serve(stream: ByteStream): StreamHandler | undefined {
    const host = hostOf(stream.remoteAddress);
    return this.#served?.take(stream, (code) => {
      // A late opening is not worth logging, because the peer reconnects and sends it again.
      if (code === undefined || code === LATE_OPENING) return;
      const words = `Closed a connection from a version 1 peer at ${host} (${code}): its input could not be processed.`;
      this.#hub.said.say(`version 1 ${host}`, code, words);
    });
  }

  /**
   * Takes over an outgoing connection whose peer appears to speak only dnode. Returns undefined if
   * the connection should be closed.
   */
  dial(stream: ByteStream, peer: KnownPeer): StreamHandler | undefined {
    // If a session has opened meanwhile, the peer evidently speaks version 2.
    if (this.#hub.isClosed() || peer.session !== undefined) return undefined;
    const dnode = this.#dialled?.take(peer.link, stream, {
      proven: () => {
        peer.isDialling = false;
        peer.failure = undefined;
        peer.backoff.reset();
        this.#hub.said.forget(`link ${peer.link}`);
      },
      ended: (end) => this.#ended(peer, end, stream.remoteAddress),
    });
    peer.dnode = dnode;
    return dnode;
  }

  #ended(peer: KnownPeer, end: DialledEnd, remoteAddress: string): void {
    peer.dnode = undefined;
    peer.isDialling = false;
    if (this.#hub.isClosed() || peer.session !== undefined) return;
    if (end.kind === "lost") {
      peer.failure = `the last connection ended: ${end.reason}`;
      this.#hub.dialLater(peer);
      return;
    }
    const heard = end.kind === "unproven" ? end.heard : "data";
    const kind = ({ nothing: "silent", opening: "timeout", data: "dnode" } as const)[heard];
    if (kind === "timeout") peer.timeoutFactor = longerTimeoutFactor(peer.timeoutFactor);
    countFailure(this.#hub.counters, { kind });
    const words = describeFailure({ kind }, remoteAddress, true);
    this.#hub.failed(peer, end.kind === "refused" ? end : words);
  }

  /** Closes the incoming connections. The hub closes the outgoing connections with their peers. */
  close(): void {
    this.#served?.close();
  }
}
