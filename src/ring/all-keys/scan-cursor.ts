/**
 * The cursor of SCAN in a ring, below 2^53 whatever the size of the ring, because many clients keep
 * it as a floating-point number: whose keys are told, how far whoever tells them is, and marks of
 * what must not have changed.
 *
 *   ((topology × members + member) × marks + mark) × 2^25 + place
 *
 * `topology` is 1 to 100, and there are as many marks as have room.
 *
 * Narrow cursors stay below 2^46, so they survive the 14 digits of Lua's `tostring` and `cjson`.
 * Wide cursors use all 53 bits, and are always above 2^46. Rings of more than 40 members need them
 * to have enough marks. Members of older releases know only wide cursors and restart the scan at a
 * narrow one, so a scan that has received a wide cursor continues with wide cursors.
 */
import { indexesIn, type Topology } from "../placement/topology.ts";

/** A place in a walk over all members that tell. */
export interface ScanPlace {
  /** The member whose keys are told. */
  readonly member: number;
  /** Says who tells them, in which order: see ScanWalk. */
  readonly mark: number;
  /** The teller's own cursor: one for which isShort() holds. */
  readonly local: number;
}

/** Where a walk begins, and its end. */
export const SCAN_START = 0n;

const PLACES = 2 ** 25;
const TOPOLOGIES = 100;
const NARROW_LIMIT = 2 ** 46;
const WIDE_LIMIT = 2 ** 53;
/** With fewer marks, a scan would too often fail to notice that a member has restarted. */
const MIN_MARKS = 512;
/** Cursors below this are kept as they are; of others, the lowest bits must be 0. */
const LOW = 2 ** 24;
const ZERO_BITS = 8;

/**
 * Whether a cursor of 32 bits can be kept: one whose upper 8 bits are 0, or whose lower 8 bits are.
 * Tables of this engine tell no others, since they go through hashes from the upper bits down; a
 * Redis server, which goes from the lower bits up, every now and then where its table has more than
 * 2^24 places.
 */
export function isShort(local: number): boolean {
  return local < LOW || (local & ((1 << ZERO_BITS) - 1)) === 0;
}

export class ScanCursors {
  readonly #members: number;
  readonly #topology: number;
  /** How many marks can be told apart. */
  readonly marks: number;

  /** `received` is the cursor that the client has sent. */
  constructor({ members, digest }: Pick<Topology, "members" | "digest">, received = SCAN_START) {
    this.#members = indexesIn({ members });
    this.#topology = 1 + (Number.parseInt(digest.slice(-8), 16) % TOPOLOGIES);
    const marksBelow = (limit: number) =>
      Math.floor(limit / PLACES / (TOPOLOGIES + 1) / this.#members);
    const isNarrow = received < NARROW_LIMIT && marksBelow(NARROW_LIMIT) >= MIN_MARKS;
    this.marks = marksBelow(isNarrow ? NARROW_LIMIT : WIDE_LIMIT);
  }

  encode({ member, mark, local }: ScanPlace): bigint {
    const place = local < LOW ? local : LOW + (local >>> ZERO_BITS);
    const stop = (this.#topology * this.#members + member) * this.marks + mark;
    return BigInt(stop * PLACES + place);
  }

  /** Undefined: no cursor of a ring like this one. */
  decode(cursor: bigint): ScanPlace | undefined {
    if (cursor > BigInt(Number.MAX_SAFE_INTEGER)) return undefined;
    const place = Number(cursor) % PLACES;
    const stop = Math.floor(Number(cursor) / PLACES);
    const member = Math.floor(stop / this.marks);
    if (Math.floor(member / this.#members) !== this.#topology) return undefined;
    return {
      member: member % this.#members,
      mark: stop % this.marks,
      local: place < LOW ? place : (place - LOW) * 2 ** ZERO_BITS,
    };
  }
}
