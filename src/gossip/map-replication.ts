/**
 * Replicates the cluster-wide map between members. This class decides what to send and processes
 * the replies, but does no I/O.
 *
 * A node sends its own writes to all connected members, one page at a time, and retries until they
 * are acknowledged. Two members compare digests when they connect, and exchange their whole maps if
 * the digests differ. Each node also compares with one other member every second, because a third
 * node's write may have reached only one of them.
 */
import { RingletError } from "../base/errors.ts";
import type { ClusterMap } from "./cluster-map.ts";
import type { MapEntry } from "./map-entry.ts";
import {
  decodeDigestAnswer,
  decodeMapMessage,
  encodeDigest,
  encodeDigestAnswer,
  encodeEntries,
  HELD,
} from "./map-messages.ts";

/** The maximum size of the entries in one request, in bytes. */
const PAGE_BYTES = 64 * 1024;
/** The number of ticks before entries are resent to a member whose map was full. */
const FULL_RETRY_TICKS = 60;

/** The request that is in flight to a member: entries or a digest. */
type Flight = { readonly entries: readonly MapEntry[] } | { readonly digest: bigint };

interface Digests {
  readonly here: bigint;
  readonly there: bigint;
}

interface Peer {
  /** The keys whose latest entry the member may lack. */
  readonly pending: Set<string>;
  /** The keys that the member rejected because its map was full. */
  readonly lacking: Set<string>;
  flight: Flight | undefined;
  /** True if the member's digest should be requested. */
  asks: boolean;
  /** True once everything that this node had when the link opened has been compared or sent. */
  isCompared: boolean;
  /**
   * The last digests that differed. If they are unchanged at the next comparison, no write in
   * flight explains the difference.
   */
  differed: Digests | undefined;
  /**
   * The digests for which the whole map was sent. If they stay unchanged, the member has accepted
   * all that it will accept.
   */
  sentAllFor: Digests | undefined;
  /** True if the last request failed. Nothing is sent until the next tick. */
  waits: boolean;
  /** The number of ticks until the keys in `lacking` are resent. */
  ticksUntilRetry: number;
}

export class MapReplication {
  readonly #map: ClusterMap;
  /** The connected members, by link. */
  readonly #peers = new Map<number, Peer>();
  /**
   * The source link of each key whose latest entry came from another member. That member sends the
   * entry to the others.
   */
  readonly #from = new Map<string, number>();
  /** Selects the member to compare with at the next tick. */
  #turn = 0;

  constructor(map: ClusterMap) {
    this.#map = map;
  }

  /** Called when the link to a member opens. */
  up(link: number): void {
    this.#peers.set(link, {
      pending: new Set(),
      lacking: new Set(),
      flight: undefined,
      asks: true,
      isCompared: false,
      differed: undefined,
      sentAllFor: undefined,
      waits: false,
      ticksUntilRetry: 0,
    });
  }

  /** Called when the link to a member closes. */
  down(link: number): void {
    this.#peers.delete(link);
  }

  /** The links of the connected members. */
  get links(): readonly number[] {
    return [...this.#peers.keys()];
  }

  /** Returns the number of entries that a member has not acknowledged. */
  pendingOf(link: number): number {
    const peer = this.#peers.get(link);
    if (peer === undefined) return 0;
    return peer.pending.size + peer.lacking.size + inFlight(peer).length;
  }

  /**
   * Returns true if a connected member is known to have this node's latest entry of a key, because
   * it has acknowledged or sent the entry.
   */
  isHeldBy(link: number, key: string): boolean {
    const peer = this.#peers.get(link);
    if (peer === undefined || this.#map.newest(key) === undefined) return false;
    const from = this.#from.get(key);
    if (from !== undefined) return from === link;
    if (!peer.isCompared || peer.pending.has(key) || peer.lacking.has(key)) return false;
    return !inFlight(peer).some((entry) => entry.key === key);
  }

  /**
   * Called when an entry becomes the latest of its key. `from` is the link that delivered it, if
   * any.
   */
  changed({ key }: MapEntry, from: number | undefined): void {
    if (from !== undefined) {
      this.#from.set(key, from);
      return;
    }
    this.#from.delete(key);
    for (const peer of this.#peers.values()) peer.pending.add(key);
  }

  /**
   * Returns the next request for a member, if any. No further request is returned until answered()
   * or failed() is called.
   */
  next(link: number): Uint8Array | undefined {
    const peer = this.#peers.get(link);
    if (peer === undefined || peer.flight !== undefined || peer.waits) return undefined;
    if (peer.pending.size > 0) {
      const { body, taken } = encodeEntries(this.#newestOf(peer.pending), PAGE_BYTES);
      for (const { key } of taken) peer.pending.delete(key);
      peer.flight = { entries: taken };
      return body;
    }
    if (!peer.asks) return undefined;
    const { digest } = this.#map;
    peer.asks = false;
    // An empty map has nothing to send, and the other member sends its own entries without being
    // asked.
    if (digest === 0n) {
      peer.isCompared = true;
      return undefined;
    }
    peer.flight = { digest };
    return encodeDigest(digest);
  }

  /**
   * Handles a member's reply. Throws BAD_REQUEST for a malformed reply, which counts as no reply.
   */
  answered(link: number, body: Uint8Array): void {
    const peer = this.#peers.get(link);
    const flight = peer?.flight;
    if (peer === undefined || flight === undefined) return;
    if ("digest" in flight) this.#compare(peer, flight.digest, decodeDigestAnswer(body));
    else this.#noteHeld(peer, flight.entries, body);
    peer.flight = undefined;
    if (peer.pending.size === 0 && !peer.asks) peer.isCompared = true;
    if (peer.lacking.size > 0 && peer.ticksUntilRetry === 0)
      peer.ticksUntilRetry = FULL_RETRY_TICKS;
  }

  /** Handles a failed request. Its contents are resent after the next tick. */
  failed(link: number): void {
    const peer = this.#peers.get(link);
    if (peer === undefined) return;
    for (const { key } of inFlight(peer)) peer.pending.add(key);
    if (peer.flight !== undefined && "digest" in peer.flight) peer.asks = true;
    peer.flight = undefined;
    peer.waits = true;
  }

  /**
   * Handles a member's request and returns the reply. Throws BAD_REQUEST, without merging anything,
   * if the request is malformed.
   */
  received(link: number, body: Uint8Array): Uint8Array {
    const message = decodeMapMessage(body);
    if (message.kind === "digest") return encodeDigestAnswer(this.#map.digest);
    const peer = this.#peers.get(link);
    return Uint8Array.from(message.entries, (entry) => {
      switch (this.#map.merge(entry, link)) {
        case "merged":
        case "equal":
          // The entry that was pending for this member is now older or the same.
          peer?.pending.delete(entry.key);
          return HELD.yes;
        case "superseded":
          peer?.pending.add(entry.key);
          return HELD.newer;
        case "full":
          return HELD.full;
      }
    });
  }

  /** Schedules retries and the next digest comparison. Call it once per second. */
  tick(): void {
    const peers = [...this.#peers.values()];
    for (const peer of peers) {
      peer.waits = false;
      if (peer.differed !== undefined) peer.asks = true;
      if (peer.ticksUntilRetry === 0 || --peer.ticksUntilRetry > 0) continue;
      for (const key of peer.lacking) peer.pending.add(key);
      peer.lacking.clear();
    }
    const compared = peers[this.#turn++ % Math.max(1, peers.length)];
    if (compared !== undefined && compared.lacking.size === 0) compared.asks = true;
  }

  #compare(peer: Peer, here: bigint, there: bigint): void {
    const { differed, sentAllFor } = peer;
    const isSame = (before?: Digests) => before?.here === here && before.there === there;
    peer.differed = undefined;
    if (here === there || isSame(sentAllFor)) return;
    if (peer.isCompared && !isSame(differed)) {
      // Writes in flight may explain the difference, so compare again first.
      peer.differed = { here, there };
      return;
    }
    peer.sentAllFor = { here, there };
    for (const { key } of this.#map.entries()) peer.pending.add(key);
  }

  #noteHeld(peer: Peer, entries: readonly MapEntry[], held: Uint8Array): void {
    if (held.length !== entries.length) {
      throw new RingletError(
        "BAD_REQUEST",
        `the reply has ${held.length} results for ${entries.length} map entries`,
      );
    }
    entries.forEach(({ key }, i) => {
      if (held[i] === HELD.full) peer.lacking.add(key);
      else peer.lacking.delete(key);
    });
  }

  *#newestOf(keys: Iterable<string>): Generator<MapEntry, void> {
    for (const key of keys) {
      const entry = this.#map.newest(key);
      if (entry !== undefined) yield entry;
    }
  }
}

/** Returns the entries that are in flight to a member. */
function inFlight({ flight }: Peer): readonly MapEntry[] {
  return flight !== undefined && "entries" in flight ? flight.entries : [];
}
