/**
 * How the members keep their maps equal, as a pure machine: what to send to whom next, and what to make of their answers. A node
 * sends what is written there to all members that it reaches, a page at a time, again until it is answered. Members that find each
 * other compare digests, and where these differ each sends the other all that it holds. So does each node with one other a second,
 * since what a third one wrote may have come to only one of them.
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

/** Bytes of entries that are sent to a member at a time. */
const PAGE_BYTES = 64 * 1024;
/** Ticks between two times that all is sent to a member that has no room for it. */
const NO_ROOM_TICKS = 60;

/** What is under way to a member: entries, or a digest. */
type Flight = { readonly entries: readonly MapEntry[] } | { readonly digest: bigint };

interface Digests {
  readonly here: bigint;
  readonly there: bigint;
}

interface Peer {
  /** Keys whose newest entry it may lack. */
  readonly pending: Set<string>;
  /** Keys that it had no room for. */
  readonly lacking: Set<string>;
  flight: Flight | undefined;
  /** Its digest is to be asked for. */
  asks: boolean;
  /** All that this node held when the link opened has been compared, or sent. */
  isCompared: boolean;
  /** The digests that were found to differ last: where they stay so, nothing is under way that would make them equal. */
  differed: Digests | undefined;
  /** The digests for which all was sent to it: where they stay so, it has taken what it takes. */
  sentAllFor: Digests | undefined;
  /** Nothing is sent to it before the next tick: the last request failed. */
  waits: boolean;
  /** Ticks until all is sent to it again that it had no room for. */
  untilRoom: number;
}

export class MapReplication {
  readonly #map: ClusterMap;
  /** Those that are reached, by link. */
  readonly #peers = new Map<number, Peer>();
  /** Keys whose newest entry came from a member, and from which: that one tells the others. */
  readonly #from = new Map<string, number>();
  /** Position of the one that is compared with at the next tick. */
  #turn = 0;

  constructor(map: ClusterMap) {
    this.#map = map;
  }

  /** A member is reached. */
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
      untilRoom: 0,
    });
  }

  /** A member is not reached any more. */
  down(link: number): void {
    this.#peers.delete(link);
  }

  /** Members that are reached. */
  get links(): readonly number[] {
    return [...this.#peers.keys()];
  }

  /** Entries that a member has not answered for. */
  pendingOf(link: number): number {
    const peer = this.#peers.get(link);
    if (peer === undefined) return 0;
    return peer.pending.size + peer.lacking.size + inFlight(peer).length;
  }

  /** Whether a member that is reached has said, by an answer or by sending it, that it holds the newest entry of a key that is here. */
  isHeldBy(link: number, key: string): boolean {
    const peer = this.#peers.get(link);
    if (peer === undefined || this.#map.newest(key) === undefined) return false;
    const from = this.#from.get(key);
    if (from !== undefined) return from === link;
    if (!peer.isCompared || peer.pending.has(key) || peer.lacking.has(key)) return false;
    return !inFlight(peer).some((entry) => entry.key === key);
  }

  /** An entry is the newest here from now on; `from`: the member that it came from. */
  changed({ key }: MapEntry, from: number | undefined): void {
    if (from !== undefined) {
      this.#from.set(key, from);
      return;
    }
    this.#from.delete(key);
    for (const peer of this.#peers.values()) peer.pending.add(key);
  }

  /** What is to be sent to a member now; its answer, or its failure, must be told before there is more. */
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
    // Who holds nothing lacks at most what the other will send.
    if (digest === 0n) {
      peer.isCompared = true;
      return undefined;
    }
    peer.flight = { digest };
    return encodeDigest(digest);
  }

  /** A member has answered. Throws RingletError BAD_REQUEST for what is no answer; it counts as none. */
  answered(link: number, body: Uint8Array): void {
    const peer = this.#peers.get(link);
    const flight = peer?.flight;
    if (peer === undefined || flight === undefined) return;
    if ("digest" in flight) this.#compare(peer, flight.digest, decodeDigestAnswer(body));
    else this.#noteHeld(peer, flight.entries, body);
    peer.flight = undefined;
    if (peer.pending.size === 0 && !peer.asks) peer.isCompared = true;
    if (peer.lacking.size > 0 && peer.untilRoom === 0) peer.untilRoom = NO_ROOM_TICKS;
  }

  /** A member has not answered; what was sent to it is sent again after the next tick. */
  failed(link: number): void {
    const peer = this.#peers.get(link);
    if (peer === undefined) return;
    for (const { key } of inFlight(peer)) peer.pending.add(key);
    if (peer.flight !== undefined && "digest" in peer.flight) peer.asks = true;
    peer.flight = undefined;
    peer.waits = true;
  }

  /** Answers what a member has sent. Throws RingletError BAD_REQUEST; nothing of it was taken then. */
  received(link: number, body: Uint8Array): Uint8Array {
    const message = decodeMapMessage(body);
    if (message.kind === "digest") return encodeDigestAnswer(this.#map.digest);
    const peer = this.#peers.get(link);
    return Uint8Array.from(message.entries, (entry) => {
      switch (this.#map.merge(entry, link)) {
        case "merged":
        case "equal":
          // What was to be sent to it is older now, or the same.
          peer?.pending.delete(entry.key);
          return HELD.yes;
        case "superseded":
          peer?.pending.add(entry.key);
          return HELD.newer;
        case "full":
          return HELD.noRoom;
      }
    });
  }

  /** Time has passed: once a second. */
  tick(): void {
    const peers = [...this.#peers.values()];
    for (const peer of peers) {
      peer.waits = false;
      if (peer.differed !== undefined) peer.asks = true;
      if (peer.untilRoom === 0 || --peer.untilRoom > 0) continue;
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
      // What makes them equal may be on its way.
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
        `${held.length} answers came for ${entries.length} entries of the map`,
      );
    }
    entries.forEach(({ key }, i) => {
      if (held[i] === HELD.noRoom) peer.lacking.add(key);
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

/** Entries that are under way to a member. */
function inFlight({ flight }: Peer): readonly MapEntry[] {
  return flight !== undefined && "entries" in flight ? flight.entries : [];
}
