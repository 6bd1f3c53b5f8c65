// The door (listener) for gossip JSON. Peers use it to write to the cluster-wide map and to check
// that the node is alive.

import type { Crc32Face } from "../../codec/crc32.ts";
import {
  type GossipJsonLimits,
  GossipJsonPeer,
  type GossipRefusal,
  gossipJsonLimits,
} from "../../gossip/gossip-json-peer.ts";
import type { MapEntry } from "../../gossip/map-entry.ts";
import { countOne } from "../../link/counters.ts";
import { hostOf } from "../../link/failure.ts";
import { RepeatedLog } from "../../link/repeated-log.ts";
import type { RingletNode } from "../../node-lifecycle/node.ts";
import type { ByteStream } from "../../transport/stream.ts";
import { isLoopback } from "../open-connections.ts";
import { type GossipClosing, GossipJsonConnection, type GossipJsonOwner } from "./connection.ts";

export class GossipJsonDoor implements GossipJsonOwner {
  /** Counters since the node started. */
  readonly messages: Record<string, number> = {};
  readonly refusals: Record<string, number> = {};
  readonly closings: Record<string, number> = {};
  accepted = 0;
  rejected = 0;
  readonly #node: RingletNode;
  readonly #codec: Crc32Face;
  readonly #limits: GossipJsonLimits;
  readonly #said: RepeatedLog;
  readonly #open = new Set<GossipJsonConnection>();
  #isDraining = false;
  #whenEmpty: (() => void) | undefined;

  constructor(node: RingletNode, codec: Crc32Face) {
    const { settings, log } = node;
    this.#node = node;
    this.#codec = codec;
    this.#said = new RepeatedLog(log);
    this.#limits = gossipJsonLimits(settings);
    node.onTick(
      () => this.#tick(),
      () => (this.#open.size === 0 ? Number.POSITIVE_INFINITY : 0),
    );
  }

  /** The open connections. */
  get connections(): ReadonlySet<GossipJsonConnection> {
    return this.#open;
  }

  accept(stream: ByteStream): void {
    const refusal = this.#refusal(stream);
    if (refusal !== undefined) {
      this.refuse(stream.remoteAddress, refusal);
      stream.destroy();
      return;
    }
    this.accepted++;
    const peer = new GossipJsonPeer({
      map: this.#node.map.shared,
      codec: this.#codec,
      limits: this.#limits,
      now: () => this.now(),
      counted: (type) => countOne(this.messages, type),
      refused: (why, entry) => this.#refusedEntry(stream.remoteAddress, why, entry),
    });
    const connection = new GossipJsonConnection(this, stream, peer);
    this.#open.add(connection);
    this.#node.wake();
    stream.start(connection);
  }

  /** Counts and logs a refused connection. */
  refuse(remoteAddress: string, reason: string): void {
    this.rejected++;
    this.#say(remoteAddress, `Refused a gossip JSON connection: ${reason}.`);
  }

  /**
   * Stops accepting connections. Resolves when all peers have received their replies and
   * disconnected.
   */
  drain(): Promise<void> {
    this.#isDraining = true;
    for (const connection of [...this.#open]) connection.finish();
    if (this.#open.size === 0) return Promise.resolve();
    return new Promise((resolve) => {
      this.#whenEmpty = resolve;
    });
  }

  close(): void {
    this.#isDraining = true;
    for (const connection of [...this.#open]) connection.kill();
  }

  now(): number {
    return this.#node.runtime.now();
  }

  closing({ remoteAddress }: GossipJsonConnection, why: GossipClosing, message: string): void {
    countOne(this.closings, why);
    this.#say(remoteAddress, `Closed a gossip JSON connection: ${message}.`);
  }

  closed(connection: GossipJsonConnection): void {
    this.#open.delete(connection);
    if (this.#open.size === 0) this.#whenEmpty?.();
  }

  #refusal({ remoteAddress }: ByteStream): string | undefined {
    const { settings } = this.#node;
    if (this.#isDraining) return "the node is shutting down";
    if (this.#open.size >= settings.get("gossipJsonMaxConnections")) {
      return "there are already as many as gossip-json-max-connections allows";
    }
    if (settings.get("protectedMode") && !isLoopback(remoteAddress)) {
      return "it comes from another machine, and the protocol has no password. Set --protected-mode no if only trusted machines can reach this address";
    }
    return undefined;
  }

  #refusedEntry(remoteAddress: string, why: GossipRefusal, entry: MapEntry): void {
    countOne(this.refusals, why);
    // Do not log superseded entries, because gossip resends known entries all the time.
    if (why === "superseded") return;
    this.#node.map.refusals.add(entry, why);
    this.#say(remoteAddress, `An entry of gossip JSON was ignored: ${why}.`);
  }

  #say(remoteAddress: string, message: string): void {
    const host = hostOf(remoteAddress);
    this.#said.say(`host ${host}`, message, `${message.slice(0, -1)} (from ${host}).`);
  }

  #tick(): void {
    const { settings } = this.#node;
    const stalledMs = settings.get("stalledRequestMs");
    const idleMs = settings.get("idleTimeoutSeconds") * 1000;
    const now = this.now();
    for (const connection of [...this.#open]) connection.tick(now, stalledMs, idleMs);
  }
}
