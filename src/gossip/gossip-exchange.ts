/**
 * One outgoing connection to a gossip JSON peer. Each entry is sent as a Gossip followed by a
 * Replicate, whose reply says whether the peer accepted the entry. A Ping ends the exchange.
 * Messages that the peer sends on its own are handled as on an incoming connection.
 */
import { RingletError } from "../base/errors.ts";
import type { Runtime, Timer } from "../base/runtime.ts";
import { joined } from "../codec/concat.ts";
import type { Crc32Face } from "../codec/crc32.ts";
import type { ByteStream, StreamHandler } from "../transport/stream.ts";
import type { ClusterMap } from "./cluster-map.ts";
import { encodeGossip, LENGTH_BYTES } from "./gossip-json.ts";
import {
  type GossipAnswer,
  type GossipJsonLimits,
  GossipJsonPeer,
  type GossipRefusal,
} from "./gossip-json-peer.ts";
import type { MapEntry } from "./map-entry.ts";

export interface GossipExchangeParts {
  /** The connected stream, which must not have been started. */
  readonly stream: ByteStream;
  readonly map: ClusterMap;
  readonly codec: Crc32Face;
  readonly runtime: Pick<Runtime, "now" | "after" | "endOfTurn">;
  readonly limits: GossipJsonLimits;
  /** The timeout for any progress by the peer, in ms. */
  readonly timeoutMs: number;
  /** Returns the next entry that the peer may lack, or undefined if there is none now. */
  next(): MapEntry | undefined;
  /** Called when the peer reports whether it has the latest entry of a key. */
  answered(key: string, isHeld: boolean): void;
  /** Called when an entry from the peer is rejected. */
  refused(why: GossipRefusal, entry: MapEntry): void;
  ended(ending: GossipEnding): void;
}

export interface GossipEnding {
  /** The name that the peer reported. Undefined if it did not answer a Ping. */
  readonly name: string | undefined;
  /**
   * The reason why the peer may not have received everything. A peer that reads everything but
   * never replies is not an error.
   */
  readonly error: RingletError | undefined;
}

/** The number of entries per write. */
const PAGE_ENTRIES = 256;
/** The term in Replicate messages. It is constant, because this protocol has no elections. */
const TERM = 1n;

export class GossipExchange implements StreamHandler {
  readonly #parts: GossipExchangeParts;
  readonly #reader: GossipJsonPeer;
  /** The keys of the unacknowledged entries, by the index of their Replicate message. */
  readonly #proposed = new Map<bigint, string>();
  #index = 0n;
  /** The sequence number of the last Ping. */
  #seq = 0n;
  /** True if more entries must be written once the last page has been sent. */
  #hasMore = false;
  #name: string | undefined;
  #timer: Timer | undefined;
  #isOver = false;

  constructor(parts: GossipExchangeParts) {
    const { map, codec, limits, runtime, refused } = parts;
    this.#parts = parts;
    this.#reader = new GossipJsonPeer({
      map,
      codec,
      limits,
      refused,
      now: () => runtime.now(),
      counted: () => undefined,
      answered: (message) => this.#answered(message),
    });
  }

  begin(): void {
    this.#parts.stream.start(this);
    this.#wait();
    this.goOn();
  }

  /** Sends the next page of pending entries. The last page is followed by a Ping. */
  goOn(): void {
    if (this.#isOver || this.#hasMore) return;
    const { stream, map, runtime } = this.#parts;
    const frames: Uint8Array[] = [];
    for (let count = 0; count < PAGE_ENTRIES; count++) {
      const entry = this.#parts.next();
      if (entry === undefined) break;
      frames.push(...this.#propose(entry));
    }
    if (frames.length === 0 && this.#seq > 0n) return;
    this.#hasMore = frames.length === 2 * PAGE_ENTRIES;
    if (!this.#hasMore) {
      frames.push(encodeGossip({ type: "Ping", sender_id: map.self, seq: ++this.#seq }));
    }
    stream.write(joined(frames));
    if (this.#hasMore && stream.bufferedBytes === 0) runtime.endOfTurn(() => this.drained());
  }

  /** Closes the connection immediately. */
  kill(): void {
    this.#isOver = true;
    this.#timer?.cancel();
    this.#parts.stream.destroy();
  }

  received(bytes: Uint8Array): void {
    if (this.#isOver) return;
    this.#wait();
    try {
      this.#reader.received(bytes, (frame) => this.#parts.stream.write(frame));
    } catch (error) {
      if (!(error instanceof RingletError)) throw error;
      this.#end(error);
    }
  }

  drained(): void {
    if (!this.#hasMore || this.#isOver) return;
    this.#hasMore = false;
    this.#wait();
    this.goOn();
  }

  ended(): void {
    this.closed();
  }

  closed(cause?: Error): void {
    const reason = cause === undefined ? "" : `: ${cause.message}`;
    this.#end(
      new RingletError("GOSSIP_CLOSED", `the peer closed the connection without replying${reason}`),
    );
  }

  #propose(entry: MapEntry): readonly Uint8Array[] {
    const { map, codec } = this.#parts;
    const { key, value, version, writer } = entry;
    // Send the original writer as `sender_id`, so that two clusters break a tie between equal
    // versions in the same way.
    const gossip = encodeGossip({ type: "Gossip", sender_id: writer, key, value, version });
    const checksum = BigInt(codec.crc32(gossip.subarray(LENGTH_BYTES)));
    const index = ++this.#index;
    this.#proposed.set(index, key);
    const proposal = {
      type: "Replicate",
      leader_id: map.self,
      index,
      term: TERM,
      checksum,
    } as const;
    return [gossip, encodeGossip(proposal)];
  }

  #answered(message: GossipAnswer): void {
    if (message.type === "ReplicateAck") {
      const key = this.#proposed.get(message.index);
      this.#proposed.delete(message.index);
      if (key !== undefined) this.#parts.answered(key, message.success);
      return;
    }
    this.#name = message.sender_id;
    if (message.seq === this.#seq && !this.#hasMore) this.#end(undefined);
  }

  /** Restarts the timeout after any progress. */
  #wait(): void {
    const { runtime, timeoutMs, stream } = this.#parts;
    this.#timer?.cancel();
    this.#timer = runtime.after(timeoutMs, () => {
      const isRead = !this.#hasMore && stream.bufferedBytes === 0;
      const message = `the peer has not read any data for ${timeoutMs} ms`;
      this.#end(isRead ? undefined : new RingletError("GOSSIP_STALLED", message));
    });
  }

  #end(error: RingletError | undefined): void {
    if (this.#isOver) return;
    this.#isOver = true;
    this.#timer?.cancel();
    if (error === undefined) this.#parts.stream.end();
    else this.#parts.stream.destroy();
    this.#parts.ended({ name: this.#name, error });
  }
}
