/**
 * Records rejected gossip JSON entries by sender. The protocol has no reply to a Gossip message, so
 * this record is how a sender can find out why an entry was rejected.
 */
import type { GossipRefusal } from "./gossip-json-peer.ts";
import type { MapEntry } from "./map-entry.ts";

/** The last entry from one sender that was rejected for one reason. */
export interface RefusedEntry {
  /** The `sender_id` of the message. */
  readonly sender: string;
  readonly reason: GossipRefusal;
  readonly key: string;
  readonly version: bigint;
  /** The number of such rejections since the node started or this record was last evicted. */
  readonly count: number;
}

/**
 * The maximum number of (sender, reason) records. The least recently updated record is evicted
 * first.
 */
const MAX_REFUSALS = 64;
/** Keys and sender names are truncated to this many characters. */
const SHOWN_LENGTH = 255;

export class GossipRefusals {
  readonly #refused = new Map<string, RefusedEntry>();

  add({ writer, key, version }: MapEntry, reason: GossipRefusal): void {
    const sender = writer.slice(0, SHOWN_LENGTH);
    const topic = `${reason} ${sender}`;
    const count = (this.#refused.get(topic)?.count ?? 0) + 1;
    this.#refused.delete(topic);
    this.#refused.set(topic, { sender, reason, key: key.slice(0, SHOWN_LENGTH), version, count });
    if (this.#refused.size <= MAX_REFUSALS) return;
    for (const oldest of this.#refused.keys()) {
      this.#refused.delete(oldest);
      return;
    }
  }

  /** All records, oldest first. */
  get all(): readonly RefusedEntry[] {
    return [...this.#refused.values()];
  }
}
