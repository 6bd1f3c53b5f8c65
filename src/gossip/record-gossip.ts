/**
 * Spreads member records by push-pull gossip, without doing any I/O.
 *
 * A new record is pushed immediately to a few peers. Periodic rounds repair what the push missed:
 * each node sends the hash of its table to a few peers, a peer with a different hash replies with
 * digests, and the two exchange the records that they lack. In an idle cluster, each node therefore
 * sends only a few bytes, regardless of the cluster's size.
 */
import type { Draw } from "./draw.ts";
import { type Fanout, fanoutOf } from "./fanout.ts";
import type { MemberMessage, RecordDigest } from "./member-messages.ts";
import { isLater } from "./member-record.ts";
import type { HeldRecord, MemberTable } from "./member-table.ts";

export interface RecordGossipOptions {
  readonly table: MemberTable;
  readonly draw: Draw;
  /** Returns the fanout. Called on every use. */
  readonly fanout: () => Fanout;
  readonly send: (to: string, message: MemberMessage) => void;
}

/** The number of peers that are sent the hash in each round. */
export const HASH_PEERS = 2;
/** The maximum size of the records in one message. A single record may be larger. */
const PAGE_BYTES = 64 * 1024;
/**
 * How many consecutive times the same pair of different hashes is answered with digests. If the
 * difference persists, one side is rejecting a record.
 */
const EAGER_ANSWERS = 5;
/** After that, only one in this many is answered. */
const ANSWERED_OF_MANY = 32;
/** After this many rounds without a change or a difference, only some rounds send the hash. */
const CALM_ROUNDS = 25;
const SENT_OF_CALM = 5;

/** A pair of different hashes, and how many consecutive times the peer has sent its hash. */
interface Difference {
  readonly here: bigint;
  readonly there: bigint;
  times: number;
}

export class RecordGossip {
  readonly #options: RecordGossipOptions;
  /**
   * The ids of the records that have not been pushed yet, each with the peer that sent the record.
   */
  readonly #fresh = new Map<string, string | undefined>();
  readonly #differences = new Map<string, Difference>();
  /** The rounds since a record has changed, a peer has connected, or a peer's hash has differed. */
  #calmRounds = 0;

  constructor(options: RecordGossipOptions) {
    this.#options = options;
  }

  /**
   * Queues a changed record for push(). `from` is its sender, or undefined for this node's own
   * record.
   */
  changed(id: string, from: string | undefined): void {
    this.#fresh.set(id, from);
    this.#calmRounds = 0;
  }

  /** True if push() has records to send. */
  get hasNews(): boolean {
    return this.#fresh.size > 0;
  }

  /** Sends the changed records to some of `peers`. */
  push(peers: readonly string[]): void {
    const { table, draw, fanout } = this.#options;
    const fresh = [...this.#fresh];
    this.#fresh.clear();
    for (const to of draw.some(peers, fanoutOf(fanout(), peers.length))) {
      // The record's owner and its sender already have it.
      const news = fresh.filter(([id, from]) => id !== to && from !== to);
      this.#sendRecords(
        to,
        news.flatMap(([id]) => table.held(id) ?? []),
      );
    }
  }

  /** Runs one round: sends the table's hash to a few random peers. */
  round(peers: readonly string[]): void {
    const { table, draw, send } = this.#options;
    const chosen = draw.some(peers, HASH_PEERS);
    if (++this.#calmRounds > CALM_ROUNDS && this.#calmRounds % SENT_OF_CALM !== 0) return;
    for (const to of chosen) send(to, { kind: "hash", hash: table.hash });
  }

  /** Starts a comparison with a peer that has just connected. */
  greet(peer: string): void {
    const { table, send } = this.#options;
    this.#differences.delete(peer);
    this.#calmRounds = 0;
    send(peer, { kind: "hash", hash: table.hash });
  }

  /** Discards the state for a peer that has disconnected. */
  forget(peer: string): void {
    this.#differences.delete(peer);
  }

  /** Handles a peer's hash, and replies with digests if it differs. */
  hash(from: string, there: bigint): void {
    const { table, send } = this.#options;
    const here = table.hash;
    if (there === here) {
      this.#differences.delete(from);
      return;
    }
    this.#calmRounds = 0;
    let difference = this.#differences.get(from);
    if (difference?.here !== here || difference.there !== there) {
      difference = { here, there, times: 0 };
      this.#differences.set(from, difference);
    }
    const times = difference.times++;
    if (times >= EAGER_ANSWERS && times % ANSWERED_OF_MANY !== 0) return;
    send(from, { kind: "digests", digests: Array.from(table.entries(), digestOf) });
  }

  /**
   * Handles the digests of a peer's whole table. Sends the records that the peer lacks, and
   * requests the records that this node lacks.
   */
  digests(from: string, digests: readonly RecordDigest[]): void {
    const { table, send } = this.#options;
    const there = new Map(digests.map((digest) => [digest.id, digest]));
    const news: HeldRecord[] = [];
    const ids: string[] = [];
    for (const held of table.entries()) {
      const digest = there.get(held.record.id);
      there.delete(held.record.id);
      if (digest === undefined || isLater(held.record, digest)) news.push(held);
      else if (isLater(digest, held.record)) ids.push(digest.id);
      else if (digest.check !== checkOf(held)) {
        news.push(held);
        ids.push(digest.id);
      }
    }
    for (const id of there.keys()) if (!table.hasForgotten(id)) ids.push(id);
    this.#sendRecords(from, news);
    if (ids.length > 0) send(from, { kind: "wanted", ids });
  }

  wanted(from: string, ids: readonly string[]): void {
    this.#sendRecords(
      from,
      ids.flatMap((id) => this.#options.table.held(id) ?? []),
    );
  }

  /** Sends records, split into as many messages as necessary. */
  #sendRecords(to: string, news: readonly HeldRecord[]): void {
    let records: Uint8Array[] = [];
    let length = 0;
    for (const { bytes } of news) {
      if (length > 0 && length + bytes.length > PAGE_BYTES) {
        this.#options.send(to, { kind: "records", records });
        records = [];
        length = 0;
      }
      records.push(bytes);
      length += bytes.length;
    }
    if (records.length > 0) this.#options.send(to, { kind: "records", records });
  }
}

function digestOf(held: HeldRecord): RecordDigest {
  const { id, incarnation, sequence } = held.record;
  return { id, incarnation, sequence, check: checkOf(held) };
}

const checkOf = ({ hash }: HeldRecord): number => Number(hash & 0xffff_ffffn);
