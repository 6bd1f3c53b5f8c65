/**
 * Replicates a RecordSet to all members of a ring. Any member accepts a change, and sends it to the
 * members that are up. A member that missed changes finds that out by comparing digests: with each
 * member that connects, and with one other member every few seconds.
 *
 * A request starts with a u8:
 *
 *   COMPARE    u64 digest, u8 1  response: all records, nothing if the digest is equal, or one
 *                                byte if the set is large. Without the u8, release 0.9.0
 *                                responds with all records of a large set too.
 *   MERGE      records           response: empty
 *   BY_BUCKET  u32 first bucket, the u64 digests of that bucket and all later ones
 *                                response: u32 next bucket, the records of the buckets that differ
 */
import { RingletError } from "../../base/errors.ts";
import { FieldReader, FieldWriter } from "../../base/fields.ts";
import type { Logger } from "../../base/logger.ts";
import type { Runtime } from "../../base/runtime.ts";
import { concat } from "../../codec/concat.ts";
import type { MemberEvent } from "../peers/peers.ts";
import type { Member } from "../placement/topology.ts";
import { broadcast, otherMembers } from "../quorum/broadcast.ts";
import type { RingPort } from "../ring-api.ts";
import { BUCKETS, type NamedRecord, RecordSet } from "./record-set.ts";

export interface ReplicationParts {
  readonly ring: RingPort;
  onMembers(listener: (event: MemberEvent) => void): void;
  readonly runtime: Pick<Runtime, "now" | "monotonic">;
  readonly log: Logger;
  readonly requestTimeoutMs: () => number;
}

/** The component whose state the records hold. */
export interface RecordOwner {
  /** The REQUEST_KIND whose requests the owner passes to serve(). */
  readonly kind: number;
  /** What the records are called in log messages, in the plural. */
  readonly subject: string;
  /** Called when the disk or another member has changed the records. */
  merged(): void;
}

export type SaveRecords = (state: Uint8Array) => Promise<void>;

const COMPARE = 1;
const MERGE = 2;
/** The value 3 is taken by the owner of function libraries. */
const BY_BUCKET = 4;
/** A larger set is compared by bucket. A response ends with the bucket that exceeds this number. */
const PAGE_RECORDS = 2048;
const IS_LARGE = Uint8Array.of(0);
const COMPARE_EVERY_MS = 3000;
const NOTHING = new Uint8Array(0);

export class ReplicatedRecords {
  readonly records = new RecordSet();
  readonly #parts: ReplicationParts;
  readonly #owner: RecordOwner;
  #save: (() => Promise<void>) | undefined;
  #comparedAt: number;
  #turn = 0;

  constructor(parts: ReplicationParts, owner: RecordOwner) {
    this.#parts = parts;
    this.#owner = owner;
    this.#comparedAt = parts.runtime.monotonic();
    parts.onMembers(({ kind, member }) => {
      if (kind === "up" && parts.ring.dnode(member) === undefined) void this.compare(member);
    });
  }

  /** Loads the state that was stored on disk, if any, and stores all later changes with `save`. */
  persistWith(stored: Uint8Array | undefined, save: () => Promise<void>): void {
    if (stored !== undefined && this.records.merge(stored)) this.#owner.merged();
    this.#save = save;
  }

  /** Starts the periodic comparison if it is due, and returns true if so. */
  tick(): boolean {
    const { ring, runtime } = this.#parts;
    const now = runtime.monotonic();
    if (now - this.#comparedAt < COMPARE_EVERY_MS) return false;
    this.#comparedAt = now;
    const others = otherMembers(ring);
    if (others.length > 0) void this.compare(others[this.#turn++ % others.length]!);
    return true;
  }

  /**
   * Writes a local change to disk, and sends it to the members that are up. Resolves to the other
   * members that have acknowledged it.
   */
  async publish(changed: readonly NamedRecord[]): Promise<Member[]> {
    const { ring, requestTimeoutMs } = this.#parts;
    const body = concat([Uint8Array.of(MERGE), this.records.encode(changed)]);
    const [, acknowledged] = await Promise.all([
      this.#save?.(),
      broadcast(ring, this.#owner.kind, body, requestTimeoutMs()),
    ]);
    return acknowledged;
  }

  /** Answers another member's request. */
  async serve(body: Uint8Array): Promise<Uint8Array> {
    const { records } = this;
    const rest = body.subarray(1);
    switch (body[0]) {
      case COMPARE: {
        if (new FieldReader(rest).u64() === records.digest) return NOTHING;
        return records.size > PAGE_RECORDS ? IS_LARGE : records.encode();
      }
      case BY_BUCKET:
        return this.#differingBuckets(new FieldReader(rest));
      case MERGE:
        await this.#merge(rest);
        return NOTHING;
      default:
        throw new RingletError(
          "MALFORMED_REQUEST",
          `the request about ${this.#owner.subject} is unknown`,
        );
    }
  }

  /** Fetches a member's records if they differ. After a failure, a later comparison retries. */
  async compare(member: Member): Promise<void> {
    const { ring, log, requestTimeoutMs } = this.#parts;
    const { kind, subject } = this.#owner;
    const body = new FieldWriter().u8(COMPARE).u64(this.records.digest).u8(1).done();
    try {
      const records = await ring.request(member, kind, body, requestTimeoutMs());
      if (records.length === IS_LARGE.length) await this.#compareBuckets(member);
      else if (records.length > 0) await this.#merge(records);
    } catch (error) {
      if (!(error instanceof RingletError)) throw error;
      // A member that lacks the feature has no records.
      if (error.code === "UNKNOWN_KIND") return;
      log.debug(`Could not compare ${subject} with a member.`, {
        member: member.index,
        error: error.message,
      });
    }
  }

  async #compareBuckets(member: Member): Promise<void> {
    const { ring, requestTimeoutMs } = this.#parts;
    for (let next = 0; next < BUCKETS;) {
      const body = new FieldWriter().u8(BY_BUCKET).u32(next);
      for (let bucket = next; bucket < BUCKETS; bucket++) body.u64(this.records.digestOf(bucket));
      const response = await ring.request(
        member,
        this.#owner.kind,
        body.done(),
        requestTimeoutMs(),
      );
      const fields = new FieldReader(response);
      next = fields.u32();
      await this.#merge(fields.bytes());
    }
  }

  #differingBuckets(request: FieldReader): Uint8Array {
    const { records } = this;
    let page: NamedRecord[] = [];
    let bucket = request.u32();
    for (; bucket < BUCKETS && page.length < PAGE_RECORDS; bucket++) {
      if (request.u64() !== records.digestOf(bucket)) page = page.concat(records.recordsIn(bucket));
    }
    return new FieldWriter().u32(bucket).bytes(records.encode(page)).done();
  }

  async #merge(encoded: Uint8Array): Promise<void> {
    if (!this.records.merge(encoded)) return;
    this.#owner.merged();
    await this.save();
  }

  /** Writes the records to disk, and logs a failure. */
  async save(): Promise<void> {
    await this.#save?.().catch((error: unknown) => {
      this.#parts.log.warn(`Could not write the ${this.#owner.subject} to disk.`, {
        error: String(error),
      });
    });
  }
}
