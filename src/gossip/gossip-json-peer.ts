/**
 * Handles the messages of one gossip JSON connection, without doing any I/O. It merges incoming
 * entries into the cluster-wide map and produces the replies.
 */
import type { Settings } from "../base/settings/settings.ts";
import type { Crc32Face } from "../codec/crc32.ts";
import type { ClusterMap } from "./cluster-map.ts";
import {
  decodeGossip,
  encodeGossip,
  type GossipMessage,
  GossipSplitter,
  type GossipType,
} from "./gossip-json.ts";
import { fitsMap, MAX_MAP_KEY_BYTES, MAX_MAP_WRITER_BYTES, type MapEntry } from "./map-entry.ts";

/** The reasons for which the entry in a Gossip message can be rejected. */
export const GOSSIP_REFUSALS = [
  "version-zero",
  "version-ahead",
  "superseded",
  "map-full",
  "too-long",
] as const;

export type GossipRefusal = (typeof GOSSIP_REFUSALS)[number];

export interface GossipJsonLimits {
  /** The maximum size of a message body, in bytes. */
  readonly maxBodyBytes: number;
  /**
   * How far a version may exceed both the highest version seen and the current time in nanoseconds.
   */
  readonly maxVersionAhead: number;
}

/** Returns limits that always reflect the current settings. */
export function gossipJsonLimits(settings: Settings): GossipJsonLimits {
  return {
    get maxBodyBytes() {
      return settings.get("gossipJsonMaxMessageBytes");
    },
    get maxVersionAhead() {
      return settings.get("mapMaxVersionAhead");
    },
  };
}

export interface GossipJsonPeerOptions {
  readonly map: ClusterMap;
  readonly codec: Crc32Face;
  /** The limits, which are read on every use. */
  readonly limits: GossipJsonLimits;
  /** Returns the time in ms since the epoch. */
  now(): number;
  /** Called for each received message. */
  counted(type: GossipType): void;
  /** Called when an entry is rejected. */
  refused(why: GossipRefusal, entry: MapEntry): void;
  /**
   * Called for each Pong and ReplicateAck. Omitted if this node sends no requests on the
   * connection.
   */
  answered?(message: GossipAnswer): void;
}

export type GossipAnswer = Extract<
  GossipMessage,
  { readonly type: "Ping" | "Pong" | "ReplicateAck" }
>;

/** The number of recent entries that a Replicate on the same connection can refer to. */
const REMEMBERED_ENTRIES = 64;
const NS_PER_MS = 1_000_000n;

export class GossipJsonPeer {
  readonly #options: GossipJsonPeerOptions;
  readonly #splitter = new GossipSplitter();
  /** The recently accepted entries, by the checksum of their message body. */
  readonly #came = new Map<number, MapEntry>();
  /** True once a Gossip has arrived, even if it was rejected. */
  #hasGossip = false;

  constructor(options: GossipJsonPeerOptions) {
    this.#options = options;
  }

  /** True if a message has been received only partially. */
  get hasPart(): boolean {
    return this.#splitter.hasPart;
  }

  /**
   * Processes received bytes and passes each reply to `answer`. Throws GOSSIP_TOO_LONG or
   * BAD_GOSSIP. In that case the earlier messages have been handled, and the caller must close the
   * connection.
   */
  received(bytes: Uint8Array, answer: (frame: Uint8Array) => void): void {
    this.#splitter.push(bytes, this.#options.limits.maxBodyBytes, (body) => {
      const message = decodeGossip(body);
      this.#options.counted(message.type);
      const reply = this.#take(message, body);
      if (reply !== undefined) answer(encodeGossip(reply));
    });
  }

  #take(message: GossipMessage, body: Uint8Array): GossipMessage | undefined {
    const { self } = this.#options.map;
    switch (message.type) {
      case "Gossip":
        this.#merge(message, body);
        return undefined;
      case "Ping":
        return { type: "Pong", sender_id: self, seq: message.seq };
      case "Replicate": {
        const { index, checksum } = message;
        return { type: "ReplicateAck", follower_id: self, index, success: this.#holds(checksum) };
      }
      case "Pong":
      case "ReplicateAck":
        this.#options.answered?.(message);
        return undefined;
    }
  }

  #merge(message: GossipMessage & { readonly type: "Gossip" }, body: Uint8Array): void {
    const { sender_id, key, value, version } = message;
    this.#hasGossip = true;
    const entry = { key, value, version, writer: sender_id, isDeleted: false };
    const why = this.#mergeOrRefuse(entry);
    if (why !== undefined) {
      this.#options.refused(why, entry);
      return;
    }
    const checksum = this.#options.codec.crc32(body);
    this.#came.delete(checksum);
    this.#came.set(checksum, entry);
    if (this.#came.size <= REMEMBERED_ENTRIES) return;
    for (const oldest of this.#came.keys()) {
      this.#came.delete(oldest);
      return;
    }
  }

  #mergeOrRefuse(entry: MapEntry): GossipRefusal | undefined {
    const { map, limits } = this.#options;
    const { key, writer, version } = entry;
    if (!fitsMap(key, MAX_MAP_KEY_BYTES) || !fitsMap(writer, MAX_MAP_WRITER_BYTES))
      return "too-long";
    if (version === 0n) return "version-zero";
    // Accepting such a version would use up the versions that future writes need.
    if (version > this.#latest + BigInt(limits.maxVersionAhead)) return "version-ahead";
    switch (map.write(entry)) {
      case "merged":
      case "equal":
        return undefined;
      case "superseded":
        return "superseded";
      case "full":
        return "map-full";
    }
  }

  /**
   * The greater of the highest version seen and the current time in nanoseconds. Many peers use
   * timestamps as versions, in various units.
   */
  get #latest(): bigint {
    const { clock } = this.#options.map;
    const time = BigInt(Math.max(0, Math.floor(this.#options.now()))) * NS_PER_MS;
    return clock > time ? clock : time;
  }

  /**
   * Returns true if the entry whose message body had this checksum is the latest of its key. Also
   * returns true if the connection has carried no Gossip, because then no entry can be missing.
   */
  #holds(checksum: bigint): boolean {
    if (!this.#hasGossip) return true;
    const entry = this.#came.get(Number(checksum));
    if (entry === undefined) return false;
    const { map } = this.#options;
    const newest = map.newest(entry.key);
    return (
      newest?.version === entry.version &&
      newest.writer === entry.writer &&
      newest.value === entry.value &&
      !newest.isDeleted
    );
  }
}
