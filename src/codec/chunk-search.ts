/**
 * Finds the chunk boundaries of an encrypted dnode payload whose chunks have irregular sizes.
 *
 * A chunk can end at any block that decrypts to valid padding, and one block in 256 does so by
 * chance. Candidate splits are tried in order of the number of irregular chunks they need. Likely
 * splits therefore come first, and the limits below bound the cost of a hostile payload.
 */

import { areEqualBytes } from "../base/compare-bytes.ts";

const BLOCK_BYTES = 16;
/** Maximum number of irregular chunks in a payload. */
const MAX_IRREGULAR_CHUNKS = 3;
/** Maximum number of candidates that are assembled and passed to `isWhole`. */
const MAX_CANDIDATES = 64;
/** Maximum number of positions examined. */
const MAX_STEPS = 20_000;

/**
 * Score penalty for each irregular chunk. A candidate scores one point for each byte of padding at
 * a chunk boundary, because n bytes of padding occur by chance only once in 256^n blocks.
 */
const IRREGULAR_COST = 1.5;
/** Minimum score difference between the best candidate and the runner-up. */
const MARGIN = 2;

export interface ChunkedPayload {
  /** The ciphertext. Its length is a multiple of the block size. */
  readonly cipher: Uint8Array;
  /** The ciphertext decrypted as if it were a single chunk. */
  readonly through: Uint8Array;
  /** The IV that every chunk starts with. */
  readonly iv: Uint8Array;
  /** Ciphertext length of a full chunk, in bytes. */
  readonly chunkBytes: number;
  /**
   * Returns true if a candidate is exactly one complete message. If undefined, the first candidate
   * is used.
   */
  readonly isWhole: ((plain: Uint8Array) => boolean) | undefined;
}

/**
 * Returns the plaintext of the most likely irregular split that `isWhole` accepts. Returns
 * undefined if no split is accepted or if a second split is almost as likely, because failing is
 * safer than returning the wrong message.
 */
export function searchChunks(payload: ChunkedPayload): Uint8Array | undefined {
  const search = new ChunkSearch(payload);
  for (let irregular = 1; irregular <= MAX_IRREGULAR_CHUNKS; irregular++) search.cut(0, irregular);
  return search.result;
}

/** The state of one search. All positions are measured in blocks. */
class ChunkSearch {
  readonly #payload: ChunkedPayload;
  readonly #blocks: number;
  readonly #fullBlocks: number;
  /** Positions where a chunk longer than one block can end, in ascending order. */
  readonly #ends: number[] = [];
  /** Start positions of the chunks chosen so far. */
  readonly #starts: number[] = [];
  #candidates = 0;
  #steps = 0;
  #best: Accepted | undefined;
  /** Score of the best accepted candidate whose plaintext differs from that of `#best`. */
  #rivalScore = Number.NEGATIVE_INFINITY;

  constructor(payload: ChunkedPayload) {
    this.#payload = payload;
    this.#blocks = payload.cipher.length / BLOCK_BYTES;
    this.#fullBlocks = payload.chunkBytes / BLOCK_BYTES;
    for (let block = 1; block < this.#blocks; block++) {
      if (paddingOf(payload.through, block * BLOCK_BYTES) > 0) this.#ends.push(block + 1);
    }
  }

  get result(): Uint8Array | undefined {
    if (this.#best === undefined || this.#best.score - this.#rivalScore < MARGIN) return undefined;
    return this.#best.plain;
  }

  /**
   * Tries every split of the payload from `start` that has exactly `irregular` irregular chunks.
   */
  cut(start: number, irregular: number): void {
    const chosen = this.#starts.length;
    // Take as many full chunks as possible.
    let at = start;
    this.#starts.push(at);
    while (at + this.#fullBlocks < this.#blocks && this.#mayEnd(at, at + this.#fullBlocks)) {
      at += this.#fullBlocks;
      this.#starts.push(at);
    }
    if (irregular === 0) {
      if (this.#blocks - at <= this.#fullBlocks && this.#mayEnd(at, this.#blocks)) this.#try();
    } else {
      // The most likely place for an irregular chunk is where the full chunks stop.
      while (this.#starts.length > chosen && this.#goesOn()) {
        this.#cutIrregularly(this.#starts.at(-1)!, irregular);
        this.#starts.pop();
      }
    }
    this.#starts.length = chosen;
  }

  /**
   * Tries every irregular end for the chunk at `start`: first the end of the payload, then the
   * other positions in ascending order.
   */
  #cutIrregularly(start: number, irregular: number): void {
    const regular = Math.min(start + this.#fullBlocks, this.#blocks);
    if (irregular === 1 && regular < this.#blocks && this.#mayEnd(start, this.#blocks)) this.#try();
    const goOnFrom = (end: number): void => {
      if (end !== regular && end !== this.#blocks) this.cut(end, irregular - 1);
    };
    if (this.#mayEnd(start, start + 1)) goOnFrom(start + 1);
    for (let i = this.#firstEndAfter(start + 1); i < this.#ends.length && this.#goesOn(); i++) {
      goOnFrom(this.#ends[i]!);
    }
  }

  #goesOn(): boolean {
    if (++this.#steps > MAX_STEPS || this.#candidates >= MAX_CANDIDATES) return false;
    return this.#best === undefined || this.#payload.isWhole !== undefined;
  }

  #mayEnd(start: number, end: number): boolean {
    this.#steps++;
    return this.#paddingAt(start, end) > 0;
  }

  /** Returns the padding length of a chunk, or 0 if the padding is invalid. */
  #paddingAt(start: number, end: number): number {
    if (end === start + 1) return paddingOf(this.#firstBlock(start), 0);
    return paddingOf(this.#payload.through, (end - 1) * BLOCK_BYTES);
  }

  /**
   * Returns the plaintext of a chunk's first block, which is chained to the IV rather than to the
   * previous block.
   */
  #firstBlock(start: number): Uint8Array {
    const { cipher, through, iv } = this.#payload;
    const at = start * BLOCK_BYTES;
    const block = through.slice(at, at + BLOCK_BYTES);
    if (start === 0) return block;
    return block.map((byte, i) => byte ^ cipher[at - BLOCK_BYTES + i]! ^ iv[i]!);
  }

  #firstEndAfter(position: number): number {
    let low = 0;
    let high = this.#ends.length;
    while (low < high) {
      const middle = (low + high) >> 1;
      if (this.#ends[middle]! > position) high = middle;
      else low = middle + 1;
    }
    return low;
  }

  /** Assembles the chosen chunks into a candidate and scores it. */
  #try(): void {
    if (!this.#goesOn()) return;
    this.#candidates++;
    const { through } = this.#payload;
    const plain = new Uint8Array(through.length);
    let length = 0;
    let score = 0;
    for (const [i, start] of this.#starts.entries()) {
      const end = this.#starts[i + 1] ?? this.#blocks;
      const padding = this.#paddingAt(start, end);
      plain.set(through.subarray(start * BLOCK_BYTES, end * BLOCK_BYTES), length);
      plain.set(this.#firstBlock(start), length);
      length += (end - start) * BLOCK_BYTES - padding;
      if (end < this.#blocks) score += padding;
      if (end !== Math.min(start + this.#fullBlocks, this.#blocks)) score -= IRREGULAR_COST;
    }
    this.#judge({ plain: plain.subarray(0, length), score });
  }

  #judge(candidate: Accepted): void {
    const { isWhole } = this.#payload;
    if (isWhole !== undefined && !isWhole(candidate.plain)) return;
    const best = this.#best;
    if (best === undefined) {
      this.#best = candidate;
    } else if (areEqualBytes(best.plain, candidate.plain)) {
      best.score = Math.max(best.score, candidate.score);
    } else {
      const loser = candidate.score > best.score ? best : candidate;
      if (loser === best) this.#best = candidate;
      this.#rivalScore = Math.max(this.#rivalScore, loser.score);
    }
  }
}

/** A candidate that is a complete message. */
interface Accepted {
  readonly plain: Uint8Array;
  score: number;
}

/** Returns the padding length (1 to 16) of the block at `at`, or 0 if the padding is invalid. */
export function paddingOf(bytes: Uint8Array, at: number): number {
  const padding = bytes[at + BLOCK_BYTES - 1]!;
  if (padding === 0 || padding > BLOCK_BYTES) return 0;
  for (let i = BLOCK_BYTES - padding; i < BLOCK_BYTES; i++) {
    if (bytes[at + i] !== padding) return 0;
  }
  return padding;
}
