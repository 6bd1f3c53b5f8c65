/** Payload encryption for one dnode connection, used by DnodeInbound and DnodeOutbound. */
import { type AesFace, decryptFailed } from "../../codec/aes.ts";
import { CodecError } from "../../codec/codec-error.ts";
import type { DnodeCipherFace } from "../../codec/dnode-cipher.ts";

/**
 * Encrypts and decrypts the payloads of a connection. Both directions use the session key of the
 * side that dialled.
 */
export interface PayloadCipher {
  seal(plain: Uint8Array): Uint8Array;
  /**
   * Decrypts a payload. `isWhole` returns true if a candidate plaintext is exactly one message.
   * Throws CodecError DECRYPT_FAILED.
   */
  open(sealed: Uint8Array, isWhole: (plain: Uint8Array) => boolean): Uint8Array;
}

/** The key material for an encrypted outgoing connection. */
export interface DialledKey {
  readonly cipher: PayloadCipher;
  /** The session key, encrypted for the peer. It is sent in the data field of the first frame. */
  readonly wrapped: Uint8Array;
}

/**
 * Decrypts the session key in a frame's data field and returns its cipher. Returns undefined if the
 * key cannot be decrypted.
 */
export type UnwrapKey = (wrapped: Uint8Array) => PayloadCipher | undefined;

/**
 * Creates Dynomite's cipher for a session key (see `DnodeCipherFace`), which uses the first half of
 * the session key as both key and IV.
 *
 * Other implementations use the second half as the IV and encrypt each payload as a single chunk.
 * If the peer sends a payload in that form, the cipher switches to it for replies as well.
 */
export function sessionCipher(
  codec: DnodeCipherFace & AesFace,
  sessionKey: Uint8Array,
  mbufBytes: number,
): PayloadCipher {
  const key = sessionKey.subarray(0, KEY_BYTES);
  const iv = sessionKey.subarray(KEY_BYTES);
  let hasOwnIv = false;
  const openWithIv: PayloadCipher["open"] = (sealed, isWhole) => {
    const plain = codec.aesDecrypt(key, iv, sealed);
    if (!isWhole(plain)) throw decryptFailed();
    return plain;
  };
  return {
    seal: (plain) =>
      hasOwnIv
        ? codec.aesEncrypt(key, iv, plain)
        : codec.sealDnodePayload(sessionKey, plain, mbufBytes),
    open(sealed, isWhole) {
      if (hasOwnIv) return openWithIv(sealed, isWhole);
      try {
        return codec.openDnodePayload(sessionKey, sealed, mbufBytes, isWhole);
      } catch (error) {
        const mayUseOwnIv = error instanceof CodecError && error.code === "DECRYPT_FAILED";
        if (!mayUseOwnIv || iv.length !== KEY_BYTES) throw error;
        const plain = openWithIv(sealed, isWhole);
        hasOwnIv = true;
        return plain;
      }
    },
  };
}

const KEY_BYTES = 16;
