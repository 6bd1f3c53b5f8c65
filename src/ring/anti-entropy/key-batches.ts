/**
 * Reconciles many small keys in one request. The replicas of a full cache differ in many keys, and a
 * request for each (reconciliation.ts) would cost far more than the command that reads them.
 *
 * The format of REQUEST_KIND.reconcileKeys:
 *   request    bytes: a key list with versions (commands/claims/key-lists.ts)
 *              bytes: the sender's frames of those keys
 *   response   bytes: the receiver's frames of the keys that still differ
 *              u32* the offsets in the list of the keys whose frames did not fit
 */
import { RingletError } from "../../base/errors.ts";
import { FieldReader, FieldWriter } from "../../base/fields.ts";
import { concat } from "../../codec/concat.ts";
import { differingEntries, keyAt, keyListOf, withVersions } from "../commands/claims/key-lists.ts";
import type { PlacedKey } from "../commands/requests/own-copy.ts";
import { KeyState, type KeyStateParts } from "./key-state.ts";

/** The limit on the frames in a request, and in a response. */
const BATCH_BYTES = 256 * 1024;

/** Reconciles keys with a replica, and returns those that must be reconciled one by one. */
export async function reconcileBatch(
  parts: KeyStateParts,
  keys: readonly PlacedKey[],
  send: (request: Uint8Array) => Promise<Uint8Array>,
): Promise<PlacedKey[]> {
  const { frames, included, omitted } = pack(parts, keys);
  if (included.length === 0) return omitted;
  const list = withVersions(parts.store, keyListOf(included), true);
  const reader = new FieldReader(await send(new FieldWriter().bytes(list).bytes(frames).done()));
  parts.apply(reader.bytes());
  while (!reader.isAtEnd) omitted.push(keyAt(list, reader.u32()));
  return omitted;
}

/** Answers a request of reconcileBatch(). */
export function answerBatch(parts: KeyStateParts, body: Uint8Array): Uint8Array {
  const reader = new FieldReader(body);
  const list = reader.bytes();
  parts.apply(reader.bytes());
  const offsets = differingEntries(parts.store, list, true);
  if (offsets === undefined) {
    throw new RingletError("NOT_HERE", "the member is not a replica of all the keys");
  }
  const differing = offsets.map((offset) => ({ ...keyAt(list, offset), offset }));
  const { frames, omitted } = pack(parts, differing);
  const writer = new FieldWriter().bytes(frames);
  for (const { offset } of omitted) writer.u32(offset);
  return writer.done();
}

/** Encodes the whole records of keys, except for large collections, until a batch is full. */
function pack<Key extends PlacedKey>(parts: KeyStateParts, keys: readonly Key[]) {
  const payloads: Uint8Array[] = [];
  const included: Key[] = [];
  const omitted: Key[] = [];
  let bytes = 0;
  for (const placed of keys) {
    const state = new KeyState(parts, placed.database, placed.key);
    const summary = bytes < BATCH_BYTES ? state.summary() : undefined;
    bytes += summary?.payload.length ?? 0;
    if (summary?.isComplete && bytes <= BATCH_BYTES) {
      payloads.push(summary.payload);
      included.push(placed);
    } else omitted.push(placed);
  }
  return { frames: concat(payloads), included, omitted };
}
