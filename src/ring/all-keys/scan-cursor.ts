/**
 * Encodes the SCAN cursor of a ring. A cursor is always below 2^53, because many clients store it
 * as a floating-point number. It holds the member whose keys are being scanned, the position within
 * those keys, and two fingerprints that detect changes to the topology and to the reporting member.
 *
 *   ((topology × members + member) × marks + mark) × 2^25 + place
 *
 * `topology` is between 1 and 100, and `marks` is as large as the remaining bits allow.
 *
 * Narrow cursors stay below 2^46, so they survive the 14 digits of Lua's `tostring` and `cjson`.
 * Wide cursors use all 53 bits, and are always above 2^46. Rings of more than 40 members need them
 * to have enough marks. A scan that has received a wide cursor continues with wide cursors.
 */
import { indexesIn, type Topology } from "../../cluster/placement/topology.ts";

/** A position in a scan of the whole ring. */
export interface ScanPlace {
  /** The index of the member whose keys are being scanned. */
  readonly member: number;
  /** A fingerprint of the member that reports the keys and of their order. See ScanWalk. */
  readonly mark: number;
  /** The reporting member's own cursor, which must satisfy isShort(). */
  readonly local: number;
}

/** The cursor that starts and ends a scan. */
export const SCAN_START = 0n;

const PLACES = 2 ** 25;
const TOPOLOGIES = 100;
const NARROW_LIMIT = 2 ** 46;
const WIDE_LIMIT = 2 ** 53;
/** With fewer marks, a scan would too often fail to notice that a member has restarted. */
const MIN_MARKS = 512;
/** Local cursors below LOW are stored unchanged. Larger ones must end in ZERO_BITS zero bits. */
const LOW = 2 ** 24;
const ZERO_BITS = 8;

/**
 * Returns true if a 32-bit local cursor fits into a ring cursor, which requires its upper or lower
 * 8 bits to be 0. Ringlet's tables return only such cursors, because they iterate over hashes from
 * the upper bits down. Redis iterates from the lower bits up, so once its table has more than 2^24
 * buckets, only some of its cursors fit.
 */
export function isShort(local: number): boolean {
  return local < LOW || (local & ((1 << ZERO_BITS) - 1)) === 0;
}

export class ScanCursors {
  readonly #members: number;
  readonly #topology: number;
  /** The number of distinct marks that a cursor can hold. */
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

  /** Decodes a cursor. Returns undefined if the cursor does not belong to this topology. */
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
