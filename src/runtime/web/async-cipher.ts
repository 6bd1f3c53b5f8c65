/** AES-128-CBC through WebCrypto, for callers that can await the result. */
import { checkKey, decryptFailed } from "../../codec/aes.ts";
import type { Codec } from "../../codec/codec.ts";
import type { OpenChunkOptions } from "../../codec/entropy.ts";
import {
  CHUNK_LENGTH_BYTES,
  type EntropyCipher,
  MAX_CHUNK_BYTES,
} from "../../codec/entropy-format.ts";

/**
 * The codec's methods of the same names, for one key and IV. They resolve to the same results, and
 * reject with the same errors. The input may be reused as soon as a method has returned its promise.
 */
export interface AsyncCipher {
  sealChunk(bytes: Uint8Array): Promise<Uint8Array>;
  openChunk(
    bytes: Uint8Array,
    options?: Omit<OpenChunkOptions, "cipher">,
  ): Promise<{ plain: Uint8Array; end: number }>;
}

/** The input size from which WebCrypto is faster than the WebAssembly cipher in workerd. */
const FROM_BYTES = 1024;

/**
 * Creates a cipher that seals and opens large chunks with WebCrypto, which is faster than the
 * codec's synchronous methods in Cloudflare Workers. It uses `codec` for small chunks, and for all
 * chunks where WebCrypto is missing, as on a page without HTTPS.
 *
 * Rejects with CodecError `AES_BAD_KEY` or `AES_BAD_IV`.
 */
export async function createAsyncCipher(
  codec: Codec,
  { key, iv }: EntropyCipher,
): Promise<AsyncCipher> {
  checkKey(key, iv);
  const cipher = { key: new Uint8Array(key), iv: new Uint8Array(iv) };
  const algorithm = { name: "AES-CBC", iv: cipher.iv };
  const subtle = globalThis.crypto?.subtle;
  const webKey = await subtle?.importKey("raw", cipher.key, "AES-CBC", false, [
    "encrypt",
    "decrypt",
  ]);

  /** WebCrypto rejects views of shared memory. */
  function suitsWebCrypto(bytes: Uint8Array): bytes is Uint8Array<ArrayBuffer> {
    return (
      subtle !== undefined && bytes.length >= FROM_BYTES && bytes.buffer instanceof ArrayBuffer
    );
  }

  return {
    async sealChunk(bytes) {
      if (!suitsWebCrypto(bytes) || bytes.length > MAX_CHUNK_BYTES)
        return codec.sealChunk(bytes, cipher);
      return codec.sealChunk(new Uint8Array(await subtle.encrypt(algorithm, webKey, bytes)));
    },
    async openChunk(bytes, { cipherBytes = MAX_CHUNK_BYTES, offset = 0 } = {}) {
      const start = offset + CHUNK_LENGTH_BYTES;
      const length = bytes.subarray(offset, start).reduce((sum, byte) => sum * 256 + byte, 0);
      const end = start + length;
      const body = bytes.subarray(start, end);
      const isValid = body.length === length && length <= cipherBytes >>> 0;
      if (!isValid || !suitsWebCrypto(body))
        return codec.openChunk(bytes, { cipher, cipherBytes, offset });
      try {
        return { plain: new Uint8Array(await subtle.decrypt(algorithm, webKey, body)), end };
      } catch {
        throw decryptFailed();
      }
    },
  };
}
