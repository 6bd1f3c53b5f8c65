/**
 * One node's table of all member records, including its own. This file has only the data and the
 * merge rules. See record-gossip.ts for how records are sent.
 */
import { hash64 } from "./hash64.ts";
import {
  decodeRecord,
  encodeRecord,
  isLater,
  isMemberId,
  MAX_RECORD_BYTES,
  MAX_VERSION_NUMBER,
  type MemberRecord,
  type RecordVersion,
} from "./member-record.ts";

/**
 * The reasons for which a record is rejected.
 *
 * - "backwards": the table has a later version.
 * - "cluster": the record belongs to another cluster.
 * - "future": its timestamp is in the future, or its version is out of range.
 * - "oversized", "malformed": it is not a valid record.
 * - "full": the table has reached its maximum number of members.
 * - "gone": the member was removed with retain() or forget().
 */
export const RECORD_REFUSALS = [
  ...(["backwards", "cluster", "future", "oversized", "malformed", "full", "gone"] as const),
];
export type RecordRefusal = (typeof RECORD_REFUSALS)[number];

/**
 * The result of merging a record, which is a RecordRefusal or one of these:
 *
 * - "taken": it is now the member's current record.
 * - "known": it was already the current record.
 * - "own": it is this node's record from an earlier run, so this node has raised its incarnation.
 */
export type RecordOutcome = "taken" | "known" | "own" | RecordRefusal;

/** A record as stored in the table. */
export interface HeldRecord {
  readonly record: MemberRecord;
  /** The bytes exactly as the member wrote them. */
  readonly bytes: Uint8Array;
  readonly hash: bigint;
}

/** Called when a member's record changes. `before` is the previous record. */
export type RecordListener = (record: MemberRecord, before: MemberRecord | undefined) => void;

/** The fields that a node publishes about itself. The table sets the version and the timestamps. */
export type OwnFacts = Omit<MemberRecord, "incarnation" | "sequence" | "since" | "writtenAt">;

export interface MemberTableOptions {
  readonly self: OwnFacts;
  /**
   * The initial incarnation: at least 1, and higher than in the previous run if that is known. It
   * is raised further if other members remember a higher one.
   */
  readonly incarnation: number;
  /** The current time, in ms since the epoch. */
  readonly now: number;
  /** How far a record's timestamp may be ahead of this node's clock, in ms. */
  readonly maxAheadMs: number;
  /** The maximum number of members, including this node and members that have left. */
  readonly maxMembers: number;
}

export class MemberTable {
  /** The number of rejected records, by reason. */
  readonly refused: Record<RecordRefusal, number> = {
    backwards: 0,
    cluster: 0,
    future: 0,
    oversized: 0,
    malformed: 0,
    full: 0,
    gone: 0,
  };
  readonly #maxAheadMs: number;
  readonly #maxMembers: number;
  readonly #held = new Map<string, HeldRecord>();
  /**
   * The hashes of the stored records. Most incoming records are already known and need not be
   * parsed.
   */
  readonly #hashes = new Set<bigint>();
  /** The only members whose records are accepted. Undefined if all are. */
  #retained: ReadonlySet<string> | undefined;
  readonly #listeners = new Set<RecordListener>();
  #self: MemberRecord;
  #hash = 0n;

  constructor({ self, incarnation, now, maxAheadMs, maxMembers }: MemberTableOptions) {
    if (!isMemberId(self.id)) throw new RangeError(`${self.id} is not the id of a member`);
    this.#maxAheadMs = maxAheadMs;
    this.#maxMembers = maxMembers;
    this.#self = { ...self, incarnation, sequence: 0, since: now, writtenAt: now };
    this.#hold(this.#self, encodeRecord(this.#self));
  }

  /** This node's own record. */
  get self(): MemberRecord {
    return this.#self;
  }

  /** A 64-bit digest of all records. Equal tables have equal digests. */
  get hash(): bigint {
    return this.#hash;
  }

  get size(): number {
    return this.#held.size;
  }

  get(id: string): MemberRecord | undefined {
    return this.#held.get(id)?.record;
  }

  held(id: string): HeldRecord | undefined {
    return this.#held.get(id);
  }

  /** Iterates over all records, including those of this node and of members that have left. */
  *records(): Generator<MemberRecord, void> {
    for (const { record } of this.#held.values()) yield record;
  }

  entries(): IterableIterator<HeldRecord> {
    return this.#held.values();
  }

  /** Updates this node's record. `now` is in ms since the epoch. */
  say(changes: Partial<Omit<OwnFacts, "cluster" | "id">>, now: number): MemberRecord {
    const { incarnation, sequence } = this.#self;
    return this.#write(changes, { incarnation, sequence: sequence + 1 }, now);
  }

  /**
   * Raises this node's incarnation above `incarnation`. Call it when other members have a record of
   * this node with that incarnation, or accuse this node in it.
   */
  outlive(incarnation: number, now: number): MemberRecord {
    if (incarnation < this.#self.incarnation) return this.#self;
    return this.#write({}, { incarnation: incarnation + 1, sequence: 0 }, now);
  }

  /** Merges a record that was received from any member. `now` is in ms since the epoch. */
  merge(bytes: Uint8Array, now: number): RecordOutcome {
    const outcome = this.#merge(bytes, now);
    if (outcome !== "taken" && outcome !== "known" && outcome !== "own") this.refused[outcome]++;
    return outcome;
  }

  /**
   * Adds the record of an unknown member from another table in this process, without copying it.
   */
  share(held: HeldRecord): void {
    this.#put(held);
  }

  /** Removes all members except `ids`, and rejects gossip about them. Returns the removed ids. */
  retain(ids: ReadonlySet<string>): string[] {
    this.#retained = ids;
    return this.#removeForgotten();
  }

  #removeForgotten(): string[] {
    const removed = [...this.#held].filter(([id]) => this.hasForgotten(id));
    for (const [id, { hash }] of removed) {
      this.#held.delete(id);
      this.#hashes.delete(hash);
      this.#hash = BigInt.asUintN(64, this.#hash - hash);
    }
    return removed.map(([id]) => id);
  }

  /** Returns true if retain() has excluded the member. */
  hasForgotten(id: string): boolean {
    if (id === this.#self.id) return false;
    return this.#retained?.has(id) === false;
  }

  /** Calls `listener` for each change. Returns a function that unsubscribes. */
  onChange(listener: RecordListener): () => void {
    this.#listeners.add(listener);
    return () => this.#listeners.delete(listener);
  }

  #merge(bytes: Uint8Array, now: number): RecordOutcome {
    if (bytes.length > MAX_RECORD_BYTES) return "oversized";
    const hash = hash64(bytes);
    if (this.#hashes.has(hash)) return "known";
    const record = decodeRecord(bytes);
    if (record === undefined) return "malformed";
    if (record.cluster !== this.#self.cluster) return "cluster";
    if (record.writtenAt > now + this.#maxAheadMs) return "future";
    if (record.incarnation >= MAX_VERSION_NUMBER || record.sequence > MAX_VERSION_NUMBER) {
      return "future";
    }
    if (this.hasForgotten(record.id)) return "gone";
    const held = this.#held.get(record.id);
    if (held === undefined) {
      if (this.#held.size >= this.#maxMembers) return "full";
    } else {
      if (record.id === this.#self.id) {
        if (isLater(this.#self, record)) return "backwards";
        this.outlive(record.incarnation, now);
        return "own";
      }
      if (isLater(held.record, record)) return "backwards";
      // A member without persistence may use the same version in two runs. Break the tie by hash,
      // so that all nodes pick the same record until the member writes a newer one.
      if (!isLater(record, held.record) && hash < held.hash) return "backwards";
    }
    this.#hold(record, bytes.slice());
    return "taken";
  }

  #write(changes: Partial<OwnFacts>, version: RecordVersion, now: number): MemberRecord {
    const before = this.#self;
    const { state = before.state } = changes;
    const since = state === before.state ? before.since : now;
    this.#self = { ...before, ...changes, ...version, since, writtenAt: now };
    this.#hold(this.#self, encodeRecord(this.#self));
    return this.#self;
  }

  #hold(record: MemberRecord, bytes: Uint8Array): void {
    this.#put({ record, bytes, hash: hash64(bytes) });
  }

  #put(held: HeldRecord): void {
    const { record, hash } = held;
    const before = this.#held.get(record.id);
    if (before !== undefined) this.#hashes.delete(before.hash);
    this.#hashes.add(hash);
    this.#held.set(record.id, held);
    this.#hash = BigInt.asUintN(64, this.#hash - (before?.hash ?? 0n) + hash);
    for (const listener of [...this.#listeners]) listener(record, before?.record);
  }
}
