/**
 * The encoding of the Raft log entries of strict databases. Integers are little-endian, and indexes
 * and sequence numbers are f64.
 *
 *     head       u8 kind   f64 time in ms since the epoch
 *                f64 index, u32 digest: the digest of the leader's state at that index
 *     begin      16 bytes: the secret of the table's hash function; creates the state
 *                in a shard also: u32 log version, and the shard's slots (owned-slots.ts)
 *     time       no body; only advances the time
 *     version    u32: the log version under which all later entries are applied
 *                optionally, from version 10 on: u32 number of databases, if it is higher than before
 *     batch      u64 session   f64 since, number, floor (see DedupTable)
 *                the proposals: raw client requests, or a transaction (transaction.ts)
 *                for each proposal: u8 flags   u8 database   u32 length
 *                u32 number of proposals
 *     outcomes   no head; see outcome.ts
 *     split      a step in the split of a shard; see split/split-step.ts
 *     rewind     f64: the ms by which the time that commands see is behind the time in the heads,
 *                from this entry on. The time in the heads never goes back.
 *
 * The leader fills in the head of each batch that a member sends it. Adjacent proposals with the
 * same flags and database can run as one. In a shard, the first proposal of a batch has the flag
 * "route". It is not run, and holds a u32: Proposal.routedBy of the other proposals.
 */

import type { BufferPool } from "../../base/buffer-pool.ts";
import { RingletError } from "../../base/errors.ts";
import { setU32, u32At } from "../../base/little-endian.ts";
import { LATEST_LOG_VERSION, LOG_VERSION } from "../../base/log-version.ts";
import { concat } from "../../codec/concat.ts";
import type { ReadsFrom } from "../../engine/client.ts";
import type { Origin } from "../../engine/origin.ts";
import { view } from "../../link/frame.ts";
import { DATABASES, MAX_DATABASES } from "../../store/kernel/kernel.ts";
import type { ReadableKeys } from "../../store/search/index-reader.ts";
import { MOST_ENDS } from "../machine/reply-marks.ts";
import { OwnedSlots } from "../shards/owned-slots.ts";

/** Proposal.slot of commands without keys, which run in this member's shard. */
export const ANY_SLOT = -1;

/** Consecutive requests of a proposal that run in one database. */
export interface Segment {
  readonly database: number;
  /** The offset after the requests in Proposal.bytes. */
  readonly end: number;
}

/** Requests from one connection that run together as part of one entry. */
export interface Proposal {
  readonly database: number;
  readonly protocol: 2 | 3;
  /** CLIENT NO-TOUCH: lookups do not update the access time of keys. */
  readonly noTouch: boolean;
  /** Whether the proposal is read-only. Only the member that needs the replies runs it then. */
  readonly isRead: boolean;
  /** Whether `bytes` is an encoded transaction rather than a sequence of requests. */
  readonly isTransaction: boolean;
  /** Whether the proposal deletes keys that the leader has chosen for eviction. */
  readonly isEviction?: boolean;
  /** Whether the proposing member was out of memory. Its scripts may not add data then. */
  readonly isFull?: boolean;
  /** Whether the proposal has a command that runs Lua. If omitted, the member inspects `bytes`. */
  readonly runsLua?: boolean | undefined;
  /** Whether the reply depends on the time even if no key expires. Not stored in the log. */
  readonly readsClock?: boolean;
  /** The client's read mode. Not stored in the log. */
  readonly reads?: ReadsFrom;
  /** Restricts the indexes of a local query. Not stored in the log. */
  readonly readableKeys?: ReadableKeys | undefined;
  /**
   * In a shard, the slot of the proposal's keys. Such a proposal is routed again if the slots of the
   * shard change. Any other proposal fails with slotsMoved(). Not stored in the log.
   */
  readonly slot?: number | undefined;
  /** Whether a MOVED reply must name a TLS port. Not stored in the log. */
  readonly isEncrypted?: boolean | undefined;
  /** The client's connection. The proposal is not sent once the client is gone. Not stored in the log. */
  readonly origin?: Origin | undefined;
  /** In a shard, the version of the slots against which the keys were checked. */
  routedBy?: number | undefined;
  /**
   * Set if the requests write, and use several databases. The log stores each segment as a proposal of
   * its own. All are in one entry, so they are applied together or not at all.
   */
  readonly segments?: readonly Segment[] | undefined;
  readonly bytes: Uint8Array;
  /** For several joined proposals, the offset in `bytes` at which each ends. */
  readonly ends?: number[] | undefined;
}

/**
 * How the proposals of a batch are decoded.
 * - "each": every proposal separately.
 * - "joined": adjacent writes are joined where possible, with `ends` set.
 * - "writes": like "joined", but without `ends` and without read-only proposals.
 */
export type ProposalsAs = "each" | "joined" | "writes";

/** The digest of a member's state at an index, which members compare. */
export interface StateDigest {
  readonly index: number;
  readonly digest: number;
}

/** The sender and sequence number of a batch, which ensure that it is applied only once. */
export interface BatchPlace {
  readonly session: bigint;
  /** The sender's applied index when it first sent any of its pending batches. */
  readonly since: number;
  readonly number: number;
  /** The number of the oldest pending batch. The sender no longer waits for earlier batches. */
  readonly floor: number;
}

export interface Batch extends BatchPlace {
  proposals(as: ProposalsAs): readonly Proposal[];
  /** Returns Proposal.routedBy, which is the same for all proposals of a batch. */
  routedBy(): number | undefined;
}

/** The initial state of a shard. */
export interface ShardBeginning {
  readonly logVersion: number;
  readonly slots: OwnedSlots;
}

export type StrictEntry = { readonly time: number; readonly of: StateDigest } & (
  | { readonly kind: "begin"; readonly secret: Uint8Array; readonly shard?: ShardBeginning }
  | { readonly kind: "time" }
  | { readonly kind: "rewind"; readonly totalMs: number }
  | { readonly kind: "version"; readonly version: number; readonly databases: number }
  | { readonly kind: "batch"; readonly batch: Batch }
  | { readonly kind: "split"; readonly step: Uint8Array }
);

/**
 * The entry kinds, indexed by their first byte.
 * - "spread" is a batch of the first release, in which a header precedes each proposal.
 * - "batch2" is a batch from log version 2 on. A release that knows only version 1 stops at it,
 *   even if it has copied a state and has never seen the version entry.
 */
const KINDS = [
  "begin",
  "time",
  "spread",
  "batch",
  "version",
  "batch2",
  "outcomes",
  "split",
  "rewind",
] as const;
export const OUTCOMES_KIND = 6;
export const SPLIT_KIND = 7;
const HEAD_BYTES = 21;
const PLACE_BYTES = 32;
const PROPOSAL_HEAD_BYTES = 6;
export const SECRET_BYTES = 16;
const BEGIN_BYTES = HEAD_BYTES + SECRET_BYTES;
const START = HEAD_BYTES + PLACE_BYTES;
const COUNT_BYTES = 4;
const ROUTE_BYTES = 4;
/** The request that replaces a proposal which must not be applied any more. */
const PLACEHOLDER = "*1\r\n$6\r\nDBSIZE\r\n";
/** The initial buffer size of a batch. */
const FIRST_BYTES = 16 * 1024;
/** The maximum number of buffers cached for reuse, and the maximum size of each. */
const MAX_SPARE = 8;
const MAX_SPARE_BYTES = 1024 * 1024;
/** A buffer doubles, but grows by at most this much, because a long proposal ends its batch. */
const MAX_GROWTH_BYTES = 256 * 1024;

const FLAG = {
  resp3: 1,
  noTouch: 2,
  read: 4,
  transaction: 8,
  eviction: 16,
  full: 32,
  /** Ignored in log version 1. */
  lua: 64,
  route: 128,
} as const;

/** Encodes proposals into a batch, reusing the buffers of earlier batches. */
export class BatchWriter {
  #bytes = new Uint8Array(0);
  #length = 0;
  /** Two numbers per proposal: its flags combined with its database, and its length. */
  #heads: number[] = [];
  readonly #spare: Uint8Array<ArrayBuffer>[] = [];
  readonly #pool: BufferPool | undefined;

  /** Buffers that are too long to be cached here are borrowed from `pool`. */
  constructor(pool?: BufferPool) {
    this.#pool = pool;
  }

  /** The size of the open batch in bytes. */
  get length(): number {
    return this.#length;
  }

  /** All proposals of a batch must have the same `routedBy`. */
  add(proposal: Proposal): void {
    const { bytes, segments } = proposal;
    if (this.#length === 0) this.#begin(proposal.routedBy);
    const at = this.#take(bytes.length);
    this.#bytes.set(bytes, at);
    const flags = flagsOf(proposal);
    if (segments === undefined) {
      this.#heads.push(flags | (proposal.database << 8), bytes.length);
      return;
    }
    let start = 0;
    for (const { database, end } of segments) {
      this.#heads.push(flags | (database << 8), end - start);
      start = end;
    }
  }

  /**
   * Returns the finished batch and starts a new one. The caller owns the result, and must call
   * placeBatch() on it.
   */
  seal(): Uint8Array<ArrayBuffer> {
    const heads = this.#heads;
    const count = heads.length / 2;
    let at = this.#take(count * PROPOSAL_HEAD_BYTES + COUNT_BYTES);
    const bytes = this.#bytes;
    for (let index = 0; index < heads.length; index += 2) {
      bytes[at] = heads[index]!;
      bytes[at + 1] = heads[index]! >>> 8;
      setU32(bytes, at + 2, heads[index + 1]!);
      at += PROPOSAL_HEAD_BYTES;
    }
    setU32(bytes, at, count);
    const batch = bytes.subarray(0, this.#length);
    this.#bytes = this.#spare.pop() ?? new Uint8Array(0);
    this.#length = 0;
    this.#heads = [];
    return batch;
  }

  /** Takes back the buffer of a batch that is no longer needed. */
  reuse(batch: Uint8Array<ArrayBuffer>): void {
    const { buffer } = batch;
    if (buffer.byteLength > MAX_SPARE_BYTES) this.#pool?.give(batch);
    else if (this.#spare.length < MAX_SPARE) this.#spare.push(new Uint8Array(buffer));
  }

  #begin(routedBy: number | undefined): void {
    this.#take(START);
    if (routedBy === undefined) return;
    this.#take(ROUTE_BYTES);
    setU32(this.#bytes, START, routedBy);
    this.#heads.push(FLAG.route, ROUTE_BYTES);
  }

  /** Reserves `bytes` at the end of the batch and returns their offset. */
  #take(bytes: number): number {
    const at = this.#length;
    this.#length += bytes;
    if (this.#length > this.#bytes.length) {
      const size = Math.max(FIRST_BYTES, this.#length + Math.min(this.#length, MAX_GROWTH_BYTES));
      const pool = size > MAX_SPARE_BYTES ? this.#pool : undefined;
      const grown = pool?.take(size) ?? new Uint8Array(size);
      grown.set(this.#bytes.subarray(0, at));
      if (pool !== undefined && at !== 0) this.reuse(this.#bytes);
      this.#bytes = grown;
    }
    return at;
  }
}

/**
 * Returns a copy of a sealed batch without the proposals at whose index `isDropped` is true. With
 * `keepsPositions`, a read without any effect takes the place of each.
 */
export function withoutProposals(
  batch: Uint8Array,
  isDropped: readonly boolean[],
  keepsPositions: boolean,
): Uint8Array<ArrayBuffer> {
  const count = u32At(batch, batch.length - COUNT_BYTES);
  const headsAt = batch.length - COUNT_BYTES - count * PROPOSAL_HEAD_BYTES;
  // The proposal with the flag "route" comes first, and has no requester.
  const firstIndex = count - isDropped.length;
  const bodies = [batch.subarray(0, START)];
  const heads: Uint8Array[] = [];
  for (let index = 0, at = START; index < count; index++) {
    const headAt = headsAt + index * PROPOSAL_HEAD_BYTES;
    const start = at;
    at += u32At(batch, headAt + 2);
    if (isDropped[index - firstIndex] !== true) {
      bodies.push(batch.subarray(start, at));
      heads.push(batch.subarray(headAt, headAt + PROPOSAL_HEAD_BYTES));
    } else if (keepsPositions) {
      const database = batch[headAt + 1]!;
      bodies.push(new TextEncoder().encode(PLACEHOLDER));
      heads.push(Uint8Array.of(FLAG.read, database, PLACEHOLDER.length, 0, 0, 0));
    }
  }
  const kept = concat([...bodies, ...heads, new Uint8Array(COUNT_BYTES)]);
  setU32(kept, kept.length - COUNT_BYTES, heads.length);
  return kept;
}

/** Writes the session and the sequence numbers into a batch before it is sent. */
export function placeBatch(batch: Uint8Array, { session, since, number, floor }: BatchPlace): void {
  const data = view(batch);
  data.setBigUint64(HEAD_BYTES, session, true);
  data.setFloat64(HEAD_BYTES + 8, since, true);
  data.setFloat64(HEAD_BYTES + 16, number, true);
  data.setFloat64(HEAD_BYTES + 24, floor, true);
}

/** Turns a batch into a log entry by adding the leader's time and state digest. */
export function stampBatch(
  batch: Uint8Array,
  time: number,
  of: StateDigest,
  logVersion: number = LOG_VERSION.initial,
): void {
  writeHead(batch, logVersion === LOG_VERSION.initial ? "batch" : "batch2", time, of);
}

export function encodeVersion(
  time: number,
  of: StateDigest,
  version: number,
  databases?: number,
): Uint8Array {
  const entry = new Uint8Array(HEAD_BYTES + (databases === undefined ? 4 : 8));
  if (databases !== undefined) setU32(entry, HEAD_BYTES + 4, databases);
  writeHead(entry, "version", time, of);
  setU32(entry, HEAD_BYTES, version);
  return entry;
}

/** Returns the version. Throws RingletError DATA_NEWER if this release does not know it. */
export function knownLogVersion(version: number): number {
  if (version <= LATEST_LOG_VERSION) return version;
  throw new RingletError(
    "DATA_NEWER",
    `the strict databases use log version ${version}, and this release supports versions up to ${LATEST_LOG_VERSION}; the data is unchanged: upgrade this member`,
  );
}

/** Throws RingletError DATA_NEWER if the entry selects a version that this release does not know. */
export function requireKnownVersion(entry: Uint8Array): void {
  if (!namesVersion(entry)) return;
  const at = KINDS[entry[0]!] === "version" ? HEAD_BYTES : BEGIN_BYTES;
  if (entry.length >= at + 4) knownLogVersion(u32At(entry, at));
}

/** Returns true for the kinds of entries that can set the log version. */
export function namesVersion(entry: Uint8Array): boolean {
  const kind = KINDS[entry[0]!];
  return kind === "version" || kind === "begin";
}

export function encodeTime(time: number, of: StateDigest): Uint8Array {
  const entry = new Uint8Array(HEAD_BYTES);
  writeHead(entry, "time", time, of);
  return entry;
}

export function encodeRewind(time: number, of: StateDigest, totalMs: number): Uint8Array {
  const entry = new Uint8Array(HEAD_BYTES + 8);
  writeHead(entry, "rewind", time, of);
  view(entry).setFloat64(HEAD_BYTES, totalMs, true);
  return entry;
}

export function encodeSplit(time: number, of: StateDigest, step: Uint8Array): Uint8Array {
  const entry = new Uint8Array(HEAD_BYTES + step.length);
  writeHead(entry, "split", time, of);
  entry.set(step, HEAD_BYTES);
  return entry;
}

/** `secret` must be SECRET_BYTES random bytes. */
export function encodeBegin(time: number, secret: Uint8Array, shard?: ShardBeginning): Uint8Array {
  const slots = shard?.slots.encode();
  const entry = new Uint8Array(BEGIN_BYTES + (slots === undefined ? 0 : 4 + slots.length));
  writeHead(entry, "begin", time, { index: 0, digest: 0 });
  entry.set(secret, HEAD_BYTES);
  if (shard !== undefined) {
    setU32(entry, BEGIN_BYTES, shard.logVersion);
    entry.set(slots!, BEGIN_BYTES + 4);
  }
  return entry;
}

/** Decodes an entry. Its proposals are views of `entry`. Throws STRICT_BAD_ENTRY or DATA_NEWER. */
export function decodeEntry(entry: Uint8Array): StrictEntry {
  const kind = KINDS[entry[0] ?? KINDS.length];
  if (entry.length < HEAD_BYTES || kind === undefined || kind === "outcomes") throw badEntry();
  const data = view(entry);
  const time = data.getFloat64(1, true);
  const of = { index: data.getFloat64(9, true), digest: data.getUint32(17, true) };
  switch (kind) {
    case "begin": {
      const secret = entry.slice(HEAD_BYTES, BEGIN_BYTES);
      if (entry.length <= BEGIN_BYTES) return { kind, time, of, secret };
      const logVersion = knownLogVersion(u32At(entry, BEGIN_BYTES));
      const slots = OwnedSlots.decode(entry.subarray(BEGIN_BYTES + 4));
      return { kind, time, of, secret, shard: { logVersion, slots } };
    }
    case "time":
      return { kind, time, of };
    case "rewind":
      if (entry.length < HEAD_BYTES + 8) throw badEntry();
      return { kind, time, of, totalMs: data.getFloat64(HEAD_BYTES, true) };
    case "version": {
      if (entry.length < HEAD_BYTES + 4) throw badEntry();
      const version = knownLogVersion(u32At(entry, HEAD_BYTES));
      const databases = entry.length < HEAD_BYTES + 8 ? DATABASES : u32At(entry, HEAD_BYTES + 4);
      if (databases > MAX_DATABASES) throw badEntry();
      return { kind, time, of, version, databases };
    }
    case "split":
      return { kind, time, of, step: entry.subarray(HEAD_BYTES) };
    case "spread":
    case "batch":
    case "batch2":
      return { kind: "batch", time, of, batch: decodeBatch(entry, data, kind === "spread") };
  }
}

/** Returns true if the entry is a batch with a proposal that runs Lua and is not read-only. */
export function hasScripts(entry: Uint8Array): boolean {
  const kind = KINDS[entry[0]!];
  if ((kind !== "batch" && kind !== "batch2") || entry.length < START + COUNT_BYTES) return false;
  const end = entry.length - COUNT_BYTES;
  const heads = Math.max(START, end - u32At(entry, end) * PROPOSAL_HEAD_BYTES);
  for (let at = heads; at < end; at += PROPOSAL_HEAD_BYTES) {
    if ((entry[at]! & (FLAG.lua | FLAG.read)) === FLAG.lua) return true;
  }
  return false;
}

function decodeBatch(entry: Uint8Array, data: DataView, isSpread: boolean): Batch {
  if (entry.length < START) throw badEntry();
  return {
    routedBy: () => (isSpread ? undefined : routeOf(entry)),
    session: data.getBigUint64(HEAD_BYTES, true),
    since: data.getFloat64(HEAD_BYTES + 8, true),
    number: data.getFloat64(HEAD_BYTES + 16, true),
    floor: data.getFloat64(HEAD_BYTES + 24, true),
    proposals: (as) => (isSpread ? spreadProposals(entry, data, as) : proposalsOf(entry, data, as)),
  };
}

function routeOf(entry: Uint8Array): number | undefined {
  const end = entry.length - COUNT_BYTES;
  const heads = end - u32At(entry, end) * PROPOSAL_HEAD_BYTES;
  return entry[heads] === FLAG.route ? u32At(entry, START) : undefined;
}

function proposalsOf(entry: Uint8Array, data: DataView, as: ProposalsAs): readonly Proposal[] {
  const end = entry.length - COUNT_BYTES;
  const heads = end - data.getUint32(end, true) * PROPOSAL_HEAD_BYTES;
  if (heads < START) throw badEntry();
  const proposals: Proposal[] = [];
  const hasRoute = entry[heads] === FLAG.route;
  let from = hasRoute ? START + ROUTE_BYTES : START;
  for (let at = hasRoute ? heads + PROPOSAL_HEAD_BYTES : heads; at < end;) {
    const flags = entry[at]!;
    const database = entry[at + 1]!;
    let to = from + data.getUint32(at + 2, true);
    at += PROPOSAL_HEAD_BYTES;
    const mayJoin = as !== "each" && (flags & (FLAG.transaction | FLAG.read)) === 0;
    let ends: number[] | undefined;
    while (mayJoin && at < end && entry[at] === flags && entry[at + 1] === database) {
      if (as === "joined") {
        ends ??= [to - from];
        if (ends.length === MOST_ENDS) break;
      }
      to += data.getUint32(at + 2, true);
      ends?.push(to - from);
      at += PROPOSAL_HEAD_BYTES;
    }
    if (to > heads) throw badEntry();
    if (as !== "writes" || (flags & FLAG.read) === 0) {
      proposals.push(proposalAt(flags, database, entry.subarray(from, to), ends));
    }
    from = to;
  }
  if (from !== heads) throw badEntry();
  return proposals;
}

function spreadProposals(entry: Uint8Array, data: DataView, as: ProposalsAs): readonly Proposal[] {
  const proposals: Proposal[] = [];
  for (let at = START; at < entry.length;) {
    const start = at + PROPOSAL_HEAD_BYTES;
    const end = start + (start > entry.length ? 0 : data.getUint32(at + 2, true));
    if (end > entry.length) throw badEntry();
    const proposal = proposalAt(entry[at]!, entry[at + 1]!, entry.subarray(start, end));
    if (as !== "writes" || !proposal.isRead) proposals.push(proposal);
    at = end;
  }
  return proposals;
}

const proposalAt = (
  flags: number,
  database: number,
  bytes: Uint8Array,
  ends?: number[],
): Proposal => ({
  database,
  protocol: (flags & FLAG.resp3) !== 0 ? 3 : 2,
  noTouch: (flags & FLAG.noTouch) !== 0,
  isRead: (flags & FLAG.read) !== 0,
  isTransaction: (flags & FLAG.transaction) !== 0,
  isEviction: (flags & FLAG.eviction) !== 0,
  isFull: (flags & FLAG.full) !== 0,
  runsLua: (flags & FLAG.lua) !== 0,
  bytes,
  ends,
});

function writeHead(
  entry: Uint8Array,
  kind: (typeof KINDS)[number],
  time: number,
  { index, digest }: StateDigest,
): void {
  const data = view(entry);
  data.setUint8(0, KINDS.indexOf(kind));
  data.setFloat64(1, time, true);
  data.setFloat64(9, index, true);
  data.setUint32(17, digest, true);
}

const flagsOf = (proposal: Proposal): number =>
  (proposal.protocol === 3 ? FLAG.resp3 : 0) |
  (proposal.noTouch ? FLAG.noTouch : 0) |
  (proposal.isRead ? FLAG.read : 0) |
  (proposal.isTransaction ? FLAG.transaction : 0) |
  (proposal.isEviction === true ? FLAG.eviction : 0) |
  (proposal.isFull === true ? FLAG.full : 0) |
  (proposal.runsLua === true ? FLAG.lua : 0);

const badEntry = (): RingletError =>
  new RingletError(
    "STRICT_BAD_ENTRY",
    "the log of the strict databases has an entry that this release does not know: run the same release on all members",
  );
