// Encodes a stream for the entropy channel: negotiation, header and chunks. See codec/entropy.ts
// for the format.

import { joined } from "../codec/concat.ts";
import type { EntropyFace } from "../codec/entropy.ts";
import { type EntropyCipher, MAX_CHUNK_BYTES } from "../codec/entropy-format.ts";
import { EntropyError } from "./entropy-error.ts";
import type { StreamBytes } from "./snapshot.ts";
import { TURN_BYTES } from "./turns.ts";

export interface SealOptions {
  /** Encrypts the chunks. If undefined, they are not encrypted. */
  readonly cipher: EntropyCipher | undefined;
  /** Length of the snapshot header in bytes, including zero padding: 8 to 1,024. */
  readonly headerBytes: number;
  /** Size of every chunk except the last, before encryption: 1 byte to 5 MiB. */
  readonly bufferBytes: number;
}

/** Maximum bytes that encryption adds to a chunk. */
const PADDING_BYTES = 16;

/**
 * Yields the encoded stream, a few chunks at a time. Throws CodecError before the first part for
 * invalid sizes or a stream above 2^32 - 2 bytes. Throws EntropyError ENTROPY_SOURCE if the
 * stream's length differs from its declared size.
 */
export async function* sealStream(
  codec: EntropyFace,
  stream: StreamBytes,
  { cipher, headerBytes, bufferBytes }: SealOptions,
): AsyncGenerator<Uint8Array> {
  const { size } = stream;
  const header = codec.encodeSnapshotHeader(
    { totalBytes: size, encrypted: cipher !== undefined },
    headerBytes,
  );
  yield codec.encodeNegotiation({ headerBytes, bufferBytes });
  yield header;
  // A chunk must fit the limit including its padding.
  const most = MAX_CHUNK_BYTES - (cipher === undefined ? 0 : PADDING_BYTES);
  const chunk = new Uint8Array(Math.min(bufferBytes, most, size));
  /** Chunks that are yielded together, because a system call for each would cost more than the copy. */
  const sealed: Uint8Array[] = [];
  let left = size;
  let filled = 0;
  for await (const piece of stream.pieces()) {
    if (piece.length > left) throw otherLength(size, "more");
    left -= piece.length;
    for (let at = 0; at < piece.length;) {
      const part = piece.subarray(at, at + chunk.length - filled);
      const isWhole = part.length === chunk.length;
      if (!isWhole) chunk.set(part, filled);
      filled += part.length;
      at += part.length;
      if (filled < chunk.length) continue;
      sealed.push(codec.sealChunk(isWhole ? part : chunk, cipher));
      filled = 0;
      if (sealed.length * chunk.length >= TURN_BYTES) yield joined(sealed.splice(0));
    }
    // The next piece may take long, and the receiver has a timeout for each chunk.
    if (sealed.length > 0) yield joined(sealed.splice(0));
  }
  if (left > 0) throw otherLength(size, "less");
  if (filled > 0) yield codec.sealChunk(chunk.subarray(0, filled), cipher);
}

const otherLength = (size: number, found: "more" | "less"): EntropyError =>
  new EntropyError(
    "ENTROPY_SOURCE",
    `the snapshot should have ${size} bytes, but has ${found}; its receiver applies nothing of it`,
  );
