/**
 * Entries of the log of strict databases. All integers are little-endian; numbers that count are f64.
 *
 *   head    u8 kind   f64 time, ms since the epoch   f64 index, u32 digest: what the state of the leader was there
 *   begin   16 bytes: the secret of the table's hash, with which the state begins
 *   time    nothing: only time has passed
 *   version u32: the log version by whose rules all later entries are applied
 *   batch   u64 session   f64 since, number, floor (see Sessions)
 *           what clients want, one behind the other: requests as they send them, or a transaction (transaction.ts)
 *           for each of these units: u8 flags   u8 database   u32 length     u32 how many units there are
 *   outcomes   no head: see outcome.ts
 *
 * The leader writes kind, time and digest into the head of what members send it. Units that lie beside each other and have the same flags can be
 * run as one.
 */
import { RingletError } from "../base/errors.ts";
import { setU32, u32At } from "../base/little-endian.ts";
import { LATEST_LOG_VERSION, LOG_VERSION } from "../base/log-version.ts";
import type { ReadsFrom } from "../engine/client.ts";
import { MOST_ENDS } from "./reply-marks.ts";

/** What clients of one connection want done in one go. */
export interface Proposal {
  readonly database: number;
  readonly protocol: 2 | 3;
  /** Look-ups leave the access clock alone. */
  readonly noTouch: boolean;
  /** It changes nothing, so only who wants the replies runs it. */
  readonly isRead: boolean;
  /** What `bytes` are: a transaction, or requests one behind the other. */
  readonly isTransaction: boolean;
  /** What it deletes, the leader has evicted. */
  readonly isEviction?: boolean;
  /** The member that was asked had no memory for it: its scripts may add no data. */
  readonly isFull?: boolean;
  /** It has a command that runs Lua. Left out: the member finds that out. */
  readonly runsLua?: boolean | undefined;
  /** What it reads depends on the time, also where no key expires; the log does not have it. */
  readonly readsClock?: boolean;
  /** Where the client wants it read; the log does not have it. */
  readonly reads?: ReadsFrom;
  readonly bytes: Uint8Array;
  /** Where it stands for several units of a batch: where each of them ends in `bytes`. */
  readonly ends?: number[] | undefined;
}

/** How the units of a batch are wanted: each by itself; those that write as one where they can be, with their ends; the same without ends and reads. */
export type ProposalsAs = "each" | "joined" | "writes";

/** The state of a member at an index: members compare them. */
export interface StateDigest {
  readonly index: number;
  readonly digest: number;
}

/** Who sends a batch, and which of its batches this is: what makes it be done once. */
export interface BatchPlace {
  readonly session: bigint;
  /** What was applied when the first batch was sent of those that still wait. */
  readonly since: number;
  readonly number: number;
  /** The first batch that still waits: nobody waits for those before. */
  readonly floor: number;
}

export interface Batch extends BatchPlace {
  proposals(as: ProposalsAs): readonly Proposal[];
}

export type StrictEntry = { readonly time: number; readonly of: StateDigest } & (
  | { readonly kind: "begin"; readonly secret: Uint8Array }
  | { readonly kind: "time" }
  | { readonly kind: "version"; readonly version: number }
  | { readonly kind: "batch"; readonly batch: Batch }
);

/**
 * "spread": a batch as the first release had them, with the head of each unit in front of it.
 * "batch2": a batch from log version 2 on. A release that knows only version 1 stops at it, also if
 * it has copied a state and has never seen the version entry.
 */
const KINDS = ["begin", "time", "spread", "batch", "version", "batch2"] as const;
export const OUTCOMES_KIND = 6;
const HEAD_BYTES = 21;
const PLACE_BYTES = 32;
const PROPOSAL_HEAD_BYTES = 6;
export const SECRET_BYTES = 16;
const START = HEAD_BYTES + PLACE_BYTES;
const COUNT_BYTES = 4;
/** Memory of a batch at first. */
const FIRST_BYTES = 16 * 1024;
/** Memory that is kept for the next batches: how many, and bytes of each. */
const MAX_SPARE = 8;
const MAX_SPARE_BYTES = 1024 * 1024;

const FLAG = {
  resp3: 1,
  noTouch: 2,
  read: 4,
  transaction: 8,
  eviction: 16,
  full: 32,
  /** Means nothing in log version 1. */
  lua: 64,
} as const;

/** Puts units one behind the other, in memory that is used again. */
export class BatchWriter {
  #bytes = new Uint8Array(0);
  #length = 0;
  /** Of each unit: its flags with its database, and its length. */
  #heads: number[] = [];
  readonly #spare: Uint8Array<ArrayBuffer>[] = [];

  /** Bytes of what was added. */
  get length(): number {
    return this.#length;
  }

  add(proposal: Proposal): void {
    const { bytes } = proposal;
    if (this.#length === 0) this.#take(START);
    const at = this.#take(bytes.length);
    this.#bytes.set(bytes, at);
    this.#heads.push(flagsOf(proposal) | (proposal.database << 8), bytes.length);
  }

  /** The batch, which is the caller's, who has to place it; the next one begins. */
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

  /** Nobody needs a batch any more: another one may take its memory. */
  reuse(batch: Uint8Array<ArrayBuffer>): void {
    const { buffer } = batch;
    if (this.#spare.length === MAX_SPARE || buffer.byteLength > MAX_SPARE_BYTES) return;
    this.#spare.push(new Uint8Array(buffer));
  }

  /** Room behind what is there: where it begins. */
  #take(bytes: number): number {
    const at = this.#length;
    this.#length += bytes;
    if (this.#length > this.#bytes.length) {
      const grown = new Uint8Array(Math.max(FIRST_BYTES, this.#length * 2));
      grown.set(this.#bytes.subarray(0, at));
      this.#bytes = grown;
    }
    return at;
  }
}

/** Says where a batch stands that is sent. */
export function placeBatch(batch: Uint8Array, { session, since, number, floor }: BatchPlace): void {
  const view = viewOf(batch);
  view.setBigUint64(HEAD_BYTES, session, true);
  view.setFloat64(HEAD_BYTES + 8, since, true);
  view.setFloat64(HEAD_BYTES + 16, number, true);
  view.setFloat64(HEAD_BYTES + 24, floor, true);
}

/** Makes an entry of a batch: the leader says when it happens, and what its state is. */
export function stampBatch(
  batch: Uint8Array,
  time: number,
  of: StateDigest,
  logVersion: number = LOG_VERSION.initial,
): void {
  writeHead(batch, logVersion === LOG_VERSION.initial ? "batch" : "batch2", time, of);
}

export function encodeVersion(time: number, of: StateDigest, version: number): Uint8Array {
  const entry = new Uint8Array(HEAD_BYTES + 4);
  writeHead(entry, "version", time, of);
  setU32(entry, HEAD_BYTES, version);
  return entry;
}

/** Returns the version. Throws RingletError STRICT_BAD_ENTRY if this release does not know it. */
export function knownLogVersion(version: number): number {
  if (version <= LATEST_LOG_VERSION) return version;
  throw new RingletError(
    "STRICT_BAD_ENTRY",
    `the strict databases use log version ${version}, and this release supports versions up to ${LATEST_LOG_VERSION}: upgrade this member`,
  );
}

export function encodeTime(time: number, of: StateDigest): Uint8Array {
  const entry = new Uint8Array(HEAD_BYTES);
  writeHead(entry, "time", time, of);
  return entry;
}

/** `secret`: SECRET_BYTES random bytes. */
export function encodeBegin(time: number, secret: Uint8Array): Uint8Array {
  const entry = new Uint8Array(HEAD_BYTES + SECRET_BYTES);
  writeHead(entry, "begin", time, { index: 0, digest: 0 });
  entry.set(secret, HEAD_BYTES);
  return entry;
}

/** The bytes of its units are views of `entry`. Throws RingletError STRICT_BAD_ENTRY. */
export function decodeEntry(entry: Uint8Array): StrictEntry {
  const kind = KINDS[entry[0] ?? KINDS.length];
  if (entry.length < HEAD_BYTES || kind === undefined) throw badEntry();
  const view = viewOf(entry);
  const time = view.getFloat64(1, true);
  const of = { index: view.getFloat64(9, true), digest: view.getUint32(17, true) };
  switch (kind) {
    case "begin":
      return { kind, time, of, secret: entry.slice(HEAD_BYTES, HEAD_BYTES + SECRET_BYTES) };
    case "time":
      return { kind, time, of };
    case "version":
      if (entry.length < HEAD_BYTES + 4) throw badEntry();
      return { kind, time, of, version: knownLogVersion(view.getUint32(HEAD_BYTES, true)) };
    case "spread":
    case "batch":
    case "batch2":
      return { kind: "batch", time, of, batch: decodeBatch(entry, view, kind === "spread") };
  }
}

/** Whether an entry is a batch in which a unit that writes has a command that runs Lua. */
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

function decodeBatch(entry: Uint8Array, view: DataView, isSpread: boolean): Batch {
  if (entry.length < START) throw badEntry();
  return {
    session: view.getBigUint64(HEAD_BYTES, true),
    since: view.getFloat64(HEAD_BYTES + 8, true),
    number: view.getFloat64(HEAD_BYTES + 16, true),
    floor: view.getFloat64(HEAD_BYTES + 24, true),
    proposals: (as) => (isSpread ? spreadUnits(entry, view, as) : proposalsOf(entry, view, as)),
  };
}

function proposalsOf(entry: Uint8Array, view: DataView, as: ProposalsAs): readonly Proposal[] {
  const end = entry.length - COUNT_BYTES;
  const heads = end - view.getUint32(end, true) * PROPOSAL_HEAD_BYTES;
  if (heads < START) throw badEntry();
  const proposals: Proposal[] = [];
  let from = START;
  for (let at = heads; at < end; ) {
    const flags = entry[at]!;
    const database = entry[at + 1]!;
    let to = from + view.getUint32(at + 2, true);
    at += PROPOSAL_HEAD_BYTES;
    const mayJoin = as !== "each" && (flags & (FLAG.transaction | FLAG.read)) === 0;
    let ends: number[] | undefined;
    while (mayJoin && at < end && entry[at] === flags && entry[at + 1] === database) {
      if (as === "joined") {
        ends ??= [to - from];
        if (ends.length === MOST_ENDS) break;
      }
      to += view.getUint32(at + 2, true);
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

function spreadUnits(entry: Uint8Array, view: DataView, as: ProposalsAs): readonly Proposal[] {
  const proposals: Proposal[] = [];
  for (let at = START; at < entry.length; ) {
    const start = at + PROPOSAL_HEAD_BYTES;
    const end = start + (start > entry.length ? 0 : view.getUint32(at + 2, true));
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
  const view = viewOf(entry);
  view.setUint8(0, KINDS.indexOf(kind));
  view.setFloat64(1, time, true);
  view.setFloat64(9, index, true);
  view.setUint32(17, digest, true);
}

const flagsOf = (proposal: Proposal): number =>
  (proposal.protocol === 3 ? FLAG.resp3 : 0) |
  (proposal.noTouch ? FLAG.noTouch : 0) |
  (proposal.isRead ? FLAG.read : 0) |
  (proposal.isTransaction ? FLAG.transaction : 0) |
  (proposal.isEviction === true ? FLAG.eviction : 0) |
  (proposal.isFull === true ? FLAG.full : 0) |
  (proposal.runsLua === true ? FLAG.lua : 0);

const viewOf = (bytes: Uint8Array): DataView =>
  new DataView(bytes.buffer, bytes.byteOffset, bytes.length);

const badEntry = (): RingletError =>
  new RingletError(
    "STRICT_BAD_ENTRY",
    "the log of the strict databases has an entry that this release does not know: run the same release on all members",
  );
