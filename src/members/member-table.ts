/**
 * The records of all members on one node: which of two counts, what is refused, and this node's own. It is memory and rules only; how
 * records travel is in gossip.ts.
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
 * Why a record was not taken. "backwards": a later version is held; "cluster": it is of another cluster; "future": it was written
 * later than now, or its version is above all that there can be; "oversized", "malformed": it is none; "full": there is no room for
 * another member; "gone": forget() was told of that member.
 */
export const RECORD_REFUSALS = [
  ...(["backwards", "cluster", "future", "oversized", "malformed", "full", "gone"] as const),
];
export type RecordRefusal = (typeof RECORD_REFUSALS)[number];

/**
 * "taken": it is what is held of that member now; "known": it was already; "own": it is of this node and of a time before, so this
 * node's record has a higher incarnation from now on.
 */
export type RecordOutcome = "taken" | "known" | "own" | RecordRefusal;

/** A record as it is held. */
export interface HeldRecord {
  readonly record: MemberRecord;
  /** As the member itself has written it. */
  readonly bytes: Uint8Array;
  readonly hash: bigint;
}

/** Hears of each record that is another one from now on; `before`: what was held. */
export type RecordListener = (record: MemberRecord, before: MemberRecord | undefined) => void;

/** What a node says of itself; version and times are the table's to set. */
export type OwnFacts = Omit<MemberRecord, "incarnation" | "sequence" | "since" | "writtenAt">;

export interface MemberTableOptions {
  readonly self: OwnFacts;
  /** At least 1, and above that of the last run as far as that is known: what others remember is added to it. */
  readonly incarnation: number;
  /** In ms since the epoch. */
  readonly now: number;
  /** How far ahead of the time here a record may have been written, in ms. */
  readonly maxAheadMs: number;
  /** Most members, this one and those that have left counted. */
  readonly maxMembers: number;
}

export class MemberTable {
  /** Records that were not taken, by reason. */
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
  /** Of the records that are held: most of what comes is one of these, and need not be read. */
  readonly #hashes = new Set<bigint>();
  readonly #gone = new Set<string>();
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

  /** 64 bits that are the same where all records are. */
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

  /** Of all members, this node and those that have left among them. */
  *records(): Generator<MemberRecord, void> {
    for (const { record } of this.#held.values()) yield record;
  }

  entries(): IterableIterator<HeldRecord> {
    return this.#held.values();
  }

  /** This node says something else of itself from now on. `now`: in ms since the epoch. */
  say(changes: Partial<Omit<OwnFacts, "cluster" | "id">>, now: number): MemberRecord {
    const { incarnation, sequence } = this.#self;
    return this.#write(changes, { incarnation, sequence: sequence + 1 }, now);
  }

  /**
   * Others hold something that was said of this node in a higher incarnation, or hold it for dead in this one: its record is above that
   * from now on.
   */
  outlive(incarnation: number, now: number): MemberRecord {
    if (incarnation < this.#self.incarnation) return this.#self;
    return this.#write({}, { incarnation: incarnation + 1, sequence: 0 }, now);
  }

  /** Takes a record as it came from any member. `now`: in ms since the epoch. */
  merge(bytes: Uint8Array, now: number): RecordOutcome {
    const outcome = this.#merge(bytes, now);
    if (outcome !== "taken" && outcome !== "known" && outcome !== "own") this.refused[outcome]++;
    return outcome;
  }

  /** Takes a record of a member that is not known yet as another table of this process holds it, and shares it with that. */
  share(held: HeldRecord): void {
    this.#put(held);
  }

  /** A member is none any more, and never will be again: whoever still tells of it is not believed. */
  forget(id: string): void {
    if (id === this.#self.id) return;
    this.#gone.add(id);
    const held = this.#held.get(id);
    if (held === undefined) return;
    this.#held.delete(id);
    this.#hashes.delete(held.hash);
    this.#hash = BigInt.asUintN(64, this.#hash - held.hash);
  }

  /** Whether forget() was told of a member. */
  hasForgotten(id: string): boolean {
    return this.#gone.has(id);
  }

  /** Calls `listener` with each change; returns what ends that. */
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
    if (this.#gone.has(record.id)) return "gone";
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
      // Two runs of a member that remembers nothing may give a version twice. All nodes must choose the same until it says more.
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
