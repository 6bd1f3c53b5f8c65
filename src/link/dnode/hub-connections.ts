/** The version 1 connections of a hub: it serves peers that speak no more than that, and dials such peers. */
import type { ByteStream, StreamHandler } from "../../transport/stream.ts";
import type { LinkCounters } from "../counters.ts";
import { countFailure, describeFailure, type FailureWords, hostOf } from "../failure.ts";
import type { KnownPeer } from "../known-peers.ts";
import type { LinkLimits } from "../limits.ts";
import type { RepeatedLog } from "../repeated-log.ts";
import {
  DialledConnections,
  type DialledConnectionsOptions,
  type DialledEnd,
  type DnodePeers,
} from "./dialled-connections.ts";
import { LATE_OPENING } from "./inbound.ts";
import { ServedConnections, type ServedConnectionsOptions } from "./served-connections.ts";

/** What the hub does for them. */
export interface HubOfConnections {
  readonly limits: LinkLimits;
  readonly counters: LinkCounters;
  readonly said: RepeatedLog;
  isClosed(): boolean;
  dialLater(peer: KnownPeer): void;
  /** A dial came to nothing; `said`: what operators are told. */
  failed(peer: KnownPeer, said: FailureWords | undefined): void;
}

/** As LinkHubOptions says. */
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

  /** Whether peers are served that speak no more than version 1. */
  get isServing(): boolean {
    return this.#served?.isServing === true;
  }

  /** A connection that was taken in speaks no more than version 1. Undefined: it is not served. */
  serve(stream: ByteStream): StreamHandler | undefined {
    const host = hostOf(stream.remoteAddress);
    return this.#served?.take(stream, (code) => {
      // A late opening comes again: its peer dials anew.
      if (code === undefined || code === LATE_OPENING) return;
      const words = `Closed a connection of a version 1 peer at ${host} (${code}): what it sent could not be served.`;
      this.#hub.said.say(`version 1 ${host}`, code, words);
    });
  }

  /** A connection that this node has dialled shows no more than version 1. Undefined: it is given up. */
  dial(stream: ByteStream, peer: KnownPeer): StreamHandler | undefined {
    // A session that has opened meanwhile is proof enough that the peer speaks version 2.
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
    const kind = end.kind === "unproven" && !end.isHeard ? "silent" : "dnode";
    countFailure(this.#hub.counters, { kind });
    const words = describeFailure({ kind }, remoteAddress, true);
    this.#hub.failed(peer, end.kind === "refused" ? end : words);
  }

  /** Closes those that are served; the hub closes those that it has dialled with their peers. */
  close(): void {
    this.#served?.close();
  }
}
