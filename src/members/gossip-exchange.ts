/**
 * One connection to a program that speaks gossip JSON, dialled by this node. Each entry goes as a Gossip, with a Replicate behind it whose
 * answer says whether it was taken, and a Ping ends what there is to say. What the program sends by itself is taken and answered as at the
 * door.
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
  /** Not started yet. */
  readonly stream: ByteStream;
  readonly map: ClusterMap;
  readonly codec: Crc32Face;
  readonly runtime: Pick<Runtime, "now" | "after" | "endOfTurn">;
  readonly limits: GossipJsonLimits;
  /** How long the program may take for anything. */
  readonly timeoutMs: number;
  /** The next entry that it may lack; undefined: there is none now. */
  next(): MapEntry | undefined;
  /** It has said whether it holds the newest entry of a key. */
  answered(key: string, isHeld: boolean): void;
  /** An entry that it has sent was not taken. */
  refused(why: GossipRefusal, entry: MapEntry): void;
  ended(ending: GossipEnding): void;
}

export interface GossipEnding {
  /** What the program calls itself; undefined: it has answered no Ping. */
  readonly name: string | undefined;
  /** Why it may not have got all. A program that takes everything and answers nothing is no error. */
  readonly error: RingletError | undefined;
}

/** Entries that are written at a time. */
const PAGE_ENTRIES = 256;
/** There are no elections here. */
const TERM = 1n;

export class GossipExchange implements StreamHandler {
  readonly #parts: GossipExchangeParts;
  readonly #reader: GossipJsonPeer;
  /** Keys of the entries that were proposed, by the indices of their proposals. */
  readonly #proposed = new Map<bigint, string>();
  #index = 0n;
  /** Of the last Ping. */
  #seq = 0n;
  /** More is to be written when the last page has left. */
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

  /** Sends what there is, and asks for an answer behind it. */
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

  /** Ends it now. */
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
      new RingletError("GOSSIP_CLOSED", `it has closed the connection without an answer${reason}`),
    );
  }

  #propose(entry: MapEntry): readonly Uint8Array[] {
    const { map, codec } = this.#parts;
    const { key, value, version, writer } = entry;
    // Who has written it and not who sends it: two clusters must choose the same one of two equal versions.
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

  /** Something has moved: the program has its time anew. */
  #wait(): void {
    const { runtime, timeoutMs, stream } = this.#parts;
    this.#timer?.cancel();
    this.#timer = runtime.after(timeoutMs, () => {
      const isRead = !this.#hasMore && stream.bufferedBytes === 0;
      const message = `it has read nothing for ${timeoutMs} ms`;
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
