/**
 * Compares ranges with another replica and makes both equal. One replica asks (Comparison), and the
 * other answers (answerCompare()). Neither uses a socket or a clock.
 *
 * 1. They compare the sums of all ranges. For a range that differs, a sketch identifies the leaves.
 * 2. A sketch of the entries in those leaves identifies the entries that only one side has.
 * 3. They exchange those records, including tombstones, and merge them. Large collections are
 *    reconciled element by element instead (reconciliation.ts).
 *
 * Equal ranges need only the first step. If many leaves differ, they are processed in batches,
 * several at a time on a long link.
 */
import { RingletError } from "../../base/errors.ts";
import { latin1 } from "../../base/latin1.ts";
import { type LeafSet, leafSet } from "../../cluster/placement/leaf-set.ts";
import type { Range } from "../../cluster/placement/ranges.ts";
import { concat } from "../../codec/concat.ts";
import { decodeWrite, type WriteFrame } from "../../link/frame.ts";
import { framesOf } from "../catch-up/copies.ts";
import {
  badAnswer,
  type CompareRequest,
  decodeCompare,
  decodeRecordsAnswer,
  encodeCompare,
  encodeRecordsAnswer,
  MAX_SYMBOLS,
  type RecordsRequest,
  VERDICT,
} from "./messages.ts";
import type { KeyOutcome } from "./reconciliation.ts";
import {
  isLargeKeyFrame,
  NEVER,
  type Place,
  type RangeSums,
  type ReplicaRecords,
} from "./replica-records.ts";
import { type Difference, type Element, Sketch, SYMBOL_BYTES, wordsOf } from "./sketch.ts";

export interface ComparisonParts {
  readonly records: ReplicaRecords;
  /**
   * Sends a request to the other replica and returns the answer. `answerBytes` is the expected size
   * of the answer to a request of step 2 or 3.
   */
  ask(request: Uint8Array, answerBytes?: number): Promise<Uint8Array>;
  /** Returns how many batches may be in progress now. The default is 1. */
  readonly parallel?: () => number;
  /** Returns the size that a page should not exceed now. */
  readonly pageBytes?: () => number;
  /** Required by run(). */
  readonly reconcile?: Reconcile;
  /** The number of bits that select a leaf. By default, as many as this replica uses. */
  readonly bits?: number;
  /** Writes with an older stamp should have reached all replicas without repair. */
  readonly settledBefore: bigint;
  /**
   * The approximate stamp after which the replicas have missed each other's writes. It avoids
   * sending the old versions of overwritten keys, at the cost of more round trips.
   */
  readonly divergedAt?: bigint | undefined;
}

/** The result of comparing one range. */
export interface RangeOutcome {
  readonly range: Range;
  /** True if the replicas differed only in writes with a stamp of `settledBefore` or later. */
  readonly wasEqual: boolean;
  /** True if the other replica found the range equal itself, and need not be notified. */
  readonly isKnown: boolean;
  /** The number of records that changed on this replica, and on the other one. */
  readonly repairedHere: number;
  readonly repairedThere: number;
}

const NOTHING_DIFFERS = { wasEqual: true, isKnown: true, repairedHere: 0, repairedThere: 0 };
/**
 * The number of symbols in the first answer's sketches of leaves, for all ranges together. It is
 * enough for about 130 differing leaves.
 */
const FIRST_SYMBOLS = 384;
const LEAST_SYMBOLS = 32;
/** The maximum number of leaves whose entries are compared at a time. */
const MAX_BATCH = 256;
/** The number of large collections that are reconciled at a time. */
const PARALLEL_KEYS = 8;

/** Reconciles a large collection with the other replica, element by element. */
export type Reconcile = (database: number, key: Uint8Array) => Promise<KeyOutcome>;

export class Comparison {
  readonly #parts: ComparisonParts;
  readonly #bits: number;

  constructor(parts: ComparisonParts) {
    this.#parts = parts;
    this.#bits = parts.bits ?? parts.records.leafBits;
  }

  /**
   * Compares ranges and makes them equal, skipping those that the other replica does not know.
   * Rejects with RingletError. Repairs that were made before the failure remain.
   */
  async run(ranges: readonly Range[]): Promise<RangeOutcome[]> {
    const later = new Map<Range, bigint>();
    const outcomes = await this.#run(ranges, false, later);
    if (later.size === 0) return outcomes;
    // The difference may consist only of tombstones that the other replica has freed.
    await this.#parts.records.follow(
      new Map([...later].map(([{ number }, horizon]) => [number, horizon])),
    );
    return [...outcomes, ...(await this.#run([...later.keys()], true, later))];
  }

  /** Adds to `later` the ranges that must be compared again after adopting the other's horizon. */
  async #run(
    ranges: readonly Range[],
    asItIs: boolean,
    later: Map<Range, bigint>,
  ): Promise<RangeOutcome[]> {
    const { records } = this.#parts;
    const bits = this.#bits;
    // Tombstones that are being freed would look like differences.
    await records.follow(new Map());
    await records.count();
    const sums = ranges.map(({ number }) => records.sums(number, bits));
    const answer = await this.#ask({
      kind: "sums",
      bits,
      asItIs,
      ranges: ranges.map(({ name, number }, i) => ({
        name,
        sum: sums[i]!.all,
        horizon: records.horizon(number),
      })),
    });
    const data = new DataView(answer.buffer, answer.byteOffset, answer.length);
    const outcomes: RangeOutcome[] = [];
    let at = 0;
    for (const [i, range] of ranges.entries()) {
      const verdict = answer[at++];
      if (verdict === VERDICT.equal) {
        outcomes.push({ ...NOTHING_DIFFERS, range });
      } else if (verdict === VERDICT.differs && at + 2 <= answer.length) {
        const end = at + 2 + SYMBOL_BYTES * data.getUint16(at, true);
        if (end > answer.length) throw badAnswer();
        outcomes.push(await this.#repair(range, sums[i]!, answer.subarray(at + 2, end)));
        at = end;
      } else if (verdict === VERDICT.again && !asItIs && at + 8 <= answer.length) {
        later.set(range, data.getBigUint64(at, true));
        at += 8;
      } else if (verdict !== VERDICT.unknown) {
        throw badAnswer();
      }
    }
    return outcomes;
  }

  /**
   * Returns the numbers of the leaves that differ in a range, without repairing anything. Rejects
   * like run(), and also if the other replica does not know the range.
   */
  async differing({ name, number }: Range): Promise<number[]> {
    const { records } = this.#parts;
    const bits = this.#bits;
    await records.count();
    const sums = records.sums(number, bits);
    const first = await this.#ask({ kind: "leaves", bits, name, symbols: FIRST_SYMBOLS });
    if (first.length !== FIRST_SYMBOLS * SYMBOL_BYTES) throw badAnswer();
    return this.#differingLeaves({ name, number }, sums, first);
  }

  async #repair(range: Range, sums: RangeSums, first: Uint8Array): Promise<RangeOutcome> {
    const waiting = await this.#differingLeaves(range, sums, first);
    const total = { ...NOTHING_DIFFERS, isKnown: false };
    // The estimated number of symbols per leaf. It follows the last batch, and grows after a
    // failure.
    let perLeaf = 4;
    let hasEstimate = false;
    const repairBatch = async () => {
      const size = Math.max(1, Math.min(MAX_BATCH, Math.floor(MAX_SYMBOLS / perLeaf)));
      const batch = waiting.splice(0, size);
      const leaves = leafSet(this.#bits, batch);
      const estimate = perLeaf;
      const symbols = Math.min(MAX_SYMBOLS, LEAST_SYMBOLS + Math.ceil(perLeaf * leaves.size));
      const own = await this.#parts.records.list(range.number, leaves);
      const difference = await this.#differingEntries(range, leaves, own, symbols);
      if (difference === undefined && (leaves.size > 1 || symbols < MAX_SYMBOLS)) {
        perLeaf = Math.max(perLeaf, 4 * estimate);
        waiting.unshift(...batch);
        return;
      }
      if (difference !== undefined) {
        const found = difference.onlyHere.length + difference.onlyThere.length;
        perLeaf = Math.max(2, (2 * found) / leaves.size);
      }
      hasEstimate = true;
      for (const step of stepsOf(difference, own, this.#parts.divergedAt)) {
        const outcome = await this.#exchange(range, leaves, step);
        total.wasEqual &&= outcome.wasEqual;
        total.repairedHere += outcome.repairedHere;
        total.repairedThere += outcome.repairedThere;
      }
    };
    const running = new Set<Promise<void>>();
    try {
      while (waiting.length > 0 || running.size > 0) {
        // The first batch runs alone, because the others need its estimate.
        const parallel = hasEstimate ? (this.#parts.parallel?.() ?? 1) : 1;
        while (waiting.length > 0 && running.size < parallel) {
          const batch: Promise<void> = repairBatch().then(() => void running.delete(batch));
          running.add(batch);
        }
        await Promise.race(running);
      }
    } finally {
      await Promise.allSettled(running);
    }
    return { range, ...total };
  }

  /** Returns the leaves that differ, or all leaves if there are too many for a sketch. */
  async #differingLeaves(
    { name, number }: Pick<Range, "name" | "number">,
    sums: RangeSums,
    first: Uint8Array,
  ): Promise<number[]> {
    const { records } = this.#parts;
    const bits = this.#bits;
    // A longer sketch would be larger than the leaves that it describes.
    const most = Math.min(MAX_SYMBOLS, 2 ** (bits - 1));
    let own = sums;
    for (let symbols = first; ;) {
      const length = symbols.length / SYMBOL_BYTES;
      const difference = sketchOfLeaves(own, bits, length).difference(symbols);
      if (difference !== undefined) {
        const both = [...difference.onlyHere, ...difference.onlyThere];
        return [...new Set(both.map((element) => leafOf(element)))].sort((a, b) => a - b);
      }
      if (length >= most) return Array.from({ length: 2 ** bits }, (_, leaf) => leaf);
      const more = Math.min(most, Math.max(FIRST_SYMBOLS, length * 4));
      await records.count();
      own = records.sums(number, bits);
      symbols = await this.#ask({ kind: "leaves", bits, name, symbols: more });
      if (symbols.length !== more * SYMBOL_BYTES) throw badAnswer();
    }
  }

  /** Returns the entries that only one side holds, or undefined if `symbols` are too few. */
  async #differingEntries(
    { name }: Range,
    leaves: LeafSet,
    own: Int32Array,
    symbols: number,
  ): Promise<Difference | undefined> {
    const answer = await this.#ask(
      { kind: "entries", bits: leaves.bits, name, leaves, symbols },
      symbols * SYMBOL_BYTES,
    );
    if (answer.length !== symbols * SYMBOL_BYTES) throw badAnswer();
    return sketchOfEntries(own, symbols).difference(answer);
  }

  /**
   * Exchanges the records of a difference. If it is undefined, exchanges all records in the leaves.
   */
  async #exchange(
    { name }: Range,
    leaves: LeafSet,
    difference: Difference | undefined,
  ): Promise<Omit<RangeOutcome, "range" | "isKnown">> {
    const { records, settledBefore } = this.#parts;
    const lacking = difference && wordsOf(difference.onlyHere);
    const wanted = difference && wordsOf(difference.onlyThere);
    const large = new Map<string, WriteFrame>();
    let oldest = NEVER;
    let repairedHere = 0;
    let repairedThere = 0;
    let here: Place | undefined = lacking?.length === 0 ? undefined : BEGINNING;
    let there: Place | undefined = wanted?.length === 0 ? undefined : BEGINNING;
    while (here !== undefined || there !== undefined) {
      const limit = this.#parts.pageBytes?.();
      // Each request repeats the wanted elements, so a page must be much larger than they are.
      const maxBytes = limit && Math.max(limit, 4 * (wanted?.byteLength ?? 0));
      const page =
        here === undefined ? NO_PAGE : await records.read(leaves, lacking, here, maxBytes);
      const answer = decodeRecordsAnswer(
        await this.#ask(
          {
            kind: "records",
            name,
            leaves,
            elements: wanted,
            from: there,
            frames: page.frames,
            maxBytes,
          },
          there === undefined ? 0 : maxBytes,
        ),
      );
      const applied = records.apply(answer.frames);
      for (const news of [applied, answer.applied]) if (news.oldest < oldest) oldest = news.oldest;
      repairedHere += applied.count;
      repairedThere += answer.applied.count;
      here = page.next;
      there = answer.next;
      for (const frame of [page, answer].flatMap(({ frames }) => framesOf(frames, 0))) {
        if (!isLargeKeyFrame(frame)) continue;
        const write = decodeWrite(new Uint8Array(frame));
        large.set(`${write.database} ${latin1(write.key)}`, write);
      }
    }
    for (const keys = [...large.values()]; keys.length > 0;) {
      const some = keys.splice(0, PARALLEL_KEYS);
      const outcomes = some.map(({ database, key }) => this.#parts.reconcile!(database, key));
      for (const outcome of await Promise.all(outcomes)) {
        if (outcome.oldest < oldest) oldest = outcome.oldest;
        repairedHere += Number(outcome.changedHere);
        repairedThere += Number(outcome.changedThere);
      }
    }
    // Recent differences were writes in flight, which do not prevent the proof.
    return { wasEqual: oldest >= settledBefore, repairedHere, repairedThere };
  }

  /**
   * Notifies the other replica of the ranges that differed only in recent writes. `agoMs` is the
   * time since run() was called.
   */
  async tellProven(ranges: readonly Range[], agoMs: number): Promise<void> {
    if (ranges.length === 0) return;
    await this.#ask({ kind: "proven", agoMs, names: ranges.map(({ name }) => name) });
  }

  #ask(request: CompareRequest, answerBytes?: number): Promise<Uint8Array> {
    return this.#parts.ask(encodeCompare(request), answerBytes);
  }
}

/**
 * Orders the exchange of a difference: first this replica's recent records, then the other replica's
 * records, and then the rest. A string that one step replaces is no longer found by the next. `own`
 * has the format of ReplicaRecords.list().
 */
function stepsOf(
  difference: Difference | undefined,
  own: Int32Array,
  divergedAt: bigint | undefined,
): (Difference | undefined)[] {
  if (difference === undefined || divergedAt === undefined) return [difference];
  const { onlyHere, onlyThere } = difference;
  const words = new BigUint64Array(own.buffer, own.byteOffset, own.length / 2);
  // Half of an element is enough, because a mistake only changes the order.
  const recent = new Set<number>();
  for (let i = 0; i < words.length; i += 2) if (words[i + 1]! > divergedAt) recent.add(own[2 * i]!);
  return [
    { onlyHere: onlyHere.filter(({ low }) => recent.has(low)), onlyThere: [] },
    { onlyHere: [], onlyThere },
    { onlyHere: onlyHere.filter(({ low }) => !recent.has(low)), onlyThere: [] },
  ];
}

/**
 * Answers a request from another replica's Comparison. `proven` is called for each range that was
 * equal, with the age of that finding in ms. Throws RingletError: BAD_REQUEST, UNKNOWN_RANGE, and
 * the errors of ReplicaRecords.
 */
export async function answerCompare(
  records: ReplicaRecords,
  ranges: readonly Range[],
  body: Uint8Array,
  proven: (range: Range, agoMs: number) => void,
): Promise<Uint8Array> {
  const request = decodeCompare(body);
  if (request.kind === "sums") return answerSums(records, ranges, request, proven);
  if (request.kind === "proven") {
    for (const range of ranges) {
      if (request.names.includes(range.name)) proven(range, request.agoMs);
    }
    return new Uint8Array(0);
  }
  const range = ranges.find(({ name }) => name === request.name);
  if (range === undefined || !knowsLeaves(records, bitsOf(request))) {
    throw new RingletError("UNKNOWN_RANGE", "this node is not a replica of the range");
  }
  switch (request.kind) {
    case "leaves": {
      const { bits, symbols } = request;
      await records.count();
      return sketchOfLeaves(records.sums(range.number, bits), bits, symbols).encode();
    }
    case "entries":
      return sketchOfEntries(
        await records.list(range.number, request.leaves),
        request.symbols,
      ).encode();
    case "records":
      return answerRecords(records, request);
  }
}

async function answerSums(
  records: ReplicaRecords,
  own: readonly Range[],
  { bits, asItIs, ranges }: Extract<CompareRequest, { kind: "sums" }>,
  proven: (range: Range, agoMs: number) => void,
): Promise<Uint8Array> {
  const known = ranges.map(({ name }) => own.find((candidate) => candidate.name === name));
  await records.follow(
    new Map(ranges.flatMap(({ horizon }, i) => (known[i] ? [[known[i].number, horizon]] : []))),
  );
  const wasCounted = await records.count();
  const answers = ranges.map(({ sum, horizon }, i) => {
    const range = known[i];
    if (range === undefined || !knowsLeaves(records, bits)) return "unknown" as const;
    const held = records.horizon(range.number);
    if (held > horizon && !asItIs) return held;
    const sums = records.sums(range.number, bits);
    // If counting took a while, the requester's sums are out of date, so it must ask again.
    if (sums.all !== sum) return wasCounted || asItIs ? sums : held;
    proven(range, 0);
    return "equal" as const;
  });
  const differing = answers.filter((answer) => typeof answer === "object").length;
  const symbols = Math.max(LEAST_SYMBOLS, Math.floor(FIRST_SYMBOLS / Math.max(1, differing)));
  const parts = answers.map((answer) => {
    if (typeof answer === "string") return Uint8Array.of(VERDICT[answer]);
    if (typeof answer === "bigint") {
      const part = new Uint8Array(9);
      part[0] = VERDICT.again;
      new DataView(part.buffer).setBigUint64(1, answer, true);
      return part;
    }
    const sketch = sketchOfLeaves(answer, bits, symbols).encode();
    const part = new Uint8Array(3 + sketch.length);
    part.set([VERDICT.differs, symbols & 0xff, symbols >>> 8]);
    part.set(sketch, 3);
    return part;
  });
  return concat(parts);
}

async function answerRecords(
  records: ReplicaRecords,
  request: RecordsRequest,
): Promise<Uint8Array> {
  const { from, leaves, elements, frames, maxBytes } = request;
  // Reading comes first, so that the answer does not repeat what the request has brought.
  const page = from === undefined ? NO_PAGE : await records.read(leaves, elements, from, maxBytes);
  const applied = records.apply(frames);
  return encodeRecordsAnswer({ ...page, applied });
}

function bitsOf(request: Exclude<CompareRequest, { kind: "sums" | "proven" }>): number {
  return request.kind === "records" ? request.leaves.bits : request.bits;
}

/** Returns true if the digests have at least 2^`bits` leaves. */
function knowsLeaves({ leafBits }: ReplicaRecords, bits: number): boolean {
  return bits > 0 && bits <= leafBits;
}

// ---- Sketches

/**
 * The position of the leaf number in the upper half of an element. All other bits come from the
 * leaf's sum.
 */
const LEAF_SHIFT = 18;

function sketchOfLeaves({ leaves }: RangeSums, bits: number, symbols: number): Sketch {
  const sketch = new Sketch(symbols);
  for (let leaf = 0; leaf < 2 ** bits; leaf++) {
    const [low, high] = [leaves[2 * leaf]!, leaves[2 * leaf + 1]!];
    if (low !== 0 || high !== 0)
      sketch.add(low, (leaf << LEAF_SHIFT) | (high >>> (32 - LEAF_SHIFT)));
  }
  return sketch;
}

function leafOf({ high }: Element): number {
  return high >>> LEAF_SHIFT;
}

/** `entries` has the format of ReplicaRecords.list(). */
function sketchOfEntries(entries: Int32Array, symbols: number): Sketch {
  const sketch = new Sketch(symbols);
  for (let i = 0; i < entries.length; i += 4) sketch.add(entries[i]!, entries[i + 1]!);
  return sketch;
}

// ---- Pages

const BEGINNING: Place = { database: 0, cursor: 0 };
const NO_PAGE = { frames: new Uint8Array(0), next: undefined };
