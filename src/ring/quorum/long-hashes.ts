/**
 * Long hashes that a command looks at as a whole (HLEN, HSCAN, EXISTS …): replicas that hold the
 * same say so by a digest, and those that differ do so in what was written last, most likely. So
 * they tell each other of that, and find out whether it was all.
 *
 *   request   u8 database   bytes key   u64 digest of the hash   list of the fields that the asker has changed last, none at first
 *   answer    u8 0: the same    u8 1: not the same, and no fields were named    u8 3: there is no long hash here, or none at all
 *             u8 2   bytes a WRITE frame with the named fields and those changed last here   list of all these   u64 digest of all others
 */

import { areEqualBytes } from "../../base/compare-bytes.ts";
import { RingletError } from "../../base/errors.ts";
import { FieldReader, FieldWriter } from "../../base/fields.ts";
import { fromLatin1, latin1 } from "../../base/latin1.ts";
import type { EmbeddedStore } from "../../store/embedded-store.ts";
import { DATABASES } from "../../store/kernel/kernel.ts";
import { hashAt } from "../../store/objects/hash-records.ts";
import type { StampedHashObject } from "../../store/objects/stamped-hash.ts";
import { peekRecord } from "../../store/records.ts";
import type { Applied } from "../../store/replication/apply.ts";
import { LONG_FIELDS, partFrame, partOf } from "../../store/replication/parts.ts";
import type { Member } from "../placement/topology.ts";
import {
  type QuorumOptions,
  type QuorumOutcome,
  REQUEST_KIND,
  type RingPort,
} from "../ring-api.ts";
import type { Outboxes } from "./outboxes.ts";
import { quorumOf, type Said } from "./quorum-of.ts";

const SAYS = { same: 0, differs: 1, part: 2, other: 3 } as const;

export interface LongHashesParts {
  readonly ring: RingPort;
  readonly store: EmbeddedStore;
  readonly outboxes: Pick<Outboxes, "repair">;
  /** Applies a WRITE frame that another replica has told. */
  apply(frame: Uint8Array): Applied | "malformed";
  knowsParts(member: Member): boolean;
  /** How many ms there are until a deadline. */
  leftMs(deadline: number | undefined): number;
}

/** What one of the other replicas is asked, where this cannot find out what it lacks or has. */
export type AskWhole = (member: Member) => Promise<Said>;

/** What has come of comparing with a replica. */
interface Compared {
  /** The frame of what it may lack; undefined: it holds the same. */
  readonly lacks: Uint8Array | undefined;
  /** It has told something that was news here. */
  readonly hasNews: boolean;
}

export class LongHashes {
  readonly #parts: LongHashesParts;

  constructor(parts: LongHashesParts) {
    this.#parts = parts;
    parts.ring.onRequest(REQUEST_KIND.hash, ({ body }) => this.#answer(new FieldReader(body)));
  }

  /** Whether a long hash is at a key. */
  has(database: number, key: Uint8Array): boolean {
    return this.#hashAt(database, key) !== undefined;
  }

  /** As RingPort.readAround(). */
  readAround(
    place: HashPlace,
    members: readonly Member[],
    need: number,
    ask: AskWhole,
  ): Promise<QuorumOutcome> {
    const { outboxes } = this.#parts;
    const bring = async (member: Member): Promise<Said> => {
      const compared = await this.#compare(place, member);
      if (compared === undefined) return ask(member);
      if (compared.lacks !== undefined) outboxes.repair(member.index, compared.lacks);
      return "held";
    };
    return quorumOf(
      members.map((member) => bring(member).catch(failed)),
      need,
    );
  }

  /**
   * As RingPort.replicate(); `send` sends a frame and hears whether it is held, or something newer.
   */
  hold(
    place: HashPlace,
    members: readonly Member[],
    need: number,
    {
      before,
      send,
      ask,
    }: Pick<QuorumOptions, "before"> & {
      send(member: Member, frame: Uint8Array): Promise<Said>;
      ask: AskWhole;
    },
  ): Promise<QuorumOutcome> {
    const settle = async (member: Member): Promise<Said> => {
      if (before !== undefined) await before(member).catch(failed);
      const compared = await this.#compare(place, member);
      if (compared === undefined) return ask(member);
      const said = compared.lacks === undefined ? "held" : await send(member, compared.lacks);
      return said === "held" && compared.hasNews ? "stale" : said;
    };
    return quorumOf(
      members.map((member) => settle(member).catch(failed)),
      need,
      true,
    );
  }

  /**
   * Has this replica hold all that another one does; undefined: that would take more than what was
   * written last.
   */
  async #compare(place: HashPlace, member: Member): Promise<Compared | undefined> {
    const { database, key } = place;
    const { store, knowsParts, apply } = this.#parts;
    if (!knowsParts(member)) return undefined;
    const first = await this.#request(place, member, []);
    if (first === undefined) return undefined;
    const says = first.u8();
    if (says === SAYS.same) return { lacks: undefined, hasNews: false };
    if (says !== SAYS.differs) return undefined;
    const second = await this.#request(place, member, this.#hashAt(database, key)?.latest ?? []);
    if (second === undefined) return undefined;
    const now = second.u8();
    if (now === SAYS.same) return { lacks: undefined, hasNews: false };
    if (now !== SAYS.part) return undefined;
    const frame = second.bytes();
    const told = second.list().map((field) => latin1(field));
    const others = second.u64();
    const outcome = apply(frame.slice());
    const hash = this.#hashAt(database, key);
    if (hash?.digestWithout(told) !== others || outcome === "malformed") return undefined;
    const here = partFrame(database, key, partOf(store, database, key, told)!);
    const hasNews = outcome === "merged" || outcome === "applied";
    return { lacks: areEqualBytes(here, frame) ? undefined : here, hasNews };
  }

  async #request(
    { database, key, deadline }: HashPlace,
    member: Member,
    latest: Iterable<string>,
  ): Promise<FieldReader | undefined> {
    const hash = this.#hashAt(database, key);
    if (hash === undefined) return undefined;
    const body = new FieldWriter()
      .u8(database)
      .bytes(key)
      .u64(hash.digest())
      .list(Array.from(latest, fromLatin1))
      .done();
    const leftMs = this.#parts.leftMs(deadline);
    return new FieldReader(await this.#parts.ring.request(member, REQUEST_KIND.hash, body, leftMs));
  }

  #answer(reader: FieldReader): Uint8Array {
    const { ring, store } = this.#parts;
    if (ring.isFenced) {
      const text = "the target node is still copying its data; nothing was done";
      throw new RingletError("NOT_HERE", text);
    }
    const [database, key, digest] = [reader.u8(), reader.bytes(), reader.u64()];
    const named = reader.list().map((field) => latin1(field));
    const hash = this.#hashAt(database, key);
    const writer = new FieldWriter();
    if (hash === undefined) return writer.u8(SAYS.other).done();
    if (hash.digest() === digest) return writer.u8(SAYS.same).done();
    if (named.length === 0) return writer.u8(SAYS.differs).done();
    const told = new Set([...named, ...hash.latest]);
    const part = partOf(store, database, key, told)!;
    return writer
      .u8(SAYS.part)
      .bytes(partFrame(database, key, part))
      .list(Array.from(told, fromLatin1))
      .u64(hash.digestWithout(told))
      .done();
  }

  #hashAt(database: number, key: Uint8Array): StampedHashObject | undefined {
    const { store } = this.#parts;
    if (database >= DATABASES) return undefined;
    const entry = peekRecord(store, database, store.place(key));
    const hash = entry === 0 ? undefined : hashAt(store, entry);
    return hash !== undefined && hash.knownFields > LONG_FIELDS ? hash : undefined;
  }
}

/**
 * A hash, and until when its replicas have to answer, in ms of Runtime.monotonic(); undefined: as
 * long as any request may take.
 */
export interface HashPlace {
  readonly database: number;
  readonly key: Uint8Array;
  readonly deadline: number | undefined;
}

/** A member that does not answer is a replica that has not; anything else is a fault of ours. */
function failed(error: unknown): Said {
  if (error instanceof RingletError) return "failed";
  throw error;
}
