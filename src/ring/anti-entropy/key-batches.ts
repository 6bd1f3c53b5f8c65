/**
 * Reconciles many small keys in one request. The replicas of a full cache differ in many keys, and a
 * request for each (reconciliation.ts) would cost far more than the command that reads them.
 *
 * The format of REQUEST_KIND.reconcileKeys:
 *   request    a list of keys with their versions (key-messages.ts)
 *              bytes: the sender's frames of those keys
 *   response   bytes: the receiver's frames of the keys that still differ
 *              u32* the indexes in the list of the keys whose frames did not fit
 */
import { FieldReader, FieldWriter } from "../../base/fields.ts";
import { concat } from "../../codec/concat.ts";
import { decodeKeyMessage, encodeKeyMessage } from "./key-messages.ts";
import { KeyState, type KeyStateParts } from "./key-state.ts";

export type PlacedKey = Pick<KeyState, "database" | "key">;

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
  const list = included.map(({ database, key }) =>
    encodeKeyMessage({ database, key, version: new KeyState(parts, database, key).version }),
  );
  const reader = new FieldReader(await send(new FieldWriter().list(list).bytes(frames).done()));
  parts.apply(reader.bytes());
  const unsent = new Set<number>();
  while (!reader.isAtEnd) unsent.add(reader.u32());
  return [...omitted, ...included.filter((_, index) => unsent.has(index))];
}

/** Answers a request of reconcileBatch(). */
export function answerBatch(
  parts: KeyStateParts,
  body: Uint8Array,
  stateOf: (database: number, key: Uint8Array) => KeyState,
): Uint8Array {
  const reader = new FieldReader(body);
  const list = reader.list().map(decodeKeyMessage);
  parts.apply(reader.bytes());
  const differing = list.flatMap(({ database, key, version }, index) =>
    stateOf(database, key).version === version ? [] : [{ database, key, index }],
  );
  const { frames, omitted } = pack(parts, differing);
  const writer = new FieldWriter().bytes(frames);
  for (const { index } of omitted) writer.u32(index);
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
