/**
 * The request (REQUEST_KIND.copy) for a page of the ranges that are moving to the requester, and
 * the header of that page:
 *
 *   request   as in copies.ts, with 1 u8 WANTED_KEYS. Optionally 24 u8 bits   25 wanted leaves (leaf-set.ts)
 *   page      0 u8 next database   1 u8 PAGE_FLAG   2 u16 0   4 u32 next cursor
 */
import { RingletError } from "../../base/errors.ts";
import { RANGE } from "../../base/layouts/routing.ts";
import { decodeLeaves, encodeLeaves, type LeafSet } from "../../cluster/placement/leaf-set.ts";
import { concat } from "../../codec/concat.ts";
import { LATEST_STAMP } from "../../store/kernel/kernel-ring.ts";
import { PAGE_FORMAT } from "./page-format.ts";

/** `busy` means that clients are using the cluster. */
export const PAGE_FLAG = { busy: 1 } as const;

/**
 * `shared` adds the keys that the requester already replicates. Leaves then need ring format 5.
 * The others want the same keys. Each has its own number, because a source tracks one copy per number.
 */
export const WANTED_KEYS = { moving: 1, shared: 2, refused: 3, removals: 4 } as const;

/** Returns the request for the first page. If `leaves` is undefined, all leaves are wanted. */
export function movingRequest(
  leaves: LeafSet | undefined,
  keys: keyof typeof WANTED_KEYS = "moving",
): Uint8Array {
  const body = new Uint8Array(PAGE_FORMAT.request);
  body[1] = WANTED_KEYS[keys];
  new DataView(body.buffer).setBigUint64(16, LATEST_STAMP, true);
  return leaves === undefined
    ? body
    : concat([body, Uint8Array.of(leaves.bits), encodeLeaves(leaves)]);
}

/**
 * Returns the leaves that a request wants, or undefined for all. Throws RingletError BAD_REQUEST.
 */
export function leavesIn(body: Uint8Array): LeafSet | undefined {
  const first = PAGE_FORMAT.request;
  if (body.length === first) return undefined;
  const bits = body[first]!;
  const read = bits > RANGE.leafBits ? undefined : decodeLeaves(body, first + 1, bits);
  if (read?.end === body.length) return read.leaves;
  throw new RingletError("BAD_REQUEST", "a request for moving ranges contains no leaves");
}
