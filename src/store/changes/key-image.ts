/**
 * Copies a key of any type between tables of types.wasm. An image holds the value and the expiry,
 * and is little-endian:
 *
 *   0 u8 0 for a string, 1 for a collection, 2 for a patch (key-patch.ts)
 *   1 u64 expiry in ms since the epoch, or 0
 *   9 the string, or the elements as on disk (assembly/kernel/disk/elements.ts)
 *
 * Unlike a DUMP payload, an image is written and read by the kernel, so it needs no RDB code.
 */
import { RingletError } from "../../base/errors.ts";
import { AUX } from "../../base/layouts/frames.ts";
import { setU32, u32At } from "../../base/little-endian.ts";
import { decodeWrite, encodeWrite, FRAME_FLAG } from "../../link/frame.ts";
import type { Database, Entry } from "../database.ts";
import type { EmbeddedStore } from "../embedded-store.ts";
import { peekRecord } from "../records.ts";
import { applyElements, ELEMENT_BYTES } from "../replication/element-frames.ts";
import { collectionSlices, elementFrame } from "../replication/record-frames.ts";

export const FORM = { string: 0, collection: 1, patch: 2 } as const;
export const HEAD_BYTES = 9;
const AUX_OFFSET = 6;
const SLICE_BYTES = 256 * 1024;

/** Returns the image of an entry. Throws OutOfMemory. */
export function imageOf(store: EmbeddedStore, database: Database, entry: Entry): Uint8Array {
  const expiry = database.expiry(entry);
  return database.isObject(entry)
    ? newImage(FORM.collection, expiry, elementsOf(store, database, entry))
    : newImage(FORM.string, expiry, [database.value(entry)]);
}

export function newImage(form: number, expiry: number, body: readonly Uint8Array[]): Uint8Array {
  const image = new Uint8Array(body.reduce((sum, { length }) => sum + length, HEAD_BYTES));
  image[0] = form;
  setU32(image, 1, expiry % 2 ** 32);
  setU32(image, 5, Math.floor(expiry / 2 ** 32));
  let at = HEAD_BYTES;
  for (const part of body) {
    image.set(part, at);
    at += part.length;
  }
  return image;
}

export const isPatch = (image: Uint8Array | undefined): boolean => image?.[0] === FORM.patch;

/** Encodes a large collection in slices, so that a full table has enough memory to do so. */
function elementsOf(store: EmbeddedStore, database: Database, entry: Entry): Uint8Array[] {
  const key = database.key(entry);
  const find = () => peekRecord(store, database.index, store.place(key));
  const frames =
    database.objectBytes(entry) <= SLICE_BYTES
      ? [elementFrame(store, entry)]
      : [...collectionSlices(store, find, SLICE_BYTES)];
  // Each slice repeats the head of the collection.
  return frames.map((frame, at) =>
    decodeWrite(frame).value.subarray(at === 0 ? 0 : ELEMENT_BYTES.head),
  );
}

/** Returns the expiry of an image in ms since the epoch, or 0 if it has none. */
export const expiryOfImage = (image: Uint8Array): number =>
  u32At(image, 1) + u32At(image, 5) * 2 ** 32;

/**
 * Replaces a key with an image, or deletes the key if the image is undefined or has expired. A patch
 * changes the existing key. Throws OutOfMemory, after which the key may be missing or incomplete, or
 * BAD_FRAME.
 */
export function putImage(
  store: EmbeddedStore,
  database: Database,
  key: Uint8Array,
  image: Uint8Array | undefined,
): void {
  if (!isPatch(image)) database.remove(store.place(key));
  else if (!hasKind(database, database.peek(store.place(key)), image![HEAD_BYTES])) {
    throw new RingletError("BAD_FRAME", "changed elements have arrived for a missing collection");
  }
  if (image === undefined) return;
  if (image.length < HEAD_BYTES || image[0]! > FORM.patch) {
    throw new RingletError("BAD_FRAME", "the image of a key has an unknown format");
  }
  const expiry = expiryOfImage(image);
  if (expiry !== 0 && expiry <= store.expiredUpTo) return;
  const value = image.subarray(HEAD_BYTES);
  if (image[0] === FORM.string) {
    if (!store.makeRoom(key.length + value.length)) throw store.outOfMemory();
    database.set(store.place(key), value, expiry);
    return;
  }
  const frame = encodeWrite({
    database: database.index,
    flags: FRAME_FLAG.object,
    stamp: BigInt.asUintN(64, store.kernel.hostMint()),
    node: 0,
    expiry: BigInt(expiry),
    key,
    value,
  });
  frame[AUX_OFFSET] = isPatch(image) ? AUX.changed : AUX.whole;
  if (applyElements(store, frame) === "noMemory") throw store.outOfMemory();
}

const hasKind = (database: Database, entry: Entry, kind: number | undefined): boolean =>
  entry !== 0 && database.valueType(entry).kind === kind;
