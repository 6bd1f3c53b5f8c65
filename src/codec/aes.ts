/**
 * AES-128-CBC with PKCS#7 padding. Wraps assembly/codec/aes/cbc.ts, and uses the runtime's native
 * AES for inputs where that is faster.
 */
import { CodecError } from "./codec-error.ts";
import type { CodecInstance, CodecMemoryExports } from "./instance.ts";
import { eachSlice, SLICE_BYTES } from "./slices.ts";

const BLOCK_BYTES = 16;

/**
 * A synchronous AES-128-CBC implementation with PKCS#7 padding, supplied by the runtime (for
 * example, on top of node:crypto).
 */
export interface AesProvider {
  /**
   * Minimum input length, in bytes, at which this provider is faster than the WebAssembly cipher.
   */
  readonly fromBytes: number;
  encrypt(key: Uint8Array, iv: Uint8Array, bytes: Uint8Array): Uint8Array;
  /** Decrypts `bytes`. May throw any error if the ciphertext is invalid. */
  decrypt(key: Uint8Array, iv: Uint8Array, bytes: Uint8Array): Uint8Array;
}

export interface AesFace {
  /**
   * Encrypts with AES-128-CBC (NIST SP 800-38A) and PKCS#7 padding. The result is 1 to 16 bytes
   * longer than `bytes`. `key` and `iv` must be 16 bytes each.
   *
   * The WebAssembly cipher has no branches or memory accesses that depend on the key or the data.
   * CBC is not authenticated: an attacker who can modify the ciphertext can modify the plaintext.
   *
   * Throws CodecError `AES_BAD_KEY` or `AES_BAD_IV` if the key or the IV has the wrong length.
   */
  aesEncrypt(key: Uint8Array, iv: Uint8Array, bytes: Uint8Array): Uint8Array;
  /**
   * Decrypts the output of `aesEncrypt`.
   *
   * Throws CodecError `AES_BAD_KEY`, `AES_BAD_IV` or `DECRYPT_FAILED`. `DECRYPT_FAILED` covers
   * every problem with the ciphertext (a length that is not a positive multiple of 16, a different
   * key, modified bytes) and does not say which one occurred.
   */
  aesDecrypt(key: Uint8Array, iv: Uint8Array, bytes: Uint8Array): Uint8Array;
}

export interface AesExports extends CodecMemoryExports {
  aesCbcEncrypt(key: number, iv: number, pointer: number, length: number): number;
  aesCbcEncryptBlocks(key: number, iv: number, pointer: number, length: number): void;
  aesCbcDecrypt(key: number, iv: number, pointer: number, length: number): number;
  aesCbcDecryptBlocks(key: number, iv: number, pointer: number, length: number): void;
}

export function aesFace(instance: CodecInstance<AesExports>, native?: AesProvider): AesFace {
  const { exports } = instance;

  /**
   * Copies the key and the IV to the start of scratch memory and returns that address. The data
   * goes at offset 32.
   */
  function prepare(key: Uint8Array, iv: Uint8Array, length: number): number {
    const pointer = instance.reserve(3 * BLOCK_BYTES + Math.min(length, SLICE_BYTES));
    instance.bytes.set(key, pointer);
    instance.bytes.set(iv, pointer + BLOCK_BYTES);
    return pointer;
  }

  return {
    aesEncrypt(key, iv, bytes) {
      checkKey(key, iv);
      if (native !== undefined && bytes.length >= native.fromBytes) {
        return native.encrypt(key, iv, bytes);
      }
      const pointer = prepare(key, iv, bytes.length);
      const ivAt = pointer + BLOCK_BYTES;
      const dataAt = ivAt + BLOCK_BYTES;
      const { bytes: memory } = instance;
      if (bytes.length <= SLICE_BYTES) {
        memory.set(bytes, dataAt);
        const length = exports.aesCbcEncrypt(pointer, ivAt, dataAt, bytes.length);
        return memory.slice(dataAt, dataAt + length);
      }
      const sealed = new Uint8Array(bytes.length - (bytes.length % BLOCK_BYTES) + BLOCK_BYTES);
      eachSlice(bytes, (slice, offset, last) => {
        memory.set(slice, dataAt);
        let length = slice.length;
        if (last) length = exports.aesCbcEncrypt(pointer, ivAt, dataAt, length);
        else exports.aesCbcEncryptBlocks(pointer, ivAt, dataAt, length);
        sealed.set(memory.subarray(dataAt, dataAt + length), offset);
      });
      return sealed;
    },
    aesDecrypt(key, iv, bytes) {
      checkKey(key, iv);
      if (bytes.length === 0 || bytes.length % BLOCK_BYTES !== 0) throw decryptFailed();
      if (native !== undefined && bytes.length >= native.fromBytes) {
        try {
          return native.decrypt(key, iv, bytes);
        } catch {
          throw decryptFailed();
        }
      }
      const pointer = prepare(key, iv, bytes.length);
      const ivAt = pointer + BLOCK_BYTES;
      const dataAt = ivAt + BLOCK_BYTES;
      const { bytes: memory } = instance;
      if (bytes.length <= SLICE_BYTES) {
        memory.set(bytes, dataAt);
        const length = exports.aesCbcDecrypt(pointer, ivAt, dataAt, bytes.length);
        if (length < 0) throw decryptFailed();
        return memory.slice(dataAt, dataAt + length);
      }
      const opened = new Uint8Array(bytes.length);
      let end = 0;
      eachSlice(bytes, (slice, offset, last) => {
        memory.set(slice, dataAt);
        let length = slice.length;
        if (last) length = exports.aesCbcDecrypt(pointer, ivAt, dataAt, length);
        else exports.aesCbcDecryptBlocks(pointer, ivAt, dataAt, length);
        if (length < 0) throw decryptFailed();
        opened.set(memory.subarray(dataAt, dataAt + length), offset);
        end = offset + length;
      });
      return opened.subarray(0, end);
    },
  };
}

/**
 * Returns the single error used for every invalid ciphertext. The error has no details and no
 * cause, because they could help an attacker.
 */
export function decryptFailed(): CodecError {
  return new CodecError(
    "DECRYPT_FAILED",
    "decryption failed, nothing was used: the sender has a different key, or the data was modified",
  );
}

export function checkKey(key: Uint8Array, iv: Uint8Array): void {
  if (key.length !== BLOCK_BYTES) {
    throw new CodecError("AES_BAD_KEY", `an AES-128 key must be 16 bytes, got ${key.length}`);
  }
  if (iv.length !== BLOCK_BYTES) {
    throw new CodecError("AES_BAD_IV", `an AES-CBC IV must be 16 bytes, got ${iv.length}`);
  }
}
