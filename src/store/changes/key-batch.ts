/**
 * The keys of one push of a prefix feed, and their encoding as a single string of bytes. Each key is
 * encoded little-endian:
 *
 *   0 u32 length of the name   4 u32 length of the image, or 0 for a deleted key   8 name, image
 */
import { RingletError } from "../../base/errors.ts";
import { setU32, u32At } from "../../base/little-endian.ts";

/** A key that a feed sends. */
export interface FeedKey {
  /** One character per byte. */
  readonly name: string;
  /** An image (key-image.ts) or a patch (key-patch.ts). Undefined if the key was deleted. */
  readonly image: Uint8Array | undefined;
  /** The digest of the key, if it is sent whole and the receiver has asked for digests. */
  readonly digest?: bigint | undefined;
}

const HEAD_BYTES = 8;

/** Encodes keys for KeyCopy.apply(), without their digests. No keys give no bytes. */
export function packKeys(keys: readonly FeedKey[]): Uint8Array {
  let length = 0;
  for (const { name, image } of keys) length += HEAD_BYTES + name.length + (image?.length ?? 0);
  const batch = new Uint8Array(length);
  let at = 0;
  for (const { name, image } of keys) {
    setU32(batch, at, name.length);
    setU32(batch, at + 4, image?.length ?? 0);
    at += HEAD_BYTES;
    for (let i = 0; i < name.length; i++) batch[at++] = name.charCodeAt(i);
    if (image === undefined) continue;
    batch.set(image, at);
    at += image.length;
  }
  return batch;
}

/** Passes each key of a batch to `visit`, as views of the batch. Throws BAD_FRAME. */
export function unpackKeys(
  batch: Uint8Array,
  visit: (key: Uint8Array, image: Uint8Array | undefined) => void,
): void {
  for (let at = 0; at < batch.length;) {
    const imageAt = at + HEAD_BYTES + u32At(batch, at);
    const end = imageAt + u32At(batch, at + 4);
    if (!(end <= batch.length)) throw new RingletError("BAD_FRAME", "a batch of keys is truncated");
    const image = end === imageAt ? undefined : batch.subarray(imageAt, end);
    visit(batch.subarray(at + HEAD_BYTES, imageAt), image);
    at = end;
  }
}
