/**
 * Encrypts and decrypts dnode payloads in Dynomite's format.
 *
 *     payload = chunk …
 *     chunk   = one of the sender's memory buffers, in AES-128-CBC with PKCS#7 padding
 *
 * Every chunk uses the first 16 bytes of the session key as both key and IV. Chunk boundaries are
 * not marked. A full buffer holds `mbuf_size` - 64 bytes of plaintext. Normally every chunk but the
 * last is full, but the sender may leave a buffer partly filled.
 */

import { type AesExports, type AesFace, decryptFailed } from "./aes.ts";
import { paddingOf, searchChunks } from "./chunk-search.ts";
import { CodecError } from "./codec-error.ts";
import { joined } from "./concat.ts";
import type { CodecInstance } from "./instance.ts";
import { eachSlice, SLICE_BYTES } from "./slices.ts";

/** Valid range of Dynomite's `mbuf_size`, which must be a multiple of 16. */
export const MIN_MBUF_BYTES = 512;
export const MAX_MBUF_BYTES = 512_000;
/** Dynomite's default `mbuf_size`. */
export const DEFAULT_MBUF_BYTES = 16_384;

/** Bytes of each memory buffer that Dynomite reserves for its own use. */
const MBUF_OVERHEAD_BYTES = 64;
const BLOCK_BYTES = 16;
const SESSION_KEY_BYTES = 32;

export interface DnodeCipherFace {
  /**
   * Encrypts a payload in chunks of `mbufBytes` - 64 bytes of plaintext (16,320 by default). An
   * empty payload produces one chunk.
   *
   * `sessionKey` is the connection's 32-byte key, or its first 16 bytes. In a ring that includes
   * Dynomite nodes, all nodes must use the same `mbufBytes`.
   *
   * Throws CodecError `AES_BAD_KEY`, or `DNODE_BAD_MBUF_SIZE` if `mbufBytes` is not a multiple of
   * 16 between 512 and 512,000.
   */
  sealDnodePayload(sessionKey: Uint8Array, bytes: Uint8Array, mbufBytes?: number): Uint8Array;
  /**
   * Decrypts a payload. Chunk boundaries can only be recognized by their padding. The search tries
   * full chunks first, then the whole remainder as one chunk, then every other chunk length,
   * including a chunk that contains only padding.
   *
   * One block in 256 looks like valid padding by chance, so pass an `isWhole` function that returns
   * true if a candidate is one complete message (for Redis, exactly one command or one reply). A
   * regular split that `isWhole` accepts is returned immediately. An irregular split is returned
   * only if no other accepted split is almost as likely. Without `isWhole`, the first candidate is
   * returned.
   *
   * Throws CodecError `AES_BAD_KEY`, `DNODE_BAD_MBUF_SIZE`, or `DECRYPT_FAILED` for any other
   * failure.
   */
  openDnodePayload(
    sessionKey: Uint8Array,
    bytes: Uint8Array,
    mbufBytes?: number,
    isWhole?: (plain: Uint8Array) => boolean,
  ): Uint8Array;
}

export function dnodeCipherFace(
  instance: CodecInstance<AesExports>,
  aes: AesFace,
): DnodeCipherFace {
  return {
    sealDnodePayload(sessionKey, bytes, mbufBytes = DEFAULT_MBUF_BYTES) {
      const key = cipherKey(sessionKey);
      const chunkBytes = plainChunkBytes(mbufBytes);
      const chunks: Uint8Array[] = [];
      let at = 0;
      do {
        chunks.push(aes.aesEncrypt(key, key, bytes.subarray(at, at + chunkBytes)));
        at += chunkBytes;
      } while (at < bytes.length);
      return joined(chunks);
    },
    openDnodePayload(sessionKey, bytes, mbufBytes = DEFAULT_MBUF_BYTES, isWhole) {
      const key = cipherKey(sessionKey);
      const chunkBytes = plainChunkBytes(mbufBytes) + BLOCK_BYTES;
      if (bytes.length === 0 || bytes.length % BLOCK_BYTES !== 0) throw decryptFailed();
      const regular = openRegular(aes, key, bytes, chunkBytes);
      if (regular !== undefined && (isWhole === undefined || isWhole(regular))) return regular;
      const through = decryptThrough(instance, key, bytes);
      const found = searchChunks({ cipher: bytes, through, iv: key, chunkBytes, isWhole });
      if (found === undefined) throw decryptFailed();
      return found;
    },
  };
}

/**
 * Decrypts a payload that consists of full chunks followed by a remainder. Returns undefined if any
 * chunk has invalid padding.
 *
 * Setting up a cipher costs more than decrypting a chunk, so all full chunks are decrypted as one.
 */
function openRegular(
  aes: AesFace,
  key: Uint8Array,
  bytes: Uint8Array,
  chunkBytes: number,
): Uint8Array | undefined {
  const lastStart = bytes.length - (bytes.length % chunkBytes || chunkBytes);
  let full: Uint8Array;
  let last: Uint8Array;
  try {
    last = aes.aesDecrypt(key, key, bytes.subarray(lastStart));
    if (lastStart === 0) return last;
    full = aes.aesDecrypt(key, key, bytes.subarray(0, lastStart));
  } catch (error) {
    if (error instanceof CodecError && error.code === "DECRYPT_FAILED") return undefined;
    throw error;
  }
  const chunks: Uint8Array[] = [];
  let start = 0;
  for (let end = chunkBytes; end < lastStart; start = end, end += chunkBytes) {
    const padding = paddingOf(full, end - BLOCK_BYTES);
    if (padding === 0) return undefined;
    chunks.push(full.subarray(start, end - padding));
    // CBC has combined the next chunk's first block with the block before it, instead of the IV.
    for (let i = 0; i < BLOCK_BYTES; i++) full[end + i]! ^= bytes[end - BLOCK_BYTES + i]! ^ key[i]!;
  }
  return joined([...chunks, full.subarray(start), last]);
}

/** Decrypts all blocks as a single chunk, without removing any padding. */
function decryptThrough(
  instance: CodecInstance<AesExports>,
  key: Uint8Array,
  bytes: Uint8Array,
): Uint8Array {
  const pointer = instance.reserve(2 * BLOCK_BYTES + Math.min(bytes.length, SLICE_BYTES));
  const [iv, data] = [pointer + BLOCK_BYTES, pointer + 2 * BLOCK_BYTES];
  const { bytes: memory } = instance;
  memory.set(key, pointer);
  memory.set(key, iv);
  const through = new Uint8Array(bytes.length);
  eachSlice(bytes, (slice, offset) => {
    memory.set(slice, data);
    instance.exports.aesCbcDecryptBlocks(pointer, iv, data, slice.length);
    through.set(memory.subarray(data, data + slice.length), offset);
  });
  return through;
}

function cipherKey(sessionKey: Uint8Array): Uint8Array {
  if (sessionKey.length === BLOCK_BYTES) return sessionKey;
  if (sessionKey.length === SESSION_KEY_BYTES) return sessionKey.subarray(0, BLOCK_BYTES);
  throw new CodecError(
    "AES_BAD_KEY",
    `a dnode session key must be 32 bytes, got ${sessionKey.length}`,
  );
}

/** Returns the plaintext length of a full chunk, in bytes. */
function plainChunkBytes(mbufBytes: number): number {
  if (mbufBytes % BLOCK_BYTES !== 0 || mbufBytes < MIN_MBUF_BYTES || mbufBytes > MAX_MBUF_BYTES) {
    throw new CodecError(
      "DNODE_BAD_MBUF_SIZE",
      `mbuf_size ${mbufBytes} is not a multiple of 16 from ${MIN_MBUF_BYTES} to ${MAX_MBUF_BYTES}: use the same value as the other nodes`,
    );
  }
  return mbufBytes - MBUF_OVERHEAD_BYTES;
}
